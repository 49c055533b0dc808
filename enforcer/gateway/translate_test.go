package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func responsesBody(text string, words int, novel string) string {
	return fmt.Sprintf(`{"id":"resp_1","object":"response","model":"gpt-9","status":"completed","output":[{"type":"message","content":[{"type":"output_text","text":%q}]}],`+
		`"usage":{"input_tokens":100,"output_tokens":%d,"input_tokens_details":{"cached_tokens":30}%s}}`, text, words, novel)
}

var responsesForm = cloudForm{
	whole: responsesBody,
	first: [][2]string{{"response.created", `{"type":"response.created","response":{"id":"resp_1","model":"gpt-9"}}`}},
	word:  [2]string{"response.output_text.delta", `{"type":"response.output_text.delta","output_index":0,"delta":" word"}`},
	last: func(words int, novel string) [][2]string {
		return [][2]string{{"response.completed", `{"type":"response.completed","response":` + responsesBody(strings.Repeat(" word", words), words, novel) + `}`}}
	},
}

// translating has a provider of every kind that translates, each with a model of its own.
func translating(url string) Fixed {
	all := append(cloudProviders(url),
		Provider{ID: "claude", Kind: KindAnthropic, BaseURL: url, Credential: "claude-key", Models: []string{"claude-direct"}},
		Provider{ID: "open", Kind: KindOpenAI, BaseURL: url + "/v1", Credential: "open-key", Models: []string{"open"}, APIs: []string{APIChat}})
	all[0].APIs, all[2].Models = []string{APIResponses}, []string{"claude-9@1", "gemini-vertex", "text-embedding-9", "gemini-embedding-2"}
	for i := range all {
		all[i].Translate, all[i].OnHangup = true, OnHangupCancel
	}
	return all
}

// translatedModels has the API in which each model of translating is called, and its paths for a whole response and a stream.
var translatedModels = []struct{ model, api, whole, stream string }{
	{"claude-direct", "messages", "/v1/messages", "/v1/messages"},
	{"claude-foundry", "messages", "/anthropic/v1/messages", "/anthropic/v1/messages"},
	{"claude-aws", "messages", "/model/us.anthropic.claude-9-v1%3A0/invoke", "/invoke-with-response-stream"},
	{"claude-9@1", "messages", "/locations/us-east5/publishers/anthropic/models/claude-9@1:rawPredict", ":streamRawPredict"},
	{"open", "chat", "/v1/chat/completions", "/v1/chat/completions"},
	{"prod", "responses", "/openai/v1/responses", "/openai/v1/responses"},
	{"flash", "gemini", "/v1beta/models/gemini-9:generateContent", ":streamGenerateContent?alt=sse"},
	{"gemini-vertex", "gemini", "/v1/projects/payer/locations/us-east5/publishers/google/models/gemini-vertex:generateContent", ":streamGenerateContent?alt=sse"},
	{"amazon.nova-9", "converse", "/model/amazon.nova-9/converse", "/converse-stream"},
}

// clientForm is how a client of an API calls, and what it finds in a response.
type clientForm struct{ api, path, fields, whole, end, noBudget string }

var clientForms = []clientForm{
	{"chat", "/v1/chat/completions", `"messages":[{"role":"user","content":%q}]`, `"object":"chat.completion"`, "data: [DONE]", `"code":"insufficient_quota"`},
	{"responses", "/v1/responses", `"input":%q`, `"object":"response"`, "event: response.completed", `"code":"insufficient_quota"`},
	{"messages", "/v1/messages", `"max_tokens":9000,"messages":[{"role":"user","content":%q}]`, `"type":"message"`, "event: message_stop", "enforced_spend_limit_reached"},
}

func (f clientForm) body(model, prompt string, stream bool) string {
	return fmt.Sprintf(`{"model":%q,"stream":%t,`+f.fields+`}`, model, stream, prompt)
}

