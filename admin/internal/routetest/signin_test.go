package routetest

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/signin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

func TestAnInvitationIsAcceptedOnceAndSignsIn(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	token := f.Invite("ada@acme.test", "owner", "acme")
	accept := fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, token, admintest.GoodPassword)
	p := f.NewBrowser()
	if r := p.Do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":"short"}`, token)); r.Status != 400 || r.Field() != "password" {
		t.Errorf("a short password: %d %s", r.Status, r.Body)
	}
	r := p.Must(0, "POST", "/v1/invitations/accept", accept)
	if cookie := strings.Join(r.Header["Set-Cookie"], "\n"); !strings.Contains(cookie, "bursar=") || strings.Count(cookie, "HttpOnly; SameSite=Lax") != 2 {
		t.Errorf("cookies:\n%s", cookie)
	}
	if person := r.JSON["person"].(map[string]any); person["email"] != "ada@acme.test" || person["name"] != "Ada" || r.JSON["expires_at"] == nil {
		t.Errorf("%s", r.Body)
	}
	for node := range f.Nodes { // at once, on every node
		if r := p.Do(node, "GET", "/v1/accounts/acme", ""); r.Status != 200 {
			t.Errorf("node %d: %d %s", node, r.Status, r.Body)
		}
	}
	if r := f.NewBrowser().Do(1, "POST", "/v1/invitations/accept", accept); r.Status != 404 {
		t.Errorf("accepted twice: %d %s", r.Status, r.Body)
	}
	p.Must(2, "DELETE", "/v1/session", "")
	if r := p.Do(1, "GET", "/v1/me", ""); r.Status != 401 {
		t.Errorf("signed out: %d %s", r.Status, r.Body)
	}
	p.Must(1, "POST", "/v1/session", admintest.CredentialsOf(" Ada@Acme.test", admintest.GoodPassword, ""))
	if r := p.Must(0, "GET", "/v1/session", ""); r.JSON["person"].(map[string]any)["name"] != "Ada" {
		t.Errorf("%s", r.Body)
	}
}

func TestWhoeverHasSignedInBeforeAcceptsWithSessionOrPassword(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	invite := func() string {
		f.Must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
		r := f.Must("POST", "/v1/accounts/globex/members", `{"email":"ada@acme.test","roles":[{"role":"auditor","entity":"globex"}]}`)
		link := r.JSON["invitation"].(map[string]any)["link"].(string)
		return link[strings.LastIndexByte(link, '/')+1:]
	}
	token := invite()
	if r := f.NewBrowser().Do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Eve","password":"another good password"}`, token)); r.Status != 401 {
		t.Errorf("with another password: %d %s", r.Status, r.Body)
	}
	if r := f.Join("bob@acme.test").Do(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q}`, token)); r.Status != 401 {
		t.Errorf("signed in as somebody else: %d %s", r.Status, r.Body)
	}
	ada.Must(1, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q}`, token))
	if r := ada.Do(2, "GET", "/v1/accounts/globex", ""); r.Status != 200 {
		t.Errorf("the other account: %d %s", r.Status, r.Body)
	}
}

func TestFailedSignInsLookAlike(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Join("ada@acme.test")
	f.Join("bob@acme.test")
	for _, m := range f.Must("GET", "/v1/accounts/acme/members", "").JSON["items"].([]any) {
		if m := m.(map[string]any); m["email"] == "bob@acme.test" {
			f.Must("POST", "/v1/accounts/acme/members/"+m["id"].(string)+"/suspend", "")
		}
	}
	var first string
	for i, body := range []string{
		admintest.CredentialsOf("ada@acme.test", "wrong", ""), admintest.CredentialsOf("nobody@acme.test", admintest.GoodPassword, ""), admintest.CredentialsOf("bob@acme.test", admintest.GoodPassword, ""),
	} {
		r := f.NewBrowser().Do(i, "POST", "/v1/session", body)
		if r.Status != 401 || r.JSON["code"] != "bad_credentials" || i > 0 && string(r.Body) != first {
			t.Errorf("%s: %d %s", body, r.Status, r.Body)
		}
		first = string(r.Body)
	}
}

