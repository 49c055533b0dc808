package routetest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestOnlyTheOperatorsAccountHearsAboutTheCluster(t *testing.T) {
	f := admintest.NewFront(t)
	f.NewBrowser().Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test"))
	missing := func() (put fsm.Body) {
		f.Machine.View(func(v *fsm.View) { put = notice.MissingChannel(v) })
		return put
	}
	f.Apply(missing()) // it was set up without mail
	if missing() != nil {
		t.Error("the channel would be added again")
	}
	f.Must("PUT", "/v1/providers/shared", `{"kind":"demo"}`)
	for _, event := range notice.ClusterEvents() {
		account := "initech"
		if event == schema.EventProvider || event == schema.EventPriceMissing { // a tenant's call raises these
			account = "acme"
		}
		f.Apply(notice.Body(notice.Command{Report: &notice.Report{Alert: schema.Alert{Event: event, Account: account, Target: "shared"}}}))
		latest, _, err := notice.List(f.Machine, "initech", "cluster", "", 1)
		if err != nil || len(latest) == 0 || latest[0].Alert.Event != event || fmt.Sprint(latest[0].Left) != "[ada@initech.test]" {
			t.Errorf("after %s, the latest mail is %+v, %v", event, latest, err)
		}
	}
	if got := f.Must("GET", "/v1/accounts/acme/alerts", "").Items("event"); fmt.Sprint(got) != "[price.missing]" {
		t.Errorf("the tenant has the alerts %q", got)
	}
	for account, want := range map[string]bool{"initech": true, "acme": false} {
		actions := f.Call(f.Token(schema.RoleAuditor, account), "GET", "/v1/audit", "").Items("action")
		if slices.Contains(actions, "provider.put") != want {
			t.Errorf("the auditor of %s reads %q", account, actions)
		}
	}
}

func TestOnlyAnOperatorMakesAnOperator(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.NewBrowser()
	ada.Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test"))
	const account, owner = "/v1/accounts/initech", `"roles":[{"role":"owner","entity":"initech"}]`
	const directory = `{"roles":[{"group":"Finance","role":"auditor","entity":"initech"}]}`
	sso := `{"issuer":"` + newIdentityProvider(t, "http://localhost:7080/").Issuer() + `","client_id":"c","client_secret":"s","domains":["initech.test"]}`
	ownership := people.Grant{Role: people.Owner, Entity: "initech"}
	plain, present, suspended := f.NewMember("initech"), f.NewMember("initech", ownership), f.NewMember("initech", ownership)
	f.Must("POST", account+"/members/"+suspended+"/suspend", "")
	f.Must("POST", account+"/members", `{"email":"invited@initech.test",`+owner+`}`)
	f.Must("PUT", account+"/scim", directory)
	f.Must("PUT", account+"/identity-providers/sso", sso)

	changes := [][3]string{
		{"POST", "/members", `{"email":"new@initech.test",` + owner + `}`},
		{"POST", "/members", `{"email":"Invited@initech.test"}`},
		{"POST", "/member-imports", `{"members":[{"email":"row@initech.test","role":"owner"}]}`},
		{"PUT", "/members/" + plain + "/roles", `{` + owner + `}`},
		{"POST", "/members/" + suspended + "/resume", ""},
		{"PUT", "/identity-providers/other", sso},
		{"PUT", "/identity-providers/sso", strings.Replace(sso, `"s"`, `"another"`, 1)},
		{"DELETE", "/identity-providers/sso", ""},
		{"PUT", "/scim", `{"roles":[]}`},
		{"POST", "/scim/rotate", ""},
		{"DELETE", "/scim", ""},
		{"PUT", "", `{"sign_in":{"require":"oidc"}}`},
	}
	for _, token := range []string{f.Token(schema.RoleAdmin, "initech"), f.TokenOf("initech", present)} {
		for _, c := range changes {
			if r := f.Call(token, c[0], account+c[1], c[2]); r.Status < http.StatusBadRequest {
				t.Errorf("%v passes: %s", c, r.Body)
			}
		}
		for path, body := range map[string]string{"/scim": directory, "/identity-providers/sso": sso, "/members/" + present + "/roles": `{` + owner + `}`} {
			admintest.WantStatus(t, "repeating "+path, f.Call(token, "PUT", account+path, body), http.StatusOK)
		}
	}
	ada.Must(0, "POST", account+"/members", `{"email":"second@initech.test",`+owner+`}`)
	for _, c := range changes {
		f.Must(c[0], account+c[1], c[2])
	}
	tenants := f.Call(f.Token(schema.RoleAdmin, "acme"), "POST", "/v1/accounts/acme/members",
		`{"email":"o@acme.test","roles":[{"role":"owner","entity":"acme"}]}`)
	admintest.WantStatus(t, "an owner of another account", tenants, http.StatusOK)
}

