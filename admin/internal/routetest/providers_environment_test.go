package routetest

import (
	"fmt"
	"math"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAKeyInTheEnvironmentIsListedUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	config := p.Config()
	config.Local = func() []gateway.Provider {
		return []gateway.Provider{{ID: "openai", Kind: "openai", Preset: "openai", FromEnvironment: true}}
	}
	handler, token := admintest.NewHandler(config), p.Token(schema.RoleAdmin, "")
	expect := func(listed bool) {
		t.Helper()
		for path, text := range map[string]string{"/v1/providers": `"from_environment":true`, "/v1/accounts/acme/model-routes?model=gpt-4o": `"provider":"openai"`} {
			r, w := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+token)
			if handler.ServeHTTP(w, r); w.Code != 200 || strings.Contains(w.Body.String(), text) != listed {
				t.Errorf("%s should have it: %v\n%d %s", path, listed, w.Code, w.Body)
			}
		}
	}
	p.Must("PUT", "/v1/prices", `{"gpt-4o":{"litellm_provider":"openai","input_cost_per_token":0.000003}}`)
	p.Must("PUT", "/v1/accounts/acme/providers/own", `{"kind":"openai","preset":"openai"}`)
	expect(true)
	p.Must("PUT", "/v1/providers/main", `{"kind":"openai","preset":"openai"}`)
	expect(false)
}

// withBuiltInDemo returns what calls a node that has the built-in demo, as an operator.
func withBuiltInDemo(t *testing.T, p *admintest.Plane) func(method, path, body string) string {
	config := p.Config()
	config.Local = func() []gateway.Provider {
		return []gateway.Provider{{ID: "demo", Kind: gateway.KindDemo, Models: []string{"demo"}, Priority: math.MaxInt}}
	}
	handler, token := admintest.NewHandler(config), p.Token(schema.RoleAdmin, "")
	return func(method, path, body string) string {
		t.Helper()
		r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", "application/json")
		if handler.ServeHTTP(w, r); w.Code >= 300 {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		return w.Body.String()
	}
}

func TestTheBuiltInDemoTakesOverFromADeletedOne(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	call := withBuiltInDemo(t, p)
	p.Must("PUT", "/v1/providers/demo", `{"kind":"demo","models":["demo","big"]}`)
	for query, want := range map[string]string{
		"demo":                              `[{"provider":"demo","own":false,"model":"demo"}]`,
		"demo&without=demo":                 `[{"provider":"demo","own":false,"model":"demo","source":"demo"}]`,
		"big&without=demo":                  `[]`,
		"big&without=demo&without_own=true": `[{"provider":"demo","own":false,"model":"big"}]`,
	} {
		if got := call("GET", "/v1/accounts/acme/model-routes?model="+query, ""); !strings.Contains(got, `"items":`+want) {
			t.Errorf("the routes of %s are %s, want %s", query, got, want)
		}
	}
	got := call("POST", "/v1/preview", `{"method":"DELETE","path":"/v1/providers/demo"}`)
	if want := "no provider serves big, so"; !strings.Contains(got, want) {
		t.Errorf("the preview lacks %q: %s", want, got)
	}
}

func TestAKeyIsStoppedOnceNoProviderHasBudgetLeft(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	call := withBuiltInDemo(t, p)
	p.Must("POST", "/v1/accounts/acme/keys", `{"name":"nightly","entity":"acme"}`)
	closeProvider := func(id, cadence string) {
		const budget = `{"assignments":[{"entity":"acme","subject":"bursar_provider:%s","capability":"usd","limit":0,"cadence":%q}]}`
		p.Must("PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(budget, id, cadence))
	}
	expect := func(when string, stopped bool) {
		t.Helper()
		got := call("GET", "/v1/accounts/acme/keys", "")
		if strings.Contains(got, `"reason":"The budgets of all providers are used up.","entity":"acme","until":"`) != stopped {
			t.Errorf("%s, stopped should be %v: %s", when, stopped, got)
		}
		if strings.Contains(got, `"gateway_only":true`) != stopped {
			t.Errorf("%s, gateway_only should be %v: %s", when, stopped, got)
		}
	}
	p.Must("PUT", "/v1/providers/trial", `{"kind":"demo","models":["demo"]}`)
	closeProvider("trial", "day")
	expect("while the built-in demo takes over", false)
	p.Must("PUT", "/v1/accounts/acme/providers/first", `{"kind":"openai","preset":"openai"}`)
	p.Must("PUT", "/v1/providers/second", `{"kind":"openai","preset":"openai"}`)
	closeProvider("first", "day")
	expect("while a shared provider takes over", false)
	closeProvider("second", "never")
	expect("until the first budget resets", true)
	p.Must("PUT", "/v1/providers/idle", `{"kind":"demo"}`)
	expect("beside a demo that serves nothing", true)
	p.Must("PUT", "/v1/providers/idle", `{"kind":"demo","models":["*"]}`)
	expect("beside a demo that serves every model", false)
}