// Three nodes give strangers no more guesses than one, the log has none of them, and the owner gets in from
// the browser that he has used before.
func TestTenThousandGuessesOverThreeNodes(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	ada.Must(0, "DELETE", "/v1/session", "")
	perWorker := suite.Size(25, 500)
	before, began := f.Cluster.Index, time.Now()
	for _, email := range []string{"ada@acme.test", "nobody@acme.test"} {
		var looked, locked atomic.Int32
		var all sync.WaitGroup
		for worker := range 20 {
			eve := f.NewBrowser()
			all.Go(func() {
				for i := range perWorker {
					r := eve.Do((worker+i)%3, "POST", "/v1/session", admintest.CredentialsOf(email, fmt.Sprint("guess ", worker, " ", i), ""))
					switch {
					case r.Status == 401:
						looked.Add(1)
					case r.Status == 429 && r.Header.Get("Retry-After") != "":
						locked.Add(1)
					default:
						t.Errorf("%d %s", r.Status, r.Body)
					}
				}
			})
		}
		all.Wait()
		if looked.Load() != 5 || int(locked.Load()) != 20*perWorker-5 {
			t.Errorf("%s: %d guesses were looked at, %d refused", email, looked.Load(), locked.Load())
		}
		if r := f.NewBrowser().Do(1, "POST", "/v1/session", admintest.CredentialsOf(email, admintest.GoodPassword, "")); r.Status != 429 {
			t.Errorf("%s, with the right password from elsewhere: %d %s", email, r.Status, r.Body)
		}
	}
	ada.Must(2, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
	time.Sleep(signin.FailuresEvery)
	audited := func() []string { return f.Must("GET", "/v1/audit?action=session.fail&account=acme", "").Items("seq") }
	for len(audited()) == 0 && time.Since(began) < 2*time.Minute {
		time.Sleep(10 * time.Millisecond)
	}
	f.Cluster.Mu.Lock()
	entries := f.Cluster.Index - before
	f.Cluster.Mu.Unlock()
	if entries > 20 {
		t.Errorf("%d log entries for %d guesses", entries, 2*20*perWorker)
	}
	if n := len(audited()); n == 0 || n > 10 {
		t.Errorf("%d audit entries", n)
	}
	if alerts := f.Must("GET", "/v1/accounts/acme/alerts?event=member.locked", "").Items("target"); len(alerts) != 1 {
		t.Errorf("alerts about members %q, want one", alerts)
	}
}

// atOnce makes the same request at all nodes, and returns how many succeed.
func atOnce(p *admintest.Person, method, path, body string) (succeeded int32) {
	var n atomic.Int32
	var all sync.WaitGroup
	for node := range p.F.Nodes {
		other := p.F.NewBrowser() // with the same cookies, and none that an answer takes away
		u, _ := url.Parse(p.F.Nodes[node].URL)
		other.Jar.SetCookies(u, p.Jar.Cookies(u))
		all.Go(func() {
			if r := other.Do(node, method, path, body); r.Status == 200 {
				n.Add(1)
			} else if r.Status != 401 && r.Status != 403 {
				p.F.T.Errorf("%s: %d %s", path, r.Status, r.Body)
			}
		})
	}
	all.Wait()
	return n.Load()
}

func TestACodeWorksOnceOnWhateverNode(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	offer := ada.Must(0, "POST", "/v1/me/totp", "")
	secret := offer.JSON["secret"].(string)
	if uri := offer.JSON["uri"].(string); !strings.HasPrefix(uri, "otpauth://totp/Bursar:ada@acme.test?") {
		t.Errorf("uri %s", uri)
	}
	code := func(later time.Duration) string {
		c, err := totp.GenerateCode(secret, time.Now().Add(later))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if r := ada.Do(1, "POST", "/v1/me/totp/confirm", `{"code":"000000"}`); r.Status != 400 {
		t.Errorf("a wrong first code: %d %s", r.Status, r.Body)
	}
	first := code(0) // it stays good if the next step begins meanwhile
	confirmed := ada.Must(1, "POST", "/v1/me/totp/confirm", `{"code":"`+first+`"}`)
	recovery := confirmed.JSON["recovery_codes"].([]any)

	if r := f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, "")); r.Status != 401 || r.JSON["code"] != "second_factor_required" {
		t.Errorf("without a code: %d %s", r.Status, r.Body)
	}
	if r := f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, first)); r.Status != 401 {
		t.Errorf("the code that turned codes on: %d %s", r.Status, r.Body)
	}
	if n := atOnce(f.NewBrowser(), "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, code(30*time.Second))); n != 1 {
		t.Errorf("one code signed in %d times", n)
	}
	bob := f.NewBrowser()
	if n := atOnce(bob, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, strings.ToUpper(recovery[3].(string)))); n != 1 {
		t.Errorf("one recovery code signed in %d times", n)
	}

	// With codes on, eight characters are enough, and then codes cannot be turned off.
	ada.Must(2, "PUT", "/v1/me/password", `{"old":"`+admintest.GoodPassword+`","new":"k7qz2vxm"}`)
	off := `{"code":"` + recovery[4].(string) + `"}`
	if r := ada.Do(0, "DELETE", "/v1/me/totp", off); r.Status != 409 {
		t.Errorf("turning codes off with a short password: %d %s", r.Status, r.Body)
	}
	ada.Must(0, "PUT", "/v1/me/password", `{"old":"k7qz2vxm","new":"`+admintest.GoodPassword+`"}`)
	ada.Must(0, "DELETE", "/v1/me/totp", off)
	f.NewBrowser().Must(1, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
}

