package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAgentsGetTheRefusalThatTheyShow(t *testing.T) {
	t.Parallel()
	r := newRig(t, 10, demo.Options{}, nil)
	status, h, body := r.post("/v1/responses", `{"model":"m","input":"x"}`, "Originator", "codex_exec")
	if status != 429 || !strings.Contains(h.Get("X-Codex-Promo-Message"), "team-a") || h.Get(client.HeaderCode) != "budget_exhausted" ||
		!strings.Contains(body, `"type":"usage_limit_reached"`) || !strings.Contains(body, `"resets_at":1798761600`) {
		t.Errorf("Codex: %d %v %s", status, h, body)
	}
	for path, ask := range map[string]string{"/v1/responses": `"input":"x"`, "/v1/messages": `"max_tokens":99,` + hello} {
		status, h, body := r.post(path, `{"model":"m",`+ask+`}`, "User-Agent", "opencode/1.19.5 ai-sdk")
		if status != 402 || h.Get("Retry-After-Ms") != "0" || !strings.Contains(body, "team-a") || strings.Contains(body, "rate_limit") {
			t.Errorf("opencode, %s: %d %v %s", path, status, h, body)
		}
	}
	q, _ := http.NewRequest(http.MethodGet, r.url+"/v1/responses", nil)
	if status, _, body := r.do(q, "Connection", "Upgrade", "Upgrade", "websocket"); status != http.StatusUpgradeRequired {
		t.Errorf("a WebSocket: %d %s", status, body)
	}
}

func TestCodexWaitsOnlyForAShortRateLimit(t *testing.T) {
	t.Parallel()
	q := &http.Request{Header: http.Header{"Originator": {"codex_cli_rs"}}}
	for waitMS, want := range map[int64]int{2_000: http.StatusServiceUnavailable, 3_600_000: http.StatusTooManyRequests} {
		resp := client.Refused(q, provider.OpenAI, &client.DeniedError{Decision: &client.CheckResponse{Code: client.CodeRateLimited, RetryAfterMS: waitMS}})
		if forAgent(resp, false); resp.StatusCode != want || (resp.Header.Get("X-Codex-Promo-Message") != "") != (want == http.StatusTooManyRequests) {
			t.Errorf("a wait of %d ms: %d %v", waitMS, resp.StatusCode, resp.Header)
		}
	}
}

func TestOnlyClaudeCodeGetsAPolicysRefusalAs400(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.with(func() { r.node.blocks = "m" })
	for header, want := range map[string]int{"X-Claude-Code-Session-Id": 400, "X-Opencode-Session-Id": 403, "X-Other": 403} {
		status, h, body := r.post("/v1/messages", `{"model":"m","max_tokens":99,`+hello+`}`, header, "s")
		if status != want || h.Get(client.HeaderCode) != string(client.CodeModelBlocked) {
			t.Errorf("with %s: %d %s", header, status, body)
		}
	}
}

func TestOnlyClaudeCodeGetsAnOutageThatCostNothingAs503(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"X-Claude-Code-Session-Id", "X-Other"} {
		for _, wasBilled := range []bool{false, true} {
			resp := client.Refused(&http.Request{Header: http.Header{header: {"s"}}}, provider.Anthropic, client.ErrUnavailable)
			forAgent(resp, wasBilled)
			body, _ := io.ReadAll(resp.Body)
			status, kind := 529, "overloaded_error"
			if header != "X-Other" && !wasBilled {
				status, kind = 503, "api_error"
			}
			if resp.StatusCode != status || !strings.Contains(string(body), `"type":"`+kind+`"`) || !strings.Contains(string(body), "Bursar could not check") {
				t.Errorf("with %s, billed %v: %d %s", header, wasBilled, resp.StatusCode, body)
			}
		}
	}
}

func TestOpencodeGetsALongRateLimitAs429(t *testing.T) {
	t.Parallel()
	q := &http.Request{Header: http.Header{"X-Opencode-Session-Id": {"s"}}}
	resp := client.Refused(q, provider.OpenAI, &client.DeniedError{Decision: &client.CheckResponse{Code: client.CodeRateLimited, RetryAfterMS: 3_600_000}})
	if forAgent(resp, false); resp.StatusCode != http.StatusTooManyRequests || resp.Header.Get("Retry-After") != "3600" {
		t.Errorf("%d %v", resp.StatusCode, resp.Header)
	}
}

func TestTheTurnStateGoesBothWays(t *testing.T) {
	t.Parallel()
	r := newScripted(t, ports{}, 0, func(w http.ResponseWriter, q *http.Request, body string) {
		w.Header().Set("X-Codex-Turn-State", q.Header.Get("X-Codex-Turn-State")+q.Header.Get("X-Codex-Turn-Metadata")+" again")
		says(chatReply, "m", "")(w, q, body)
	})
	if _, h, _ := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`, "X-Codex-Turn-State", "s", "X-Codex-Turn-Metadata", "{}"); h.Get("X-Codex-Turn-State") != "s again" {
		t.Errorf("%v", h)
	}
}

func TestBrowsersOfAnyOriginMayCallUnlessSomeAreListed(t *testing.T) {
	t.Parallel()
	r := newScripted(t, ports{}, 0, func(w http.ResponseWriter, q *http.Request, body string) {
		w.Header().Set("Access-Control-Allow-Origin", "https://provider.example")
		says(chatReply, "m", "")(w, q, body)
	})
	const allow, app = "Access-Control-Allow-Origin", "https://app.example"
	for _, c := range []struct {
		listed []string
		want   string
	}{{nil, "*"}, {[]string{"https://App.example"}, app}, {[]string{"https://other.example"}, ""}} {
		r.gateway.opts.Origins = c.listed
		before := r.posts.Load()
		q, _ := http.NewRequest(http.MethodOptions, r.url+"/v1/chat/completions", nil)
		status, h, _ := r.do(q, "Origin", app, "Authorization", "", "Access-Control-Request-Headers", "authorization")
		if h.Get(allow) != c.want || (status == 204 && h.Get("Access-Control-Allow-Headers") == "authorization") != (c.want != "") {
			t.Errorf("%v, preflight: %d %v", c.listed, status, h)
		}
		for _, key := range []string{"acme", "nobody"} { // a page can read a refusal, too
			if _, h, _ := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`, "Origin", app, "Authorization", "Bearer "+key); strings.Join(h.Values(allow), ",") != c.want {
				t.Errorf("%v, %s: %v", c.listed, key, h)
			}
		}
		if called := r.posts.Load() > before; called != (c.want != "") {
			t.Errorf("%v: the provider was called: %t", c.listed, called)
		}
	}
	for origin, ok := range map[string]bool{"*": true, "http://localhost:3000": true, "app.example": false, app + "/": false, "https://*.example": false} {
		if err := CheckOrigin(origin); (err == nil) != ok {
			t.Errorf("%s: %v", origin, err)
		}
	}
}