// eachTranslation runs f in virtual time for every client API and every model that is called in another.
func eachTranslation(t *testing.T, limit int64, f func(r *cloudRig, from clientForm, model int)) {
	for n, from := range clientForms {
		for i, to := range translatedModels {
			if from.api == to.api || testing.Short() && i%6 != n {
				continue
			}
			t.Run(from.api+" to "+to.model, func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, on network) { f(newCloudRig(t, on, limit, translating), from, i) })
			})
		}
	}
}

func TestEveryClientReachesEveryProviderWithTheExactBill(t *testing.T) {
	t.Parallel()
	eachTranslation(t, 0, func(r *cloudRig, from clientForm, model int) {
		to := translatedModels[model]
		for i, stream := range []bool{false, true} {
			path, sign := to.whole, from.whole
			if stream {
				path, sign = to.stream, from.end
			}
			status, h, body := r.post(from.path, from.body(to.model, "Hello", stream), "Anthropic-Beta", "invented-2027", "Openai-Beta", "x")
			if status != 200 || h.Get(client.HeaderTranslated) != to.api || !strings.Contains(body, sign) || strings.Count(body, " word") < cloudWords {
				r.Fatalf("%d %v %s", status, h, body)
			}
			if from.api != "chat" && !strings.Contains(body, map[string]string{"responses": `"input_tokens":100`, "messages": `"input_tokens":70`}[from.api]) {
				r.Errorf("the client is not told the provider's usage: …%s", body[len(body)-400:])
			}
			if got := r.cloud.heard()[i]; !strings.HasSuffix(got.URL, path) || got.Header.Get("Anthropic-Beta")+got.Header.Get("Openai-Beta") != "" {
				r.Errorf("the provider got %s with %v, want %s", got.URL, got.Header, path)
			}
		}
		for _, e := range r.equalBooks(2) {
			if e.Basis != client.BasisTold {
				r.Errorf("the line is estimated: %+v", e)
			}
		}
	})
}

func TestATranslatedStreamEndsAtTheLimitInTheClientsFormat(t *testing.T) {
	t.Parallel()
	const limit = 3000
	eachTranslation(t, limit, func(r *cloudRig, from clientForm, model int) {
		status, _, body := r.post(from.path, from.body(translatedModels[model].model, "ENDLESS", true))
		if status != 200 || !strings.Contains(body, from.noBudget) || !strings.Contains(body, "team-a") || strings.Contains(body, from.end) {
			r.Errorf("%d …%s", status, body[max(0, len(body)-600):])
		}
		r.node.lines(r.T, 1)
		if billed, _ := r.cloud.billed(); r.node.peak() > limit || billed.input+billed.output > limit+cloudInput+cloudThoughts || billed.output < limit/2 {
			r.Errorf("at most %d tokens were held, and the provider bills %+v", r.node.peak(), billed)
		}
	})
}

func TestABrokenTranslatedStreamIsAnErrorAndIsCharged(t *testing.T) {
	t.Parallel()
	eachTranslation(t, 0, func(r *cloudRig, from clientForm, model int) {
		_, _, body := r.post(from.path, from.body(translatedModels[model].model, "CUT", true))
		if strings.Contains(body, from.end) || !strings.Contains(body, `"error":{`) {
			r.Errorf("…%s", body[max(0, len(body)-600):])
		}
		if got := booked(r.node.lines(r.T, 1)); got.input == 0 || got.output < cloudWords {
			r.Errorf("%+v is charged for %d words", got, cloudWords)
		}
	})
}

func onlyAnthropicTranslates(p *Provider) {
	if p.Translate = p.Kind == KindAnthropic; !p.Translate {
		p.Models = []string{"none"}
	}
}

func TestAMalformedResponseIsAnErrorAndIsCharged(t *testing.T) {
	t.Parallel()
	for _, response := range []string{`{"content":[{"type":"text","text":"Hal`, `{}`, `<html>`, `{"content":[{"type":"hologram"}],"usage":{"input_tokens":10,"output_tokens":20}}`} {
		for _, stream := range []bool{false, true} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, dollar, says("%s", response), onlyAnthropicTranslates)
				status, _, body := r.post("/v1/chat/completions", clientForms[0].body("m", "Hello", stream))
				if status != 502 && !stream || !strings.Contains(body, `"error":{`) || strings.Contains(body, "[DONE]") {
					t.Errorf("%s, stream %t: %d %s", response, stream, status, body)
				}
				if r.node.lines(t, 1); r.node.spent() == 0 {
					t.Errorf("%s, stream %t: it was free", response, stream)
				}
			})
		}
	}
}

