package gateway

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/smithy-go/eventstream"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// cloud answers as every provider does, by the path, and keeps books. Words in the prompt give it orders:
//
//	ENDLESS  a stream has 5,000 tokens, and then waits for the gateway to hang up
//	SLOW     a stream pauses between its events, and is made to its end whatever the gateway does
//	CUT      the connection breaks in the middle of an event
//	GARBLE   a frame has a wrong checksum
//	NOVEL    the usage has a member that nobody knows
type cloud struct {
	url    string
	pause  time.Duration  // between the events of an endless stream
	refuse map[string]int // a status, for the paths that contain the key

	mu       sync.Mutex
	requests []cloudRequest
	books    []cloudBill
	running  sync.WaitGroup
}

type cloudRequest struct {
	URL    string
	Header http.Header
	Body   string
}

// cloudBill is in the ledger's terms: input has what was cached, and output the reasoning.
type cloudBill struct{ input, cached, output int64 }

const (
	cloudInput, cloudCached = 100, 30
	cloudWords              = 40
	cloudThoughts           = 5 // of Gemini
)

// cloudForm is how one API writes a response. Events have a name and JSON.
type cloudForm struct {
	whole    func(text string, words int, novel string) string
	first    [][2]string
	word     [2]string
	last     func(words int, novel string) [][2]string
	thoughts int64
}

func chatUsage(words int, novel string) string {
	return fmt.Sprintf(`"usage":{"prompt_tokens":100,"completion_tokens":%d,"total_tokens":%d,"prompt_tokens_details":{"cached_tokens":30}%s}`, words, 100+words, novel)
}

func converseUsage(words int, novel string) string {
	return fmt.Sprintf(`"usage":{"inputTokens":70,"outputTokens":%d,"totalTokens":%d,"cacheReadInputTokens":30,"cacheReadInputTokenCount":30,"serverToolUsage":{}%s},"metrics":{"latencyMs":9}`, words, 100+words, novel)
}

func geminiChunk(text, finish string, words int, novel string) string {
	return fmt.Sprintf(`{"candidates":[{"content":{"role":"model","parts":[{"text":%q}]}%s}],"usageMetadata":{"promptTokenCount":100,"cachedContentTokenCount":30,`+
		`"candidatesTokenCount":%d,"thoughtsTokenCount":5,"totalTokenCount":%d,"promptTokensDetails":[{"modality":"TEXT","tokenCount":100}]%s},"modelVersion":"gemini-9","responseId":"r1"}`,
		text, finish, words, 105+words, novel)
}

const claudeStart = `"id":"msg_1","type":"message","role":"assistant","model":"claude-9"`

