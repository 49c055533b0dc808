package people

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestFinanceIsBuiltInFromVersion3AndYieldsToAnOlderCustomRole(t *testing.T) {
	r := newRigAt(t, schema.Version2)
	custom := func(account string, p Permission) fsm.Body {
		return Body(PutRole{By: byRoot, Role: Role{Account: account, ID: Finance, Tier: TierAccount, Permissions: []Permission{p}}})
	}
	grant := Grant{Role: Finance, Entity: "acme"}
	if err := r.apply(Body(invite(byRoot, "early", grant))); err == nil || err.Code != schema.CodeInvalid {
		t.Errorf("an old entry that gives the role: %v, want it refused as unknown", err)
	}
	if err := r.apply(Body(DeleteRole{By: byRoot, Account: "acme", ID: Finance})); err == nil || err.Code != schema.CodeNotFound {
		t.Errorf("an old entry that deletes the role: %v, want not found", err)
	}
	r.must(custom("globex", "key:read"))
	r.must(fsm.Upgrade{To: schema.Version3})
	r.must(custom("globex", "audit:read"))
	if got := r.state().Role("globex", Finance); len(got.Permissions) != 1 || got.Permissions[0] != "audit:read" {
		t.Errorf("the custom role is %+v after the upgrade", got)
	}
	if got := len(r.state().Roles("globex")); got != len(Builtin) {
		t.Errorf("globex has %d roles, want %d: each id once", got, len(Builtin))
	}
	r.must(Body(invite(byRoot, "late", grant)))
	if r.apply(custom("acme", "key:read")) == nil {
		t.Error("the built-in role was replaced while a member holds it")
	}
}
