package admin

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAWriteHasOneActionWhetherItIsDoneOrRefused(t *testing.T) {
	p := newPlane(t)
	p.company()
	auditor := p.token(fsm.RoleAuditor, "acme")
	member := "/members/" + p.must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"auditor","entity":"acme"}]}`).json["id"].(string)
	for _, w := range []struct{ method, path, body string }{
		{"PUT", "/entities", `{"entities":[{"id":"x","type":"team"}]}`},
		{"PUT", "/policies/p", `{}`},
		{"PUT", "/policies/p/bindings", `{"entities":["x"]}`},
		{"PUT", "/providers/p", `{"kind":"demo"}`},
		{"DELETE", "/providers/p", ""},
		{"PUT", member + "/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`},
		{"POST", member + "/sign-out", ""},
	} {
		p.call(auditor, w.method, "/v1/accounts/acme"+w.path, w.body)
		p.must(w.method, "/v1/accounts/acme"+w.path, w.body)
		done := p.must("GET", "/v1/audit?outcome=ok&limit=1", "").items("action")[0]
		if len(p.must("GET", "/v1/audit?outcome=refused&action="+done, "").items("action")) != 1 {
			t.Errorf("%s %s is %s when it is done, and something else when it is refused", w.method, w.path, done)
		}
	}
}