var (
	chatForm = cloudForm{
		whole: func(text string, words int, novel string) string {
			return fmt.Sprintf(`{"id":"c1","object":"chat.completion","created":1,"model":"gpt-9","choices":[{"index":0,"message":{"role":"assistant","content":%q},"finish_reason":"stop"}],%s}`, text, chatUsage(words, novel))
		},
		word: [2]string{"", `{"id":"c1","object":"chat.completion.chunk","created":1,"model":"gpt-9","choices":[{"index":0,"delta":{"content":" word"},"finish_reason":null}]}`},
		last: func(words int, novel string) [][2]string {
			return [][2]string{{"", `{"id":"c1","choices":[{"index":0,"delta":{},"finish_reason":"stop"}]}`}, {"", `{"id":"c1","choices":[],` + chatUsage(words, novel) + `}`}, {"", "[DONE]"}}
		},
	}
	claudeForm = cloudForm{
		whole: func(text string, words int, novel string) string {
			return fmt.Sprintf(`{%s,"content":[{"type":"text","text":%q}],"stop_reason":"end_turn","usage":{"input_tokens":70,"cache_read_input_tokens":30,"output_tokens":%d%s}}`, claudeStart, text, words, novel)
		},
		first: [][2]string{
			{"message_start", `{"type":"message_start","message":{` + claudeStart + `,"content":[],"usage":{"input_tokens":70,"cache_read_input_tokens":30,"output_tokens":1}}}`},
			{"content_block_start", `{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`},
		},
		word: [2]string{"content_block_delta", `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":" word"}}`},
		last: func(words int, novel string) [][2]string {
			return [][2]string{
				{"content_block_stop", `{"type":"content_block_stop","index":0}`},
				{"message_delta", fmt.Sprintf(`{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":%d%s}}`, words, novel)},
				{"message_stop", `{"type":"message_stop"}`},
			}
		},
	}
	converseForm = cloudForm{
		whole: func(text string, words int, novel string) string {
			return fmt.Sprintf(`{"output":{"message":{"role":"assistant","content":[{"text":%q}]}},"stopReason":"end_turn",%s}`, text, converseUsage(words, novel))
		},
		first: [][2]string{{"messageStart", `{"role":"assistant","p":"abcd"}`}},
		word:  [2]string{"contentBlockDelta", `{"contentBlockIndex":0,"delta":{"text":" word"},"p":"abcdefgh"}`},
		last: func(words int, novel string) [][2]string {
			return [][2]string{{"contentBlockStop", `{"contentBlockIndex":0}`}, {"messageStop", `{"stopReason":"end_turn"}`}, {"metadata", `{` + converseUsage(words, novel) + `}`}}
		},
	}
	llamaForm = cloudForm{
		whole: func(text string, _ int, _ string) string {
			return fmt.Sprintf(`{"generation":%q,"stop_reason":"stop"}`, text)
		},
		word: [2]string{"", `{"generation":" word","stop_reason":null}`},
		last: func(words int, novel string) [][2]string {
			return [][2]string{{"", fmt.Sprintf(`{"generation":"","stop_reason":"stop","amazon-bedrock-invocationMetrics":`+
				`{"inputTokenCount":70,"cacheReadInputTokenCount":30,"outputTokenCount":%d,"invocationLatency":9%s}}`, words, novel)}}
		},
	}
	geminiForm = cloudForm{
		whole: func(text string, words int, novel string) string {
			return geminiChunk(text, `,"finishReason":"STOP"`, words, novel)
		},
		word: [2]string{"", geminiChunk(" word", "", 1, "")},
		last: func(words int, novel string) [][2]string {
			return [][2]string{{"", geminiChunk("", `,"finishReason":"STOP"`, words, novel)}}
		},
		thoughts: cloudThoughts,
	}
)

func formOf(path string) cloudForm {
	switch {
	case strings.HasSuffix(path, "/chat/completions"):
		return chatForm
	case strings.HasSuffix(path, "/responses"):
		return responsesForm
	case strings.Contains(path, "/converse"):
		return converseForm
	case strings.Contains(path, "llama"):
		return llamaForm
	case strings.HasSuffix(path, "enerateContent"):
		return geminiForm
	}
	return claudeForm
}

// framed returns an event as the path's API sends it.
func framed(path string, event [2]string) []byte {
	name, data := event[0], event[1]
	switch {
	case strings.HasSuffix(path, "/invoke-with-response-stream"):
		name, data = "chunk", `{"bytes":"`+base64.StdEncoding.EncodeToString([]byte(data))+`","p":"abcd"}`
	case strings.HasSuffix(path, "/converse-stream"):
	case name == "":
		return []byte("data: " + data + "\n\n")
	default:
		return []byte("event: " + name + "\ndata: " + data + "\n\n")
	}
	m := eventstream.Message{Payload: []byte(data)}
	m.Headers.Set(":event-type", eventstream.StringValue(name))
	m.Headers.Set(":content-type", eventstream.StringValue("application/json"))
	m.Headers.Set(":message-type", eventstream.StringValue("event"))
	var b strings.Builder
	eventstream.NewEncoder().Encode(&b, m)
	return []byte(b.String())
}

