package people

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestNobodyGivesMoreThanHeHolds(t *testing.T) {
	r := newRig(t)
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "recruiter", Tier: "project", Permissions: []Permission{"member:read", "member:write", "key:read"}}}))
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "reader", Tier: "project", Permissions: []Permission{"key:read"}}}))
	owner, org, project, recruiter := r.member("owner", Grant{Role: Owner, Entity: "acme"}), r.member("org", Grant{Role: OrgAdmin, Entity: "eng"}),
		r.member("project", Grant{Role: ProjectAdmin, Entity: "search"}), r.member("recruiter", Grant{Role: "recruiter", Entity: "search"})
	narrowed := By{ID: owner.ID, Only: []Permission{"member:write", "member:read"}}
	for _, c := range []struct {
		what         string
		by           By
		role, entity string
		want         bool
	}{
		{"an owner makes an owner", owner, Owner, "acme", true},
		{"a token for members alone makes an owner", narrowed, Owner, "acme", false},
		{"an org admin appoints a project's admin", org, ProjectAdmin, "search", true},
		{"an org admin makes another", org, OrgAdmin, "eng", true},
		{"an org admin reaches into another org", org, ProjectAdmin, "crm", false},
		{"an org admin makes an owner", org, Owner, "acme", false},
		{"an org admin makes an auditor", org, Auditor, "acme", false},
		{"a project admin makes another", project, ProjectAdmin, "search", true},
		{"a project admin reaches into another project", project, Ordinary, "chatbot", false},
		{"a project admin makes an org admin", project, OrgAdmin, "eng", false},
		{"a recruiter makes an admin", recruiter, ProjectAdmin, "search", false},
		{"a recruiter gives what he has", recruiter, "reader", "search", true},
		{"an auditor's token invites", By{ID: "tok_auditor"}, Auditor, "acme", false},
		{"another account's admin invites", By{ID: "tok_globex"}, Ordinary, "search", false},
		{"somebody unknown invites", By{ID: "mem_nobody"}, Ordinary, "search", false},
	} {
		name := strings.ReplaceAll(c.what, " ", "-")
		err := r.apply(Body(invite(c.by, strings.ReplaceAll(name, "'", ""), Grant{Role: c.role, Entity: c.entity})))
		if (err == nil) != c.want || err != nil && err.Code != schema.CodeForbidden {
			t.Errorf("%s: %v, want %v", c.what, err, c.want)
		}
	}
	for _, c := range []struct {
		what string
		by   By
		role Grant
	}{
		{"an org admin makes himself a project's admin", org, Grant{Role: ProjectAdmin, Entity: "search"}},
		{"a recruiter makes himself an admin", recruiter, Grant{Role: ProjectAdmin, Entity: "search"}},
	} {
		mine := r.state().Member("acme", c.by.ID).Grants
		if err := r.apply(Body(SetRoles{By: c.by, Account: "acme", Member: c.by.ID, Grants: append(slices.Clone(mine), c.role)})); !forbids(err) {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

// A role that is held already must not grow under its holders' hands.
func TestARoleAllowsNoMoreThanItsAuthorMayDo(t *testing.T) {
	r := newRig(t)
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "author", Tier: "account", Permissions: []Permission{"role:read", "role:write", "member:write", "key:write"}}}))
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "reader", Tier: "project", Permissions: []Permission{"key:read"}}}))
	author := r.member("author", Grant{Role: "author", Entity: "acme"}, Grant{Role: "reader", Entity: "search"})
	put := func(id, tier string, permissions ...Permission) *schema.Error {
		return r.apply(Body(PutRole{By: author, Role: Role{Account: "acme", ID: id, Tier: tier, Permissions: permissions}}))
	}
	if err := put("auditing", "account", "audit:read"); !forbids(err) {
		t.Errorf("a role with what its author may not do: %v", err)
	}
	if err := put("reader", "project", "key:read", "key:write"); !forbids(err) {
		t.Errorf("the author's own role in a project grows: %v", err)
	}
	if err := put("writer", "project", "key:write"); err != nil {
		t.Errorf("a new role with what its author may do: %v", err)
	}
}

