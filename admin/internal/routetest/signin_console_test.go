package routetest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestABrowserFindsTheConsole(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Server.Client().CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for _, path := range []string{"/", "/console"} {
		if r := p.CallWith("", "GET", path, "", map[string]string{"Accept": "text/html,*/*;q=0.8"}); r.Status != http.StatusFound || r.Header.Get("Location") != "console/" {
			t.Errorf("GET %s: %d, to %q", path, r.Status, r.Header.Get("Location"))
		}
	}
	if r := p.Call("", "GET", "/console/", ""); r.Status != http.StatusOK || !strings.Contains(string(r.Body), "<html") {
		t.Errorf("GET /console/: %d %s", r.Status, r.Body)
	}
}

func TestTheSignInPageLearnsOfSSOOnlyWhileThereIsOneAccount(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	offers := func(want string) {
		t.Helper()
		if got := strings.TrimSpace(string(f.Call("", "GET", "/console/sign-in", "").Body)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	offers(`{"one_account":true}`)
	issuer := newIdentityProvider(t, "http://localhost:7080/v1/session/oidc/acme/idp/callback").Issuer()
	f.Must("PUT", "/v1/accounts/acme/identity-providers/idp", `{"issuer":"`+issuer+`","client_id":"bursar","client_secret":"s","domains":["acme.test"]}`)
	offers(`{"one_account":true,"account":"acme","providers":["idp"]}`)
	f.Must("PUT", "/v1/accounts/acme", `{"sign_in":{"require":"oidc"}}`)
	offers(`{"one_account":true,"account":"acme","providers":["idp"],"sso_only":true}`)
	f.Must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	offers(`{"one_account":false}`)
}
