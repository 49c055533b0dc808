package people

import (
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (r *rig) allows(by By, p Permission, entity string) (allowed bool) {
	r.m.View(func(v *fsm.View) {
		j := Of(v).Judge(v, Of(v).rights(v, "acme", by), p, entity)
		allowed = j.Allowed()
	})
	return allowed
}

// Otherwise somebody could give a role that allows more than they hold.
func TestOnlyReadsAreIncludedAndInclusionIsTransitive(t *testing.T) {
	for _, p := range Permissions {
		for _, q := range Permissions {
			if p.Includes(q) && !q.Reads() {
				t.Errorf("%s includes %s, which changes something", p, q)
			}
			for _, x := range Permissions {
				if p.Includes(q) && q.Includes(x) && !p.Includes(x) {
					t.Errorf("%s includes %s, but not %s", p, q, x)
				}
			}
		}
	}
}

func TestBuiltInRolesListAllThatTheyAllow(t *testing.T) {
	for _, role := range Builtin {
		for _, p := range Permissions {
			if role.Allows(schema.LatestVersion, p) != slices.Contains(role.Permissions, p) {
				t.Errorf("%s allows %s without listing it", role.ID, p)
			}
		}
	}
}

func TestARoleThatWasStoredEarlierSeesWhatItActsOnAfterTheUpgrade(t *testing.T) {
	r := newRigAt(t, schema.Version5)
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "approver", Tier: "project", Permissions: []Permission{RequestApprove, KeyOwn}}}))
	ada := r.member("ada", Grant{Role: "approver", Entity: "search"})
	if r.allows(ada, "request:read", "alice") {
		t.Error("a cluster that may have nodes of 0.4.0 judges otherwise than they do")
	}
	r.must(fsm.Upgrade{To: schema.Version6})
	for _, p := range Permissions {
		want := slices.Contains([]Permission{RequestApprove, KeyOwn, "request:read", "entity:read"}, p)
		if got := r.allows(ada, p, "alice"); got != want || r.allows(ada, p, "bob") {
			t.Errorf("%s: %v in her project, want %v, and nothing in another", p, got, want)
		}
	}
	if r.allows(By{ID: ada.ID, Only: []Permission{RequestApprove}}, "request:read", "alice") {
		t.Error("a personal token may do more than it names")
	}
}

func TestATeamLeadLeadsOneTeamAndTakesNothingFromTheAdminAbove(t *testing.T) {
	r := newRigAt(t, schema.Version5)
	r.must(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: TypeTeam}}})
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{
		{ID: "crawl", Type: TypeTeam, Parent: "search"}, {ID: "rank", Type: TypeTeam, Parent: "search"}, {ID: "cy", Type: "user", Parent: "crawl"},
	}})
	leads := Grant{Role: TeamLead, Entity: "crawl"}
	if err := r.apply(Body(invite(byRoot, "early", leads))); err == nil || err.Code != schema.CodeInvalid {
		t.Errorf("an old entry that gives the role: %v, want it refused as unknown", err)
	}
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "globex", ID: TeamLead, Tier: TierProject, Permissions: []Permission{"key:read"}}}))
	r.must(fsm.Upgrade{To: schema.Version6})
	if got := r.state().Role("globex", TeamLead); got.Account != "globex" {
		t.Errorf("the upgrade replaced a custom role by %+v", got)
	}
	lead, admin := r.member("lead", leads), r.member("admin", Grant{Role: ProjectAdmin, Entity: "search"})
	for _, c := range []struct {
		who    By
		action Permission
		entity string
		want   bool
	}{
		{lead, RequestApprove, "cy", true},
		{lead, RequestApprove, "crawl", false}, // the team's own budget is decided above it
		{lead, "assignment:write", "cy", false},
		{lead, "ledger:read", "crawl", true},
		{lead, "ledger:read", "rank", false},
		{lead, "ledger:read", "search", false},
		{admin, "key:write", "cy", true},
	} {
		if got := r.allows(c.who, c.action, c.entity); got != c.want {
			t.Errorf("%s: %s for %s = %v", c.who.ID, c.action, c.entity, got)
		}
	}
	r.must(Body(invite(lead, "new", Grant{Role: Ordinary, Entity: "crawl"})))
	if r.apply(Body(invite(lead, "stranger", Grant{Role: Ordinary, Entity: "rank"}))) == nil {
		t.Error("the lead invited somebody to another team")
	}
}
