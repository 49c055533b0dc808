package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// newProjectCompany has the org eng with the projects bot and its team web, and the setup's project.
func newProjectCompany(t *testing.T) *admintest.Plane {
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"org"},{"id":"project"},{"id":"team"}]}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org"},{"id":"general","type":"project"},
		{"id":"bot","type":"project","parent":"eng"},{"id":"web","type":"team","parent":"bot"}]}`)
	return p
}

func TestProjectsAreReportedAsTeamsAre(t *testing.T) {
	t.Parallel()
	p := newProjectCompany(t)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"bot","capability":"usd","limit":900,"cadence":"month"}]}`)
	var events []schema.Event
	for id, chain := range map[string][]string{"a": {"web", "bot", "eng", "acme"}, "b": {"bot", "eng", "acme"}, "c": {"eng", "acme"}} {
		events = append(events, schema.Event{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Node: 1, At: api.Now(), ReceivedAt: api.Now(), Chain: chain,
			Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 10}},
		})
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})
	p.Ada(people.ProjectAdmin, "bot")
	orgAdmin := p.Holding(people.OrgAdmin, "eng")
	for query, want := range map[string]string{"": "web [] spent 10; outside 20", "?type=project": "bot [Ada] spent 20 of 900; outside 10"} {
		report := admintest.Decoded[client.TeamReport](t, p.Call(orgAdmin, "GET", "/v1/accounts/acme/team-spend"+query, "").Body)
		got := ""
		for _, x := range report.Items {
			got += fmt.Sprint(x.ID, " ", x.Leads, " spent ", x.Spend.Month)
			if x.Budget != nil {
				got += fmt.Sprint(" of ", x.Budget.Limit)
			}
		}
		if got += fmt.Sprint("; outside ", report.Remainder.Month); got != want {
			t.Errorf("team-spend%s: got %q, want %q", query, got, want)
		}
	}
}

func TestAnAdminIsNamedAfterTheTypeOfTheirPlace(t *testing.T) {
	t.Parallel()
	p := newProjectCompany(t)
	for _, c := range []struct{ role, place, want string }{
		{people.OrgAdmin, "eng", "Organization admin"},
		{people.ProjectAdmin, "bot", "Project admin"},
		{people.ProjectAdmin, "web", "Team admin"},
		{people.ProjectAdmin, api.FirstProject, "Team admin"},
	} {
		p.Must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":"%s@acme.test","roles":[{"role":%q,"entity":%[1]q}]}`, c.place, c.role))
		trail := p.Must("GET", "/v1/accounts/acme/audit?action=member.&limit=1", "").Body
		if want := "as " + c.want + " of " + c.place; !strings.Contains(string(trail), want) {
			t.Errorf("the trail lacks %q: %s", want, trail)
		}
	}
}

func TestTheTrailFindsAFormerMemberUnderBothOfTheirIDs(t *testing.T) {
	t.Parallel()
	p := newProjectCompany(t)
	p.Ada(people.ProjectAdmin, "bot")
	for _, id := range []string{"mem_test", "per_ada", "per_other"} {
		rename := fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "eng", Type: "org", Name: id}}}
		if _, err := p.Cluster.Apply(schema.Actor{Type: fsm.ActorMember, ID: id}, rename); err != nil {
			t.Fatal(err)
		}
	}
	p.Must("DELETE", "/v1/accounts/acme/members/mem_test", "")
	for query, want := range map[string]int{
		"mem_test": 1, "mem_test&with_sign_ins=true": 2, "per_ada&with_sign_ins=true": 2, "per_other&with_sign_ins=true": 1,
	} {
		trail := admintest.Decoded[client.List[client.AuditEntry]](t, p.Must("GET", "/v1/audit?account=acme&action=entity.&actor="+query, "").Body)
		if len(trail.Items) != want {
			t.Errorf("actor=%s finds %d entries, want %d", query, len(trail.Items), want)
		}
	}
	if r := p.Call(p.Root, "GET", "/v1/audit?actor=mem_test&with_sign_ins=true", ""); r.Field() != "with_sign_ins" {
		t.Errorf("without an account: %s", r.Body)
	}
}