func TestANewPasswordEndsAllOtherSessions(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	elsewhere := f.NewBrowser()
	elsewhere.Must(1, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
	token := ada.Must(0, "POST", "/v1/me/tokens", `{"name":"ci","account":"acme","permissions":["ledger:read"]}`).JSON["token"].(string)
	if r := f.Call(token, "GET", "/v1/accounts/acme/ledger", ""); r.Status != 200 {
		t.Errorf("the token reads the ledger: %d %s", r.Status, r.Body)
	}
	if r := f.Call(token, "GET", "/v1/accounts/acme/policies", ""); r.Status != 403 {
		t.Errorf("the token reads policies: %d", r.Status)
	}
	if r := f.Call(token, "PUT", "/v1/me/password", `{"old":"`+admintest.GoodPassword+`","new":"the thief's password"}`); r.Status != 403 {
		t.Errorf("a token changes the password: %d", r.Status)
	}
	if r := ada.Do(0, "PUT", "/v1/me/password", `{"old":"wrong","new":"another good password"}`); r.Status != 401 {
		t.Errorf("with a wrong old one: %d", r.Status)
	}
	for _, bad := range []string{"fourteen chars", "ada@acme.test", strings.Repeat("x", 129)} {
		if r := ada.Do(0, "PUT", "/v1/me/password", `{"old":"`+admintest.GoodPassword+`","new":"`+bad+`"}`); r.Status != 400 || r.Field() != "new" {
			t.Errorf("%q: %d %s", bad, r.Status, r.Body)
		}
	}
	ada.Must(0, "PUT", "/v1/me/password", `{"old":"`+admintest.GoodPassword+`","new":"another good password"}`)
	if r := elsewhere.Do(2, "GET", "/v1/me", ""); r.Status != 401 {
		t.Errorf("the other session: %d", r.Status)
	}
	if r := f.Call(token, "GET", "/v1/accounts/acme/ledger", ""); r.Status != 401 {
		t.Errorf("the token: %d", r.Status)
	}
	ada.Must(2, "GET", "/v1/me", "")
}

func TestSomebodyWhoHasLostEverythingBeginsAnew(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	r := f.Must("POST", "/v1/persons/reset", `{"email":"Ada@acme.test"}`)
	link := r.JSON["link"].(string)
	if r := ada.Do(1, "GET", "/v1/me", ""); r.Status != 401 {
		t.Errorf("her session: %d", r.Status)
	}
	if r := f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, "")); r.Status != 401 {
		t.Errorf("her old password: %d", r.Status)
	}
	choose := fmt.Sprintf(`{"token":%q,"password":"another good password"}`, link[strings.LastIndexByte(link, '/')+1:])
	ada.Must(2, "POST", "/v1/invitations/accept", choose)
	ada.Must(0, "GET", "/v1/accounts/acme/keys", "") // she is still the owner
	if r := f.NewBrowser().Do(0, "POST", "/v1/invitations/accept", choose); r.Status != 404 {
		t.Errorf("the link, a second time: %d %s", r.Status, r.Body)
	}
}

