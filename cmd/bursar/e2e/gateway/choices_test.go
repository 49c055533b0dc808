package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// vendors is a node whose providers are at one mock. That lists no models, and fails for ids that begin with "down".
type vendors struct {
	*twoGateways
	url string
	got e2e.LockedBuffer // the ids of the providers that were called
}

func startVendors(t *testing.T) *vendors {
	t.Parallel()
	e2e.NotShort(t)
	v := &vendors{twoGateways: startTwoGateways(t)}
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := strings.Split(r.URL.Path, "/")[1]
		fmt.Fprint(&v.got, " "+id)
		if strings.HasPrefix(id, "down") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{"model":"gpt-5.5","service_tier":"priority","choices":[{}],"usage":{"prompt_tokens":10,"completion_tokens":1}}`)
	}))
	t.Cleanup(mock.Close)
	v.url = mock.URL
	v.MustBursar(0, "provider", "delete", "company")
	return v
}

func (v *vendors) add(id, kind string, p client.Provider) {
	p.Kind, p.Preset, p.BaseURL, p.Credential = kind, kind, v.url+"/"+id, "mock-credential"
	v.Put(0, "/v1/providers/"+id, p)
}

// send returns the status, the code and the body of a response. Without a body, the request is a GET.
func (v *vendors) send(path, body, header string) string {
	r, _ := http.NewRequest(http.MethodPost, "http://"+v.inside+path, strings.NewReader(body))
	if body == "" {
		r.Method = http.MethodGet
	}
	r.Header.Set("Authorization", "Bearer "+v.keys["acme"])
	if name, value, ok := strings.Cut(header, ": "); ok {
		r.Header.Set(name, value)
	}
	resp, err := e2e.Send(v.HTTP, r)
	if err != nil {
		v.T.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s %s", resp.StatusCode, resp.Header.Get("Bursar-Code"), text)
}

func (v *vendors) prints(command string) string {
	stdout, stderr, _ := v.Bursar(0, strings.Fields(command)...)
	return stdout + stderr
}

func TestPremiumTiersAreRefusedInEveryAPI(t *testing.T) {
	v := startVendors(t)
	const bedrockTier = "X-Amzn-Bedrock-Service-Tier"
	v.add("openai", "openai", client.Provider{Models: []string{"gpt-*", "openai/*"}})
	v.add("anthropic", "anthropic", client.Provider{Aliases: map[string]string{"smart": "claude-opus-5"}})
	v.add("gemini", "gemini", client.Provider{})
	v.add("vertex", "vertex", client.Provider{Project: "p", Models: []string{"gemini-*"}})
	v.add("bedrock", "bedrock", client.Provider{Region: "us-east-1"})
	v.add("dear", "bedrock", client.Provider{Region: "us-east-1", Priority: -1, Headers: map[string]string{bedrockTier: "priority"}})
	v.MustBursar(0, "policy", "set", "acme", "standard", "--default", "--forbid-premium-tiers")
	v.MustBursar(0, "budget", "set", "acme", "acme", "usd", "100", "--every", "never")
	const (
		chat    = `{"model":"gpt-5.5","messages":[]`
		claude  = `{"model":"claude-opus-5","max_tokens":9,"messages":[]`
		gemini  = "models/gemini-3.5-flash:generateContent"
		bedrock = "/model/us.anthropic.claude-opus-5/"
	)
	for _, c := range [][3]string{
		{"/v1/chat/completions", chat + `,"service_tier":"priority"}`},
		{"/v1/chat/completions", `{"model":"openai/gpt-5.5:Nitro","messages":[]}`},
		{"/v1/responses", `{"model":"gpt-5.5","input":"x","service_tier":"fast"}`},
		{"/v1/messages", claude + `,"speed":"fast"}`},
		{"/v1/messages", claude + `,"fallbacks":[{"model":"claude-opus-4-8","speed":"fast"}]}`},
		{"/v1/messages/batches", `{"requests":[{"custom_id":"a","params":` + claude + `,"speed":"fast"}}]}`},
		{"/v1beta/" + gemini, `{"contents":[],"service_tier":"PRIORITY"}`},
		{"/v1/projects/p/locations/global/publishers/google/" + gemini, `{"contents":[]}`, "X-Vertex-AI-LLM-Shared-Request-Type: priority"},
		{bedrock + "converse", `{"messages":[],"serviceTier":{"type":"priority"}}`},
		{bedrock + "converse", `{"messages":[],"performanceConfig":{"latency":"optimized"}}`},
		{bedrock + "invoke", `{"max_tokens":9,"messages":[]}`, bedrockTier + ": priority"},
	} {
		want := "403 tier_blocked"
		if strings.HasPrefix(c[0], bedrock) { // whose clients take a 403 for expired keys
			want = "400 tier_blocked"
		}
		if got := v.send(c[0], c[1], c[2]); !strings.HasPrefix(got, want) {
			t.Errorf("%q gets %s", c, got)
		}
	}

	// The mock serves each call at the priority tier, which must not be held against the next.
	for _, tier := range []string{"auto", "auto", "flex"} {
		v.post("acme", v.inside+"/v1/chat/completions", chat+`,"service_tier":"`+tier+`"}`, http.StatusOK)
	}
	v.post("acme", v.inside+bedrock+"converse", `{"messages":[]}`, http.StatusOK)

	// A failover must not reach a provider whose own header sets the tier.
	v.MustBursar(0, "provider", "delete", "bedrock")
	v.add("down", "bedrock", client.Provider{Region: "us-east-1", Priority: -2})
	v.post("acme", v.inside+bedrock+"converse", `{"messages":[]}`, http.StatusServiceUnavailable)
	if got := v.got.String(); got != " openai openai openai bedrock down" {
		t.Errorf("the calls went to%s", got)
	}
}

func TestAnAliasWithoutASpareSaysHowToGetOne(t *testing.T) {
	v := startVendors(t)
	v.add("down", "openai", client.Provider{})
	if out := v.prints("provider set down --alias smart=gpt-5.5"); strings.Contains(out, "cannot fail over") {
		t.Errorf("the only provider is warned: %s", out)
	}
	const step = "provider set second --alias smart=gpt-5.5"
	add := "provider set second --kind openai --priority 1 --alias own=house-model --base-url " + v.url + "/second"
	for _, c := range []struct{ command, remedy string }{{add, "Give second the same alias"}, {"doctor", step}} {
		if out := v.prints(c.command); !strings.Contains(out, c.remedy) || strings.Contains(out, "alias own cannot fail over") {
			t.Errorf("%s prints %s", c.command, out)
		}
	}
	if out := v.prints(step) + v.prints("provider list -o json"); strings.Contains(out, "spare") || !strings.Contains(out, "house-model") {
		t.Errorf("after the step: %s", out)
	}
	v.post("acme", v.inside+"/v1/chat/completions", `{"model":"smart","messages":[]}`, http.StatusOK)

	v.MustBursar(0, strings.Fields("provider set mine --account globex --preset openai --alias cheap=gpt-4o --base-url "+v.url+"/mine")...)
	var token client.Token
	admin := map[string]string{"name": "t", "role": "admin", "account": "globex"}
	if err := v.Insist(http.MethodPost, "http://"+v.Nodes[0].Admin+"/v1/tokens", admin, &token); err != nil {
		t.Fatal(err)
	}
	tenant := v.In(t)
	tenant.Token = token.Token
	var mine client.Provider
	err := tenant.Get(0, "/v1/accounts/globex/providers/mine", &mine)
	if got := mine.AliasesWithoutSpare; len(got) != 1 || got[0].Spare+got[0].Command != "" || !strings.Contains(got[0].Detail, "the cluster") {
		t.Errorf("a tenant sees %+v: %v", got, err)
	}
}

func TestAKeysModelsAreListedWithTheirAPIs(t *testing.T) {
	v := startVendors(t)
	v.add("vertex", "vertex", client.Provider{Project: "p"})
	v.add("openai", "openai", client.Provider{APIs: []string{"chat"}})
	v.add("gemini", "gemini", client.Provider{})
	v.MustBursar(0, "policy", "set", "acme", "few", "--default", "--block-provider", "gemini", "--allow-model", "claude-opus-5,gpt-5.5,gemini-*")
	got := v.send("/v1/models?bursar=apis", "", "")
	for text, want := range map[string]bool{`"claude-opus-5":["messages"]`: true, `"gpt-5.5":["chat"]`: true, "gemini": false, "gpt-4o": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %s listed: %v, in %s", text, want, got)
		}
	}
	if out := v.prints("refusals acme"); strings.Contains(out, "model_blocked") {
		t.Errorf("the list has caused refusals: %.500s", out)
	}
}
