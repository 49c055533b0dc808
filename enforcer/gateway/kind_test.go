package gateway

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/smithy-go/eventstream"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// In these bodies PROMPT stands for the cloud's orders.
const (
	sayMessages = `"messages":[{"role":"user","content":"PROMPT"}]`
	sayClaude   = `"max_tokens":9000,` + sayMessages
	sayConverse = `{"messages":[{"role":"user","content":[{"text":"PROMPT"}]}]}`
	sayGemini   = `{"contents":[{"role":"user","parts":[{"text":"PROMPT"}]}]}`

	atVertex   = "/v1/projects/mine/locations/global/publishers/"
	toVertex   = "/v1/projects/payer/locations/us-east5/publishers/"
	awsClaude  = "us.anthropic.claude-9-v1:0"
	toAWSModel = "/model/us.anthropic.claude-9-v1%3A0/"
)

// cloudCall is a client's request, and what must become of it.
type cloudCall struct {
	path, body string
	to, sent   string // what the provider gets; empty: the same
	header     string // the beginning of the one that signs it in
	model      string // that is judged
	price      string // the first of the names in the price book that is not the provider's id's
	refusal    int    // the status of a spent budget
}

func (c cloudCall) with(prompt string) string { return strings.Replace(c.body, "PROMPT", prompt, 1) }

const (
	signedIn  = "Authorization: AWS4-HMAC-SHA256 Credential=AKIDINVENTED/"
	awsPrice  = "bedrock/us-east-1/" + awsClaude
	gcpToken  = "Authorization: Bearer vertex-token"
	geminiKey = "X-Goog-Api-Key: gemini-key"
)

var wholeCalls = map[string]cloudCall{
	"azure dated": {"/openai/deployments/fast/chat/completions?api-version=2025-04-01-preview&other=1", `{"model":"another",` + sayMessages + `}`,
		"/openai/deployments/prod/chat/completions?api-version=2025-04-01-preview", `{"model":"prod",` + sayMessages + `}`, "Api-Key: azure-key", "prod", "azure/eu/gpt-9", 429},
	"openai at azure": {"/v1/chat/completions", `{"model":"prod",` + sayMessages + `}`, "/openai/v1/chat/completions", "", "Api-Key: azure-key", "prod", "azure/eu/gpt-9", 429},
	"foundry":         {"/anthropic/v1/messages", `{"model":"claude-foundry",` + sayClaude + `}`, "", "", "X-Api-Key: azure-key", "claude-foundry", "azure_ai/claude-9", 429},
	"converse":        {toAWSModel + "converse", sayConverse, "", "", signedIn, awsClaude, awsPrice, 400},
	"converse by ARN": {"/model/" + url.QueryEscape("arn:aws:bedrock:us-east-1:1:inference-profile/"+awsClaude) + "/converse", sayConverse, toAWSModel + "converse", "", signedIn, awsClaude, awsPrice, 400},
	"invoke claude":   {"/model/" + awsClaude + "/invoke", `{` + sayClaude + `,"anthropic_version":"v"}`, toAWSModel + "invoke", "", signedIn, awsClaude, awsPrice, 400},
	"invoke llama":    {"/model/meta.llama/invoke", `{"prompt":"PROMPT"}`, "", "", signedIn, "meta.llama", "bedrock/us-east-1/meta.llama", 400},
	"messages at bedrock": {"/v1/messages?beta=true", `{"model":"claude-aws",` + sayClaude + `}`,
		toAWSModel + "invoke", `{` + sayClaude + `,"anthropic_version":"bedrock-2023-05-31"}`, signedIn, awsClaude, awsPrice, 429},
	"vertex claude": {atVertex + "anthropic/models/claude-9@1:rawPredict", `{` + sayClaude + `}`, toVertex + "anthropic/models/claude-9@1:rawPredict", "", gcpToken, "claude-9@1", "vertex_ai/claude-9@1", 429},
	"vertex gemini": {atVertex + "google/models/gemini-9:generateContent", sayGemini, toVertex + "google/models/gemini-9:generateContent", "", gcpToken, "gemini-9", "vertex_ai/gemini-9", 403},
	"gemini":        {"/v1beta/models/flash:generateContent?key=acme", sayGemini, "/v1beta/models/gemini-9:generateContent", "", geminiKey, "gemini-9", "gemini/gemini-9", 403},
	"chat at gemini": {"/v1/chat/completions", `{"model":"gemini-9",` + sayMessages + `}`,
		"/v1beta/openai/chat/completions", "", "Authorization: Bearer gemini-key", "gemini-9", "gemini/gpt-9", 429},
}

