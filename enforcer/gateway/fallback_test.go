package gateway

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestASpentModelFallsBackUnderEveryRule(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		spent   map[string]string
		more    string // of the body
		served  string // empty: the call is refused
		refuser string // the model whose budget the refusal names
	}{
		"one step":              {spent: map[string]string{"large": "medium"}, served: "medium"},
		"two steps":             {spent: map[string]string{"large": "medium", "medium": "small"}, served: "small"},
		"not spent":             {spent: map[string]string{"medium": "small"}, served: "large"},
		"no fallback":           {spent: map[string]string{"large": ""}, refuser: "large"},
		"a loop":                {spent: map[string]string{"large": "medium", "medium": "large"}, refuser: "medium"},
		"too long":              {spent: map[string]string{"large": "m1", "m1": "m2", "m2": "m3", "m3": "small"}, refuser: "m3"},
		"blocked":               {spent: map[string]string{"large": "blocked"}, refuser: "large"},
		"without a price":       {spent: map[string]string{"large": "unpriced"}, refuser: "large"},
		"without a provider":    {spent: map[string]string{"large": "elsewhere"}, refuser: "large"},
		"named again by a list": {spent: map[string]string{"large": "medium"}, more: `"models":["large"],`, refuser: "medium"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Models = []string{"large", "m*", "small", "blocked", "unpriced"} })
			r.node.set(func(n *node) { n.fallbacks, n.blocks, n.unpriced, n.dollars = tc.spent, "blocked", "unpriced", true })
			status, h, body := r.post("/v1/chat/completions", `{"model":"large",`+tc.more+ask+`}`)
			if tc.served == "" {
				if status != 429 || h.Get(client.HeaderFallback) != "" || !strings.Contains(body, "exceeded for "+tc.refuser+":") || len(r.company.Billed(time.Second)) > 0 {
					t.Errorf("%d %v %s", status, h, body)
				}
				return
			}
			var answer struct{ Model string }
			if err := json.Unmarshal([]byte(body), &answer); err != nil || answer.Model != tc.served || h.Get(client.HeaderFallback) != strings.TrimPrefix(tc.served, "large") {
				t.Fatalf("%d %v %s", status, h, body)
			}
			if e := r.lineOf(h, 1); e.Model != tc.served {
				t.Errorf("recorded as %s", e.Model)
			}
			r.equal(1)
		})
	}
}

func TestPoliciesJudgeTheModelsThatAreLeftToTheProvider(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ path, body, implied, param string }{
		{"/v1/messages", `{"model":"m","max_tokens":5,"fallbacks":"default",` + ask + `}`, "default", "fallbacks"},
		{"/v1/responses", `{"model":"m","input":"hi","tools":[{"type":"image_generation"}]}`, provider.DefaultImageModel, "tools"},
	} {
		r := newRig(t, 0, demo.Options{}, nil)
		if status, _, body := r.post(tc.path, tc.body); status != 200 {
			t.Errorf("%s without a policy: %d %s", tc.param, status, body)
		}
		r.node.set(func(n *node) { n.blocks = tc.implied })
		if status, _, body := r.post(tc.path, tc.body); status != 403 || !strings.Contains(body, "Name an allowed model in "+tc.param) {
			t.Errorf("%s: %d %s", tc.param, status, body)
		}
	}
}

func TestTheGatewaysOwnRefusalsAreReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Models = []string{"m"} })
	r.node.set(func(n *node) { n.unpriced, n.dollars = "m", true })
	r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`)
	r.post("/v1/chat/completions", `{"model":"other\n",`+ask+`}`)
	for r.gateway.refusalsQueued.Used() > 0 {
		time.Sleep(time.Millisecond)
	}
	r.node.set(func(n *node) {
		want := map[client.Code]string{client.CodeModelUnpriced: "m", client.CodeNoProvider: "other "}
		for _, x := range n.refusals {
			if x.Account == "acme" && x.Key == "key_acme" && x.Model == want[x.Code] && strings.Contains(x.Detail, x.Model) {
				delete(want, x.Code)
			}
		}
		if len(want) > 0 {
			t.Errorf("reported: %+v", n.refusals)
		}
	})
}

func TestAFallbackReplacesAModelInThePath(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	asked := make(chan string, 1)
	url := r.on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		asked <- q.URL.Path
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"candidates":[{"content":{"parts":[{"text":"Hi"}]},"finishReason":"STOP"}],"usageMetadata":{"promptTokenCount":1,"candidatesTokenCount":2}}`)
	}))
	r.open(t.TempDir(), Fixed{{ID: "google", Kind: KindGemini, BaseURL: url, Credential: companyKey}})
	r.node.set(func(n *node) { n.fallbacks = map[string]string{"gemini-large": "gemini-small"} })
	status, h, body := r.post("/v1beta/models/gemini-large:generateContent", `{"contents":[{"parts":[{"text":"Hello"}]}]}`)
	if status != 200 || h.Get(client.HeaderFallback) != "gemini-small" {
		t.Fatalf("%d %v %s", status, h, body)
	}
	if path, e := <-asked, r.lineOf(h, 1); path != "/v1beta/models/gemini-small:generateContent" || e.Model != "gemini-small" {
		t.Errorf("the provider was asked for %s, and the line has %s", path, e.Model)
	}
}

func TestABudgetForAnAliasRefusesItsModelWithoutAPrice(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Aliases = map[string]string{"smart": "m"} })
	r.node.set(func(n *node) { n.unpriced, n.dollarsOf = "m", "smart" })
	for model, want := range map[string]string{"smart": string(client.CodeModelUnpriced), "m": ""} {
		if status, h, body := r.post("/v1/chat/completions", `{"model":"`+model+`",`+ask+`}`); (status == 200) != (want == "") || want != "" && h.Get(client.HeaderCode) != want {
			t.Errorf("%s: %d %s", model, status, body)
		}
	}
}

func TestEachOfManyRefusalsIsReportedWithItsRequestID(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Models = []string{"m"} })
	sent := map[string]bool{}
	for range 8 * maxResponsesSending {
		_, header, _ := r.post("/v1/chat/completions", `{"model":"other",`+ask+`}`)
		sent[header.Get(client.HeaderRequestID)] = true
	}
	for r.gateway.refusalsQueued.Used() > 0 {
		time.Sleep(time.Millisecond)
	}
	r.node.set(func(n *node) {
		for _, x := range n.refusalsSent {
			if x.Code == client.CodeNoProvider && x.Model == "other" {
				delete(sent, x.RequestID)
			}
		}
		if len(sent) > 0 {
			t.Errorf("%d refusals are not among %+v", len(sent), n.refusalsSent)
		}
	})
}

func TestAServedCallsRequestIDIsThatOfItsEvent(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(*Provider) {})
	for _, path := range []string{"/v1/chat/completions", "/v1/messages"} {
		for _, stream := range []string{"false", "true"} {
			status, h, body := r.post(path, `{"model":"m","max_tokens":5,"stream":`+stream+`,`+ask+`}`)
			if status != 200 || h.Get(client.HeaderRequestID) != h.Get(client.HeaderEvent) {
				t.Errorf("%s: %d %v %s", path, status, h, body)
			}
		}
	}
}
