package access

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func loginTokens(n byte) LoginTokens {
	return LoginTokens{Access: [32]byte{n, 1, 1}, Control: [32]byte{n, 1, 2}, Refresh: [32]byte{n, 1, 3}}
}

// newEvesSignIn has eve, a member of the project search, with her sign-in key.
func newEvesSignIn(t *testing.T) *rig {
	r := newEvesKeys(t, schema.LatestVersion)
	r.must(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "project"}}})
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "search", Type: "project"}}})
	r.must(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve", Grants: []people.Grant{{Role: people.Ordinary, Entity: "search"}, ofEvesKeys}}))
	r.must(Body(NewSignInKey("acme", "mem_eve", "search", "key_signin", digest(50), Seed{50})))
	return r
}

func requestLogin(n byte) fsm.Body {
	return Body(RequestLogin{LoginRequest{Digest: [32]byte{n, 2}, UserCode: fmt.Sprint("CODE", n), Host: "h", Client: Client{Name: "cli", Control: true}}})
}

func (r *rig) approveLogin(n byte) fsm.Body {
	a := &Approval{Account: "acme", Member: "mem_eve", Factors: []string{"password"}, Since: r.now, Key: "key_signin"}
	r.m.View(func(v *fsm.View) { a.Epoch = people.Of(v).Person("per_eve").Epoch })
	return Body(DecideLogin{UserCode: fmt.Sprint("CODE", n), Approval: a})
}

func beginLogin(n byte) fsm.Body {
	return Body(BeginLogin{Device: [32]byte{n, 2}, ID: fmt.Sprintf("login_%03d", n), Key: fmt.Sprint("key_login", n), Tokens: loginTokens(n)})
}

func (r *rig) logIn(n byte) {
	r.t.Helper()
	r.must(requestLogin(n))
	r.must(r.approveLogin(n))
	r.must(beginLogin(n))
}

func (r *rig) rejects(what string, b fsm.Body) {
	r.t.Helper()
	if r.apply(b) == nil {
		r.t.Errorf("%s is not rejected", what)
	}
}

func (r *rig) reopen() {
	r.t.Helper()
	if err := r.m.Close(); err != nil {
		r.t.Fatal(err)
	}
	r.open()
}

