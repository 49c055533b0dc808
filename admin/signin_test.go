package admin

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func TestAnInvitationIsAcceptedOnceAndSignsIn(t *testing.T) {
	f := newFront(t)
	token := f.invite("ada@acme.test", "owner", "acme")
	accept := fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, token, goodPassword)
	p := f.browser()
	if r := p.do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":"short"}`, token)); r.status != 400 || r.field() != "password" {
		t.Errorf("a short password: %d %s", r.status, r.body)
	}
	r := p.must(0, "POST", "/v1/invitations/accept", accept)
	if cookie := strings.Join(r.header["Set-Cookie"], "\n"); !strings.Contains(cookie, "bursar=") || strings.Count(cookie, "HttpOnly; SameSite=Lax") != 2 {
		t.Errorf("cookies:\n%s", cookie)
	}
	if person := r.json["person"].(map[string]any); person["email"] != "ada@acme.test" || person["name"] != "Ada" || r.json["expires_at"] == nil {
		t.Errorf("%s", r.body)
	}
	for node := range f.nodes { // at once, on every node
		if r := p.do(node, "GET", "/v1/accounts/acme", ""); r.status != 200 {
			t.Errorf("node %d: %d %s", node, r.status, r.body)
		}
	}
	if r := f.browser().do(1, "POST", "/v1/invitations/accept", accept); r.status != 404 {
		t.Errorf("accepted twice: %d %s", r.status, r.body)
	}
	p.must(2, "DELETE", "/v1/session", "")
	if r := p.do(1, "GET", "/v1/me", ""); r.status != 401 {
		t.Errorf("signed out: %d %s", r.status, r.body)
	}
	p.must(1, "POST", "/v1/session", credentialsOf(" Ada@Acme.test", goodPassword, ""))
	if r := p.must(0, "GET", "/v1/session", ""); r.json["person"].(map[string]any)["name"] != "Ada" {
		t.Errorf("%s", r.body)
	}
}

func TestWhoeverHasSignedInBeforeAcceptsWithSessionOrPassword(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	invite := func() string {
		f.must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
		r := f.must("POST", "/v1/accounts/globex/members", `{"email":"ada@acme.test","roles":[{"role":"auditor","entity":"globex"}]}`)
		link := r.json["invitation"].(map[string]any)["link"].(string)
		return link[strings.LastIndexByte(link, '/')+1:]
	}
	token := invite()
	if r := f.browser().do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Eve","password":"another good password"}`, token)); r.status != 401 {
		t.Errorf("with another password: %d %s", r.status, r.body)
	}
	if r := f.join("bob@acme.test").do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q}`, token)); r.status != 401 {
		t.Errorf("signed in as somebody else: %d %s", r.status, r.body)
	}
	ada.must(1, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q}`, token))
	if r := ada.do(2, "GET", "/v1/accounts/globex", ""); r.status != 200 {
		t.Errorf("the other account: %d %s", r.status, r.body)
	}
}

func TestFailedSignInsLookAlike(t *testing.T) {
	f := newFront(t)
	f.join("ada@acme.test")
	f.join("bob@acme.test")
	for _, m := range f.must("GET", "/v1/accounts/acme/members", "").json["items"].([]any) {
		if m := m.(map[string]any); m["email"] == "bob@acme.test" {
			f.must("POST", "/v1/accounts/acme/members/"+m["id"].(string)+"/suspend", "")
		}
	}
	var first string
	for i, body := range []string{
		credentialsOf("ada@acme.test", "wrong", ""), credentialsOf("nobody@acme.test", goodPassword, ""), credentialsOf("bob@acme.test", goodPassword, ""),
	} {
		r := f.browser().do(i, "POST", "/v1/session", body)
		if r.status != 401 || r.json["code"] != "bad_credentials" || i > 0 && string(r.body) != first {
			t.Errorf("%s: %d %s", body, r.status, r.body)
		}
		first = string(r.body)
	}
}

