package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client/outbound"
	"github.com/bursar-dev/bursar/internal/vault"
)

// front is a cluster of three control planes that people sign in to. They share the replicated state, and
// nothing else.
type front struct {
	*plane
	nodes   []*httptest.Server
	configs []Config
}

func newFront(t testing.TB, adjust ...func(*Outside)) *front {
	t.Helper()
	path := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(path, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(path)
	if err != nil {
		t.Fatal(err)
	}
	f := &front{plane: newPlane(t)}
	for range 3 {
		c := f.config()
		c.Vault = NewVault(f.machine, master)
		c.Outside = Outside{PublicURL: "http://localhost:7080", Allow: outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}}
		for _, f := range adjust {
			f(&c.Outside)
		}
		s := httptest.NewServer(New(c))
		t.Cleanup(s.Close)
		f.nodes, f.configs = append(f.nodes, s), append(f.configs, c)
	}
	f.server = f.nodes[0]
	return f
}

// person is a browser.
type person struct {
	f   *front
	jar http.CookieJar
}

func (f *front) browser() *person {
	jar, err := cookiejar.New(nil)
	if err != nil {
		f.t.Fatal(err)
	}
	return &person{f, jar}
}

// do makes a request to a node, as the console's page would.
func (p *person) do(node int, method, path, body string) reply {
	p.f.t.Helper()
	req, err := http.NewRequest(method, p.f.nodes[node].URL+path, strings.NewReader(body))
	if err != nil {
		p.f.t.Fatal(err)
	}
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	c := http.Client{Jar: p.jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := c.Do(req)
	if err != nil {
		p.f.t.Fatal(err)
	}
	defer res.Body.Close()
	r := reply{status: res.StatusCode, header: res.Header}
	if r.body, err = io.ReadAll(res.Body); err != nil {
		p.f.t.Fatal(err)
	}
	_ = json.Unmarshal(r.body, &r.json) // some answers have none
	conforms(p.f.t, req, r)
	return r
}

// must is do for what has to succeed.
func (p *person) must(node int, method, path, body string) reply {
	p.f.t.Helper()
	r := p.do(node, method, path, body)
	if r.status >= 300 {
		p.f.t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
	}
	return r
}

const goodPassword = "correct horse battery staple"

func credentialsOf(email, password, code string) string {
	b, _ := json.Marshal(map[string]string{"email": email, "password": password, "code": code})
	return string(b)
}

// invite makes somebody a member of acme and returns the secret of the invitation.
func (f *front) invite(email, role, entity string) string {
	f.t.Helper()
	r := f.must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"name":"Somebody","roles":[{"role":%q,"entity":%q}]}`, email, role, entity))
	link, _ := r.json["invitation"].(map[string]any)["link"].(string)
	return link[strings.LastIndexByte(link, '/')+1:]
}

// join invites an owner of acme, who accepts in a new browser.
func (f *front) join(email string) *person {
	f.t.Helper()
	p := f.browser()
	p.must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, f.invite(email, "owner", "acme"), goodPassword))
	return p
}

func setupOf(secret, email string) string {
	return fmt.Sprintf(`{"token":%q,"account":"initech","account_name":"Initech","name":"Ada","email":%q,"password":%q}`, secret, email, goodPassword)
}
