package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/people"
)

// wantStatus fails a test unless a reply has a status.
func wantStatus(t *testing.T, what string, r reply, status int) {
	t.Helper()
	if r.status != status {
		t.Errorf("%s: %d %.200s, want %d", what, r.status, r.body, status)
	}
}

// holding returns the token of somebody with one role in acme.
func holding(role, entity string) string {
	return caller(people.Rights{Account: "acme", Grants: []people.Grant{{Role: role, Entity: entity}}})
}

// acceptance returns the body that accepts the invitation in a reply.
func acceptance(invited reply) string {
	_, token, _ := strings.Cut(invited.json["invitation"].(map[string]any)["link"].(string), "invitation/")
	return fmt.Sprintf(`{"token":%q,"password":%q}`, token, goodPassword)
}

// vouchedOwner returns the browser of somebody whom an account's identity provider has signed in. His group
// makes him an owner.
func (f *front) vouchedOwner(account, email string) *person {
	const issuer = "https://idp.test"
	f.apply(people.Body(people.PutProvider{By: people.Cluster, Provider: people.Provider{
		Account: account, ID: "idp", Issuer: issuer, Domains: []string{"acme.test"}, Roles: []people.GroupRole{{Group: "all", Role: people.Owner, Entity: account}},
	}}))
	secret, digest := newOpaque("")
	ends := now() + sessionTTL.Milliseconds()
	f.apply(people.Body(people.SignInOIDC{
		Account: account, Provider: "idp", Identity: people.Identity{Issuer: issuer, Subject: email}, Email: email, Groups: []string{"all"}, Told: true,
		Ceremony: people.Ceremony{Digest: TokenDigest(email), EndsAt: ends}, Session: people.Session{Digest: digest, ID: "ses_idp", ExpiresAt: ends}, Person: "per_idp", Member: "mem_idp",
	}))
	p := f.browser()
	u, _ := url.Parse(f.nodes[0].URL)
	p.jar.SetCookies(u, []*http.Cookie{{Name: cookieSession, Value: secret}})
	return p
}

func TestAProvidersSessionSeesAndEndsOnlyWhatTheProviderBegan(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	f.must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	vouched := f.vouchedOwner("other", "ada@acme.test")
	hers := ada.must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"acme","permissions":["key:read"]}`).json["id"].(string)
	its := vouched.must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"other","permissions":["key:read"]}`).json["id"].(string)
	wantStatus(t, "her other account", vouched.do(0, "GET", "/v1/accounts/acme", ""), 404)
	for path, want := range map[string]string{"/v1/me/tokens": its, "/v1/me/sessions": "ses_idp"} {
		if got := vouched.must(0, "GET", path, "").items("id"); len(got) != 1 || got[0] != want {
			t.Errorf("%s: %v, want %s", path, got, want)
		}
	}
	wantStatus(t, "deleting her token", vouched.do(0, "DELETE", "/v1/me/tokens/"+hers, ""), 404)
	vouched.must(0, "DELETE", "/v1/me/tokens/"+its, "")
	vouched.must(0, "DELETE", "/v1/me/sessions", "")
	wantStatus(t, "its session", vouched.do(0, "GET", "/v1/me", ""), 401)
	wantStatus(t, "her session", ada.do(0, "GET", "/v1/me", ""), 200)
}

func TestAClerkTakesNoRolesByWayOfGroups(t *testing.T) {
	f := newFront(t)
	f.must("PUT", "/v1/accounts/acme/roles/clerk", `{"tier":"account","permissions":["member:write","account:write"]}`)
	clerk := f.browser()
	clerk.must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, f.invite("clerk@acme.test", "clerk", "acme"), goodPassword))
	f.vouchedOwner("acme", "ada@acme.test")
	f.must("PUT", "/v1/accounts/acme/scim", `{"roles":[{"group":"admins","role":"owner","entity":"acme"}]}`)
	wantStatus(t, "changing what groups give", clerk.do(0, "PUT", "/v1/accounts/acme/scim", `{"roles":[]}`), 403)
	wantStatus(t, "deleting the directory", clerk.do(0, "DELETE", "/v1/accounts/acme/scim", ""), 403)
	wantStatus(t, "deleting the provider", clerk.do(0, "DELETE", "/v1/accounts/acme/identity-providers/idp", ""), 403)
}
