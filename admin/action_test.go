package admin

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAWriteHasOneActionWhetherItIsDoneOrRefused(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	auditor := p.Token(schema.RoleAuditor, "acme")
	member := "/members/" + p.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"auditor","entity":"acme"}]}`).JSON["id"].(string)
	for _, w := range []struct{ method, path, body string }{
		{"PUT", "/entities", `{"entities":[{"id":"x","type":"team"}]}`},
		{"PUT", "/policies/p", `{}`},
		{"PUT", "/policies/p/bindings", `{"entities":["x"]}`},
		{"PUT", "/providers/p", `{"kind":"demo"}`},
		{"DELETE", "/providers/p", ""},
		{"PUT", member + "/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`},
		{"POST", member + "/sign-out", ""},
		{"POST", member + "/revoke-keys", ""},
	} {
		p.Call(auditor, w.method, "/v1/accounts/acme"+w.path, w.body)
		p.Must(w.method, "/v1/accounts/acme"+w.path, w.body)
		done := p.Must("GET", "/v1/audit?outcome=ok&limit=1", "").Items("action")[0]
		if len(p.Must("GET", "/v1/audit?outcome=refused&action="+done, "").Items("action")) != 1 {
			t.Errorf("%s %s is %s when it is done, and something else when it is refused", w.method, w.path, done)
		}
	}
}