func TestAnAccountsTokenDoesNotProlongAnOperator(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.NewBrowser().Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test"))
	const members = "/v1/accounts/initech/members"
	token := f.Token(schema.RoleAdmin, "initech")
	until := func(year int) string { return fmt.Sprintf(`"ends_at":"%d-01-01T00:00:00Z"`, year) }

	endDate := members + "/" + f.NewMember("initech", people.Grant{Role: people.Owner, Entity: "initech"}) + "/end-date"
	f.Must("POST", endDate, "{"+until(2090)+"}")
	admintest.WantStatus(t, "no end", f.Call(token, "POST", endDate, `{"ends_at":null}`), http.StatusForbidden)
	admintest.WantStatus(t, "a later end", f.Call(token, "POST", endDate, "{"+until(2091)+"}"), http.StatusForbidden)
	admintest.WantStatus(t, "an earlier end", f.Call(token, "POST", endDate, "{"+until(2089)+"}"), http.StatusOK)

	link := linkOf(f.Must("POST", members, `{"email":"deputy@initech.test","roles":[{"role":"auditor","entity":"initech"}]}`).JSON)
	f.NewBrowser().Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, link, admintest.GoodPassword))
	ownerUntil := func(year int) string {
		return `{"email":"deputy@initech.test","roles":[{"role":"owner","entity":"initech"}],` + until(year) + `}`
	}
	f.Must("POST", members, ownerUntil(2090))
	admintest.WantStatus(t, "the role for longer", f.Call(token, "POST", members, ownerUntil(2091)), http.StatusForbidden)
	admintest.WantStatus(t, "the role for less long", f.Call(token, "POST", members, ownerUntil(2089)), http.StatusOK)
}

func TestWhoeverTookAnAddressWithATokensLinkBecomesNoOperator(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.NewBrowser().Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test"))
	const members, owner = "/v1/accounts/initech/members", `"roles":[{"role":"owner","entity":"initech"}]`
	invited := f.Call(f.Token(schema.RoleAdmin, "initech"), "POST", members, `{"email":"cto@initech.test","roles":[{"role":"auditor","entity":"initech"}]}`)
	holder := f.NewBrowser()
	holder.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, linkOf(invited.JSON), admintest.GoodPassword))

	roles := fmt.Sprint(members, "/", invited.JSON["id"], "/roles")
	admintest.WantStatus(t, "the role without a new link", f.Call(f.Root, "PUT", roles, "{"+owner+"}"), http.StatusConflict)
	again := f.Must("POST", members, `{"email":"cto@initech.test",`+owner+`}`)
	if again.JSON["status"] != "invited" || linkOf(again.JSON) == "" {
		t.Errorf("the member need not join again: %s", again.Body)
	}
}

// linkOf returns the secret of an invited member's link.
func linkOf(member map[string]any) string {
	invitation, _ := member["invitation"].(map[string]any)
	link, _ := invitation["link"].(string)
	return link[strings.LastIndexByte(link, '/')+1:]
}
