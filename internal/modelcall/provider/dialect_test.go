package provider

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	conversePath = "/model/m/converse"
	invokePath   = "/model/m/invoke"
	geminiPath   = "/v1beta/models/m:generateContent"
	vertexPath   = "/v1/projects/p/locations/eu/publishers/"
)

var matches = map[string]string{
	"/v1/chat/completions":                                              "openai  ",
	"/openai/deployments/d/embeddings":                                  "openai azure d",
	"/openai/v1/responses":                                              "openai azure ",
	"/openai/responses":                                                 "openai azure ",
	"/anthropic/v1/messages":                                            "anthropic azure ",
	"/model/us.a.b-v1%3A0/converse-stream":                              "bedrock bedrock us.a.b-v1:0",
	"/model/arn:aws:bedrock:r::foundation-model%2Fa.b/invoke":           "bedrock bedrock a.b",
	"/model/arn:aws:bedrock:r:1:application-inference-profile/x/invoke": "bedrock bedrock arn:aws:bedrock:r:1:application-inference-profile/x",
	geminiPath:                                                   "gemini gemini m",
	"/v1/models/m%3AcountTokens":                                 "gemini gemini m",
	"/v1beta/openai/chat/completions":                            "openai gemini ",
	vertexPath + "google/models/m:generateContent":               "gemini vertex m",
	"/v1beta1/publishers/google/models/text-embedding-5:predict": "gemini vertex text-embedding-5",
	vertexPath + "anthropic/models/c%401:rawPredict":             "anthropic vertex c@1",
	vertexPath + "anthropic/models/count-tokens:rawPredict":      "anthropic vertex ",

	"/model/amazon.nova-canvas-v1:0/invoke": "", "/x/v1/chat/completions": "", "/openai/v1/messages": "", "/anthropic/v1/responses": "", "/openai/deployments//embeddings": "",
	"/openai/deployments/..%2Fd/embeddings": "", "/model/%2E%2E/invoke": "", "/model/m/invoke-with-bidirectional-stream": "",
	"/v1beta/models/m:batchGenerateContent": "", "/v1beta/models/a%2Fb:generateContent": "", "/v1beta/tunedModels/m:generateContent": "",
	vertexPath + "google/models/imagen:predict": "", vertexPath + "meta/models/m:rawPredict": "",
	"/v1/projects/p/locations/host.test%2F/publishers/google/models/m:generateContent": "",
}