func TestWhatCannotBeTranslatedIsRefusedBeforeAReservation(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 1_000_000, translating)
		status, _, body := r.post("/v1/chat/completions", `{"model":"claude-direct","n":2,`+hello+`}`)
		if status != 400 || !strings.Contains(body, `"param":"n"`) || r.node.peak() > 0 || len(r.cloud.heard()) > 0 {
			t.Errorf("%d %s; %d tokens were held", status, body, r.node.peak())
		}
		if _, h, _ := r.post("/v1/chat/completions", `{"model":"claude-direct","seed":1,"user":"u",`+hello+`}`); h.Get(client.HeaderDropped) != "seed, user" {
			t.Errorf("the hints are not named: %v", h)
		}
	})
}

// twoVendors serves the model smart at an OpenAI-compatible server, and by translation at Anthropic, which has the better priority.
func twoVendors(url string) Fixed {
	return Fixed{
		{ID: "claude", Kind: KindAnthropic, BaseURL: url, Models: []string{"claude-*"}, Aliases: map[string]string{"smart": "claude-9"}, Translate: true, Priority: -1},
		{ID: "open", Kind: KindOpenAI, BaseURL: url + "/v1", Models: []string{"smart", "gpt-*"}},
	}
}

func TestNativeCallsArePreferredAndStayByteForByte(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, twoVendors)
		const body = "{ \"model\" : \"smart\",\n\"messages\":[{\"content\":\"bursar1_ \\u00e9\",\"role\":\"user\"}] , \"novel\":1.0}"
		if status, h, _ := r.post("/v1/chat/completions", body); status != 200 || h.Get(client.HeaderTranslated) != "" || r.cloud.heard()[0].Body != body {
			t.Errorf("%d %v; the provider got %+v", status, h, r.cloud.heard())
		}
		status, _, text := r.post("/v1/messages", `{"model":"gpt-9","max_tokens":9,`+hello+`}`)
		if status/100 != 4 || !strings.Contains(text, "turn on translation") || len(r.cloud.heard()) > 1 {
			t.Errorf("a provider without translate: %d %s", status, text)
		}
		r.post("/v1/chat/completions", `{"model":"smart","messages":[{"role":"assistant","tool_calls":[{"id":"c_bursar1_AA"}]},{"role":"tool","tool_call_id":"c_bursar1_AA"}]}`)
		if got := r.cloud.heard()[1].Body; strings.Count(got, `"c"`) != 2 {
			t.Errorf("another vendor's reasoning is in %s", got)
		}
	})
}

func TestFailoverCrossesVendors(t *testing.T) {
	t.Parallel()
	for _, stream := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 1_000_000, twoVendors)
			r.cloud.refuse = map[string]int{"/chat/": 503}
			if status, _, body := r.post("/v1/chat/completions", `{"model":"smart","n":2,`+hello+`}`); status != 503 {
				t.Errorf("a call that only the first vendor can take: %d %s", status, body)
			}
			status, h, body := r.post("/v1/chat/completions", clientForms[0].body("smart", "Hello", stream))
			if status != 200 || h.Get(client.HeaderTranslated) != "messages" || !strings.Contains(body, "chat.completion") {
				t.Fatalf("%d %v %s", status, h, body)
			}
			if e := r.equalBooks(1)[0]; e.Model != "claude-9" || e.Metadata[metadataProvider] != "claude" || e.ID != h.Get(client.HeaderEvent) {
				t.Errorf("%+v", e)
			}
			r.node.with(func() {
				if n := len(r.node.checks); n != 2 { // a rate limit counts each
					t.Errorf("two calls have made %d reservations", n)
				}
			})
		})
	}
}