// Three nodes give strangers no more guesses than one, the log has none of them, and the owner gets in from
// the browser that he has used before.
func TestTenThousandGuessesOverThreeNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	f := newFront(t)
	ada := f.join("ada@acme.test")
	ada.must(0, "DELETE", "/v1/session", "")
	before, began := f.cluster.index, time.Now()
	for _, email := range []string{"ada@acme.test", "nobody@acme.test"} {
		var looked, locked atomic.Int32
		var all sync.WaitGroup
		for worker := range 20 {
			eve := f.browser()
			all.Go(func() {
				for i := range 500 {
					r := eve.do((worker+i)%3, "POST", "/v1/session", credentialsOf(email, fmt.Sprint("guess ", worker, " ", i), ""))
					switch {
					case r.status == 401:
						looked.Add(1)
					case r.status == 429 && r.header.Get("Retry-After") != "":
						locked.Add(1)
					default:
						t.Errorf("%d %s", r.status, r.body)
					}
				}
			})
		}
		all.Wait()
		if looked.Load() != 5 || locked.Load() != 9_995 {
			t.Errorf("%s: %d guesses were looked at, %d refused", email, looked.Load(), locked.Load())
		}
		if r := f.browser().do(1, "POST", "/v1/session", credentialsOf(email, goodPassword, "")); r.status != 429 {
			t.Errorf("%s, with the right password from elsewhere: %d %s", email, r.status, r.body)
		}
	}
	ada.must(2, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, ""))
	time.Sleep(failuresEvery)
	audited := func() []string { return f.must("GET", "/v1/audit?action=session.fail&account=acme", "").items("seq") }
	for len(audited()) == 0 && time.Since(began) < 2*time.Minute {
		time.Sleep(10 * time.Millisecond)
	}
	f.cluster.mu.Lock()
	entries := f.cluster.index - before
	f.cluster.mu.Unlock()
	if entries > 20 {
		t.Errorf("%d log entries for 20,000 guesses", entries)
	}
	if n := len(audited()); n == 0 || n > 10 {
		t.Errorf("%d audit entries", n)
	}
	if alerts := f.must("GET", "/v1/accounts/acme/alerts?event=member.locked", "").items("target"); len(alerts) != 1 {
		t.Errorf("alerts about members %q, want one", alerts)
	}
}

// atOnce makes the same request at all nodes, and returns how many succeed.
func (p *person) atOnce(method, path, body string) (succeeded int32) {
	var n atomic.Int32
	var all sync.WaitGroup
	for node := range p.f.nodes {
		other := p.f.browser() // with the same cookies, and none that an answer takes away
		u, _ := url.Parse(p.f.nodes[node].URL)
		other.jar.SetCookies(u, p.jar.Cookies(u))
		all.Go(func() {
			if r := other.do(node, method, path, body); r.status == 200 {
				n.Add(1)
			} else if r.status != 401 && r.status != 403 {
				p.f.t.Errorf("%s: %d %s", path, r.status, r.body)
			}
		})
	}
	all.Wait()
	return n.Load()
}

func TestACodeWorksOnceOnWhateverNode(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	offer := ada.must(0, "POST", "/v1/me/totp", "")
	secret := offer.json["secret"].(string)
	if uri := offer.json["uri"].(string); !strings.HasPrefix(uri, "otpauth://totp/Bursar:ada@acme.test?") {
		t.Errorf("uri %s", uri)
	}
	code := func(later time.Duration) string {
		c, err := totp.GenerateCode(secret, time.Now().Add(later))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if r := ada.do(1, "POST", "/v1/me/totp/confirm", `{"code":"000000"}`); r.status != 400 {
		t.Errorf("a wrong first code: %d %s", r.status, r.body)
	}
	first := code(0) // it stays good if the next step begins meanwhile
	confirmed := ada.must(1, "POST", "/v1/me/totp/confirm", `{"code":"`+first+`"}`)
	recovery := confirmed.json["recovery_codes"].([]any)

	if r := f.browser().do(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, "")); r.status != 401 || r.json["code"] != "second_factor_required" {
		t.Errorf("without a code: %d %s", r.status, r.body)
	}
	if r := f.browser().do(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, first)); r.status != 401 {
		t.Errorf("the code that turned codes on: %d %s", r.status, r.body)
	}
	if n := ada.atOnce("POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, code(30*time.Second))); n != 1 {
		t.Errorf("one code signed in %d times", n)
	}
	bob := f.browser()
	if n := bob.atOnce("POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, strings.ToUpper(recovery[3].(string)))); n != 1 {
		t.Errorf("one recovery code signed in %d times", n)
	}

	// With codes on, eight characters are enough, and then codes cannot be turned off.
	ada.must(2, "PUT", "/v1/me/password", `{"old":"`+goodPassword+`","new":"eight888"}`)
	off := `{"code":"` + recovery[4].(string) + `"}`
	if r := ada.do(0, "DELETE", "/v1/me/totp", off); r.status != 409 {
		t.Errorf("turning codes off with a short password: %d %s", r.status, r.body)
	}
	ada.must(0, "PUT", "/v1/me/password", `{"old":"eight888","new":"`+goodPassword+`"}`)
	ada.must(0, "DELETE", "/v1/me/totp", off)
	f.browser().must(1, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, ""))
}