func (c *cloud) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	c.running.Add(1)
	defer c.running.Done()
	b, _ := io.ReadAll(q.Body)
	body, path := string(b), q.URL.Path
	c.mu.Lock()
	c.requests = append(c.requests, cloudRequest{q.RequestURI, q.Header, body})
	c.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	for part, status := range c.refuse {
		if strings.Contains(path, part) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"message":"No: %s"}`, q.Header.Get("X-Amz-Security-Token"))
			return
		}
	}
	if status, why := cloudRefusal(q, body); status != 0 {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"message":%q}`, why)
		return
	}
	switch {
	case strings.HasSuffix(path, "/token"):
		fmt.Fprint(w, `{"access_token":"fetched","token_type":"Bearer","expires_in":3600}`)
		return
	case strings.HasSuffix(path, "/count-tokens"):
		fmt.Fprint(w, `{"inputTokens":12}`)
		return
	case strings.HasSuffix(path, "/count-tokens:rawPredict"), strings.HasSuffix(path, "/count_tokens"):
		fmt.Fprint(w, `{"input_tokens":12}`)
		return
	}
	form, novel, words := formOf(path), "", cloudWords
	if strings.Contains(body, "NOVEL") {
		novel = `,"novelTokens":7`
	}
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.books = append(c.books, cloudBill{cloudInput, cloudCached, int64(words) + form.thoughts})
	}()
	if strings.Contains(path, "stream") || strings.Contains(strings.ReplaceAll(body, " ", ""), `"stream":true`) {
		c.stream(w, q, body, form, novel, &words)
		return
	}
	if strings.HasSuffix(path, "/invoke") {
		w.Header().Set("X-Amzn-Bedrock-Input-Token-Count", "70")
		w.Header().Set("X-Amzn-Bedrock-Cache-Read-Input-Token-Count", "30")
		w.Header().Set("X-Amzn-Bedrock-Output-Token-Count", fmt.Sprint(words))
	}
	fmt.Fprint(w, form.whole(strings.Repeat(" word", words), words, novel))
}

// cloudRefusal returns the status and the reason with which the real service refuses a request, or 0.
func cloudRefusal(q *http.Request, body string) (status int, why string) {
	path := q.URL.Path
	if _, signed, ok := strings.Cut(q.Header.Get("Authorization"), "SignedHeaders="); ok {
		for name := range q.Header {
			if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz") && !strings.Contains(signed, name) {
				return http.StatusForbidden, "The signature lacks " + name
			}
		}
	}
	if strings.HasSuffix(path, "/count-tokens") && !strings.HasPrefix(path, "/model/anthropic.") {
		return http.StatusBadRequest, "The provided model doesn't support counting tokens."
	}
	var unknown []string
	switch {
	case strings.HasPrefix(path, "/model/"), strings.Contains(path, "/publishers/anthropic/"):
		unknown = []string{"prompt-caching-scope-", "advanced-tool-use-", "advisor-tool-", "invented-"}
	case strings.HasPrefix(path, "/anthropic/"):
		unknown = []string{"advisor-tool-"}
	}
	for _, beta := range unknown {
		if strings.Contains(q.Header.Get("Anthropic-Beta")+body, beta) {
			return http.StatusBadRequest, "invalid beta flag"
		}
	}
	return 0, ""
}

func (c *cloud) stream(w http.ResponseWriter, q *http.Request, body string, form cloudForm, novel string, words *int) {
	path, most, pause := q.URL.Path, cloudWords, time.Duration(0)
	if w.Header().Set("Content-Type", "text/event-stream"); strings.HasPrefix(path, "/model/") {
		w.Header().Set("Content-Type", "application/vnd.amazon.eventstream")
	}
	if strings.Contains(body, "ENDLESS") {
		most, pause = 5000, c.pause
	}
	write := func(b []byte) { w.Write(b); http.NewResponseController(w).Flush() }
	for _, e := range form.first {
		write(framed(path, e))
	}
	word := framed(path, form.word)
	for *words = 0; *words < most; *words++ {
		if pause > 0 {
			lasts(q, pause)
		}
		if strings.Contains(body, "SLOW") {
			time.Sleep(10 * c.pause)
		} else if q.Context().Err() != nil {
			return
		}
		write(word)
	}
	switch {
	case strings.Contains(body, "ENDLESS"):
		lasts(q, time.Minute)
		return
	case strings.Contains(body, "CUT"):
		write(word[:len(word)/2])
		panic(http.ErrAbortHandler)
	case strings.Contains(body, "GARBLE"):
		word[len(word)-1]++
		write(word)
	}
	for _, e := range form.last(*words, novel) {
		write(framed(path, e))
	}
}