const withUsage = `"stream":true,"stream_options":{"include_usage":true},`

var streamCalls = map[string]cloudCall{
	"azure stream":        {"/openai/v1/chat/completions", `{"model":"prod",` + withUsage + sayMessages + `}`, "", "", "Api-Key: azure-key", "prod", "azure/eu/gpt-9", 429},
	"foundry stream":      {"/v1/messages", `{"model":"claude-foundry","stream":true,` + sayClaude + `}`, "/anthropic/v1/messages", "", "X-Api-Key: azure-key", "claude-foundry", "azure_ai/claude-9", 429},
	"converse stream":     {toAWSModel + "converse-stream", sayConverse, "", "", signedIn, awsClaude, awsPrice, 400},
	"invoke stream":       {toAWSModel + "invoke-with-response-stream", `{"anthropic_version":"v",` + sayClaude + `}`, "", "", signedIn, awsClaude, awsPrice, 400},
	"invoke llama stream": {"/model/meta.llama/invoke-with-response-stream", `{"prompt":"PROMPT"}`, "", "", signedIn, "meta.llama", "bedrock/us-east-1/meta.llama", 400},
	"messages stream at bedrock": {"/v1/messages", `{"model":"claude-aws","stream":true,` + sayClaude + `}`,
		toAWSModel + "invoke-with-response-stream", `{` + sayClaude + `,"anthropic_version":"bedrock-2023-05-31"}`, signedIn, awsClaude, awsPrice, 429},
	"messages stream at vertex": {"/v1/messages", `{"model":"claude-9@1","stream":true,` + sayClaude + `}`,
		toVertex + "anthropic/models/claude-9@1:streamRawPredict", `{"stream":true,` + sayClaude + `,"anthropic_version":"vertex-2023-10-16"}`, gcpToken, "claude-9@1", "vertex_ai/claude-9@1", 429},
	"vertex gemini stream": {atVertex + "google/models/gemini-9:streamGenerateContent?alt=sse", sayGemini,
		toVertex + "google/models/gemini-9:streamGenerateContent?alt=sse", "", gcpToken, "gemini-9", "vertex_ai/gemini-9", 403},
	"gemini stream": {"/v1beta/models/gemini-9:streamGenerateContent?alt=sse", sayGemini, "", "", geminiKey, "gemini-9", "gemini/gemini-9", 403},
}

// eachCall runs f for each call, with a rig of its own that has a budget of so many tokens.
func eachCall(t *testing.T, limit int64, f func(t *testing.T, r *cloudRig, c cloudCall), tables ...map[string]cloudCall) {
	for _, calls := range tables {
		for name, c := range calls {
			t.Run(name, func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, on network) { f(t, newCloudRig(t, on, limit, cloudProviders), c) })
			})
		}
	}
}

// readable returns a response with the frames of an event stream as text.
func readable(t *testing.T, h http.Header, body string) string {
	if h.Get("Content-Type") != "application/vnd.amazon.eventstream" {
		return body
	}
	var text strings.Builder
	for from := strings.NewReader(body); from.Len() > 0; {
		m, err := eventstream.NewDecoder().Decode(from, nil)
		if err != nil {
			t.Fatalf("after %q: %v", text.String(), err)
		}
		var chunk struct{ Bytes []byte }
		if json.Unmarshal(m.Payload, &chunk); chunk.Bytes != nil {
			m.Payload = chunk.Bytes
		}
		text.WriteString(m.Headers.Get(":message-type").String() + " " + string(m.Payload) + "\n")
	}
	return text.String()
}

