package routetest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oauth2-proxy/mockoidc"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

// saying is a user of whom the provider's userinfo has some more claims.
type saying struct {
	*mockoidc.MockUser
	more string
}

func (u saying) Userinfo([]string) ([]byte, error) {
	return fmt.Appendf(nil, `{"sub":%q,"name":"Ada\nL."%s}`, u.Subject, u.more), nil
}

func TestRolesThatTheProviderDoesNotConfirmAreTakenAway(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	const begin = "/v1/session/oidc/acme/idp"
	idp := newIdentityProvider(t, "http://localhost:7080"+begin+"/callback")
	f.Must("PUT", "/v1/accounts/acme/identity-providers/idp", fmt.Sprintf(`{"issuer":%q,"client_id":"bursar","client_secret":"the client's secret",
		"domains":["acme.test"],"roles":[{"group":"eng","role":"auditor","entity":"acme"}]}`, idp.Issuer()))
	const eng, overage = `,"groups":["eng"]`, `,"_claim_names":{"groups":"src1"}`
	for i, step := range []struct {
		claims       string
		status, keys int
	}{
		{overage, 403, 401}, // a newcomer
		{eng, 303, 200},
		{"", 303, 403},
		{eng, 303, 200},
		{overage, 200, 403},
	} {
		idp.QueueUser(saying{&mockoidc.MockUser{Subject: "1", Email: "ada@acme.test", EmailVerified: true}, step.claims})
		p := f.NewBrowser()
		r := p.Do(0, "GET", visit(p, 0, begin), "")
		if r.Status != step.status || strings.Contains(string(r.Body), "too many groups") != (step.claims == overage) {
			t.Errorf("sign-in %d: %d %s", i, r.Status, r.Body)
		}
		admintest.WantStatus(t, fmt.Sprint("keys after sign-in ", i), p.Do(1, "GET", "/v1/accounts/acme/keys", ""), step.keys)
	}
	if r := f.Must("GET", "/v1/accounts/acme/audit?action=session.create", ""); strings.Count(string(r.Body), `"name":"AdaL. via idp"`) != 4 {
		t.Errorf("the audit trail does not name who signed in: %s", r.Body)
	}
}

func TestAnIssuerIsCheckedWhenItIsSaved(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	idp := newIdentityProvider(t, "")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "an inner secret", 500) }))
	defer other.Close()
	put := func(issuer, rest string) admintest.Reply {
		return f.Call(f.Root, "PUT", "/v1/accounts/acme/identity-providers/idp", fmt.Sprintf(`{"issuer":%q,"client_id":"bursar",%s}`, issuer, rest))
	}
	refused := func(issuer, want string) {
		t.Helper()
		if r := put(issuer, `"client_secret":"s"`); r.Field() != "issuer" || !strings.Contains(string(r.Body), want) || strings.Contains(string(r.Body), "inner secret") {
			t.Errorf("%s: %d %s, want %q", issuer, r.Status, r.Body, want)
		}
	}
	refused(idp.Issuer()+"/", `Enter exactly \"`+idp.Issuer()+`\"`)
	refused(other.URL, "no OpenID Connect discovery document")
	admintest.WantStatus(t, "the right issuer", put(idp.Issuer(), `"client_secret":"s"`), 200)
	idp.Server.Close()
	refused(idp.Issuer(), "cannot be reached")
	admintest.WantStatus(t, "a change while the provider is down", put(idp.Issuer(), `"domains":["acme.test"]`), 200)
}

func TestTheAuditTrailNamesWhoSignsInAndOut(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	ada.Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
	ada.Must(0, "DELETE", "/v1/session", "")
	for _, action := range []string{"session.create", "session.delete"} {
		if r := f.Must("GET", "/v1/accounts/acme/audit?limit=1&action="+action, ""); !strings.Contains(string(r.Body), `"name":"Ada"`) {
			t.Errorf("%s: %s", action, r.Body)
		}
	}
}