func TestPathsNameTheirCloudAndModel(t *testing.T) {
	for path, want := range matches {
		got := ""
		if e := Match(path); e != nil {
			got = e.Dialect.String() + " " + e.Cloud + " " + e.Model
		}
		if got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}

func TestKeyIsFoundWhereverADialectPutsIt(t *testing.T) {
	places := map[string]string{"X-Api-Key": "%s", "Api-Key": "%s", "X-Goog-Api-Key": "%s", "Authorization": "bearer %s"}
	for ours, form := range places {
		for other, otherForm := range places {
			h := http.Header{other: {fmt.Sprintf(otherForm, "sk-other")}}
			if h.Set(ours, fmt.Sprintf(form, "bk_1")); Key(h.Get, "", "bk_") != "bk_1" {
				t.Errorf("%v: %q", h, Key(h.Get, "", "bk_"))
			}
		}
	}
	signed := http.Header{"Authorization": {"AWS4-HMAC-SHA256 Credential=bk_2/20260101/r/bedrock/aws4_request, SignedHeaders=host, Signature=0"}}
	if a, b := Key(signed.Get, "", "bk_"), Key(http.Header{"X-Api-Key": {"sk"}}.Get, "alt=sse&key=bk_3", "bk_"); a != "bk_2" || b != "bk_3" {
		t.Errorf("%q and %q", a, b)
	}
}

func cloudRequest(t *testing.T, path, body string) *Request {
	t.Helper()
	r, err := Read(Match(path), []byte(body))
	if err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return r
}

var cloudRequests = []struct{ path, body, want string }{
	{conversePath + "-stream", `{"inferenceConfig":{"maxTokens":7},"serviceTier":{"type":"flex"},"performanceConfig":{"latency":"optimized"},"system":[{"cachePoint":{"ttl":"1h"}}],` +
		`"toolConfig":{"tools":[{"systemTool":{"name":"ground"}}]},"additionalModelRequestFields":{"thinking":{"type":"enabled"},"fallbacks":["o"]}}`, "true 7 flex optimized 2 1h0m0s [{ground  false}] 1"},
	{invokePath, `{"max_tokens":7,"stream":true,"tools":[{"type":"web_search_20250305"}],"anthropic_version":"v"}`, "false 7   0 0s [{web_search search_queries false}] 0"},
	{invokePath + "-with-response-stream", `{"prompt":"x","max_gen_len":7}`, "true 7   0 0s [] 0"},
	{geminiPath, `{"generation_config":{"max_output_tokens":"7","candidateCount":2,"thinking_config":{"thinkingBudget":0}},"serviceTier":"FLEX",` +
		`"tools":[{"google_search":{}},{"functionDeclarations":[]}]}`, "false 14 flex  1 5m0s [{googleSearch search_queries false}] 0"},
}

func TestCloudsRequestsSayWhatTheyAskFor(t *testing.T) {
	for _, c := range cloudRequests {
		r := cloudRequest(t, c.path, c.body)
		if got := fmt.Sprint(r.Stream, " ", r.Limit, " ", r.Tier, " ", r.Speed, " ", r.Reasoning, " ", r.CacheLifetime(), " ", r.Tools, " ", len(r.Others)); got != c.want || r.Model != "m" {
			t.Errorf("%s asks for %q of %s, want %q", c.body, got, r.Model, c.want)
		}
	}
}

func TestCloudsBodiesThatHideAModelOrALimitAreRefused(t *testing.T) {
	for _, c := range [][2]string{
		{geminiPath, `{"generationConfig":{"maxOutputTokens":1},"generation_config":{}}`},
		{geminiPath, `{"generationConfig":{"candidateCount":1,"candidate_count":8}}`},
		{geminiPath, `{"generationConfig":{"routingConfig":{"manualMode":{"modelName":"o"}}}}`},
		{vertexPath + "google/models/m:generateContent", `{"model":"o"}`},
		{conversePath, `{"inferenceConfig":{"maxTokens":1,"MaxTokens":9}}`},
		{conversePath, `{"ServiceTier":{"type":"priority"}}`},
		{conversePath, `{"additionalModelRequestFields":{"model":"o"}}`},
	} {
		if _, err := Read(Match(c[0]), []byte(c[1])); err == nil {
			t.Errorf("%s is taken", c[1])
		}
	}
	stream := cloudRequest(t, "/v1beta/models/m:streamGenerateContent", `{}`)
	if stream.ReadHeader(http.Header{}.Get, "") == nil || stream.ReadHeader(http.Header{}.Get, "alt=sse") != nil {
		t.Error("a stream of Gemini's must be one of events")
	}
	batch := cloudRequest(t, "/v1beta/models/m:batchEmbedContents", `{"requests":[{"model":"models/m"},{"model":"models/o"}]}`)
	if got := string(batch.Body("real")); got != `{"requests":[{"model":"models/real"},{"model":"models/real"}]}` {
		t.Error(got)
	}
}

var cloudAnswers = []struct {
	path, request, body string
	header              http.Header
	usage               Usage
	terms, marks        string
}{
	{path: conversePath, body: `{"output":{"message":{}},"usage":{"inputTokens":5,"outputTokens":7,"totalTokens":72,"cacheReadInputTokens":20,"cacheReadInputTokenCount":20,"cacheWriteInputTokens":40,` +
		`"cacheDetails":[{"ttl":"1h","inputTokens":30},{"ttl":"5m","inputTokens":10}]},"serviceTier":{"type":"priority"},"trace":{"promptRouter":{"invokedModelId":"arn:aws:bedrock:r:1:inference-profile/us.x"}}}`,
		usage: Usage{Input: 65, Cached: 20, CacheCreation: 40, CacheCreation1h: 30, Output: 7}, terms: "us.x priority"},
	{path: conversePath, request: `{"guardrailConfig":{}}`, body: `{"usage":{"inputTokens":5,"outputTokens":7,"totalTokens":11,"cacheDetails":[{"ttl":"9h","inputTokens":1}]},"serviceTier":{"type":"reserved"}}`,
		usage: Usage{Input: 5, Output: 7}, marks: "usage.cacheDetails.9h usage.total_tokens guardrail"},
	{path: "/model/titan-embed/invoke", body: `{"embedding":[0.1]}`, header: http.Header{"X-Amzn-Bedrock-Input-Token-Count": {"9"}, "X-Amzn-Bedrock-Service-Tier": {"flex"}},
		usage: Usage{Input: 9}, terms: "flex"},
	{path: invokePath, body: `{"images":["AAAA"]}`, marks: "usage.missing"},
	{path: geminiPath, body: `{"candidates":[{"groundingMetadata":{"webSearchQueries":["a","b",""]}}],"modelVersion":"m-1","usageMetadata":{"promptTokenCount":100,"toolUsePromptTokenCount":10,` +
		`"cachedContentTokenCount":40,"candidatesTokenCount":20,"thoughtsTokenCount":30,"totalTokenCount":160,"trafficType":"ON_DEMAND_PRIORITY","serviceTier":"standard",` +
		`"promptTokensDetails":[{"modality":"AUDIO","tokenCount":50},{"modality":"VIDEO","tokenCount":20},{"modality":"TEXT","tokenCount":30}],` +
		`"cacheTokensDetails":[{"modality":"AUDIO","tokenCount":25},{"modality":"VIDEO","tokenCount":15}],"candidatesTokensDetails":[{"modality":"IMAGE","tokenCount":12}]}}`,
		usage: Usage{Input: 100, Cached: 40, CachedAudio: 25, InputAudio: 50, InputVideo: 5, Output: 50, Reasoning: 30, OutputImage: 12, Searches: 2}, terms: "m-1 priority"},
	{path: geminiPath, request: `{"tools":[{"retrieval":{}}]}`, body: `{"candidates":[{"groundingMetadata":{"groundingChunks":[{}]}}],"usageMetadata":{"promptTokenCount":3,"candidatesTokenCount":4,` +
		`"trafficType":"ON_DEMAND_OFFPEAK","candidatesTokensDetails":[{"modality":"VIDEO","tokenCount":4}]}}`,
		usage: Usage{Input: 3, Output: 4, OutputVideo: 4}, terms: "flex", marks: "tool.retrieval service_tier.ON_DEMAND_OFFPEAK"},
	{path: geminiPath, body: `{"promptFeedback":{"blockReason":"SAFETY"},"usageMetadata":{"promptTokenCount":3,"totalTokenCount":3}}`, usage: Usage{Input: 3}},
	{path: "/v1beta/models/m:batchEmbedContents", body: `{"usageMetadata":{"cachedContentTokenCount":25}}`, usage: Usage{Input: 25, Cached: 25}, marks: "usageMetadata.cached_tokens"},
	{path: vertexPath + "google/models/text-embedding:predict", body: `{"predictions":[{"embeddings":{"statistics":{"token_count":4}}},{"embeddings":{"statistics":{"token_count":5.0}}}]}`, usage: Usage{Input: 9}},
}

func TestUsageOfTheClouds(t *testing.T) {
	for _, c := range cloudAnswers {
		if c.request == "" {
			c.request = "{}"
		}
		r := cloudRequest(t, c.path, c.request)
		a := ReadAnswer(r, []byte(c.body))
		a.ReadHeader(r, c.header.Get)
		main := a.Parts(r)[0]
		terms, marks := strings.TrimSpace(main.Model+" "+main.Tier), strings.Join(a.Uncertain, " ")
		if diff := cmp.Diff(c.usage, a.Usage); diff != "" || terms != c.terms || marks != c.marks || a.Told != (c.usage != Usage{}) || a.Unbilled() {
			t.Errorf("%s\nterms %q, marks %q, told %v\n%s", c.body, terms, marks, a.Told, diff)
		}
	}
}

func TestOnlyGeminisLastChunkHasAllOfItsUsage(t *testing.T) {
	s := NewStream(cloudRequest(t, "/v1beta/models/m:streamGenerateContent", `{"generationConfig":{"candidateCount":2}}`))
	for i, finish := range []string{"", `,"finishReason":"STOP"`, "", `,"finishReason":"STOP"`} {
		s.Pass(fmt.Appendf(nil, `data: {"candidates":[{"content":{"parts":[{"text":"word"}]}%s}],"usageMetadata":{"promptTokenCount":3,"candidatesTokenCount":%d}}`+"\n\n", finish, i+1))
		if s.Told != (i == 3) || s.Usage.Output != int64(i+1) || s.Made() != int64(i+1) {
			t.Errorf("after chunk %d: %+v", i, s.Answer)
		}
	}
}

func FuzzMatch(f *testing.F) {
	for path := range matches {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		Key(func(string) string { return path }, path, "bk_")
		e := Match(path)
		if e != nil && (strings.ContainsAny(e.Model+e.Project+e.Location+e.Version+e.Action, "?#%; \\") || strings.Contains(e.Model, "..") || strings.ContainsAny(e.Location, "./:@")) {
			t.Errorf("%+v", e)
		}
	})
}

