package routetest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
)

// newIdentityProvider starts a provider that speaks OpenID Connect. It signs in the users in its queue, and
// then jane.doe@example.com. It sends browsers back to redirect alone.
func newIdentityProvider(t testing.TB, redirect string) *mockoidc.MockOIDC {
	t.Helper()
	m, err := mockoidc.NewServer(nil)
	if err != nil {
		t.Fatal(err)
	}
	m.ClientID, m.ClientSecret, m.CodeChallengeMethodsSupported = "bursar", "the client's secret", []string{"S256"}
	var mu sync.Mutex // the mock's sessions have no lock
	m.AddMiddleware(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			if to := r.FormValue("redirect_uri"); to != "" && to != redirect {
				http.Error(w, "redirect_uri is not registered", http.StatusBadRequest)
				return
			}
			next.ServeHTTP(w, r)
		})
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Start(l, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Server.Close() })
	return m
}

// visit sends the browser to an identity provider, signs in there, and returns where it is sent back to.
func visit(p *admintest.Person, node int, path string) string {
	p.F.T.Helper()
	r := p.Do(node, "GET", path, "")
	if r.Status != http.StatusSeeOther {
		p.F.T.Fatalf("%s: %d %s", path, r.Status, r.Body)
	}
	c := http.Client{Transport: admintest.HTTP.Transport, Jar: p.Jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if r.URL.Port() == "7080" {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	back, err := c.Get(r.Header.Get("Location"))
	if err != nil {
		p.F.T.Fatal(err)
	}
	defer back.Body.Close()
	if back.Header.Get("Location") == "" {
		page, _ := io.ReadAll(back.Body)
		p.F.T.Fatalf("not sent back: %s %s", back.Status, page)
	}
	u, _ := url.Parse(back.Header.Get("Location"))
	return u.RequestURI()
}

func TestPeopleSignInByTheirCompanysProvider(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	const path = "/v1/accounts/acme/identity-providers/idp"
	issuer := newIdentityProvider(t, "http://localhost:7080/v1/session/oidc/acme/idp/callback").Issuer()
	body := func(domain, role string) string {
		return fmt.Sprintf(`{"issuer":%q,"client_id":"bursar","client_secret":"the client's secret","domains":[%q],"roles":%s}`, issuer, domain, role)
	}
	r := f.Join("ada@acme.test").Must(0, "PUT", path, body("elsewhere.test", "[]"))
	if r.JSON["redirect_uri"] != "http://localhost:7080/v1/session/oidc/acme/idp/callback" || strings.Contains(string(r.Body), "the client's secret") || r.JSON["client_secret_set"] != true {
		t.Errorf("%s", r.Body)
	}
	const begin = "/v1/session/oidc/acme/idp?return=" + "%2Fconsole%2F%23%2Facme%2Fledger"
	p := f.NewBrowser()
	if r := p.Do(1, "GET", visit(p, 0, begin), ""); r.Status != 403 || !strings.Contains(string(r.Body), "is missing, is not verified, or is not in an allowed domain") {
		t.Errorf("with an email of another domain: %d %s", r.Status, r.Body)
	}

	// He was invited. His company's provider proves who he is.
	f.Must("PUT", path, body("example.com", `[]`))
	f.Invite("jane.doe@example.com", "auditor", "acme")
	back := visit(p, 1, begin)
	if r := f.NewBrowser().Do(2, "GET", back, ""); r.Status != 403 {
		t.Errorf("in another browser: %d", r.Status)
	}
	r = p.Do(2, "GET", back, "") // on another node
	if r.Status != http.StatusSeeOther || r.Header.Get("Location") != "http://localhost:7080/console/#/acme/ledger" {
		t.Fatalf("%d to %q %s", r.Status, r.Header.Get("Location"), r.Body)
	}
	if r := p.Do(1, "GET", back, ""); r.Status != 403 {
		t.Errorf("a second time: %d", r.Status)
	}
	p.Must(0, "GET", "/v1/accounts/acme/ledger", "")
	if r := p.Do(0, "PUT", "/v1/me/password", `{"new":"a password of the admin's choice"}`); r.Status != 403 {
		t.Errorf("he chooses a password: %d %s", r.Status, r.Body)
	}
	f.Must("PUT", "/v1/accounts/acme", `{"sign_in":{"require":"oidc"}}`)
	p.Must(0, "GET", "/v1/accounts/acme/ledger", "")
	if r := f.Call(f.Root, "DELETE", path, ""); r.Status != 409 {
		t.Errorf("deleting the only provider, which is required: %d", r.Status)
	}
}

// A sign-in has begun at a provider. The callback gets its cookie with some bits turned, and any query.
// Nobody has signed in at the provider, so nobody is signed in here.
func FuzzACallbackWithoutASignInOpensNothing(f *testing.F) {
	const begin = "/v1/session/oidc/acme/idp"
	front := admintest.NewFront(f)
	issuer := newIdentityProvider(f, "http://localhost:7080"+begin+"/callback").Issuer()
	front.Must("PUT", "/v1/accounts/acme/identity-providers/idp", fmt.Sprintf(`{"issuer":%q,"client_id":"bursar","client_secret":"the client's secret","domains":["acme.test"]}`, issuer))
	begun := front.NewBrowser().Do(0, "GET", begin, "")
	to, err := url.Parse(begun.Header.Get("Location"))
	if err != nil {
		f.Fatal(err)
	}
	cookie, err := http.ParseSetCookie(begun.Header.Get("Set-Cookie"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add("state=STATE&code=x", uint16(0), byte(0))
	f.Add("state=STATE&code=x", uint16(40), byte(1))
	f.Add("state=STATE&error=<script>&error_description=%3Cscript%3E", uint16(0), byte(0))
	f.Add("state=&state=STATE;code=%", uint16(0), byte(0))
	f.Fuzz(func(t *testing.T, query string, at uint16, bits byte) {
		value := []byte(cookie.Value)
		value[int(at)%len(value)] ^= bits
		r, w := httptest.NewRequest("GET", begin+"/callback", nil), httptest.NewRecorder()
		r.URL.RawQuery = strings.ReplaceAll(query, "STATE", to.Query().Get("state"))
		r.Header.Set("Cookie", cookie.Name+"="+string(value))
		front.Nodes[1].Config.Handler.ServeHTTP(w, r)
		cookies := strings.Join(w.Header()["Set-Cookie"], "\n")
		if w.Code < 400 || w.Code == http.StatusInternalServerError || strings.Contains(cookies, api.CookieSession+"=") || strings.Contains(w.Body.String(), "<script") {
			t.Errorf("%q: %d, cookies %q\n%s", query, w.Code, cookies, w.Body)
		}
	})
}