// billed returns the books, once no request runs.
func (c *cloud) billed() (all cloudBill, calls int) {
	c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.books {
		all = cloudBill{all.input + b.input, all.cached + b.cached, all.output + b.output}
	}
	return all, len(c.books)
}

func (c *cloud) heard() []cloudRequest {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests[:len(c.requests):len(c.requests)]
}

func booked(lines []client.Event) (all cloudBill) {
	for _, e := range lines {
		all = cloudBill{all.input + e.Usage["input_tokens"], all.cached + e.Usage["cached_tokens"], all.output + e.Usage["output_tokens"]}
	}
	return all
}

// cloudRig is a rig whose providers are one of each cloud.
type cloudRig struct {
	*rig
	cloud *cloud
	on    network
}

const awsKeys = `{"type":"aws_keys","access_key_id":"AKIDINVENTED","secret_access_key":"invented/secret","session_token":"invented-session"}`

func cloudProviders(url string) Fixed {
	return Fixed{
		{ID: "az", Kind: KindAzure, BaseURL: url, Credential: "azure-key", Region: "eu", Models: []string{"prod", "claude-foundry"}, Aliases: map[string]string{"fast": "prod"}},
		{ID: "aws", Kind: KindBedrock, BaseURL: url, Credential: awsKeys, Region: "us-east-1", Models: []string{"*.*", "arn:*"},
			Aliases: map[string]string{"claude-aws": "us.anthropic.claude-9-v1:0"}},
		{ID: "gcp", Kind: KindVertex, BaseURL: url, Credential: "vertex-token", Region: "us-east5", Project: "payer", Models: []string{"claude-9@1", "gemini-*"}},
		{ID: "gemini", Kind: KindGemini, BaseURL: url, Credential: "gemini-key", Models: []string{"gemini-*"}, Aliases: map[string]string{"flash": "gemini-9"}},
	}
}

// cancelling is cloudProviders, but a client's disconnect ends the call.
func cancelling(url string) Fixed {
	all := cloudProviders(url)
	for i := range all {
		all[i].OnHangup = OnHangupCancel
	}
	return all
}

// newCloudRig has a budget of so many tokens; 0: none.
func newCloudRig(t *testing.T, on network, limit int64, providers func(url string) Fixed) *cloudRig {
	r := &cloudRig{rig: newRigOn(t, on, limit, demo.Options{}, nil), cloud: &cloud{pause: 10 * time.Millisecond}, on: on}
	r.cloud.url = on.serve(t, r.cloud)
	r.open(t.TempDir(), providers(r.cloud.url))
	r.gateway.sources.machine, r.gateway.sources.getenv = nowhere{}, func(string) string { return "" }
	return r
}

// nowhere keeps a test from any metadata service.
type nowhere struct{}

func (nowhere) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("tests reach no metadata service")
}

// equalBooks holds the ledger to the cloud's books, to the token.
func (r *cloudRig) equalBooks(calls int) []client.Event {
	r.Helper()
	lines := r.node.lines(r.T, calls)
	if billed, n := r.cloud.billed(); booked(lines) != billed || n != calls || len(lines) != calls {
		r.Errorf("the ledger has %+v in %d lines, the cloud bills %+v for %d calls, want %d", booked(lines), len(lines), billed, n, calls)
	}
	return lines
}