func TestEachCloudGetsItsOwnFormAndTheLedgerItsBooks(t *testing.T) {
	t.Parallel()
	eachCall(t, 0, func(t *testing.T, r *cloudRig, c cloudCall) {
		status, h, body := r.post(c.path, c.body)
		if words := strings.Count(readable(t, h, body), " word"); status != 200 || words != cloudWords {
			t.Fatalf("%d, with %d words: %s", status, words, body)
		}
		got := r.cloud.heard()[0]
		name, value, _ := strings.Cut(c.header, ": ")
		if got.URL != firstOf(c.to, c.path) || got.Body != firstOf(c.sent, c.body) || !strings.HasPrefix(got.Header.Get(name), value) {
			t.Errorf("the provider got %+v", got)
		}
		for name, values := range got.Header {
			if strings.Contains(values[0], "acme") {
				t.Errorf("the provider got the caller's key in %s", name)
			}
		}
		line := r.equalBooks(1)[0]
		names := slices.DeleteFunc(line.PriceAs, func(name string) bool {
			return line.Metadata["provider"] != "gemini" && strings.HasPrefix(name, line.Metadata["provider"]+"/")
		})
		if line.Model != c.model || names[0] != c.price || line.Basis != client.BasisTold || line.Uncertain != nil ||
			(line.Region == "us-east5") != (line.Metadata["provider"] == "gcp") {
			t.Errorf("%+v", line)
		}
		if i := slices.Index(names, "claude-9"); c.model == awsClaude && i >= 0 && i < slices.Index(names, awsClaude) {
			t.Errorf("Anthropic's price comes before the profile's: %v", names)
		}
	}, wholeCalls, streamCalls)
}