func TestSessionsAreListedAndEnded(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	elsewhere := f.NewBrowser()
	elsewhere.Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
	list := elsewhere.Must(1, "GET", "/v1/me/sessions", "").JSON["items"].([]any)
	if len(list) != 2 || list[0].(map[string]any)["current"] != true {
		t.Fatalf("%d sessions, first %v", len(list), list[0])
	}
	elsewhere.Must(1, "DELETE", "/v1/me/sessions/"+list[1].(map[string]any)["id"].(string), "")
	if r := ada.Do(0, "GET", "/v1/me", ""); r.Status != 401 {
		t.Errorf("the session that was ended: %d", r.Status)
	}
	elsewhere.Must(1, "DELETE", "/v1/me/sessions", "")
	if r := elsewhere.Do(0, "GET", "/v1/me", ""); r.Status != 401 {
		t.Errorf("after all were ended: %d", r.Status)
	}
}

func TestAnotherSitesPageSignsNobodyInOrOut(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	u, _ := url.Parse(f.Nodes[0].URL)
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, "")}, {"DELETE", "/v1/session", ""}, {"PUT", "/v1/accounts/acme", `{"name":"Mine"}`},
	} {
		req, _ := http.NewRequest(c.method, f.Nodes[0].URL+c.path, strings.NewReader(c.body))
		for _, cookie := range ada.Jar.Cookies(u) {
			req.AddCookie(cookie)
		}
		req.Header.Set("Origin", "https://evil.test")
		res, err := admintest.HTTP.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != 403 {
			t.Errorf("%s %s from another site: %d", c.method, c.path, res.StatusCode)
		}
	}
	ada.Must(0, "GET", "/v1/me", "")
}

func TestAnAccountMayRequireASecondFactor(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	rule := `{"sign_in":{"require":"second_factor"}}`
	if r := ada.Do(0, "PUT", "/v1/accounts/acme", rule); r.Status != 409 {
		t.Errorf("an owner locks himself out: %d %s", r.Status, r.Body)
	}
	if r := f.Must("PUT", "/v1/accounts/acme", rule); r.JSON["name"] != "Acme" || r.JSON["sign_in"].(map[string]any)["require"] != "second_factor" {
		t.Errorf("%s", r.Body)
	}
	if r := ada.Do(1, "GET", "/v1/accounts/acme/keys", ""); r.Status != 403 || r.JSON["code"] != "second_factor_required" {
		t.Errorf("with a password alone: %d %s", r.Status, r.Body)
	}
	secret := ada.Must(2, "POST", "/v1/me/totp", "").JSON["secret"].(string)
	code, _ := totp.GenerateCode(secret, time.Now())
	ada.Must(0, "POST", "/v1/me/totp/confirm", `{"code":"`+code+`"}`)
	ada.Must(1, "GET", "/v1/accounts/acme/keys", "")

	admintest.WantStatus(t, "removing the required app", ada.Do(0, "DELETE", "/v1/me/totp", ""), 409)
	next := ada.Must(0, "POST", "/v1/me/totp", "").JSON["secret"].(string)
	signIn := func(secret string) admintest.Reply {
		code, _ := totp.GenerateCode(secret, time.Now().Add(30*time.Second))
		return f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, code))
	}
	admintest.WantStatus(t, "the new app before its confirmation", signIn(next), 401)
	admintest.WantStatus(t, "the old app during its replacement", signIn(secret), 200)
	code, _ = totp.GenerateCode(next, time.Now())
	ada.Must(0, "POST", "/v1/me/totp/confirm", `{"code":"`+code+`"}`)
	admintest.WantStatus(t, "the replaced app", signIn(secret), 401)
	admintest.WantStatus(t, "the new app", signIn(next), 200)

	f.Must("PUT", "/v1/accounts/acme", `{"sign_in":{"require":""}}`)
	if r := f.Call(f.Root, "PUT", "/v1/accounts/acme", `{"sign_in":{"require":"oidc"}}`); r.Status != 409 {
		t.Errorf("an identity provider is required, and there is none: %d %s", r.Status, r.Body)
	}
}

