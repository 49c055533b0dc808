package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestCallWithoutAPriceIsRefusedByName(t *testing.T) {
	t.Parallel()
	const search, files = `"tools":[{"type":"web_search"}]`, `"tools":[{"type":"file_search"}]`
	for _, c := range []struct {
		body   string
		policy client.CheckResponse
		want   string // of the refusal; empty: it passes
	}{
		{body: `"model":"new"`, want: `The model \"new\" has no price (service tier \"standard\")`},
		{body: `"model":"m","service_tier":"ultrafast"`, want: `The model \"m\" has no price at the service tier \"ultrafast\"`},
		{body: `"model":"m","service_tier":"fast"`, want: `service tier \"priority\"`},
		{body: `"model":"m","service_tier":"warp"`, want: `service tier \"warp\"`},
		{body: `"model":"m","tools":[{"type":"image_generation","model":"painter"}]`, want: `The model \"painter\" has no price`},
		{body: `"model":"m","service_tier":"warp"`, policy: client.CheckResponse{AllowUnpriced: true}},
		{body: `"model":"m","tools":[{"type":"image_generation"}]`},
		{body: `"model":"m",` + files},
		{body: `"model":"m",` + search, policy: client.CheckResponse{RefuseUnpricedTools: true}},
		{body: `"model":"m",` + files, policy: client.CheckResponse{RefuseUnpricedTools: true}, want: `The hosted tool \"file_search\" has no price`},
		{body: `"model":"m","tools":[{"type":"x_search"}]`, policy: client.CheckResponse{RefuseUnpricedTools: true}, want: `\"x_search\"`},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(`{"id":"r","usage":{"input_tokens":1,"output_tokens":1}}`))
			r.node.with(func() { r.node.policy = c.policy })
			status, h, body := r.post("/v1/responses", `{"input":"x",`+c.body+`}`)
			if c.want == "" && status != 200 || c.want != "" && (status != 403 || h.Get(client.HeaderCode) != "model_unpriced" || !strings.Contains(body, c.want) || r.posts.Load() > 0) {
				t.Errorf("%s: %d %s, want %q", c.body, status, body, c.want)
			}
			if lines := r.node.lines(t, int(r.posts.Load())); c.policy.AllowUnpriced && (lines[0].ServiceTier != "" || !slices.Contains(lines[0].Uncertain, "service_tier.warp")) {
				t.Errorf("%+v", lines[0])
			}
		})
	}
}

func TestModelThatLosesItsPriceIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(chatReply, "m", ""))
		before, _, _ := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
		r.node.with(func() { r.node.prices = map[string]price{} })
		if after, _, _ := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`); before != 200 || after != 403 {
			t.Errorf("%d, then %d", before, after)
		}
	})
}

func TestPriceNamesFollowTheProvider(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		provider Provider
		served   string
		want     []string
	}{
		{Provider{}, "m", []string{"open/m", "m", "openai/m"}},
		{Provider{ID: "openai"}, "m", []string{"m", "openai/m"}},
		{Provider{ID: "openai", PricePrefix: "openai"}, "m", []string{"openai/m", "m"}},
		{Provider{PricePrefix: "azure/eu"}, "m-2026-01-02", []string{"azure/eu/m-2026-01-02", "azure/eu/m", "m-2026-01-02", "m"}},
		{Provider{PricePrefix: "p"}, "m-mini", []string{"p/m-mini", "m-mini", "p/m", "m"}},
		{Provider{PricePrefix: "p", Aliases: map[string]string{"m": "prod"}, PriceAs: map[string]string{"prod": "opus"}}, "prod", []string{"opus", "p/prod", "prod", "p/m", "m"}},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, c.served, ""), func(p *Provider) {
				p.PricePrefix, p.PriceAs, p.Aliases, p.PriceFactor = c.provider.PricePrefix, c.provider.PriceAs, c.provider.Aliases, "0.85"
				if c.provider.ID != "" {
					p.ID = c.provider.ID
				}
			})
			r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
			if diff := cmp.Diff(client.Conditions{PriceAs: c.want, PriceFactor: "0.85"}, r.node.lines(t, 1)[0].Conditions); diff != "" {
				t.Errorf("served as %s: %s", c.served, diff)
			}
		})
	}
	for host, want := range map[string]string{"api.openai.com": "", "EU.api.openai.com:443": "eu", "us.api.openai.com": "us", "gov.api.openai.com": "fedramp", "us.api.openai.com.example": ""} {
		if got := (route{Provider: &Provider{BaseURL: "https://" + host + "/v1"}}).billing().Region; got != want {
			t.Errorf("%s is in the region %q, want %q", host, got, want)
		}
	}
}

func TestWhatDecidesThePriceReachesTheLedgerAndTheSinks(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 5*dollar, says("%s", strings.Replace(advisorReply, `"iterations"`, `"speed":"fast","inference_geo":"us","service_tier":"priority","novel_tokens":7,"iterations"`, 1)))
		plain, heard := listener(t, on)
		traces, spans := listener(t, on)
		r.gateway.opts.Sinks = theseSinks{{ID: "a", Type: export.SinkHTTP, URL: plain}, {ID: "b", Type: export.SinkOTLP, Encoding: export.EncodingJSON, URL: traces}}
		r.post("/v1/messages", withAdvisor+"}")
		e := r.node.lines(t, 1)[0]
		if e.Speed != "fast" || e.Region != "us" || e.ServiceTier != "priority" || !slices.Equal(e.Uncertain, []string{"usage.novel_tokens"}) || e.ProviderUsage["novel_tokens"] != "7" ||
			len(e.Parts) != 1 || e.Parts[0].Model != "advisor" || !maps.Equal(e.Parts[0].Usage, client.Usage{"input_tokens": 1000, "output_tokens": 20_000}) {
			t.Errorf("%+v", e)
		}
		var told []export.Record
		if err := json.Unmarshal([]byte(<-heard), &told); err != nil || !cmp.Equal(told[0].Parts, e.Parts) || told[0].Speed != "fast" || len(told[0].Uncertain) != 1 {
			t.Errorf("%+v, %v", told, err)
		}
		span := <-spans
		for _, want := range []string{`"gen_ai.usage.output_tokens","value":{"intValue":"20020"}`, `"bursar.parts.0.model","value":{"stringValue":"advisor"}`, `"bursar.uncertain"`} {
			if !strings.Contains(span, want) {
				t.Errorf("the span lacks %s: %s", want, span)
			}
		}
	})
}

func TestOddResponsesAreChargedWhatTheyCost(t *testing.T) {
	t.Parallel()
	const events = `data: {"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop"}]}` + "\n\n" + `data: {"choices":[],"usage":{"prompt_tokens":10,"completion_tokens":20}}` + "\n\n"
	const reported = 10*1000 + 20*5000
	for _, c := range []struct {
		name, label, reply string
		stream             bool
		least, most        int64
	}{
		{"a stream labelled as JSON", "application/json", events, true, reported, reported},
		{"a stream that was not asked for", "text/plain", events, false, reported, reported},
		{"JSON labelled as a stream", "text/event-stream", fmt.Sprintf(chatReply, "m", ""), true, reported, reported},
		{"a stated cost", "", fmt.Sprintf(chatReply, "m", `,"cost_in_usd_ticks":424000000`), false, 42_400_000, 42_400_000},
		{"a model's name that the ledger would refuse", "", fmt.Sprintf(chatReply, strings.Repeat("x", 300), ""), false, reported, reported},
		{"an error with status 200", "", `{"error":{"message":"busy"}}`, false, 0, 0},
		{"a stream with only an error", "text/event-stream", `data: {"error":{"message":"busy"}}` + "\n\n", true, 0, 0},
		{"zeros", "", `{"choices":[{"message":{"content":"one two three"}}],"usage":{"prompt_tokens":0,"completion_tokens":0}}`, false, 3 * 5000, reported},
		{"half a body", "", `{"choices":[{"message":{"content":"one two three`, false, 3 * 5000, reported},
		{"a page", "text/html", `<html>`, true, 1000, reported},
		{"nothing", "", ``, false, 1000, reported},
		{"a stream without events", "", ``, true, 0, 0},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.Header().Set("Content-Type", c.label)
				io.WriteString(w, c.reply)
			})
			status, _, body := r.post("/v1/chat/completions", fmt.Sprintf(`{"model":"m","stream":%t,%s}`, c.stream, hello))
			lines := r.node.lines(t, int(min(c.least, 1)))
			if got := r.node.spent(); status != 200 || got < c.least || got > c.most || c.reply == events && c.stream && strings.Contains(body, "usage") || len(lines) > 0 && len(lines[0].ServedModel) > 256 {
				t.Errorf("%s: %d %q costs %d, want %d to %d", c.name, status, body, got, c.least, c.most)
			}
		})
	}
}

func TestStrictServerGetsNoStreamOptions(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, body string) {
			if strings.Contains(body, "stream_options") {
				http.Error(w, `{"detail":"stream_options: extra fields are not permitted"}`, http.StatusUnprocessableEntity)
				return
			}
			send(w, `{"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":20}}`, "[DONE]")
		})
		for i, c := range []struct {
			options string
			status  int
			posts   int64
		}{{"", 200, 2}, {"", 200, 3}, {`"stream_options":{"include_usage":true},`, 422, 4}} {
			if status, _, body := r.post("/v1/chat/completions", `{"model":"m","stream":true,`+c.options+hello+`}`); status != c.status || r.posts.Load() != c.posts {
				t.Errorf("call %d: %d %s after %d requests", i, status, body, r.posts.Load())
			}
		}
		if r.node.lines(t, 2); r.node.spent() != 2*(10*1000+20*5000) {
			t.Errorf("two calls cost %d", r.node.spent())
		}
	})
}