func firstOf(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

func TestRefusalsReachNoCloudAndAreNotRetried(t *testing.T) {
	t.Parallel()
	eachCall(t, 1, func(t *testing.T, r *cloudRig, c cloudCall) {
		status, h, body := r.post(c.path, c.body)
		if status != c.refusal || h.Get(client.HeaderCode) != string(client.CodeBudgetExhausted) || h.Get("X-Should-Retry") != "false" || !strings.Contains(body, "team-a") ||
			(h.Get("X-Amzn-Errortype") == "ServiceQuotaExceededException") != strings.HasPrefix(c.path, "/model/") {
			t.Errorf("a spent budget: %d %v %s", status, h, body)
		}
		r.node.with(func() { r.node.limit, r.node.blocks = 0, c.model })
		blocked := 403
		if strings.HasPrefix(c.path, "/model/") {
			blocked = 400 // Claude Code retries a 403 of Bedrock's
		}
		if status, h, body := r.post(c.path, c.body); status != blocked || h.Get(client.HeaderCode) != string(client.CodeModelBlocked) {
			t.Errorf("a blocked model: %d %v %s", status, h, body)
		}
		if heard := r.cloud.heard(); len(heard) > 0 {
			t.Errorf("the provider got %+v", heard)
		}
	}, wholeCalls, streamCalls)
}

func TestUnknownUsageIsUncertainInEveryDialect(t *testing.T) {
	t.Parallel()
	eachCall(t, 0, func(t *testing.T, r *cloudRig, c cloudCall) {
		if strings.HasSuffix(c.path, "llama/invoke") {
			return // its usage is in headers
		}
		r.post(c.path, c.with("NOVEL"))
		if line := r.equalBooks(1)[0]; len(line.Uncertain) != 1 || !strings.HasSuffix(line.Uncertain[0], ".novelTokens") || line.ProviderUsage["novelTokens"] != "7" {
			t.Errorf("%+v", line)
		}
	}, wholeCalls, streamCalls)
}

// nearBooks holds an estimated line to the books: its output is at most a few tokens off.
func (r *cloudRig) nearBooks() {
	r.Helper()
	lines := r.node.lines(r.T, 1)
	billed, _ := r.cloud.billed()
	const slack = 8
	if got := booked(lines); len(lines) != 1 || lines[0].Basis != client.BasisCounted || got.input == 0 || got.output < billed.output-slack || got.output > billed.output+slack {
		r.Errorf("the ledger has %+v, the cloud bills %+v", lines, billed)
	}
}

func TestHardLimitEndsAStreamInEveryFraming(t *testing.T) {
	t.Parallel()
	const limit = 2500
	eachCall(t, limit, func(t *testing.T, r *cloudRig, c cloudCall) {
		_, h, body := r.post(c.path, c.with("ENDLESS"))
		text := strings.TrimSpace(readable(t, h, body))
		last := text[strings.LastIndexByte(text, '\n')+1:]
		if !strings.Contains(last, "team-a") || !strings.HasPrefix(last, "exception") && !strings.Contains(last, `"error":`) {
			t.Errorf("the stream ends with %s", last)
		}
		r.nearBooks()
		if marks := r.node.lines(t, 1)[0].Uncertain; slices.Contains(marks, "response.cut") == strings.HasSuffix(c.header, "azure-key") {
			t.Errorf("the line is marked %v", marks)
		}
		billed, _ := r.cloud.billed()
		if spent := r.node.spent(); spent > limit || r.node.peak() > limit || billed.output < limit*3/4 {
			t.Errorf("%d of %d tokens are spent, and the provider made %d", spent, limit, billed.output)
		}
	}, streamCalls)
}

func TestStreamThatItsClientLeavesIsCharged(t *testing.T) {
	t.Parallel()
	eachCall(t, 0, func(t *testing.T, r *cloudRig, c cloudCall) {
		r = newCloudRig(t, r.on, 0, cancelling)
		r.giveUp(c.path, c.with("ENDLESS"), 3*time.Second)
		r.nearBooks()
	}, streamCalls)
}

func TestStreamThatIsCutIsChargedAndBreaksForItsClient(t *testing.T) {
	t.Parallel()
	eachCall(t, 0, func(t *testing.T, r *cloudRig, c cloudCall) {
		q, _ := http.NewRequest(http.MethodPost, r.url+c.path, strings.NewReader(c.with("CUT")))
		q.Header.Set("X-Api-Key", "acme")
		a, err := r.http.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		if body, err := io.ReadAll(a.Body); err == nil {
			t.Errorf("the stream seems whole: %q", body)
		}
		r.nearBooks()
	}, streamCalls)
}

func TestStreamOfGeminiThatEndsEarlyIsChargedItsLastUsage(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
			send(w, geminiChunk(strings.Repeat(" qzx", 30), "", 30, ""))
		}, func(p *Provider) { p.Kind = KindGemini })
		r.post("/v1beta/models/m:streamGenerateContent?alt=sse", sayGemini)
		if lines := r.node.lines(t, 1); booked(lines) != (cloudBill{cloudInput, cloudCached, 30 + cloudThoughts}) || lines[0].Usage["reasoning_tokens"] != cloudThoughts {
			t.Errorf("%+v", lines)
		}
	})
}

func TestMalformedFrameIsAnErrorAndIsCharged(t *testing.T) {
	t.Parallel()
	eachCall(t, 0, func(t *testing.T, r *cloudRig, c cloudCall) {
		if c.header != signedIn {
			return
		}
		_, h, body := r.post(c.path, c.with("GARBLE"))
		if text := readable(t, h, body); !strings.Contains(text, "the provider sent a malformed frame") || strings.Count(text, " word") != cloudWords {
			t.Errorf("%s", text)
		}
		if r.nearBooks(); !slices.Contains(r.node.lines(t, 1)[0].Uncertain, "response") {
			t.Errorf("%+v", r.node.lines(t, 1)[0])
		}
	}, streamCalls)
}

func entraAt(url string) string {
	return `{"type":"entra","tenant_id":"t","client_id":"c","client_secret":"invented-secret","authority":"` + url + `"}`
}