// The native request names a further model, which the translated one does not.
func TestPoliciesJudgeEachVendorsOwnRequest(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 1_000_000, twoVendors)
		r.cloud.refuse = map[string]int{"/responses": 503}
		const body = `{"model":"smart","input":"Hello","tools":[{"type":"image_generation"}]}`
		status, h, text := r.post("/v1/responses", body)
		if status != 200 || h.Get(client.HeaderDropped) != "tools.image_generation" {
			t.Fatalf("%d %v %s", status, h, text)
		}
		if e := r.equalBooks(1)[0]; len(e.Parts) > 0 {
			t.Errorf("the line has parts of the first request: %+v", e)
		}
		for range 10 { // until the first vendor is paused, and comes second
			r.post("/v1/responses", body)
		}
		r.cloud.refuse = map[string]int{"/messages": 503}
		r.node.set(func(n *node) { n.blocks = provider.DefaultImageModel })
		if status, _, text := r.post("/v1/responses", body); status != 503 || !strings.HasSuffix(r.cloud.heard()[len(r.cloud.heard())-1].URL, "/messages") {
			t.Errorf("%d %s", status, text)
		}
	})
}

func TestPoliciesJudgeTheSecondVendorsModel(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 1_000_000, twoVendors)
		r.cloud.refuse = map[string]int{"/chat/": 503}
		r.node.set(func(n *node) { n.blocks = "claude-9" })
		if status, _, body := r.post("/v1/chat/completions", `{"model":"smart",`+hello+`}`); status == 200 || len(r.cloud.heard()) != 1 {
			t.Errorf("%d %s; the providers got %+v", status, body, r.cloud.heard())
		}
		r.equalBooks(0)
	})
}

func TestABudgetsFallbackCrossesVendors(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, translating)
		r.node.set(func(n *node) { n.fallbacks = map[string]string{"claude-direct": "open", "open": "gemini-9"} })
		status, h, body := r.post("/v1/messages", clientForms[2].body("claude-direct", "Hello", false))
		if status != 200 || h.Get(client.HeaderFallback) != "gemini-9" || h.Get(client.HeaderTranslated) != "gemini" || !strings.Contains(body, `"end_turn"`) {
			t.Fatalf("%d %v %s", status, h, body)
		}
		if e := r.equalBooks(1)[0]; e.Model != "gemini-9" {
			t.Errorf("recorded as %s", e.Model)
		}
	})
}