func TestANewPasswordEndsAllOtherSessions(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	elsewhere := f.browser()
	elsewhere.must(1, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, ""))
	token := ada.must(0, "POST", "/v1/me/tokens", `{"name":"ci","account":"acme","permissions":["ledger:read"]}`).json["token"].(string)
	if r := f.call(token, "GET", "/v1/accounts/acme/ledger", ""); r.status != 200 {
		t.Errorf("the token reads the ledger: %d %s", r.status, r.body)
	}
	if r := f.call(token, "GET", "/v1/accounts/acme/policies", ""); r.status != 403 {
		t.Errorf("the token reads policies: %d", r.status)
	}
	if r := f.call(token, "PUT", "/v1/me/password", `{"old":"`+goodPassword+`","new":"the thief's password"}`); r.status != 403 {
		t.Errorf("a token changes the password: %d", r.status)
	}
	if r := ada.do(0, "PUT", "/v1/me/password", `{"old":"wrong","new":"another good password"}`); r.status != 401 {
		t.Errorf("with a wrong old one: %d", r.status)
	}
	for _, bad := range []string{"fourteen chars", "ada@acme.test", strings.Repeat("x", 129)} {
		if r := ada.do(0, "PUT", "/v1/me/password", `{"old":"`+goodPassword+`","new":"`+bad+`"}`); r.status != 400 || r.field() != "new" {
			t.Errorf("%q: %d %s", bad, r.status, r.body)
		}
	}
	ada.must(0, "PUT", "/v1/me/password", `{"old":"`+goodPassword+`","new":"another good password"}`)
	if r := elsewhere.do(2, "GET", "/v1/me", ""); r.status != 401 {
		t.Errorf("the other session: %d", r.status)
	}
	if r := f.call(token, "GET", "/v1/accounts/acme/ledger", ""); r.status != 401 {
		t.Errorf("the token: %d", r.status)
	}
	ada.must(2, "GET", "/v1/me", "")
}

func TestSomebodyWhoHasLostEverythingBeginsAnew(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	r := f.must("POST", "/v1/persons/reset", `{"email":"Ada@acme.test"}`)
	link := r.json["link"].(string)
	if r := ada.do(1, "GET", "/v1/me", ""); r.status != 401 {
		t.Errorf("her session: %d", r.status)
	}
	if r := f.browser().do(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, "")); r.status != 401 {
		t.Errorf("her old password: %d", r.status)
	}
	choose := fmt.Sprintf(`{"token":%q,"password":"another good password"}`, link[strings.LastIndexByte(link, '/')+1:])
	ada.must(2, "POST", "/v1/invitations/accept", choose)
	ada.must(0, "GET", "/v1/accounts/acme/keys", "") // she is still the owner
	if r := f.browser().do(0, "POST", "/v1/invitations/accept", choose); r.status != 404 {
		t.Errorf("the link, a second time: %d %s", r.status, r.body)
	}
}