func claudeEverywhere(url string) Fixed {
	return Fixed{
		{ID: "first", Kind: KindAnthropic, BaseURL: url + "/anthropics", Credential: "k"},
		{ID: "aws", Kind: KindBedrock, BaseURL: url, Credential: awsKeys, Region: "us-east-1", Aliases: map[string]string{"claude-9": awsClaude}, Priority: 1},
		{ID: "gcp", Kind: KindVertex, BaseURL: url, Credential: "k", Project: "payer", Models: []string{"*"}, Priority: 2},
		{ID: "az", Kind: KindAzure, BaseURL: url, Credential: entraAt(url), Models: []string{"*"}, Priority: 3},
	}
}

func TestClaudeFailsOverBetweenTheClouds(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 100_000, claudeEverywhere)
		r.cloud.refuse = map[string]int{"/anthropics": 529, "/model/": 429, "/projects/": 503}
		const body = `{"model":"claude-9","stream":true,` + sayClaude + `}`
		const betas = "claude-code-20250219, advisor-tool-2026-03-01, prompt-caching-scope-2026-01-05, advanced-tool-use-2025-11-20"
		if status, _, answer := r.post("/v1/messages", body, "Anthropic-Version", "2026-10-21", "Anthropic-Beta", betas); status != 200 {
			t.Fatalf("%d %s", status, answer)
		}
		var got []string
		for _, q := range r.cloud.heard() {
			if !strings.HasSuffix(q.URL, "/token") {
				got = append(got, q.URL+" "+q.Header.Get("Anthropic-Beta")+" "+q.Body)
			}
		}
		if diff := cmp.Diff([]string{
			"/anthropics/v1/messages " + betas + " " + body,
			toAWSModel + `invoke-with-response-stream  {` + sayClaude + `,"anthropic_version":"2026-10-21","anthropic_beta":["tool-search-tool-2025-10-19"]}`,
			`/v1/projects/payer/locations/global/publishers/anthropic/models/claude-9:streamRawPredict claude-code-20250219,tool-search-tool-2025-10-19 {"stream":true,` + sayClaude + `,"anthropic_version":"2026-10-21"}`,
			"/anthropic/v1/messages claude-code-20250219,prompt-caching-scope-2026-01-05,advanced-tool-use-2025-11-20 " + body,
		}, got); diff != "" {
			t.Error(diff)
		}
		if line := r.equalBooks(1)[0]; line.Metadata["provider"] != "az" || !slices.Contains(line.PriceAs, "azure_ai/claude-9") || r.cloud.heard()[4].Header.Get("Authorization") != "Bearer fetched" {
			t.Errorf("%+v", line)
		}
	})
}

func TestAnthropicsClientsReadBedrockInTheirOwnForm(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, cloudProviders)
		for _, model := range []string{"claude-aws", "claude-9@1", "claude-foundry"} {
			if status, _, body := r.post("/v1/messages/count_tokens", `{"model":"`+model+`",`+sayMessages+`}`); status != 200 || body != `{"input_tokens":12}` {
				t.Errorf("%s: %d %s", model, status, body)
			}
		}
		inner := base64.StdEncoding.EncodeToString([]byte(`{` + sayMessages + `,"anthropic_version":"bedrock-2023-05-31","max_tokens":1024}`))
		if got := r.cloud.heard()[0].Body; got != `{"input":{"invokeModel":{"body":"`+inner+`"}}}` {
			t.Errorf("Bedrock got %s", got)
		}
		r.cloud.refuse = map[string]int{"/model/": 403}
		status, _, body := r.post("/v1/messages", `{"model":"claude-aws",`+sayClaude+`}`)
		if want := `{"type":"error","error":{"type":"permission_error","message":"No: …"}}`; status != 403 || body != want { // without the session token
			t.Errorf("%d %s", status, body)
		}
		r.equalBooks(0)
	})
}

