package routetest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

func TestAPersonChangesTheirAddressByItsLink(t *testing.T) {
	var mails admintest.LockedBuffer
	f := admintest.NewFront(t, func(o *api.Outside) { o.Mail = mail.Printer(&mails) })
	ada, bo := f.Join("ada@acme.test"), f.Join("bo@acme.test")
	f.Apply(fsm.PutAccount{ID: "other"})
	f.Must("POST", "/v1/accounts/other/members", `{"email":"ada@acme.test"}`)
	admintest.WantStatus(t, "a colleague's address", ada.Do(0, "POST", "/v1/me/email", `{"email":"BO@acme.test"}`), 409)
	ada.Must(0, "POST", "/v1/me/email", `{"email":"King@acme.test"}`)
	proof := fmt.Sprintf(`{"token":%q}`, regexp.MustCompile(`eml_[\w-]+`).FindString(mails.String()))
	admintest.WantStatus(t, "somebody else with the link", bo.Do(0, "POST", "/v1/me/email/confirm", proof), 404)
	ada.Must(1, "POST", "/v1/me/email/confirm", proof)
	admintest.WantStatus(t, "a second use", ada.Do(0, "POST", "/v1/me/email/confirm", proof), 404)
	ada.Must(0, "POST", "/v1/me/name", `{"name":"Ada King"}`)

	for email, want := range map[string]int{"ada@acme.test": 401, "king@acme.test": 200} {
		admintest.WantStatus(t, email, f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf(email, admintest.GoodPassword, "")), want)
	}
	if r := f.Must("GET", "/v1/accounts/acme/members?search=king@", ""); fmt.Sprint(r.Items("name"), r.Items("ledger_email")) != "[Ada King] [ada@acme.test]" {
		t.Errorf("the member is %s", r.Body)
	}
	if r := f.Must("GET", "/v1/accounts/other/members", ""); strings.Contains(string(r.Body), "king") {
		t.Errorf("an account that she never joined learns %s", r.Body)
	}
	admintest.WantStatus(t, "her former address", bo.Do(0, "POST", "/v1/me/email", `{"email":"ada@acme.test"}`), 409)
}

func TestADirectoryChangesOnlyItsMemberAndErasureCoversBothAddresses(t *testing.T) {
	for _, erased := range []string{"ada@acme.test", "king@acme.test"} {
		d := admintest.NewDirectory(t, "")
		ada, bo := d.Create("ada@acme.test"), d.Create("bo@acme.test")
		const rename = `{"op":"replace","path":"emails[type eq \"work\"].value","value":"king@acme.test"}`
		d.Patch("/Users/"+ada, rename)
		d.Do(409, "PATCH", "/Users/"+bo, `{"schemas":["urn:ietf:params:scim:api:messages:2.0:PatchOp"],"Operations":[`+rename+`]}`)
		d.Patch("/Users/"+bo, rename+`,{"op":"replace","path":"active","value":false}`)
		d.Machine.View(func(v *fsm.View) {
			s := people.Of(v)
			if m := s.MemberByAnyAddress("acme", "king@acme.test"); m.ID != ada || s.Person(m.Person).Email != "ada@acme.test" {
				t.Errorf("the new address names %+v", m)
			}
		})
		d.Must("PUT", "/v1/accounts/acme/policies/p", `{"name":"for ada@acme.test and king@acme.test"}`)
		d.Do(204, "DELETE", "/Users/"+ada, "")
		d.Apply(fsm.Erase{Account: "acme", ID: "era_1", Subject: "member:" + erased})
		if r := d.Must("GET", "/v1/accounts/acme/policies/p", ""); strings.Contains(string(r.Body), "@") {
			t.Errorf("erasing %s leaves %s", erased, r.Body)
		}
		if d.Create("king@acme.test") == ada || d.Create("ada@acme.test") == ada {
			t.Error("an address still names the erased member")
		}
	}
}
