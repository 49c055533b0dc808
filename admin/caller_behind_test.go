package admin

import (
	"errors"
	"net/http"
	"net/url"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// fallBehind makes the node unready. It applies the missed commands at its next barrier.
func fallBehind(p *admintest.Plane, missed ...fsm.Body) {
	p.Mu.Lock()
	p.Ready = errors.New("the node is starting")
	p.Mu.Unlock()
	p.Cluster.SetBarrier(sync.OnceFunc(func() {
		for _, command := range missed {
			p.Apply(command)
		}
	}))
}

func TestANodeThatIsBehindCatchesUpBeforeItRefusesAToken(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for id, path := range map[string]string{
		"tok_read": "/v1/accounts", "tok_stale": "/v1/accounts?consistency=stale", "tok_local": "/v1/cluster/health",
	} {
		secret, digest := api.NewToken()
		fallBehind(p, fsm.PutToken{Token: schema.Token{ID: id, Name: id, Role: schema.RoleRoot, Digest: digest}})
		admintest.WantStatus(t, "a new token at "+path, p.Call(secret, "GET", path, ""), 200)
	}
	unknown, _ := api.NewToken()
	admintest.WantStatus(t, "an unknown token, after catching up", p.Call(unknown, "GET", "/v1/accounts", ""), 401)

	p.Cluster.SetFail(enforcer.ErrNoLeader)
	admintest.WantStatus(t, "an unknown token, without a leader", p.Call(unknown, "GET", "/v1/accounts", ""), 503)
	admintest.WantStatus(t, "no token", p.Call("", "GET", "/v1/accounts", ""), 401)
	admintest.WantStatus(t, "a known token's stale read", p.Call(p.Root, "GET", "/v1/accounts?consistency=stale", ""), 200)

	p.Mu.Lock()
	p.Ready = nil
	p.Mu.Unlock()
	admintest.WantStatus(t, "a ready node asks nobody", p.Call(unknown, "GET", "/v1/accounts", ""), 401)
}

func TestANodeThatIsBehindCatchesUpBeforeItRefusesARole(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	member := p.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	p.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	token := p.TokenOf("acme", member)
	giveRole := func(role string) fsm.Body {
		grants := []people.Grant{{Role: role, Entity: "acme"}}
		return people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: member, Grants: grants})
	}
	p.Apply(giveRole("finance"))
	admintest.WantStatus(t, "without the role", p.Call(token, "GET", "/v1/accounts/acme/sinks", ""), 403)
	fallBehind(p, giveRole("owner"))
	admintest.WantStatus(t, "with a role that the node has missed", p.Call(token, "GET", "/v1/accounts/acme/sinks", ""), 200)
}

func TestANodeThatIsBehindSignsNobodyOut(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	browser := f.NewBrowser()
	secret, digest := api.NewSecret("")
	node, _ := url.Parse(f.Nodes[0].URL)
	browser.Jar.SetCookies(node, []*http.Cookie{{Name: api.CookieSession, Value: secret}})
	var token string
	f.Machine.View(func(v *fsm.View) { token = v.TokenByDigest(api.TokenDigest(f.Root)).ID })

	fallBehind(f.Plane)
	f.Cluster.SetFail(enforcer.ErrNoLeader)
	admintest.WantStatus(t, "a page's request", browser.Do(0, "GET", "/v1/me", ""), 503)
	admintest.WantStatus(t, "a reload", browser.Do(0, "GET", "/console/session", ""), 503)
	admintest.WantStatus(t, "a sign-out that would end nothing", browser.Do(0, "DELETE", "/console/session", ""), 503)

	f.Cluster.SetFail(nil)
	session := people.Session{Digest: digest, ID: "ses_missed", Token: token, ExpiresAt: api.Now() + api.SessionTTL.Milliseconds()}
	fallBehind(f.Plane, people.Body(people.SignIn{Session: session}))
	admintest.WantStatus(t, "a page's request, once there is a leader", browser.Do(0, "GET", "/v1/me", ""), 200)
}