func TestTheLastActiveOwnerStays(t *testing.T) {
	r := newRig(t)
	r.member("first", Grant{Role: Owner, Entity: "acme"})
	r.must(Body(invite(byRoot, "invited", Grant{Role: Owner, Entity: "acme"}))) // who has not accepted does not count
	takings := []Command{
		SetStatus{By: byRoot, Account: "acme", Member: "mem_first", Suspended: true},
		RemoveMember{By: byRoot, Account: "acme", Member: "mem_first"},
		SetRoles{By: byRoot, Account: "acme", Member: "mem_first", Grants: []Grant{{Role: Auditor, Entity: "acme"}}},
		SetRoles{By: Cluster, Account: "acme", Member: "mem_first"},
	}
	for _, c := range takings {
		if err := r.apply(Body(c)); !conflicts(err) {
			t.Errorf("%+v: %v, want a conflict", c, err)
		}
	}
	r.must(Body(accepted{Member: "mem_invited"}))
	r.must(Body(takings[0]))
}

func TestWhatASuspensionClosesStaysClosedToOldSessions(t *testing.T) {
	r := newRig(t)
	r.member("ada", Grant{Role: Auditor, Entity: "acme"})
	open := func(since int64) bool { return len(r.state().Memberships("per_ada", since)) == 1 }
	began := r.now
	if !open(began) {
		t.Fatal("a member has no account")
	}
	suspend := SetStatus{By: byRoot, Account: "acme", Member: "mem_ada", Suspended: true}
	r.must(Body(suspend))
	if open(r.now + 1) {
		t.Error("a suspended member has an account")
	}
	suspend.Suspended = false
	r.must(Body(suspend))
	if open(began) || !open(r.now+1) {
		t.Error("after he was let in again, an old session opens the account, or a new one does not")
	}
	r.must(Body(SignOut{By: byRoot, Account: "acme", Member: "mem_ada"}))
	if open(r.now) || !open(r.now+1) {
		t.Error("after a sign-out, an old session opens the account, or a new one does not")
	}
}

func TestAnInvitationIsJudgedAgainWhenItIsAccepted(t *testing.T) {
	r := newRig(t)
	org := r.member("org", Grant{Role: OrgAdmin, Entity: "eng"})
	r.must(Body(invite(org, "ada", Grant{Role: ProjectAdmin, Entity: "search"})))
	r.must(Body(invite(byRoot, "bob", Grant{Role: Ordinary, Entity: "chatbot"})))
	again := invite(org, "bob", Grant{Role: ProjectAdmin, Entity: "search"}) // he could have sent the first one, too
	again.Invitation.Digest = digest("another")
	r.must(Body(again))
	r.must(Body(SetRoles{By: byRoot, Account: "acme", Member: "mem_org"}))
	if err := r.apply(Body(accepted{Member: "mem_ada"})); !conflicts(err) {
		t.Errorf("an invitation whose sender lost his role: %v, want a conflict", err)
	}
	r.must(Body(accepted{Member: "mem_bob"}))
	if got := r.state().Member("acme", "mem_bob").Grants; len(got) != 1 || got[0].Role != Ordinary {
		t.Errorf("bob has %+v, want what the sender who still may has given", got)
	}
}

// Whoever sees an invitation's link can become the member. So a project's admin must not get the link of
// somebody who was promised more.
func TestALinkIsOnlyForWhoCouldGiveAllOfIt(t *testing.T) {
	r := newRig(t)
	admin := r.member("admin", Grant{Role: ProjectAdmin, Entity: "search"})
	r.must(Body(invite(byRoot, "boss", Grant{Role: Owner, Entity: "acme"})))
	again := invite(admin, "boss", Grant{Role: Ordinary, Entity: "search"})
	again.Invitation.Digest = digest("another")
	if err := r.apply(Body(again)); !forbids(err) {
		t.Errorf("%v, want it forbidden", err)
	}
}

// The inviter gets the link if its mail fails, so only a mailed link proves its address.
func TestALinkWhoseMailFailedGivesNoMoreThanItsSenderMay(t *testing.T) {
	for _, isMailed := range []bool{true, false} {
		r := newRig(t)
		admin := r.member("admin", Grant{Role: ProjectAdmin, Entity: "search"})
		invitation := invite(admin, "cfo", Grant{Role: Ordinary, Entity: "search"})
		r.must(Body(invitation))
		if isMailed {
			r.must(Body(NoteMailed{Digest: invitation.Invitation.Digest}))
		}
		accept := func() (m *Member, err *schema.Error) {
			r.m.View(func(v *fsm.View) { m, err = Of(v).acceptLink(v, Of(v).Member("acme", "mem_cfo")) })
			return m, err
		}
		if m, err := accept(); err != nil || m.Unproven == isMailed {
			t.Errorf("mailed %v: the member is %+v, %v", isMailed, m, err)
		}
		r.must(Body(SetRoles{By: byRoot, Account: "acme", Member: "mem_cfo", Grants: []Grant{{Role: Owner, Entity: "acme"}}}))
		if _, err := accept(); (err == nil) != isMailed {
			t.Errorf("mailed %v: accepting as an owner gives %v", isMailed, err)
		}
	}
}

