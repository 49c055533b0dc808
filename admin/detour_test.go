package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/people"
)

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

// Without a mail server, whoever invites has the link. He must not get what is meant for the email later.
func TestWhoeverHasSeenALinkGainsNothingByIt(t *testing.T) {
	f := newFront(t)
	const members, accept, audit = "/v1/accounts/acme/members", "/v1/invitations/accept", "/v1/accounts/acme/audit"
	f.must("PUT", "/v1/accounts/acme/roles/clerk", `{"tier":"account","permissions":["member:read","member:write"]}`)
	clerk := f.browser()
	clerk.must(0, "POST", accept, fmt.Sprintf(`{"token":%q,"password":%q}`, f.invite("clerk@acme.test", "clerk", "acme"), goodPassword))
	invite := func(name string) reply {
		return clerk.must(0, "POST", members, `{"email":"`+name+`@acme.test","roles":[]}`)
	}

	ada := invite("ada")
	f.must("PUT", members+"/"+ada.json["id"].(string)+"/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`)
	wantStatus(t, "his link, after she was made an owner", f.browser().do(0, "POST", accept, acceptance(ada)), 409)

	asBob := f.browser()
	asBob.must(0, "POST", accept, acceptance(invite("bob")))
	f.vouchedOwner("acme", "bob@acme.test").must(0, "GET", audit, "")
	asBob.must(0, "POST", "/v1/session", credentialsOf("bob@acme.test", goodPassword, ""))
	wantStatus(t, "his password, after a provider made bob an owner", asBob.do(0, "GET", audit, ""), 403)

	asCleo, cleo := f.browser(), invite("cleo")
	asCleo.must(0, "POST", accept, acceptance(cleo))
	d := &scimClient{f.plane, f.must("PUT", "/v1/accounts/acme/scim", `{"roles":[{"group":"admins","role":"owner","entity":"acme"}]}`).json["token"].(string)}
	d.do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"admins","members":[{"value":"`+cleo.json["id"].(string)+`"}]}`)
	wantStatus(t, "his session, after a directory made cleo an owner", asCleo.do(0, "GET", audit, ""), 401)
	if status, _ := d.member(cleo.json["id"].(string)); status != "invited" {
		t.Errorf("cleo is %s, want invited", status)
	}
}

func TestWhatAMemberHandsOutEndsWithHisRightToIt(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	id := f.must("GET", "/v1/accounts/acme/members", "").items("id")[0]
	f.vouchedOwner("acme", "bob@acme.test")
	const embeds, view = "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":["key:read","key:write"]}`
	const access = `{"name":"x","role":"admin","account":"acme"}`
	secret := func(r reply) string { return r.json["token"].(string) }
	ends := func(what string, end func(), tokens ...string) {
		t.Helper()
		for _, token := range tokens {
			wantStatus(t, "before "+what, f.call(token, "GET", "/v1/accounts/acme/keys", ""), 200)
		}
		end()
		for _, token := range tokens {
			wantStatus(t, "after "+what, f.call(token, "GET", "/v1/accounts/acme/keys", ""), 401)
		}
	}

	own := ada.must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"acme","permissions":["key:read","key:write"]}`)
	ends("the end of her token", func() { ada.must(0, "DELETE", "/v1/me/tokens/"+own.json["id"].(string), "") },
		secret(f.call(secret(own), "POST", embeds, view)))
	ends("her new password", func() {
		ada.must(0, "PUT", "/v1/me/password", `{"old":"`+goodPassword+`","new":"another good password"}`)
	},
		secret(ada.must(0, "POST", embeds, view)))

	first, page := secret(ada.must(0, "POST", "/v1/tokens", access)), secret(ada.must(0, "POST", embeds, view))
	ends("her removal", func() {
		f.cluster.setPropose(func() {
			f.cluster.setPropose(nil)
			f.apply(people.Body(people.RemoveMember{By: people.Cluster, Account: "acme", Member: id}))
		})
		wantStatus(t, "a write of her view that was under way", f.call(page, "POST", "/v1/accounts/acme/keys", `{"name":"x","entity":"acme"}`), 409)
	}, first, secret(f.call(first, "POST", "/v1/tokens", access)), secret(f.call(first, "POST", embeds, view)))
}