// The cookie works with a token of the cluster as well, and ends with it.
func TestAConsoleSessionStandsForItsToken(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	made := f.Must("POST", "/v1/tokens", `{"name":"Laptop","role":"admin"}`)
	token := made.JSON["token"].(string)
	req, _ := http.NewRequest("POST", f.Nodes[0].URL+"/console/session", nil)
	req.Header.Set("Authorization", "Bearer "+token)
	p := f.NewBrowser()
	res, err := (&http.Client{Transport: admintest.HTTP.Transport, Jar: p.Jar}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if cookie := res.Header.Get("Set-Cookie"); res.StatusCode != 204 || !strings.Contains(cookie, "HttpOnly") || strings.Contains(cookie, token) {
		t.Fatalf("signing in: %d, %q", res.StatusCode, cookie)
	}
	p.Must(1, "PUT", "/v1/accounts/new", `{"name":"New"}`)
	if r := p.Must(2, "GET", "/console/session", ""); string(r.Body) != "{\"signed_in\":true}\n" {
		t.Errorf("%s", r.Body)
	}
	f.Must("DELETE", "/v1/tokens/"+made.JSON["id"].(string), "")
	if r := p.Do(1, "GET", "/v1/accounts", ""); r.Status != 401 {
		t.Errorf("after the token was revoked: %d %s", r.Status, r.Body)
	}
	if r := p.Do(2, "GET", "/console/session", ""); string(r.Body) != "{\"signed_in\":false}\n" {
		t.Errorf("after the token was revoked: %s", r.Body)
	}
	if r := f.Call(f.Token(schema.RoleService, ""), "POST", "/console/session", ""); r.Status != http.StatusForbidden {
		t.Errorf("a service token signs in: %d", r.Status)
	}
}

// After a reset the person has no password. Whoever has another invitation of hers must not choose the next.
func TestOnlyTheLinkOfAResetSetsTheNextPassword(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Join("ada@acme.test")
	f.Must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	link := f.Must("POST", "/v1/accounts/other/members", `{"email":"ada@acme.test","roles":[{"role":"owner","entity":"other"}]}`).JSON["invitation"].(map[string]any)["link"].(string)
	f.Must("POST", "/v1/persons/reset", `{"email":"ada@acme.test"}`)
	accept := fmt.Sprintf(`{"token":%q,"name":"Mallory","password":%q}`, link[strings.LastIndexByte(link, '/')+1:], admintest.GoodPassword+"!")
	if r := f.NewBrowser().Do(0, "POST", "/v1/invitations/accept", accept); r.Status != 409 {
		t.Errorf("%d %s", r.Status, r.Body)
	}
}

func TestAnInvitationSaysWhatItIsForAndTheActorOfASignInHasAName(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	link := ada.Must(0, "POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"auditor","entity":"acme"}]}`).JSON["invitation"].(map[string]any)["link"].(string)
	query := client.InvitationQuery{Token: link[strings.LastIndexByte(link, '/')+1:]}
	got, err := query.Inspect(t.Context(), []string{f.Nodes[1].URL})
	want := client.InvitationDetails{Email: "bob@acme.test", Account: got.Account, InvitedBy: "Ada", Roles: []client.InvitedRole{{Role: "Auditor", Entity: got.Account}}, ExpiresAt: got.ExpiresAt, AccountID: "acme"}
	if diff := cmp.Diff(want, got); err != nil || diff != "" || !strings.EqualFold(got.Account, "acme") {
		t.Errorf("%v, account %q (-want +got)\n%s", err, got.Account, diff)
	}
	f.NewBrowser().Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, query.Token, admintest.GoodPassword))
	if r := f.NewBrowser().Do(0, "POST", "/v1/invitations/inspect", fmt.Sprintf(`{"token":%q}`, query.Token)); r.Status != 404 {
		t.Errorf("a used invitation: %d %s", r.Status, r.Body)
	}

	sdk, err := client.NewAdmin([]string{f.Server.URL}, f.Root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	person := ada.Must(0, "GET", "/v1/me", "").JSON["person"].(map[string]any)["id"].(string)
	names, err := sdk.Names(t.Context(), "acme", person)
	if diff := cmp.Diff([]client.Name{{ID: person, Kind: "member", Name: "Ada", Email: "ada@acme.test"}}, names); err != nil || diff != "" {
		t.Errorf("%v (-want +got)\n%s", err, diff)
	}
	if h, err := sdk.Health(t.Context()); err != nil || !h.Leader || h.Nodes != 2 {
		t.Errorf("health: %+v, %v", h, err)
	}
}