func TestRolesOfOtherSourcesAndPlacesStay(t *testing.T) {
	r := newRig(t)
	admin := r.member("admin", Grant{Role: ProjectAdmin, Entity: "search"})
	r.member("ada", Grant{Role: Ordinary, Entity: "search"}, Grant{Role: Ordinary, Entity: "crm"})
	r.must(Body(SetRoles{By: Cluster, Account: "acme", Member: "mem_ada", Source: "scim", Grants: []Grant{{Role: Auditor, Entity: "acme"}}}))
	r.must(Body(SetRoles{By: admin, Account: "acme", Member: "mem_ada"}))
	want := []Grant{{Role: Ordinary, Entity: "crm", By: "tok_root"}, {Role: Auditor, Entity: "acme", Source: "scim", By: "cluster"}}
	if got := r.state().Member("acme", "mem_ada").Grants; !slices.Equal(got, want) {
		t.Errorf("ada has %+v, want %+v", got, want)
	}
}

func TestMembersSurviveARestartAndASnapshot(t *testing.T) {
	r := newRig(t)
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "self", Tier: "user", Permissions: []Permission{"key:write"}}}))
	r.member("ada", Grant{Role: Owner, Entity: "acme"}, Grant{Role: "self", Entity: "alice"})
	r.must(Body(invite(byRoot, "bob", Grant{Role: Auditor, Entity: "acme"})))
	before := r.state()
	_, sum := r.m.Checksum()
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	r.open()
	if _, again := r.m.Checksum(); again != sum || !reflect.DeepEqual(r.state(), before) {
		t.Errorf("after a restart: checksum %x, was %x\n%+v\n%+v", again, sum, r.state(), before)
	}
	var stream bytes.Buffer
	if _, err := r.m.WriteSnapshot(&stream); err != nil {
		t.Fatal(err)
	}
	other := newRig(t)
	if err := other.m.InstallSnapshot(&stream); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(other.state(), before) {
		t.Errorf("after a snapshot: %+v\n%+v", other.state(), before)
	}
}

// Whatever members do to each other's roles, none of them ever gains a right that neither he nor anybody
// above him had: the sum of what a closed group may do never grows.
func TestAGroupNeverGainsWhatNoneOfItHad(t *testing.T) {
	roles := []string{Owner, Auditor, OrgAdmin, ProjectAdmin, Ordinary, "recruiter", "author"}
	entities := []string{"acme", "eng", "sales", "search", "chatbot", "crm"}
	outer := t
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(outer)
		defer r.m.Close()
		r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "recruiter", Tier: "project", Permissions: []Permission{"member:read", "member:write", "key:read"}}}))
		r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "author", Tier: "account", Permissions: []Permission{"role:write", "member:read", "member:write", "audit:read"}}}))
		group := []string{"a", "b", "c"}
		start := []Grant{{Role: ProjectAdmin, Entity: "search"}, {Role: "recruiter", Entity: "chatbot"}, {Role: Ordinary, Entity: "crm"}}
		for i, name := range group {
			r.member(name, start[i])
		}
		may := func() (all map[[2]string]bool) {
			all = map[[2]string]bool{}
			r.m.View(func(v *fsm.View) {
				for _, name := range group {
					for _, p := range Permissions {
						for _, e := range entities {
							if j := Of(v).Judge(v, Of(v).Member("acme", "mem_"+name).Rights(), p, e); j.Allowed() {
								all[[2]string{string(p), e}] = true
							}
						}
					}
				}
			})
			return all
		}
		before := may()
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			by, to := By{ID: "mem_" + rapid.SampledFrom(group).Draw(t, "by")}, "mem_"+rapid.SampledFrom(group).Draw(t, "to")
			grant := Grant{Role: rapid.SampledFrom(roles).Draw(t, "role"), Entity: rapid.SampledFrom(entities).Draw(t, "entity")}
			switch rapid.IntRange(0, 2).Draw(t, "what") {
			case 0:
				r.apply(Body(SetRoles{By: by, Account: "acme", Member: to, Grants: append(slices.Clone(r.state().Member("acme", to).Grants), grant)}))
			case 1:
				r.apply(Body(invite(by, strings.TrimPrefix(to, "mem_"), grant)))
			case 2:
				p := rapid.SampledFrom(Permissions).Draw(t, "permission")
				r.apply(Body(PutRole{By: by, Role: Role{Account: "acme", ID: "recruiter", Tier: "project", Permissions: []Permission{"member:read", "member:write", "key:read", p}}}))
			}
		}
		for x := range may() {
			if !before[x] {
				t.Fatalf("somebody of the group has gained %s at %s", x[0], x[1])
			}
		}
	})
}

