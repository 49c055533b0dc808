package routetest

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func requireSignIn(f *admintest.Front, rule string) {
	f.Must("PUT", "/v1/accounts/acme", fmt.Sprintf(`{"sign_in":{"require":%q}}`, rule))
}

// mapGroups sets the provider idp, with mappings such as "staff=owner".
func mapGroups(p *admintest.Plane, by people.By, mappings ...string) {
	provider := people.Provider{Account: "acme", ID: "idp", Issuer: "https://idp.test", Domains: []string{"acme.test"}}
	for _, mapping := range mappings {
		group, role, _ := strings.Cut(mapping, "=")
		provider.Roles = append(provider.Roles, people.GroupRole{Group: group, Role: role, Entity: "acme"})
	}
	p.Apply(people.Body(people.PutProvider{By: by, Provider: provider}))
}

func rolesOf(t *testing.T, browser *admintest.Person) (member string, roles []string) {
	account := admintest.Decoded[client.Me](t, browser.Must(0, "GET", "/v1/me", "").Body).Accounts[0]
	for _, held := range account.Roles {
		roles = append(roles, held.Role)
	}
	slices.Sort(roles)
	return *account.Member, roles
}

func TestARoleGoesWithItsMapping(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	for after, want := range map[string]string{
		"staff=owner eng=auditor":              "auditor owner",
		"eng=auditor staff=owner admins=owner": "auditor owner",
		"eng=auditor":                          "auditor",
		"admins=owner eng=auditor":             "auditor",
		"staff=finance eng=auditor":            "auditor",
		"":                                     "",
	} {
		mapGroups(f.Plane, people.Cluster, "staff=owner", "eng=auditor")
		ada := f.NewBrowser()
		signInBySSO(ada, "ada@acme.test", "staff", "eng")
		mapGroups(f.Plane, people.Cluster, strings.Fields(after)...)
		if _, roles := rolesOf(t, ada); strings.Join(roles, " ") != want {
			t.Errorf("with the mappings %q she has %q, want %q", after, roles, want)
		}
	}
}

func TestTheAuthorIsTheLastOwnerWhenTheirMappingGoes(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	mapGroups(f.Plane, people.Cluster, "staff=owner")
	ada, ben := f.NewBrowser(), f.NewBrowser()
	signInBySSO(ada, "ada@acme.test", "staff")
	signInBySSO(ben, "ben@acme.test", "staff")
	author, _ := rolesOf(t, ada)
	mapGroups(f.Plane, people.By{ID: author}, "admins=owner")
	_, hers := rolesOf(t, ada)
	if _, his := rolesOf(t, ben); len(hers) != 1 || len(his) != 0 {
		t.Errorf("the author has %q, and her colleague %q", hers, his)
	}
}