func TestFailedSignInSendsNothingAndSaysWhy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		credential func(url string) string
		own        bool
		want       string
	}{
		"refused":            {entraAt, false, "the token service responded with 401."},
		"no identity":        {func(string) string { return `{"type":"workload_identity"}` }, false, "the server's workload identity is not set up: set AZURE_TENANT_ID"},
		"account's identity": {func(string) string { return `{"type":"workload_identity"}` }, true, "its credential is not valid."},
		"account's service":  {entraAt, true, "its credential is not valid."},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newCloudRig(t, on, 100_000, func(url string) Fixed {
					return Fixed{{ID: "az", Kind: KindAzure, BaseURL: url, Credential: c.credential(url), Own: c.own}}
				})
				r.cloud.refuse = map[string]int{"/token": 401}
				if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+sayMessages+`}`); status != 502 || !strings.Contains(body, "cannot sign in to the provider az: "+c.want) {
					t.Errorf("%d %s", status, body)
				}
				for _, q := range r.cloud.heard() {
					if c.own || !strings.HasSuffix(q.URL, "/token") {
						t.Errorf("%s was called", q.URL)
					}
				}
				r.equalBooks(0)
			})
		})
	}
}

func TestModelCannotChangeThePathAtACloud(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, func(url string) Fixed { return claudeEverywhere(url)[1:3] })
		for _, model := range []string{"..", "a/../b", "a?b", "a%2Fb", "a;b", "a b", "a#b"} {
			if status, _, body := r.post("/v1/messages", `{"model":"`+model+`",`+sayClaude+`}`); status != 404 {
				t.Errorf("%s: %d %s", model, status, body)
			}
		}
		if heard := r.cloud.heard(); len(heard) > 0 {
			t.Errorf("the provider got %+v", heard)
		}
	})
}

func TestFallbackModelReplacesTheOneInAPath(t *testing.T) {
	t.Parallel()
	e := provider.Match("/model/a.big/invoke-with-response-stream")
	big, err := provider.Read(e, []byte(`{"anthropic_version":"v",`+sayClaude+`}`))
	if err != nil {
		t.Fatal(err)
	}
	small, err := big.For("a.small")
	if err != nil {
		t.Fatal(err)
	}
	to := routes(cloudProviders("http://aws"), small.Endpoint, small.Model)[0]
	if address, _ := to.kind().address(hop{to: to, request: small}); address != "http://aws/model/a.small/invoke-with-response-stream" || !small.Stream {
		t.Errorf("%s, stream: %v", address, small.Stream)
	}
}

func TestCloudsHaveTheirOwnAddresses(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		p    Provider
		path string
	}{
		"https://res.services.ai.azure.com/openai/v1/chat/completions":                {Provider{Kind: KindAzure, Project: "res"}, "/v1/chat/completions"},
		"https://res.openai.azure.com/openai/v1/embeddings":                           {Provider{Kind: KindAzure, BaseURL: "https://res.openai.azure.com/openai/v1/"}, "/v1/embeddings"},
		"https://bedrock-runtime.eu-west-1.amazonaws.com/model/m/invoke":              {Provider{Kind: KindBedrock, Region: "eu-west-1"}, "/v1/messages"},
		"https://generativelanguage.googleapis.com/v1/models/m:countTokens":           {Provider{Kind: KindGemini}, "/v1/models/m:countTokens"},
		"https://aiplatform.googleapis.com/v1/projects/p/locations/global/":           {Provider{Kind: KindVertex, Project: "p"}, "/v1/messages"},
		"https://aiplatform.eu.rep.googleapis.com/v1/projects/p/locations/eu/":        {Provider{Kind: KindVertex, Project: "p", Region: "eu"}, atVertex + "google/models/m:generateContent"},
		"https://us-east5-aiplatform.googleapis.com/v1/projects/p/locations/us-east5": {Provider{Kind: KindVertex, Project: "p"}, "/v1/projects/x/locations/us-east5/publishers/google/models/m:generateContent"},
	} {
		c.p.ID = "p"
		request := &provider.Request{Endpoint: provider.Match(c.path)}
		to := routes([]Provider{c.p}, request.Endpoint, "m")[0]
		got, _ := to.kind().address(hop{&http.Request{URL: &url.URL{Path: c.path}}, to, request})
		if err := c.p.Validate(); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("%s, want %s: %v", got, want, err)
		}
	}
}

