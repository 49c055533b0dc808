package people

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// inviteAda makes an account that invites ada, and returns the digest of the link.
func (d *door) inviteAda(account string) [32]byte {
	d.must(fsm.PutAccount{ID: account})
	d.must(Body(Invite{By: Cluster, Account: account, Member: "mem_" + account, Person: Person{ID: "per_0", Email: "ada@acme.test"},
		Invitation: Invitation{Digest: digest(account), ExpiresAt: d.now + 1000}}))
	return digest(account)
}

// told applies a command, and returns the accounts on whose trails it is, in the order of the entries.
func (d *door) told(c Command) (accounts []string) {
	d.t.Helper()
	d.must(Body(c))
	entries, _, err := d.m.ListAudit(fsm.AuditFilter{OldestFirst: true}, 0, 1000)
	if err != nil {
		d.t.Fatal(err)
	}
	for _, e := range entries {
		if e.Index == d.index {
			accounts = append(accounts, e.Account)
		}
	}
	return accounts
}

// The cluster's chain covers the order of its entries. So a replica that has restarted must keep that order.
func TestASignInIsAuditedInTheSameOrderAfterARestart(t *testing.T) {
	d := newDoor(t)
	d.must(Body(AcceptInvitation{Invitation: d.inviteAda("abacus"), SignIn: d.signIn(2, FactorPassword)}))
	before := d.told(d.signIn(3, FactorPassword))
	if err := d.m.Close(); err != nil {
		t.Fatal(err)
	}
	d.open()
	if after := d.told(d.signIn(4, FactorPassword)); len(before) != 2 || !slices.Equal(before, after) {
		t.Errorf("entries for %v before the restart, and for %v after it", before, after)
	}
}

// provider gives an account an identity provider for acme.test. Its group "all" gives a role.
func (d *door) provider(account, id, issuer, role string) {
	d.t.Helper()
	d.must(fsm.PutAccount{ID: account})
	d.must(Body(PutProvider{By: Cluster, Provider: Provider{Account: account, ID: id, Issuer: issuer, Domains: []string{"acme.test"}, Roles: []GroupRole{{Group: "all", Role: role, Entity: account}}}}))
}

// vouch is a sign-in by an account's provider "idp", of somebody in the group "all".
func (d *door) vouch(account, subject, email string) SignInOIDC {
	n := fmt.Sprint("v", d.index)
	return SignInOIDC{
		Account: account, Provider: "idp", Identity: Identity{d.state().Provider(account, "idp").Issuer, subject}, Email: email, Groups: []string{"all"}, Told: true,
		Ceremony: Ceremony{digest("ceremony " + n), d.now + 1000}, Session: Session{Digest: digest(n), ID: "ses_" + n, ExpiresAt: d.now + 1000}, Person: "per_" + n, Member: "mem_" + n,
	}
}

// token makes a token of ada's, by a session with one factor.
func (d *door) token(account, factor string) MakeToken {
	id := fmt.Sprint("tok_", d.index)
	return MakeToken{By: By{ID: d.state().memberOf(account, "per_1").ID}, Token: Token{
		Digest: digest(id), ID: id, Person: "per_1", Factors: []string{factor}, Account: account, Permissions: []Permission{"ledger:read"}, ExpiresAt: d.now + 1000,
	}}
}

func TestAnAccountDoesNotWatchSomebodyByNamingHerEmail(t *testing.T) {
	d := newDoor(t)
	d.inviteAda("inviter")
	d.provider("evil", "idp", "https://evil.test", Auditor)
	in := d.vouch("evil", "s", "ada@acme.test")
	d.must(Body(in))
	for _, c := range []struct {
		command Command
		want    string
	}{
		{d.signIn(2, FactorPassword), "acme"},
		{CountFailures{Failures: []Failure{{"per_1", "203.0.113.7", 1}}}, "acme"},
		{EndSessions{Owner: "per_1", ID: in.Session.ID}, "evil"},
	} {
		if got := d.told(c.command); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%T is on the trails of %v, want %s alone", c.command, got, c.want)
		}
	}
}