func TestSessionsAreListedAndEnded(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	elsewhere := f.browser()
	elsewhere.must(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, ""))
	list := elsewhere.must(1, "GET", "/v1/me/sessions", "").json["items"].([]any)
	if len(list) != 2 || list[0].(map[string]any)["current"] != true {
		t.Fatalf("%d sessions, first %v", len(list), list[0])
	}
	elsewhere.must(1, "DELETE", "/v1/me/sessions/"+list[1].(map[string]any)["id"].(string), "")
	if r := ada.do(0, "GET", "/v1/me", ""); r.status != 401 {
		t.Errorf("the session that was ended: %d", r.status)
	}
	elsewhere.must(1, "DELETE", "/v1/me/sessions", "")
	if r := elsewhere.do(0, "GET", "/v1/me", ""); r.status != 401 {
		t.Errorf("after all were ended: %d", r.status)
	}
}

func TestAnotherSitesPageSignsNobodyInOrOut(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	u, _ := url.Parse(f.nodes[0].URL)
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, "")}, {"DELETE", "/v1/session", ""}, {"PUT", "/v1/accounts/acme", `{"name":"Mine"}`},
	} {
		req, _ := http.NewRequest(c.method, f.nodes[0].URL+c.path, strings.NewReader(c.body))
		for _, cookie := range ada.jar.Cookies(u) {
			req.AddCookie(cookie)
		}
		req.Header.Set("Origin", "https://evil.test")
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != 403 {
			t.Errorf("%s %s from another site: %d", c.method, c.path, res.StatusCode)
		}
	}
	ada.must(0, "GET", "/v1/me", "")
}

func TestAnAccountMayRequireASecondFactor(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	rule := `{"sign_in":{"require":"second_factor"}}`
	if r := ada.do(0, "PUT", "/v1/accounts/acme", rule); r.status != 409 {
		t.Errorf("an owner locks himself out: %d %s", r.status, r.body)
	}
	if r := f.must("PUT", "/v1/accounts/acme", rule); r.json["name"] != "Acme" || r.json["sign_in"].(map[string]any)["require"] != "second_factor" {
		t.Errorf("%s", r.body)
	}
	if r := ada.do(1, "GET", "/v1/accounts/acme/keys", ""); r.status != 403 || r.json["code"] != "second_factor_required" {
		t.Errorf("with a password alone: %d %s", r.status, r.body)
	}
	secret := ada.must(2, "POST", "/v1/me/totp", "").json["secret"].(string)
	code, _ := totp.GenerateCode(secret, time.Now())
	ada.must(0, "POST", "/v1/me/totp/confirm", `{"code":"`+code+`"}`)
	ada.must(1, "GET", "/v1/accounts/acme/keys", "")
	f.must("PUT", "/v1/accounts/acme", `{"sign_in":{"require":""}}`)
	if r := f.call(f.root, "PUT", "/v1/accounts/acme", `{"sign_in":{"require":"oidc"}}`); r.status != 409 {
		t.Errorf("an identity provider is required, and there is none: %d %s", r.status, r.body)
	}
}

