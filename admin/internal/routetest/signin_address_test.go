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

func TestARowWithAFormerAddressChangesNothingAndCountsAsListed(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Ada(people.Ordinary, "team-a")
	p.Must("PUT", planAccount+"/defaults/all", `{"subject":"member","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`)
	p.Must("PUT", planAccount+"/defaults/all/subjects?value=ada@acme.test", "")
	addresses := []string{"ada@acme.test", "byron@acme.test", "king@acme.test"}
	for i, to := range addresses[1:] {
		c := people.ChangeAddress{Person: "per_ada", From: addresses[i], To: to}
		p.Machine.View(func(v *fsm.View) { c.Epoch = people.Of(v).Person(c.Person).Epoch })
		p.Apply(people.Body(c))
	}
	for i, want := range []string{"unchanged", "unchanged", "moved"} {
		sheet := fmt.Sprintf(`{"remove_missing":true,"members":[{"email":%q,"team":"team-b"}]}`, strings.ToUpper(addresses[i]))
		r := p.Must("POST", planAccount+"/member-imports", sheet)
		warns := strings.Contains(string(r.Body), "a member's former address, so use that member's current address")
		if strings.Join(r.Items("action"), " ") != want || warns != (want == "unchanged") {
			t.Errorf("%s: want %s in %s", addresses[i], want, r.Body)
		}
		found := p.Must("GET", planAccount+"/defaults/all/subjects?prefix="+addresses[i][:3], "").Items("value")
		if strings.Join(found, " ") != addresses[0] {
			t.Errorf("the beginning of %s finds %q", addresses[i], found)
		}
	}
}

func TestAnAddressThatADirectoryReplacedSignsInButResetsNoPassword(t *testing.T) {
	f, mails := newMailingFront(t)
	f.Join("ada@acme.test")
	link := resetToken(f, mails, "ada@acme.test")
	d := &admintest.SCIMClient{Plane: f.Plane, Token: f.Must("PUT", planAccount+"/scim", `{"roles":[]}`).JSON["token"].(string)}
	ada := f.Must("GET", planAccount+"/members", "").Items("id")[0]
	d.Patch("/Users/"+ada, `{"op":"replace","path":"emails[type eq \"work\"].value","value":"king@acme.test"}`)
	admintest.WantStatus(t, "a link in the former mailbox", reset(f, link, nextPassword), 404)
	f.NewBrowser().Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
}
