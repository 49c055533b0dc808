package routetest

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
)

func TestAKeyInTheEnvironmentIsListedUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	config := p.Config()
	config.Environment = []gateway.Provider{{ID: "openai", Kind: "openai", Preset: "openai", FromEnvironment: true}}
	handler, token := admintest.NewHandler(config), p.Token(fsm.RoleAdmin, "")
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