func TestCloudSettingsThatCannotWorkAreRefused(t *testing.T) {
	t.Parallel()
	for want, p := range map[string]Provider{
		"base_url: The provider needs a base URL such as https://NAME":        {Kind: KindAzure},
		"project: The Azure resource's name must":                             {Kind: KindAzure, Project: "example.com/"},
		"region: The region must be the data zone of your Azure":              {Kind: KindAzure, Project: "res", Region: "swedencentral"},
		"region: The provider needs an AWS region":                            {Kind: KindBedrock, Region: "example.com/"},
		"credential: The credential cannot be used: AWS signatures need":      {Kind: KindBedrock, BaseURL: "https://b.example", Credential: awsKeys},
		"project: The provider needs the ID":                                  {Kind: KindVertex},
		"region: The region must be a Google Cloud location":                  {Kind: KindVertex, Project: "p", Region: "a.b"},
		"credential: The credential cannot be used: a provider of this kind":  {Kind: KindGemini, Credential: awsKeys},
		"region: A provider of the kind openai":                               {Kind: KindOpenAI, BaseURL: "https://b.example/v1", Region: "eu"},
		"credential: The credential cannot be used: workload identity is the": {Kind: KindVertex, Project: "p", Credential: `{"type":"workload_identity"}`, Own: true},
		"weight: The weight must be from 1 to 1000":                           {Kind: KindGemini, Weight: -1},
	} {
		p.ID = "p"
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", p, err, want)
		}
	}
}

func TestConnectionTestSignsInToACloud(t *testing.T) {
	t.Parallel()
	c := &cloud{refuse: map[string]int{"/v1/models": 404, "/bad/": 401}}
	url := ports{}.serve(t, c)
	for want, p := range map[string]Provider{
		"Connected. This provider does not list":      {Kind: KindBedrock, BaseURL: url, Region: "r", Credential: awsKeys},
		"cannot sign in to the provider: the token s": {Kind: KindAzure, BaseURL: url, Credential: entraAt(url + "/bad")},
	} {
		if got := (Probe{Allow: loopback}).Test(t.Context(), &p); !strings.Contains(got.Message, want) || got.OK != (p.Kind == KindBedrock) {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}

func TestOlderClaudeGetsBedrocksFirstVersion(t *testing.T) {
	t.Parallel()
	for model, want := range map[string]bool{
		"anthropic.claude-3-7-sonnet-20250219-v1:0": false, "us.anthropic.claude-sonnet-4-20250514-v1:0": false,
		"us.anthropic.claude-haiku-4-5-20251001-v1:0": false, "anthropic.claude-opus-4-6-v1": false, "anthropic.claude-sonnet-4-6": false,
		"arn:aws:bedrock:us-east-1:1:application-inference-profile/a": false,
		"anthropic.claude-opus-4-7":                                   true, "anthropic.claude-opus-4-10": true, "global.anthropic.claude-opus-5-5": true,
	} {
		if takesLaterVersions(route{Provider: new(Provider), model: model}.family()) != want {
			t.Errorf("%s takes later versions: %t", model, !want)
		}
	}
}

func TestOpenRouterIsKnownByItsPreset(t *testing.T) {
	t.Parallel()
	const call = `{"model":"m","max_tokens":9,"system":[{"type":"text","text":"a","cache_control":{"type":"ephemeral"}}],` + hello + `}`
	for _, preset := range []string{"openrouter", ""} {
		to := route{Provider: &Provider{ID: "proxy", Kind: KindOpenAI, Preset: preset}, api: translate.Chat, model: "qwen/qwen3"}
		_, body, err := translate.Request(translate.Messages, []byte(call), false, to.translationTarget())
		if err != nil || strings.Contains(string(body), "cache_control") != (preset != "") {
			t.Errorf("with the preset %q: %s, %v", preset, body, err)
		}
	}
}