func TestAnIdentityProviderFillsNothingOfAPerson(t *testing.T) {
	d := newDoor(t)
	for n := range 3 * MaxProviders {
		d.provider("evil", "idp", fmt.Sprint("https://evil.test/", n), Auditor)
		d.must(Body(d.vouch("evil", "s", "ada@acme.test")))
	}
	if n := len(d.state().Person("per_1").Identities); n != 1 {
		t.Errorf("one provider has left %d identities", n)
	}
	if d.apply(Body(d.vouch("evil", fmt.Sprintf("%0256d", 0), "bob@acme.test"))) == nil {
		t.Error("a subject of 256 bytes is stored")
	}
	for range MaxTokens {
		d.must(Body(d.token("evil", "oidc:evil/idp")))
	}
	if d.apply(Body(d.token("evil", "oidc:evil/idp"))) == nil {
		t.Errorf("more than %d tokens in one account", MaxTokens)
	}
	if err := d.apply(Body(d.token("acme", FactorPassword))); err != nil {
		t.Errorf("a token for her own account: %v", err)
	}
	d.now += 2000
	d.must(Body(d.token("acme", FactorPassword)))
	if n := len(d.state().tokens); n != 1 {
		t.Errorf("%d rows of tokens, of which one has not expired", n)
	}
}

// An issuer may let each of its clients choose what the email claim says.
func TestOneAccountDoesNotSayWhomASubjectMeansInAnother(t *testing.T) {
	d := newDoor(t)
	d.provider("acme", "idp", "https://shared.test", Auditor)
	d.provider("evil", "idp", "https://shared.test", Auditor)
	d.must(Body(d.vouch("evil", "eve", "ada@acme.test")))
	if d.apply(Body(d.vouch("acme", "eve", "eve@evil.test"))) == nil {
		t.Error("eve is signed in to acme, as its owner")
	}
	d.must(Body(d.vouch("acme", "ada", "ada@acme.test")))
}

func TestAnEmailThatHasChangedHandsIsInvitedAnew(t *testing.T) {
	d := newDoor(t)
	d.provider("acme", "idp", "https://okta.test", Auditor)
	first := d.vouch("acme", "first", "bob@acme.test")
	d.must(Body(first))
	d.must(Body(RemoveMember{By: Cluster, Account: "acme", Member: first.Member}))
	d.must(Body(invite(Cluster, "bob")))
	d.must(Body(d.vouch("acme", "second", "bob@acme.test")))
	if d.apply(Body(d.vouch("acme", "first", "bob@acme.test"))) == nil {
		t.Error("the one who had the email before still signs in")
	}
}

func TestWhatAProviderOpenedEndsWithIt(t *testing.T) {
	for _, end := range []Command{
		DeleteProvider{Account: "acme", ID: "idp"},
		PutProvider{By: Cluster, Provider: Provider{Account: "acme", ID: "idp", Issuer: "https://another.test"}},
	} {
		d := newDoor(t)
		d.provider("acme", "idp", "https://stolen.test", Auditor)
		d.must(Body(d.vouch("acme", "s", "ada@acme.test")))
		d.must(Body(d.token("acme", "oidc:acme/idp")))
		d.must(Body(end))
		if sessions, tokens := d.state().Sessions("per_1", d.now), d.state().Tokens("per_1", d.now); len(sessions) != 1 || len(tokens) != 0 {
			t.Errorf("%T leaves %d sessions and %d tokens, want the session of her password alone", end, len(sessions), len(tokens))
		}
	}
}

func TestDeletingAProviderLeavesAnOwnerWhoCanSignIn(t *testing.T) {
	d := newDoor(t)
	d.provider("globex", "idp", "https://okta.test", Owner)
	d.provider("globex", "next", "https://entra.test", Owner)
	d.must(Body(d.vouch("globex", "b", "bob@acme.test")))
	d.must(Body(d.vouch("globex", "c", "cleo@acme.test")))
	d.must(Body(DeleteProvider{Account: "globex", ID: "idp"}))
	if n := d.state().in("globex").owners; n != 1 {
		t.Errorf("%d of two owners are left, want 1", n)
	}
	if err := d.apply(Body(DeleteProvider{Account: "globex", ID: "next"})); err == nil || err.Code != schema.CodeConflict {
		t.Errorf("deleting the owner's only way in: %v", err)
	}
}
