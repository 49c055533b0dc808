package routetest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const acmePath = "/v1/accounts/acme"

// withShop adds the projects shop and lab, and returns the id of shop's admin, who is tester1@acme.test.
func withShop(p *admintest.Plane) (admin string) {
	p.Must("PUT", acmePath, `{"name":"Acme"}`)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"}]}`)
	p.Must("PUT", acmePath+"/entities", `{"entities":[{"id":"shop","type":"project"},{"id":"lab","type":"project"}]}`)
	return p.NewMember("acme", people.Grant{Role: people.ProjectAdmin, Entity: "shop"})
}

// latestMail returns who is still to get the latest alert of the channel mail.
func latestMail(p *admintest.Plane) string {
	latest, _, _ := notice.List(p.Machine, "acme", "mail", "", 1) // without one, the test panics
	return strings.Join(latest[0].Left, " ")
}

func TestAlertsStopWithTheAccessOfTheirReader(t *testing.T) {
	t.Parallel()
	const others = "tester2@acme.test books@outside.test"
	const channel = `{"type":"email","entity":"shop","to":["Tester1@acme.test","tester2@acme.test","books@outside.test"]}`
	for _, version := range []schema.Version{schema.Version12, schema.LatestVersion} {
		for _, end := range [][3]string{
			{"DELETE", "", ""},
			{"POST", "/suspend", ""},
			{"PUT", "/roles", `{"roles":[{"role":"member","entity":"shop"}]}`},
		} {
			p := admintest.NewPlaneAt(t, version)
			admin := withShop(p)
			p.NewMember("acme", people.Grant{Role: "member", Entity: "lab"}) // who is listed without being able to read alerts
			p.Must("PUT", acmePath+"/channels/mail", channel)
			p.Apply(fsm.Upgrade{To: schema.LatestVersion})
			alert := func(target string) {
				p.Apply(notice.Body(notice.Command{Report: &notice.Report{Alert: schema.Alert{
					Event: schema.EventKeyCreated, Account: "acme", Entity: "shop", Target: target,
				}}}))
			}
			alert("before")
			if got := latestMail(p); got != "Tester1@acme.test "+others {
				t.Errorf("%v: at first, the alert goes to %s", end, got)
			}
			p.Must(end[0], acmePath+"/members/"+admin+end[1], end[2])
			if got := latestMail(p); end[1] != "/roles" && got != others {
				t.Errorf("%v: the waiting alert goes to %s", end, got)
			}
			stranger := p.Must("POST", acmePath+"/members", `{"email":"books@outside.test"}`)
			p.Must("PUT", acmePath+"/channels/mail", channel)
			alert("after")
			if got := latestMail(p); got != others {
				t.Errorf("%v: the next alert goes to %s; %s", end, got, stranger.Body)
			}
		}
	}
}

func TestARemovalNamesTheReceiversThatTheMemberHasChosen(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	admin := withShop(f.Plane)
	f.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"})
	f.Must("PUT", acmePath+"/members/"+admin+"/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`)
	token := f.TokenOf("acme", admin)
	const hook = `{"type":"webhook","url":"https://example.com/a"}`
	for path, body := range map[string]string{
		"/channels/their-hook": hook,
		"/channels/taken-over": hook,
		"/channels/own-mail":   `{"type":"email","to":["tester1@acme.test"]}`,
		"/sinks/their-sink":    `{"type":"http","url":"https://example.com/s"}`,
	} {
		admintest.WantStatus(t, path, f.Call(token, "PUT", acmePath+path, body), http.StatusOK)
	}
	f.Must("PUT", acmePath+"/channels/their-hook", `{"type":"webhook","url":"https://example.com/a","events":["budget.*"]}`)
	f.Must("PUT", acmePath+"/channels/taken-over", `{"type":"webhook","url":"https://example.com/b"}`)
	preview := f.Must("POST", "/v1/preview", `{"method":"DELETE","path":"`+acmePath+`/members/`+admin+`"}`)
	f.Must("DELETE", acmePath+"/members/"+admin, "")
	for _, r := range []admintest.Reply{preview, f.Must("GET", acmePath+"/leavers", "")} {
		for id, want := range map[string]bool{"their-hook": true, "their-sink": true, "taken-over": false, "own-mail": false} {
			if strings.Contains(string(r.Body), id) != want {
				t.Errorf("%s should be named: %t; %s", id, want, r.Body)
			}
		}
	}
}

func TestNoProjectUsesUpTheAccountsChannels(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	shop := p.TokenOf("acme", withShop(p))
	lab := p.Holding(people.ProjectAdmin, "lab")
	fill := func(token, name, entity string) (n int) {
		for p.Call(token, "PUT", fmt.Sprint(acmePath, "/channels/", name, n), `{"type":"email","to":["a@b.test"],"entity":"`+entity+`"}`).Status == http.StatusOK {
			n++
		}
		return n
	}
	if got := fill(shop, "shop", "shop"); got != notice.MaxChannelsOfPart {
		t.Errorf("a project's admin adds %d channels", got)
	}
	for i := range notice.MaxChannels - notice.ReservedChannels - notice.MaxChannelsOfPart - 1 {
		p.Must("PUT", fmt.Sprint(acmePath, "/channels/c", i), `{"type":"email","to":["a@b.test"]}`)
	}
	if got := fill(lab, "lab", "lab"); got != 1 {
		t.Errorf("with one channel left before the reserve, another project adds %d", got)
	}
	if got := fill(p.Token(schema.RoleAdmin, "acme"), "more", "shop"); got != notice.ReservedChannels {
		t.Errorf("the account's admin adds %d channels", got)
	}
}

func TestInvitationsToOneAddressArePaced(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	admin := people.By{ID: withShop(p)}
	invite := func(by people.By) error { // as a node with a mail server does
		_, digest := api.NewSecret("")
		_, err := p.Cluster.Apply(schema.Actor{}, people.Body(people.Invite{
			By: by, Account: "acme", Member: "mem_out", Person: people.Person{ID: "per_out", Email: "out@side.test"},
			Grants:     []people.Grant{{Role: "member", Entity: "shop"}},
			Invitation: people.Invitation{Digest: digest, ExpiresAt: schema.Forever},
		}))
		return err
	}
	for i := range 2 * people.InvitationBurst {
		err := invite(admin)
		if (err == nil) != (i < people.InvitationBurst) {
			t.Fatalf("invitation %d: %v", i+1, err)
		}
		if err == nil { // a cancellation gives no fresh start
			p.Apply(people.Body(people.RemoveMember{By: admin, Account: "acme", Member: "mem_out"}))
		}
	}
	if err := invite(people.Cluster); err != nil {
		t.Errorf("the cluster itself cannot invite: %v", err)
	}
}