func TestAProvidersErrorKeepsItsStatusAndRetryAfter(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"type":"error","error":{"type":"rate_limit_error","message":"Slow down"}}`)
		}, onlyAnthropicTranslates)
		status, h, body := r.post("/v1/responses", clientForms[1].body("m", "Hello", true))
		if status != 429 || h.Get("Retry-After") != "7" || !strings.HasPrefix(body, `{"error":{"message":"Slow down"`) || len(r.node.lines(t, 0)) > 0 {
			t.Errorf("%d %v %s", status, h, body)
		}
	})
}

func TestTokensAreCountedByTheProviderOrNotAtAll(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, translating)
		for _, model := range []string{"claude-direct", "claude-aws", "claude-9@1", "claude-foundry"} {
			if status, _, body := r.post("/v1/responses/input_tokens", `{"model":"`+model+`","input":"Hello"}`); status != 200 || !strings.Contains(body, `"input_tokens":12`) {
				t.Errorf("%s: %d %s", model, status, body)
			}
		}
		if status, _, body := r.post("/v1/messages/count_tokens", `{"model":"open",`+hello+`}`); status != 404 {
			t.Errorf("at Chat Completions: %d %s", status, body)
		}
		r.equalBooks(0)
	})
}

func TestEmbeddingsAtGoogleAndBedrockAreBilled(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ model, path, response string }{
		{"gemini-embedding-9", "/v1beta/models/gemini-embedding-9:batchEmbedContents", `{"embeddings":[{"values":[0.5]}],"usageMetadata":{"promptTokenCount":3}}`},
		{"text-embedding-9", "/publishers/google/models/text-embedding-9:predict", `{"predictions":[{"embeddings":{"values":[0.5],"statistics":{"token_count":3}}}]}`},
		{"gemini-embedding-2", "/publishers/google/models/gemini-embedding-2:embedContent", `{"embedding":{"values":[0.5]},"usageMetadata":{"promptTokenCount":3}}`},
		{"amazon.titan-embed-text-v2:0", "/model/amazon.titan-embed-text-v2:0/invoke", `{"embedding":[0.5],"inputTextTokenCount":3}`},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 1000, func(string) Fixed {
				return translating(on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
					if w.Header().Set("X-Amzn-Bedrock-Input-Token-Count", "3"); strings.HasSuffix(q.URL.Path, tc.path) {
						fmt.Fprint(w, tc.response)
					}
				})))
			})
			status, _, body := r.post("/v1/embeddings", `{"model":"`+tc.model+`","input":"Hello"}`)
			if status != 200 || !strings.Contains(body, `"embedding":[0.5]}],"usage":{"prompt_tokens":3`) {
				t.Fatalf("%s: %d %s", tc.model, status, body)
			}
			if got := booked(r.node.lines(t, 1)); got != (cloudBill{input: 3}) {
				t.Errorf("%s: the ledger has %+v", tc.model, got)
			}
		})
	}
}

func TestALargeBatchOfEmbeddingsIsBilledPartByPart(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ texts, refusedFrom, status, lines, billed int }{{250, 999, 200, 3, 250}, {250, 200, 400, 2, 200}, {3201, 0, 400, 0, 0}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 1000, func(string) Fixed {
				return translating(on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
					var asked struct {
						Requests []struct {
							Content struct{ Parts []struct{ Text string } }
						}
					}
					_ = json.NewDecoder(q.Body).Decode(&asked) // then there are no vectors
					var vectors []string
					for _, one := range asked.Requests {
						if text := one.Content.Parts[0].Text; len(asked.Requests) > 100 || text == fmt.Sprint(tc.refusedFrom) {
							w.WriteHeader(http.StatusBadRequest)
							return
						}
						vectors = append(vectors, `{"values":[`+one.Content.Parts[0].Text+`]}`)
					}
					fmt.Fprintf(w, `{"embeddings":[%s],"usageMetadata":{"promptTokenCount":%d}}`, strings.Join(vectors, ","), len(vectors))
				})))
			})
			var texts, want []string
			for i := range tc.texts {
				texts, want = append(texts, fmt.Sprintf(`"%d"`, i)), append(want, fmt.Sprintf(`{"object":"embedding","index":%d,"embedding":[%[1]d]}`, i))
			}
			status, _, body := r.post("/v1/embeddings", `{"model":"gemini-embedding-9","input":[`+strings.Join(texts, ",")+`]}`)
			if status != tc.status || status == 200 && !strings.Contains(body, strings.Join(want, ",")+`],"usage":{"prompt_tokens":250,`) {
				t.Fatalf("%+v: %d %.300s", tc, status, body)
			}
			lines := r.node.lines(t, tc.lines)
			if got := booked(lines); len(lines) != tc.lines || int(got.input) != tc.billed {
				t.Errorf("%+v: the ledger has %+v in %d lines", tc, got, len(lines))
			}
		})
	}
}

func TestEveryClientListsTheModelsOfProvidersThatTranslate(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, translating)
		for _, more := range [][]string{nil, {"Anthropic-Version", anthropicVersion}} {
			q, _ := http.NewRequest(http.MethodGet, r.url+"/v1/models", nil)
			_, _, body := r.do(q, more...)
			var list struct{ Data []struct{ ID string } }
			_ = json.Unmarshal([]byte(body), &list) // then it lacks the models
			for _, model := range []string{"claude-direct", "claude-aws", "open", "flash"} {
				if !slices.Contains(list.Data, struct{ ID string }{model}) {
					t.Errorf("%v: %s is not in %s", more, model, body)
				}
			}
		}
	})
}

func TestAClientThatLeavesATranslatedStreamIsCharged(t *testing.T) {
	t.Parallel()
	eachTranslation(t, 0, func(r *cloudRig, from clientForm, model int) {
		r.giveUp(from.path, from.body(translatedModels[model].model, "ENDLESS", true), time.Second)
		got := booked(r.node.lines(r.T, 1))
		if billed, _ := r.cloud.billed(); billed.output > 120 || got.output < billed.output-cloudThoughts-2 {
			r.Errorf("the ledger has %+v, and the provider bills %+v", got, billed)
		}
	})
}

func TestLiteLLMsFieldsReachOnlyAProviderThatTakesThem(t *testing.T) {
	t.Parallel()
	const body = `{"model":"gpt-9","cache":{"no-cache":true},` + hello + `,"litellm_session_id":"s"}`
	for _, tc := range []struct {
		settings      Provider
		want, dropped string
	}{
		{Provider{Translate: true}, `{"model":"gpt-9",` + hello + `}`, "cache, litellm_session_id"},
		{Provider{Translate: true, Quirks: map[string]string{"supports_litellm_fields": "true"}}, body, ""},
		{Provider{}, body, ""},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 0, func(url string) Fixed {
				all := twoVendors(url)
				all[1].Translate, all[1].Quirks = tc.settings.Translate, tc.settings.Quirks
				return all
			})
			if status, h, _ := r.post("/v1/chat/completions", body); status != 200 || h.Get(client.HeaderDropped) != tc.dropped || r.cloud.heard()[0].Body != tc.want {
				t.Errorf("%+v: %d %v; the provider got %+v", tc.settings, status, h, r.cloud.heard())
			}
		})
	}
}

func TestAResponseThatTheGatewayStopsIsBilledInFull(t *testing.T) {
	t.Parallel()
	var bills []cloudBill
	for _, stop := range []string{"never", "word word"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 0, translating)
			status, _, body := r.post("/v1/messages", `{"model":"prod","stream":true,"max_tokens":9000,"stop_sequences":["`+stop+`"],`+hello+`}`)
			stopped := stop != "never"
			if status != 200 || strings.Contains(body, `"stop_reason":"stop_sequence","stop_sequence":"word word"`) != stopped || strings.Contains(body, `"text":" word"`) == stopped {
				t.Errorf("%s: %d %s", stop, status, body)
			}
			bills = append(bills, booked(r.node.lines(t, 1)))
		})
	}
	if bills[0] != bills[1] || bills[0].output == 0 {
		t.Errorf("the ledger has %+v without a stop, and %+v with one", bills[0], bills[1])
	}
}

func TestAProvidersQuirksAreCheckedAndUsed(t *testing.T) {
	t.Parallel()
	p := Provider{ID: "p", Kind: KindOpenAI, BaseURL: "https://example.com/v1", Quirks: map[string]string{"call_ids": "short"}}
	if err := p.Validate(); err == nil || !strings.Contains(err.Error(), "quirks: One of the provider's quirks (compatibility settings) is not valid: call_ids must be one of") || !strings.Contains(err.Error(), "Turn translation on") {
		t.Error(err)
	}
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, func(url string) Fixed {
			return Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: url + "/v1", Translate: true, Quirks: map[string]string{"family": "Kimi-K2", "output_limit_field": "max_completion_tokens"}}}
		})
		r.post("/v1/messages", `{"model":"house","max_tokens":9,"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":[{"type":"tool_use","id":"c","name":"look","input":{}}]},`+
			`{"role":"user","content":[{"type":"tool_result","tool_use_id":"c"}]}]}`)
		if got := r.cloud.heard()[0].Body; !strings.Contains(got, `"functions.look:0"`) || !strings.Contains(got, `"max_completion_tokens":9`) {
			t.Error(got)
		}
	})
}

func TestFillerDoesNotEndATranslatedStream(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		events := streams("null", fmt.Sprintf(messageFrom, 10, 0, 0), "ping", "[]", messageText, fmt.Sprintf(messageTo, 20), messageStop)
		r, _ := withSpare(t, on, events, func(p *Provider) { p.Translate = true })
		if _, _, body := r.post(chatPath, streamCall); !strings.Contains(body, "Done.") || strings.Contains(body, "error") {
			t.Error(body)
		}
	})
}