var cloudPaths = []string{conversePath, invokePath, geminiPath, "/v1beta/models/m:batchEmbedContents", "/openai/deployments/m/chat/completions", vertexPath + "anthropic/models/m:rawPredict"}

func FuzzCloudBodies(f *testing.F) {
	for _, c := range cloudRequests {
		f.Add([]byte(c.body))
	}
	for _, c := range cloudAnswers {
		f.Add([]byte(c.body))
	}
	f.Add([]byte(`{"mod\u0065l":"a","stream":true,"requests":[{"model":1}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, path := range cloudPaths {
			plain := cloudRequest(t, path, "{}")
			a, s := ReadAnswer(plain, body), NewStream(plain)
			s.Pass(slices.Concat([]byte("data: "), body, []byte("\n\n")))
			for _, u := range []Usage{a.Usage, s.Usage} {
				if u.Input < 0 || u.Output < 0 || u.Cached > u.Input || u.InputVideo < 0 {
					t.Errorf("%s: %+v", path, u)
				}
			}
			r, err := Read(Match(path), body)
			if err != nil {
				continue
			}
			if r.Model != "m" || !json.Valid(r.Body("other")) {
				t.Errorf("%s: %s goes out as %s", path, r.Model, r.Body("other"))
			}
			var before, after map[string]json.RawMessage
			json.Unmarshal(body, &before)
			err = json.Unmarshal(r.ForBedrock("", nil)(body), &after)
			for _, name := range []string{"model", "stream", "anthropic_version"} {
				delete(before, name)
			}
			if delete(after, "anthropic_version"); err != nil || !cmp.Equal(before, after) {
				t.Errorf("Bedrock gets %s: %v", r.ForBedrock("", nil)(body), err)
			}
		}
	})
}

func TestVertexGetsTheMessagesAfterWhatEveryTurnShares(t *testing.T) {
	const body = `{"messages":[],"model":"m","system":"s","tools":[]}`
	got := cloudRequest(t, "/v1/messages", body).ForVertex("v")([]byte(body))
	if want := `{"system":"s","tools":[],"messages":[],"anthropic_version":"v"}`; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
