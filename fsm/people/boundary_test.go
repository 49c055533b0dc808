package people

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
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
	d.must(Body(PutProvider{By: Cluster, Provider: Provider{Account: account, ID: id, Issuer: issuer, Domains: []string{"acme.test"}, Roles: []GroupRole{{"all", role, account}}}}))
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