// Whatever stands in the log, a replica neither panics nor takes it for a command that it is not.
func FuzzCommand(f *testing.F) {
	r := newRig(f)
	r.member("ada", Grant{Role: Owner, Entity: "acme"})
	for _, c := range []Command{
		invite(byRoot, "bob", Grant{Role: ProjectAdmin, Entity: "search"}), SetRoles{By: byRoot, Account: "acme", Member: "mem_ada", Grants: []Grant{{Role: Auditor, Entity: "acme"}}},
		PutRole{By: byRoot, Role: Role{Account: "acme", ID: "x", Tier: "project", Permissions: []Permission{"key:read"}}}, DeleteRole{By: byRoot, Account: "acme", ID: "x"},
		SetStatus{By: byRoot, Account: "acme", Member: "mem_ada", Suspended: true}, RemoveMember{By: byRoot, Account: "acme", Member: "mem_ada"}, SignOut{By: byRoot, Account: "acme", Member: "mem_ada"},
	} {
		f.Add(Body(c).(fsm.ModuleCommand).Command)
	}
	f.Fuzz(func(t *testing.T, command []byte) {
		if slices.ContainsFunc(command, func(b byte) bool { return b == 0xdd || b == 0xdf }) {
			return // lengths of four bytes, for which the decoder takes memory at once; the log's checksum lets in only what was written
		}
		r.m.View(func(v *fsm.View) {
			if _, err := Of(v).Plan(v, command); err == nil && len(command) == 0 {
				t.Error("nothing is a command")
			}
		})
	})
}

func forbids(err *schema.Error) bool   { return err != nil && err.Code == schema.CodeForbidden }
func conflicts(err *schema.Error) bool { return err != nil && err.Code == schema.CodeConflict }

func TestARoleThatNobodyHoldsChangesItsTier(t *testing.T) {
	r := newRig(t)
	for _, tier := range []string{TierOrg, TierProject} {
		r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "keeper", Tier: tier, Permissions: []Permission{"key:read"}}}))
		if got := r.state().Role("acme", "keeper").Tier; got != tier {
			t.Errorf("the tier is %s, want %s", got, tier)
		}
	}
}

func TestAnInviterWhoSawTheLinkGainsNoRoleOfTheWholeAccount(t *testing.T) {
	r := newRig(t)
	held, beyond := Grant{Role: Ordinary, Entity: "search"}, Grant{Role: Finance, Entity: "acme"}
	admin := r.member("admin", Grant{Role: ProjectAdmin, Entity: "search"})
	first := invite(admin, "cfo", held)
	first.Invitation.Shown = true
	r.must(Body(first))
	r.must(Body(accepted{Member: "mem_cfo", ByLink: true}))

	if err := r.apply(Body(SetRoles{By: byRoot, Account: "acme", Member: "mem_cfo", Grants: []Grant{held, beyond}})); !conflicts(err) {
		t.Errorf("a role of the whole account: %v, want a conflict", err)
	}
	r.must(Body(MoveMember{By: byRoot, Account: "acme", Member: "mem_cfo", From: "search", To: "crm"}))

	again := invite(byRoot, "cfo", beyond)
	again.Invitation.Digest = digest("another")
	again.Invitation.Shown = true
	r.must(Body(again))
	if m := r.state().Member("acme", "mem_cfo"); m.Status != Invited {
		t.Fatalf("before the new link is used, the member is %s", m.Status)
	}
	r.must(Body(accepted{Member: "mem_cfo", ByLink: true}))
	r.must(Body(SetRoles{By: byRoot, Account: "acme", Member: "mem_cfo", Grants: []Grant{{Role: Owner, Entity: "acme"}}}))
}