func TestADeviceCodeNeedsAnApprovalAndWorksOnce(t *testing.T) {
	r := newEvesSignIn(t)
	r.must(requestLogin(1))
	r.rejects("a login without an approval", beginLogin(1))
	r.must(r.approveLogin(1))
	r.rejects("a second approval", r.approveLogin(1))
	r.reopen()
	r.must(beginLogin(1))
	r.rejects("a second login by the code", Body(BeginLogin{Device: [32]byte{1, 2}, ID: "login_x", Key: "key_x", Tokens: loginTokens(9)}))

	r.must(requestLogin(2))
	r.must(Body(DecideLogin{UserCode: "CODE2"}))
	r.rejects("an approval after a denial", r.approveLogin(2))
	r.rejects("a denied login", beginLogin(2))

	r.must(requestLogin(3))
	r.must(r.approveLogin(3))
	r.must(people.Body(people.SignOut{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	r.rejects("a login whose approver was signed out", beginLogin(3))

	r.now++
	r.must(requestLogin(4))
	r.must(r.approveLogin(4))
	r.now += LoginRequestTTL.Milliseconds()
	r.rejects("an expired code", beginLogin(4))
	for n := range byte(MaxLoginRequestsPerHost) {
		r.must(requestLogin(100 + n))
	}
	if r.rejects("one request too many", requestLogin(5)); len(r.state().requests) != MaxLoginRequestsPerHost {
		t.Errorf("%d requests are kept, expired ones included", len(r.state().requests))
	}
}

func TestLoginsEndWithTheSessionsOfTheirMember(t *testing.T) {
	for name, c := range map[string]struct{ leave, resume fsm.Body }{
		"suspended":           {suspendEve, resumeEve},
		"deactivated by SCIM": {deactivateEve, reactivateEve},
		"removed":             {leave: removeEve},
		"deleted by SCIM":     {leave: deleteEve},
		"signed out":          {leave: people.Body(people.SignOut{By: people.Cluster, Account: "acme", Member: "mem_eve"})},
		"password reset": {leave: people.Body(people.Reset{
			Email: "eve@acme.test", Invitation: people.Invitation{Digest: digest(77), ExpiresAt: schema.Forever},
		})},
		"2FA required":        {leave: people.Body(people.RequireSignIn{Account: "acme", Require: people.RequireSecondFactor})},
		"ended":               {leave: Body(EndLogin{Account: "acme", Member: "mem_eve", ID: "login_001"})},
		"its key revoked":     {leave: Body(RevokeKey{Account: "acme", ID: "key_login1"})},
		"sign-in key revoked": {leave: Body(RevokeKey{Account: "acme", ID: "key_signin"})},
	} {
		t.Run(name, func(t *testing.T) {
			r, tokens := newEvesSignIn(t), loginTokens(1)
			r.logIn(1)
			r.must(newChild(tokens.Access, 7, 24*time.Hour))
			refresh := Body(RefreshLogin{tokens.Refresh, loginTokens(2)})
			works := func(when string, want bool) {
				t.Helper()
				for range 2 {
					if token, run := r.opens(tokens.Access), r.opens(childDigest(7)); token != want || run != want {
						t.Errorf("%s: the token works: %t, the key of a run: %t", when, token, run)
					}
					r.reopen()
				}
			}
			works("at first", true)
			r.must(c.leave)
			works("afterwards", false)
			r.rejects("a refresh", refresh)
			if c.resume != nil {
				r.must(c.resume)
				works("after resuming", true)
				r.must(refresh)
			} else if r.state().LoginByControl(tokens.Control, r.now) != nil {
				t.Error("the control plane still knows the login")
			}
		})
	}
}

func TestARefreshKeepsTheKeyAndSurvivesALostResponse(t *testing.T) {
	r := newEvesSignIn(t)
	r.logIn(1)
	r.must(newChild(loginTokens(1).Access, 7, 24*time.Hour))
	keys := r.state().count["acme"]
	r.now += 50 * time.Minute.Milliseconds()
	r.must(Body(RefreshLogin{loginTokens(1).Refresh, loginTokens(2)}))
	r.must(Body(RefreshLogin{loginTokens(1).Refresh, loginTokens(3)}))
	r.rejects("the token of the lost response", Body(RefreshLogin{loginTokens(2).Refresh, loginTokens(9)}))
	r.must(Body(RefreshLogin{loginTokens(3).Refresh, loginTokens(4)}))
	r.rejects("a replaced refresh token", Body(RefreshLogin{loginTokens(1).Refresh, loginTokens(9)}))
	r.rejects("another token as a refresh token", Body(RefreshLogin{loginTokens(4).Control, loginTokens(9)}))
	if !r.opens(loginTokens(1).Access) || r.opens(loginTokens(4).Refresh) || r.opens(loginTokens(4).Control) || r.state().LoginByControl(loginTokens(4).Refresh, r.now) != nil {
		t.Error("an earlier access token has ended, or a token works in another's place")
	}
	r.now += 10 * time.Minute.Milliseconds()
	if r.opens(loginTokens(1).Access) || r.state().LoginByControl(loginTokens(1).Control, r.now) != nil || !r.opens(loginTokens(4).Access) || !r.opens(childDigest(7)) {
		t.Error("after an hour, only the first tokens should have expired")
	}
	for n := byte(4); n < 100; n++ {
		r.must(Body(RefreshLogin{loginTokens(n).Refresh, loginTokens(n + 1)}))
	}
	s := r.state()
	if s.count["acme"] != keys || len(s.secrets) > keys+MaxSecrets+maxOldLoginTokens || len(s.loginTokens) > MaxSecrets+2 || !s.Logins("acme", "mem_eve", r.now)[0].TooQuick(r.now) {
		t.Errorf("after 100 refreshes: %d keys (%d before), %d secrets, %d other tokens", s.count["acme"], keys, len(s.secrets), len(s.loginTokens))
	}
	r.must(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	r.rejects("a refresh without a role", Body(RefreshLogin{loginTokens(100).Refresh, loginTokens(101)}))
	r.rejects("a child key without a role", newChild(loginTokens(100).Access, 8, time.Hour))
	r.now += (LoginTTL + 2*ChildGrace).Milliseconds()
	r.must(Body(SweepChildren{Account: "acme", Top: "key_signin"}))
	if len(s.secrets) != keys-2 {
		t.Errorf("%d secrets are left for %d keys", len(s.secrets), keys-2)
	}
}

func TestASignInKeyStaysItsMembersAndGetsNoSecret(t *testing.T) {
	r := newEvesSignIn(t)
	r.rejects("handing it over", Body(HandOverKey{Account: "acme", ID: "key_signin"}))
	r.rejects("rotating it", Body(RotateKey{Account: "acme", ID: "key_signin", Digest: digest(51)}))
	if r.must(Body(NewSignInKey("acme", "mem_eve", "search", "key_second", digest(52), Seed{52}))); r.state().Key("acme", "key_second") != nil {
		t.Error("she has two sign-in keys at one entity")
	}
	for n := range byte(MaxLogins + 1) {
		r.logIn(n + 1)
	}
	if n := len(r.state().Logins("acme", "mem_eve", r.now)); n != MaxLogins || r.opens(loginTokens(1).Access) || !r.opens(loginTokens(2).Access) {
		t.Errorf("she has %d logins, and not just the oldest has ended", n)
	}
}
