package admintest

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
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/test/sentences"
	"github.com/bursar-dev/bursar/internal/vault"
)

// Front is a cluster of three control planes that people sign in to. They share the replicated state, and
// nothing else.
type Front struct {
	*Plane
	Nodes   []*httptest.Server
	Configs []api.Config
}

// NewFront starts the nodes. adjust changes how each reaches the outside.
func NewFront(t testing.TB, adjust ...func(*api.Outside)) *Front {
	t.Helper()
	return frontOf(NewPlane(t), adjust, func(h http.Handler) *httptest.Server {
		s := httptest.NewServer(h)
		CleanUp(t, s.Close)
		return s
	})
}

// NewVirtualFront is NewFront without sockets, for a test in testing/synctest. One handler serves for all nodes.
func NewVirtualFront(t testing.TB, adjust ...func(*api.Outside)) *Front {
	t.Helper()
	p := planeWithoutServer(t, OpenMachine(t))
	t.Cleanup(func() { time.Sleep(time.Hour) }) // the handlers' timers end before the state closes
	return frontOf(p, adjust, func(h http.Handler) *httptest.Server {
		p.direct = h
		return &httptest.Server{URL: "http://localhost:7080"}
	})
}

func frontOf(p *Plane, adjust []func(*api.Outside), serve func(http.Handler) *httptest.Server) *Front {
	t := p.T
	t.Helper()
	path := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(path, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(path)
	if err != nil {
		t.Fatal(err)
	}
	f := &Front{Plane: p}
	for range 3 {
		c := f.Config()
		c.Vault = api.NewVault(f.Machine, master)
		c.Outside = api.Outside{PublicURL: "http://localhost:7080", Allow: outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}}
		for _, f := range adjust {
			f(&c.Outside)
		}
		f.Nodes, f.Configs = append(f.Nodes, serve(NewHandler(c))), append(f.Configs, c)
	}
	f.Server = f.Nodes[0]
	return f
}

// Person is a browser.
type Person struct {
	F   *Front
	Jar http.CookieJar
}

// NewBrowser returns a browser without cookies.
func (f *Front) NewBrowser() *Person {
	jar, err := cookiejar.New(nil)
	if err != nil {
		f.T.Fatal(err)
	}
	return &Person{f, jar}
}

// Do makes a request to a node, as the console's page would.
func (p *Person) Do(node int, method, path, body string) Reply {
	p.F.T.Helper()
	req, err := http.NewRequest(method, p.F.Nodes[node].URL+path, strings.NewReader(body))
	if err != nil {
		p.F.T.Fatal(err)
	}
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	c := http.Client{Transport: p.F.client(HTTP).Transport, Jar: p.Jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := c.Do(req)
	if err != nil {
		p.F.T.Fatal(err)
	}
	defer res.Body.Close()
	r := Reply{Status: res.StatusCode, Header: res.Header}
	if r.Body, err = io.ReadAll(res.Body); err != nil {
		p.F.T.Fatal(err)
	}
	_ = json.Unmarshal(r.Body, &r.JSON) // some answers have none
	conforms(p.F.T, req, r)
	for _, fault := range sentences.Faults(r.Body, false) {
		p.F.T.Errorf("%s %.200s: %s", method, path, fault)
	}
	return r
}

// Must is do for what has to succeed.
func (p *Person) Must(node int, method, path, body string) Reply {
	p.F.T.Helper()
	r := p.Do(node, method, path, body)
	if r.Status >= 300 {
		p.F.T.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
	}
	return r
}

// GoodPassword is the password of everybody who joins.
const GoodPassword = "correct horse battery staple"

// CredentialsOf returns the body of a sign-in.
func CredentialsOf(email, password, code string) string {
	b, _ := json.Marshal(map[string]string{"email": email, "password": password, "code": code})
	return string(b)
}

// Invite makes somebody a member of acme and returns the secret of the invitation.
func (f *Front) Invite(email, role, entity string) string {
	f.T.Helper()
	r := f.Must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"name":"Somebody","roles":[{"role":%q,"entity":%q}]}`, email, role, entity))
	link, _ := r.JSON["invitation"].(map[string]any)["link"].(string)
	return link[strings.LastIndexByte(link, '/')+1:]
}

// Join invites an owner of acme, who accepts in a new browser.
func (f *Front) Join(email string) *Person {
	f.T.Helper()
	p := f.NewBrowser()
	p.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Ada","password":%q}`, f.Invite(email, "owner", "acme"), GoodPassword))
	return p
}

// SetupOf returns the body that completes the setup.
func SetupOf(secret, email string) string {
	return fmt.Sprintf(`{"token":%q,"account":"initech","account_name":"Initech","name":"Ada","email":%q,"password":%q}`, secret, email, GoodPassword)
}

// HTTP takes the place of http.DefaultClient in parallel tests. Every httptest.Server that closes also closes the idle
// connections of the default one, which can fail another test's request.
var HTTP = &http.Client{Transport: &http.Transport{}}