func TestTokensOfAMemberRemovedBeforeTheUpgradeDoNotReturn(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlaneAt(t, schema.Version11)
	p.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	ada := p.Ada("owner", "acme")
	for _, role := range []string{"admin", "service"} {
		admintest.WantStatus(t, role, p.Call(ada, "POST", "/v1/tokens", fmt.Sprintf(`{"name":%q,"role":%[1]q,"account":"acme"}`, role)), 200)
	}
	tokens := func() (names []string) {
		for _, x := range admintest.Decoded[client.List[client.Token]](t, p.Must("GET", "/v1/tokens?account=acme", "").Body).Items {
			names = append(names, x.Name+" by "+x.CreatedBy.Email)
		}
		return names
	}
	p.Must("DELETE", "/v1/accounts/acme/members/mem_test", "")
	if got := tokens(); len(got) != 2 {
		t.Errorf("a removal at version 11 must write what the release does, and leaves %q", got)
	}
	p.Apply(fsm.Upgrade{To: schema.LatestVersion})
	p.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"owner","entity":"acme"}]}`)
	if got := tokens(); !slices.Equal(got, []string{"service by ada@acme.test"}) {
		t.Errorf("after the new invitation there are %q", got)
	}
}

func TestAReplacedRefreshTokenEndsItsLogin(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	refresh := func(tokens map[string]any) admintest.Reply {
		return f.Call("", "POST", "/v1/oauth/token", fmt.Sprint("grant_type=refresh_token&refresh_token=", tokens["refresh_token"]))
	}
	for _, logsOut := range []bool{false, true} {
		for refreshes := range 4 {
			original, bystander := loginOf(ada), loginOf(ada)
			copied := original
			for range refreshes {
				copied = refresh(copied).JSON
			}
			mayBeLostAnswer := !logsOut && refreshes <= 1
			if logsOut {
				f.Call("", "POST", "/v1/oauth/revoke", fmt.Sprint("token=", original["refresh_token"]))
			} else if r := refresh(original); (r.Status == 200) != mayBeLostAnswer {
				t.Errorf("the first token after %d refreshes: %d %s", refreshes, r.Status, r.Body)
			}
			if r := f.Call(copied["control_token"].(string), "GET", "/v1/me", ""); (r.Status == 200) != mayBeLostAnswer {
				t.Errorf("the copy after %d refreshes, with a logout %v: %d", refreshes, logsOut, r.Status)
			}
			admintest.WantStatus(t, "another login", refresh(bystander), 200)
		}
	}
}

func TestSigningInAgainEndsTheBrowsersFormerSession(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	device := newAuthenticator(ada)
	node, _ := url.Parse(f.Nodes[0].URL)
	for way, signIn := range map[string]func(){
		"password": func() {
			ada.Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
		},
		"passkey": func() { ada.Must(0, "POST", "/v1/session/passkey/finish", device.sign(ada, 0)) },
	} {
		former := f.NewBrowser()
		former.Jar.SetCookies(node, ada.Jar.Cookies(node))
		admintest.WantStatus(t, "a wrong password", ada.Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", "wrong", "")), 401)
		former.Must(0, "GET", "/v1/me", "")
		signIn()
		admintest.WantStatus(t, "the cookie from before the "+way, former.Do(0, "GET", "/v1/me", ""), 401)
		ada.Must(0, "GET", "/v1/me", "")
	}
}

func TestAnEarlierResetLinkSparesARequiredPasskey(t *testing.T) {
	t.Parallel()
	f, mails := newMailingFront(t)
	f.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	ada := f.Join("ada@acme.test")
	member, _ := rolesOf(t, ada)
	link := resetToken(f, mails, "ada@acme.test")
	newAuthenticator(ada)
	factor := func() any { return f.Must("GET", "/v1/accounts/acme/members/"+member, "").JSON["second_factor"] }
	alone := factor()
	requireSignIn(f, "second_factor")
	if alone != "none" || factor() != "passkey" {
		t.Errorf("the access review shows %q without the rule, and %q with it", alone, factor())
	}
	admintest.WantStatus(t, "the link", reset(f, link, nextPassword), 403)
	f.Must("POST", "/v1/accounts/acme/members/"+member+"/suspend", "")
	admintest.WantStatus(t, "the link, during a suspension", reset(f, link, nextPassword), 403)
}

func TestThePreviewOfARuleSaysWhomAndWhatItStops(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	mapGroups(f.Plane, people.Cluster, "staff=auditor")
	signInBySSO(f.NewBrowser(), "sam@acme.test", "staff")
	ada := f.Join("ada@acme.test")
	newAuthenticator(f.Join("pat@elsewhere.test"))
	loginOf(ada)
	ada.Must(0, "POST", "/v1/me/tokens", `{"name":"script","account":"acme","permissions":["key:read"]}`)
	ada.Must(0, "POST", "/v1/tokens", `{"name":"backend","role":"admin","account":"acme"}`)
	ada.Must(0, "POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":["key:read"]}`)
	both := []string{
		"Browser sessions that must sign in again: 2 (ada@acme.test, pat@elsewhere.test).",
		"CLI logins that are signed out, and whose API keys stop working: 1 (ada@acme.test).",
		"Personal tokens that stop working: 1 (script of ada@acme.test).",
		"Access tokens that still work in the API, but can no longer be used to sign in to the console or to loosen this sign-in requirement: 1 (backend).",
		"Embed tokens that members have created will stop working (1 in all).",
	}
	for rule, want := range map[string][]string{
		"":              nil,
		"second_factor": append([]string{"Members who must turn on 2FA to keep using this account: 1 (ada@acme.test)."}, both...),
		"oidc": append([]string{
			"Members who must sign in with SSO, and have never done so: 1 (ada@acme.test).",
			"Members who are locked out, because no identity provider is set up for their email domain: 1 (pat@elsewhere.test).",
		}, both...),
	} {
		r := f.Must("POST", "/v1/preview", fmt.Sprintf(`{"method":"PUT","path":"/v1/accounts/acme","body":{"sign_in":{"require":%q}}}`, rule))
		var got []string
		for _, w := range admintest.Decoded[client.Preview](t, r.Body).Warnings {
			got = append(got, w.Detail)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q:\n%s", rule, strings.Join(got, "\n"))
		}
	}
}
