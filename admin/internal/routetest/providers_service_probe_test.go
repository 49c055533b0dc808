package routetest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAServicesTestSendsStoredSecretsOnlyToTheirAddress(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/stored" {
			t.Errorf("%s got %v", r.URL.Path, r.Header)
		}
		if !strings.HasSuffix(r.Header.Get("Authorization")+r.Header.Get("X-Api-Key"), "sk-stored") || r.Header.Get("X-Team") != "blue" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, `{"action":"NONE","id":1,"result":{"tools":[{"name":"search"}]}}`)
	}))
	defer service.Close()
	a, err := client.NewAdmin([]string{f.Server.URL}, f.Token(schema.RoleAdmin, "acme"))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	ctx, stored, other := t.Context(), service.URL+"/stored", service.URL+"/other"
	secrets := `"url":"` + stored + `","credential":"sk-stored","headers":{"X-Team":"blue"}}`
	f.Must("PUT", "/v1/accounts/acme/mcp-servers/s", `{"prices":{"*":5},`+secrets)
	f.Must("PUT", "/v1/accounts/acme/guardrails/s", `{"type":"http",`+secrets)
	if got, err := a.TestMCPServer(ctx, "acme", "s", nil); err != nil || len(got.Tools) != 1 || *got.Tools[0].USD != 5 {
		t.Errorf("the stored server: %+v, %v", got, err)
	}
	if got, err := a.TestGuardrail(ctx, "acme", "s", nil); err != nil || !got.OK {
		t.Errorf("the stored guardrail: %+v, %v", got, err)
	}
	for _, c := range []struct{ url, credential, cause, refuse string }{
		{stored, "", "", ""},
		{stored, "sk-typed", client.CauseUnauthorized, ""},
		{other, "", "", "credential"},
		{other, "sk-typed", "", "headers"},
	} {
		judge := func(got client.ServiceTest, err error) {
			t.Helper()
			if c.refuse != "" && err != nil && strings.Contains(err.Error(), c.refuse) {
				return
			}
			if c.refuse != "" || err != nil || got.Cause != c.cause {
				t.Errorf("%+v: %+v, %v", c, got, err)
			}
		}
		judge(a.TestMCPServer(ctx, "acme", "s", &client.MCPServer{URL: c.url, Credential: c.credential}))
		judge(a.TestGuardrail(ctx, "acme", "s", &client.Guardrail{Type: "http", URL: c.url, Credential: c.credential}))
	}
}
