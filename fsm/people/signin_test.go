package people

import (
	"fmt"
	"io"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// door is a state in which ada may sign in to the account acme.
type door struct {
	t     *testing.T
	fs    vfs.FS
	m     *fsm.Machine
	index uint64
	now   int64
}

func newDoor(t *testing.T) *door {
	d := &door{t: t, fs: vfs.NewMem(), now: 1_795_341_600_000}
	d.open()
	t.Cleanup(func() { _ = d.m.Close() })
	d.must(fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	d.must(fsm.PutAccount{ID: "acme", Name: "Acme"})
	d.must(Body(Invite{By: Cluster,
		Account: "acme", Member: "mem_1", Person: Person{ID: "per_1", Email: "ada@acme.test", Name: "Ada"}, Grants: []Grant{{Role: Owner, Entity: "acme"}},
		Invitation: Invitation{Digest: [32]byte{1}, ExpiresAt: d.now + 1000},
	}))
	d.must(Body(AcceptInvitation{Invitation: [32]byte{1}, Name: "Ada", Password: "$hash", SignIn: d.signIn(1, FactorPassword)}))
	return d
}

func (d *door) open() {
	d.t.Helper()
	m, err := fsm.Open("state", fsm.Options{FS: d.fs, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Modules: map[uint8]fsm.Module{ID: New()}})
	if err != nil {
		d.t.Fatal(err)
	}
	d.m = m
}

func (d *door) apply(b fsm.Body) *schema.Error {
	d.t.Helper()
	d.index++
	d.now++
	data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", d.index), At: d.now, Leader: 1, Actor: schema.Actor{Type: "node", ID: "n"}, Body: b})
	if err != nil {
		d.t.Fatal(err)
	}
	out, err := d.m.Apply([]fsm.Entry{{Index: d.index, Term: 1, Data: data}})
	if err != nil {
		d.t.Fatal(err)
	}
	return out[0].Err
}

func (d *door) must(b fsm.Body) {
	d.t.Helper()
	if err := d.apply(b); err != nil {
		d.t.Fatalf("%T: %v", b, err)
	}
}

func (d *door) state() (s *State) {
	d.m.View(func(v *fsm.View) { s = Of(v) })
	return s
}

// signIn is ada's nth sign-in, with these factors.
func (d *door) signIn(n uint16, factors ...string) SignIn {
	c := SignIn{Proof: Proof{Person: "per_1", Factors: factors}, Session: Session{Digest: [32]byte{9, byte(n), byte(n >> 8)}, ID: fmt.Sprint("ses_", n), ExpiresAt: d.now + 3_600_000}}
	if d.m != nil {
		if p := d.state().Person("per_1"); p != nil {
			c.Proof.Epoch = p.Epoch
		}
	}
	return c
}

func TestWhatWorksOnceIsSpentByTheEntryThatTakesIt(t *testing.T) {
	d := newDoor(t)
	d.must(Body(OfferTOTP{Person: "per_1", Sealed: []byte("seed")}))
	d.must(Body(ConfirmTOTP{Person: "per_1", Sealed: []byte("seed"), Step: 100, Recovery: [][32]byte{{1}, {2}}}))
	d.must(Body(AddPasskey{Person: "per_1", Passkey: Passkey{ID: []byte("key"), Name: "Laptop"}, Ceremony: Ceremony{[32]byte{50}, d.now + 1000}}))
	for i, proof := range []Proof{
		{Factors: []string{FactorPassword, FactorTOTP}, Step: 101},
		{Factors: []string{FactorPassword, FactorRecovery}, Recovery: [32]byte{2}},
		{Factors: []string{FactorPasskey}, Passkey: &Passkey{ID: []byte("key"), Credential: []byte("{}")}, Ceremony: &Ceremony{[32]byte{51}, d.now + 1000}},
	} {
		proof.Person = "per_1"
		for try := range 3 {
			c := d.signIn(uint16(100 + 10*i + try))
			c.Proof = proof
			err := d.apply(Body(c))
			if (err == nil) != (try == 0) || err != nil && err.Code != schema.CodeForbidden {
				t.Errorf("%v, try %d: %v", proof.Factors, try+1, err)
			}
			if err := d.m.Close(); err != nil { // what was spent stays so after a restart
				t.Fatal(err)
			}
			d.open()
		}
	}
	if err := d.apply(Body(d.signIn(200, FactorPassword))); err == nil {
		t.Error("a password alone signs in, though codes are on")
	}
	old := d.signIn(201, FactorPassword, FactorTOTP)
	old.Proof.Step = 100
	if err := d.apply(Body(old)); err == nil {
		t.Error("an earlier code signs in after a later one")
	}
}

func TestOnlySoManySessions(t *testing.T) {
	d := newDoor(t)
	for n := range uint16(3 * MaxSessions) {
		d.must(Body(d.signIn(10+n, FactorPassword)))
	}
	all := d.state().Sessions("per_1", d.now)
	if len(all) != MaxSessions || all[0].ID != fmt.Sprint("ses_", 9+3*MaxSessions) {
		t.Errorf("%d sessions, the latest %s", len(all), all[0].ID)
	}
	d.now += 2 * 3_600_000
	for n := range uint16(5) { // each entry deletes some that have ended
		d.must(Body(d.signIn(1000+n, FactorPassword)))
	}
	if n := len(d.state().sessions); n != 5 {
		t.Errorf("%d rows of sessions, of which 5 live", n)
	}
}

func TestASessionOfAnAccessTokenEnds(t *testing.T) {
	d := newDoor(t)
	d.must(fsm.PutToken{Token: schema.Token{ID: "tok_1", Name: "Laptop", Role: schema.RoleRoot, Digest: [32]byte{5}}})
	for n := range byte(2) {
		d.must(Body(SignIn{Session: Session{Digest: [32]byte{6, n}, ID: fmt.Sprint("ses_", n), Token: "tok_1", ExpiresAt: d.now + 1000}}))
	}
	d.must(Body(EndSessions{Owner: "tok_1", ID: "ses_0"}))
	if x, _ := d.state().SignedIn([32]byte{6, 0}, d.now); x != nil {
		t.Error("the session that was ended is good")
	}
	if x, _ := d.state().SignedIn([32]byte{6, 1}, d.now); x == nil {
		t.Error("the other one is over")
	}
}

// A replica that was restored goes on as the others do: it has the same rows in memory.
func TestARestartLeavesTheSameState(t *testing.T) {
	d := newDoor(t)
	d.must(Body(d.signIn(2, FactorPassword)))
	d.must(Body(MakeToken{By: By{ID: "mem_1"}, Token: Token{Digest: [32]byte{7}, ID: "tok_1", Person: "per_1", Account: "acme", Name: "ci", Permissions: []Permission{"ledger:read"}}}))
	d.must(Body(PutProvider{By: Cluster, Provider: Provider{Account: "acme", ID: "okta", Issuer: "https://okta.test", Domains: []string{"acme.test"}, Roles: []GroupRole{{Group: "eng", Role: Auditor, Entity: "acme"}}}}))
	d.must(Body(RequireSignIn{Account: "acme", Require: RequireOIDC}))
	d.must(Body(SignInOIDC{
		Account: "acme", Provider: "okta", Identity: Identity{"https://okta.test", "s1"}, Email: "bob@acme.test", Groups: []string{"eng"}, Told: true,
		Ceremony: Ceremony{[32]byte{60}, d.now + 1000}, Session: Session{Digest: [32]byte{61}, ID: "ses_61", ExpiresAt: d.now + 1000}, Person: "per_2", Member: "mem_2",
	}))
	before := d.state()
	if err := d.m.Close(); err != nil {
		t.Fatal(err)
	}
	d.open()
	after := d.state()
	for _, pair := range [][2]any{
		{before.persons, after.persons}, {before.sessions, after.sessions}, {before.tokens, after.tokens}, {before.digests, after.digests},
		{before.identities, after.identities}, {before.spent, after.spent}, {before.providers, after.providers}, {before.rules, after.rules},
	} {
		if diff := cmp.Diff(pair[0], pair[1]); diff != "" {
			t.Errorf("(-before +after)\n%s", diff)
		}
	}
}

func TestAnIdentityProviderSpeaksForItsAccountOnly(t *testing.T) {
	d := newDoor(t)
	d.must(fsm.PutAccount{ID: "evil", Name: "Evil"})
	roles := []GroupRole{{Group: "all", Role: Auditor, Entity: "evil"}}
	d.must(Body(PutProvider{By: Cluster, Provider: Provider{Account: "evil", ID: "idp", Issuer: "https://evil.test", Domains: []string{"acme.test"}, Roles: roles}}))
	in := func(n byte, subject, email string, groups ...string) SignInOIDC {
		return SignInOIDC{
			Account: "evil", Provider: "idp", Identity: Identity{"https://evil.test", subject}, Email: email, Groups: groups, Told: true,
			Ceremony: Ceremony{[32]byte{70, n}, d.now + 1000}, Session: Session{Digest: [32]byte{71, n}, ID: "ses_x", ExpiresAt: d.now + 1000}, Person: fmt.Sprint("per_x", n), Member: fmt.Sprint("mem_x", n),
		}
	}
	for name, c := range map[string]SignInOIDC{
		"without a group":                  in(1, "s1", "ada@acme.test"),
		"with an email of another domain":  in(2, "s1", "ada@elsewhere.test", "all"),
		"with an email that nobody proved": in(3, "s1", "", "all"),
	} {
		if err := d.apply(Body(c)); err == nil {
			t.Errorf("signed in %s", name)
		}
	}
	d.must(Body(in(4, "s1", "ada@acme.test", "all"))) // it says that it is ada
	x, p := d.state().SignedIn([32]byte{71, 4}, d.now)
	if p == nil || p.ID != "per_1" {
		t.Fatalf("signed in as %+v", p)
	}
	if d.opens(d.state().memberOf("acme", p.ID), x.Factors...) || !d.opens(d.state().memberOf("evil", p.ID), x.Factors...) || Himself(x.Factors) {
		t.Errorf("factors %v open acme, or not evil, or change who ada is", x.Factors)
	}
	if err := d.apply(Body(in(5, "s2", "ada@acme.test", "all"))); err == nil {
		t.Error("an email that has changed hands signs in as its first owner")
	}
	d.must(Body(in(6, "s1", "", "all"))) // known by its subject
	d.must(Body(in(7, "s1", "")))        // his group was taken away, and with it the role
	for _, m := range d.state().Memberships("per_1", d.now) {
		if m.Account == "evil" && len(m.Grants) != 0 {
			t.Errorf("without the group he has %+v", m.Grants)
		}
	}
}

// Somebody who signs in by his company's provider has no password. Another account can invite him, and choose
// one if it sees the link. It must not open the company's account.
func TestAPasswordDoesNotOpenWhatAnIdentityProviderGave(t *testing.T) {
	d := newDoor(t)
	d.must(fsm.PutAccount{ID: "evil", Name: "Evil"})
	d.must(Body(PutProvider{By: Cluster, Provider: Provider{Account: "acme", ID: "okta", Issuer: "https://okta.test", Domains: []string{"acme.test"}, Roles: []GroupRole{{Group: "eng", Role: Auditor, Entity: "acme"}}}}))
	d.must(Body(SignInOIDC{
		Account: "acme", Provider: "okta", Identity: Identity{"https://okta.test", "s1"}, Email: "bob@acme.test", Groups: []string{"eng"}, Told: true,
		Ceremony: Ceremony{[32]byte{60}, d.now + 1000}, Session: Session{Digest: [32]byte{61}, ID: "ses_61", ExpiresAt: d.now + 1000}, Person: "per_2", Member: "mem_2",
	}))
	d.must(Body(Invite{By: Cluster, Account: "evil", Member: "mem_3", Person: Person{ID: "per_3", Email: "bob@acme.test"}, Grants: []Grant{{Role: Auditor, Entity: "evil"}},
		Invitation: Invitation{Digest: [32]byte{62}, ExpiresAt: d.now + 1000}}))
	d.must(Body(AcceptInvitation{Invitation: [32]byte{62}, Name: "Bob", Password: "chosen by evil", SignIn: SignIn{
		Proof: Proof{Person: "per_2", Factors: []string{FactorPassword}}, Session: Session{Digest: [32]byte{63}, ID: "ses_63", ExpiresAt: d.now + 1000}}}))
	for member, want := range map[[2]string][2]bool{{"acme", "mem_2"}: {false, true}, {"evil", "mem_3"}: {true, false}} {
		m := d.state().Member(member[0], member[1])
		if got := [2]bool{d.opens(m, FactorPassword), d.opens(m, FactorOIDC+"acme/okta")}; got != want {
			t.Errorf("%s opens to a password and to acme's provider: %v, want %v", member[0], got, want)
		}
	}
}

// An identity provider can say that it has seen the owner, and a directory's token can fill every group.
func TestWhoConnectsOthersHoldsWhatTheyGive(t *testing.T) {
	r := newRig(t)
	r.must(Body(PutRole{By: byRoot, Role: Role{Account: "acme", ID: "clerk", Name: "Clerk", Tier: TierAccount, Permissions: []Permission{"account:write", "member:write"}}}))
	clerk := r.member("clerk", Grant{Role: "clerk", Entity: "acme"})
	r.must(Body(PutDirectory{By: byRoot, Account: "acme", Digest: [32]byte{1}, Roles: []GroupRole{{Group: "admins", Role: Owner, Entity: "acme"}}}))
	for name, c := range map[string]Command{
		"chooses a provider":    PutProvider{By: clerk, Provider: Provider{Account: "acme", ID: "idp", Issuer: "https://evil.test", Domains: []string{"acme.test"}}},
		"takes another's token": PutDirectory{By: clerk, Account: "acme", Keep: true, Digest: [32]byte{2}},
	} {
		if err := r.apply(Body(c)); err == nil || err.Code != schema.CodeForbidden {
			t.Errorf("a clerk %s: %v", name, err)
		}
	}
}

// opens reports whether a sign-in with some factors, made now, enters as a member.
func (d *door) opens(m *Member, factors ...string) bool {
	s := d.state()
	return s.Lacks(Shown{Factors: factors, At: d.now, Epoch: s.Person(m.Person).Epoch}, s.ToEnter(m)) == LacksNothing
}