// The cookie works with a token of the cluster as well, and ends with it.
func TestAConsoleSessionStandsForItsToken(t *testing.T) {
	f := newFront(t)
	made := f.must("POST", "/v1/tokens", `{"name":"Laptop","role":"admin"}`)
	token := made.json["token"].(string)
	req, _ := http.NewRequest("POST", f.nodes[0].URL+"/console/session", nil)
	req.Header.Set("Authorization", "Bearer "+token)
	p := f.browser()
	res, err := (&http.Client{Jar: p.jar}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if cookie := res.Header.Get("Set-Cookie"); res.StatusCode != 204 || !strings.Contains(cookie, "HttpOnly") || strings.Contains(cookie, token) {
		t.Fatalf("signing in: %d, %q", res.StatusCode, cookie)
	}
	p.must(1, "PUT", "/v1/accounts/new", `{"name":"New"}`)
	if r := p.must(2, "GET", "/console/session", ""); string(r.body) != "{\"signed_in\":true}\n" {
		t.Errorf("%s", r.body)
	}
	f.must("DELETE", "/v1/tokens/"+made.json["id"].(string), "")
	if r := p.do(1, "GET", "/v1/accounts", ""); r.status != 401 {
		t.Errorf("after the token was revoked: %d %s", r.status, r.body)
	}
	if r := p.do(2, "GET", "/console/session", ""); string(r.body) != "{\"signed_in\":false}\n" {
		t.Errorf("after the token was revoked: %s", r.body)
	}
	if r := f.call(f.token(fsm.RoleService, ""), "POST", "/console/session", ""); r.status != http.StatusForbidden {
		t.Errorf("a service token signs in: %d", r.status)
	}
}

// Whatever a stranger sends as a token or a cookie, he is nobody.
func FuzzASecretThatWasNeverIssuedOpensNothing(f *testing.F) {
	p := newPlane(f)
	a := newAPI(p.config())
	f.Add("Bearer bt_x", "bursar=x")
	f.Add("", "bursar=; bursar-device=\"; __Host-bursar=a=b")
	f.Add("bearer  ", "bursar=bursar")
	f.Fuzz(func(t *testing.T, authorization, cookie string) {
		r := httptest.NewRequest("GET", "/v1/me", nil)
		r.Header = http.Header{"Authorization": {authorization}, "Cookie": {cookie}}
		if who, err := a.identify(r); err == nil {
			t.Errorf("%q, %q is %+v", authorization, cookie, who)
		}
		browserOf(a.inBrowser(nil, r)).device()
	})
}

// After a reset the person has no password. Whoever has another invitation of hers must not choose the next.
func TestOnlyTheLinkOfAResetSetsTheNextPassword(t *testing.T) {
	f := newFront(t)
	f.join("ada@acme.test")
	f.must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	link := f.must("POST", "/v1/accounts/other/members", `{"email":"ada@acme.test","roles":[{"role":"owner","entity":"other"}]}`).json["invitation"].(map[string]any)["link"].(string)
	f.must("POST", "/v1/persons/reset", `{"email":"ada@acme.test"}`)
	accept := fmt.Sprintf(`{"token":%q,"name":"Mallory","password":%q}`, link[strings.LastIndexByte(link, '/')+1:], goodPassword+"!")
	if r := f.browser().do(0, "POST", "/v1/invitations/accept", accept); r.status != 409 {
		t.Errorf("%d %s", r.status, r.body)
	}
}

func TestAnInvitationSaysWhatItIsForAndTheActorOfASignInHasAName(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	link := ada.must(0, "POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"auditor","entity":"acme"}]}`).json["invitation"].(map[string]any)["link"].(string)
	query := client.InvitationQuery{Token: link[strings.LastIndexByte(link, '/')+1:]}
	got, err := query.Inspect(t.Context(), []string{f.nodes[1].URL})
	want := client.InvitationDetails{Email: "bob@acme.test", Account: got.Account, InvitedBy: "Ada", Roles: []client.InvitedRole{{Role: "Auditor", Entity: got.Account}}, ExpiresAt: got.ExpiresAt}
	if diff := cmp.Diff(want, got); err != nil || diff != "" || !strings.EqualFold(got.Account, "acme") {
		t.Errorf("%v, account %q (-want +got)\n%s", err, got.Account, diff)
	}
	f.browser().must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, query.Token, goodPassword))
	if r := f.browser().do(0, "POST", "/v1/invitations/inspect", fmt.Sprintf(`{"token":%q}`, query.Token)); r.status != 404 {
		t.Errorf("a used invitation: %d %s", r.status, r.body)
	}

	sdk, err := client.NewAdmin([]string{f.server.URL}, f.root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	person := ada.must(0, "GET", "/v1/me", "").json["person"].(map[string]any)["id"].(string)
	names, err := sdk.Names(t.Context(), "acme", person)
	if diff := cmp.Diff([]client.Name{{ID: person, Kind: "member", Name: "Ada", Email: "ada@acme.test"}}, names); err != nil || diff != "" {
		t.Errorf("%v (-want +got)\n%s", err, diff)
	}
	if h, err := sdk.Health(t.Context()); err != nil || !h.Leader || h.Nodes != 2 {
		t.Errorf("health: %+v, %v", h, err)
	}
}