func TestThreadIsHeldWithItsPastAndStaysWithItsAccount(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(`{"id":"msg_1","content":[{"type":"text","text":"Hi"}],"usage":{"input_tokens":600000,"output_tokens":5}}`))
		const next = `{"model":"m","max_tokens":9,"thread":{"previous_message_id":"msg_1"},` + hello + `}`
		r.post("/v1/messages", `{"model":"m","max_tokens":9,"thread":{"type":"create"},`+hello+`}`)
		own, _, _ := r.post("/v1/messages", next)
		if other, _, _ := r.post("/v1/messages", next, "Authorization", "Bearer globex"); own != 429 || other != 404 {
			t.Errorf("with $0.40 left for a past of $0.60: %d; another account: %d", own, other)
		}
	})
}

func TestHeadersAndQueryThatPass(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		seen := make(chan *http.Request, 2)
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
			seen <- q
			for _, name := range []string{"Openai-Project", "X-Ratelimit-Remaining-Tokens", "Anthropic-Ratelimit-Tokens-Limit", "X-Request-Id"} {
				w.Header().Set(name, "1")
			}
			io.WriteString(w, `{"id":"resp_1","usage":{"input_tokens":1,"output_tokens":1}}`)
		}, func(p *Provider) { p.Headers = map[string]string{"anthropic-workspace-id": "ours"} })
		_, back, _ := r.post("/v1/responses?model=other", `{"model":"m","input":"x"}`, "Anthropic-Workspace-Id", "theirs", "Traceparent", "t", "X-Client-Request-Id", "c")
		if q := <-seen; !slices.Equal(q.Header["Anthropic-Workspace-Id"], []string{"ours"}) || q.Header.Get("Traceparent") != "t" || q.Header.Get("X-Client-Request-Id") != "c" || q.URL.RawQuery != "" {
			t.Errorf("%s %v", q.URL, q.Header)
		}
		if text := fmt.Sprint(back); strings.Contains(text, "Project") || strings.Contains(text, "Ratelimit") || back.Get("X-Request-Id") != "1" {
			t.Errorf("the client gets %s", text)
		}
		r.get("/v1/responses/resp_1?stream=true&starting_after=3&include[]=a&include[]=b&other=1")
		if got := (<-seen).URL.RawQuery; got != "include%5B%5D=a&include%5B%5D=b&starting_after=3&stream=true" {
			t.Errorf("the query is %s", got)
		}
	})
}

func TestRequestWithAFileMayBeLarge(t *testing.T) {
	t.Parallel()
	const openAIsMost = 73_400_320 // characters of file_data
	r := newRig(t, 0, demo.Options{}, nil)
	for path, want := range map[string]bool{"/v1/responses": true, "/v1/messages": true, "/v1/embeddings": false} {
		if got := client.MaxBodyOf(provider.Find(path)) > openAIsMost; got != want {
			t.Errorf("%s takes such a file: %t", path, got)
		}
	}
	if _, _, body := r.post("/v1/responses", strings.Repeat("x", client.MaxAIBody+1)); !strings.Contains(body, "not a JSON object") {
		t.Errorf("a body over 32 MiB is not read: %s", body)
	}
}

func TestWrongPriceSettingsAndHeadersAreNamed(t *testing.T) {
	for _, c := range []struct {
		provider Provider
		want     string
	}{
		{Provider{PriceFactor: "0.0"}, "price_factor"},
		{Provider{PriceFactor: "85%"}, "price_factor"},
		{Provider{PriceFactor: "1000.5"}, "price_factor"},
		{Provider{PricePrefix: "azure/"}, "price_prefix"},
		{Provider{PriceAs: map[string]string{"prod": ""}}, "price_as"},
		{Provider{Headers: map[string]string{"X-A: hunter2": ""}}, "headers"},
		{Provider{Headers: map[string]string{"X-A": "hunter2\r\nX-B: 1"}}, "headers"},
		{Provider{Headers: map[string]string{"accept-encoding": "br"}}, "Accept-Encoding is set by the gateway"},
		{Provider{Headers: map[string]string{"X-A": "1", "x-a": "2"}}, "twice"},
	} {
		c.provider.ID, c.provider.Kind = "p", KindDemo
		if err := c.provider.Validate(); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v, want %s", c.provider, err, c.want)
		}
	}
	t.Setenv("TEST_WORKSPACE", "w")
	file, err := parseFile([]byte("providers: [{id: a, kind: demo, price_prefix: azure/eu, price_factor: 1.10, price_as: {x: y}, headers: {X-W: $TEST_WORKSPACE}}]"))
	want := Fixed{{ID: "a", Kind: KindDemo, PricePrefix: "azure/eu", PriceFactor: "1.10", PriceAs: map[string]string{"x": "y"}, Headers: map[string]string{"X-W": "w"}}}
	if err != nil || !cmp.Equal(file.Providers, want) {
		t.Errorf("%+v, %v", file, err)
	}
}
