package routetest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestAlertsAreListedForAnEntityWithAllBelowIt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"alice","capability":"usd","limit":1000,"cadence":"never","alert_thresholds":[50,80]},
		{"entity":"carol","capability":"usd","limit":1000,"cadence":"never","alert_thresholds":[50,80]}]}`)
	p.Settle("e1", p.Assignment("alice", "usd"), 900)
	p.Settle("e2", p.Assignment("carol", "usd"), 500)
	p.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"bob"}`)
	for query, want := range map[string][]string{
		"":                           {"key.created bob", "budget.threshold_reached carol", "budget.threshold_reached alice"},
		"?entity=team-a":             {"key.created bob", "budget.threshold_reached alice"},
		"?event=budget.*":            {"budget.threshold_reached carol", "budget.threshold_reached alice"},
		"?limit=1&after=3":           {"budget.threshold_reached carol"},
		"?entity=acme&event=key.*":   {"key.created bob"},
		"?entity=team-b&event=key.*": {},
	} {
		r := p.Must("GET", "/v1/accounts/acme/alerts"+query, "")
		events, entities := r.Items("event"), r.Items("entity")
		got := []string{}
		for i := range events {
			got = append(got, events[i]+" "+entities[i])
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	r := p.Must("GET", "/v1/accounts/acme/alerts?entity=alice", "")
	first := r.JSON["items"].([]any)[0].(map[string]any)
	for field, want := range map[string]any{"seq": 1.0, "threshold": 80.0, "also": []any{50.0}, "limit": 1000.0, "used": 900.0, "capability": "usd"} {
		if fmt.Sprint(first[field]) != fmt.Sprint(want) {
			t.Errorf("%s is %v, want %v", field, first[field], want)
		}
	}
	if r := p.Call(p.Root, "GET", "/v1/accounts/acme/alerts?event=budget.lost", ""); r.Status != http.StatusBadRequest || r.Field() != "event" {
		t.Errorf("an unknown event: %d %s", r.Status, r.Body)
	}
}

func TestAChannelSaysWhichFieldIsWrong(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for body, field := range map[string]string{
		`{"type":"email"}`:                                                     "to",
		`{"type":"email","to":["ada"]}`:                                        "to",
		`{"type":"email","to":["Ada <ada@acme.test>"]}`:                        "to",
		`{"type":"email","to":["ada@acme.test"],"url":"https://example.com/"}`: "url",
		`{"type":"email","to":["ada@acme.test"],"events":["budget"]}`:          "events",
		`{"type":"email","to":["ada@acme.test"],"entity":"nobody"}`:            "entity",
		`{"type":"slack"}`:                                                     "url",
		`{"type":"slack","url":"ftp://example.com/"}`:                          "url",
		`{"type":"slack","url":"https://u:p@example.com/"}`:                    "url",
		`{"type":"slack","url":"http://example.com/"}`:                         "url",
		`{"type":"slack","url":"https://hooks.slack.com/services/T0/B0/…"}`:    "url",
		`{"type":"pigeon","to":["ada@acme.test"]}`:                             "type",
	} {
		r := p.Call(p.Root, "PUT", "/v1/accounts/acme/channels/x", body)
		if r.Status != http.StatusBadRequest || r.Field() != field {
			t.Errorf("%s: %d %s, want a 400 about %s", body, r.Status, r.Body, field)
		}
	}
	if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/channels/x", `{"type":"webhook","url":"https://example.com/"}`); r.Status != http.StatusServiceUnavailable || !strings.Contains(string(r.Body), "--master-key-file") || r.JSON["missing"] != "master-key-file" {
		t.Errorf("without a master key: %d %s", r.Status, r.Body)
	}
}

func TestAChannelThatCannotDeliverShowsAsFailing(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/channels/people", `{"type":"email","to_concerned":true}`)
	c := admintest.Decoded[client.List[client.Channel]](t, w.Must("GET", "/v1/accounts/acme/channels", "").Body).Items[0]
	if c.Status != "active" || !strings.Contains(c.Failing, "configure a mail server (--smtp-url and --mail-from)") || !c.ToConcerned {
		t.Errorf("%+v", c)
	}
}

func TestAPlacesSpentBudgetConcernsItsLeadsAndThoseWhoCanRaiseIt(t *testing.T) {
	t.Parallel()
	for place, want := range map[string]string{
		"web":    "lead search owner",
		"search": "search eng owner",
		"acme":   "owner",
		"alice":  "",
	} {
		w := admintest.NewWalk(t)
		w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
		w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"web","type":"team","parent":"search"},{"id":"ops","type":"team","parent":"search"}]}`)
		w.Must("PUT", "/v1/accounts/acme/roles/approver", `{"tier":"project","permissions":["request:approve"]}`) // it may not read budgets
		names := map[string]string{}
		for _, m := range [][3]string{
			{"lead", people.TeamLead, "web"}, {"other lead", people.TeamLead, "ops"}, {"member", people.Ordinary, "web"},
			{"search", people.ProjectAdmin, "search"}, {"zebra", people.ProjectAdmin, "zebra"}, {"eng", people.OrgAdmin, "eng"},
			{"approver", "approver", "search"}, {"auditor", people.Auditor, "acme"}, {"owner", people.Owner, "acme"},
		} {
			id := w.NewMember("acme", people.Grant{Role: m[1], Entity: m[2]})
			names[strings.TrimPrefix(id, "mem_")+"@acme.test"] = m[0]
		}
		w.Must("PUT", "/v1/accounts/acme/channels/people", `{"type":"email","to_concerned":true,"events":["budget.exhausted"]}`)
		w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"`+place+`","capability":"usd","limit":5,"cadence":"month"}]}`)
		w.Settle("all", w.Assignment(place, "usd"), 5)
		deliveries, _, err := notice.List(w.Machine, "acme", "people", "", 10)
		var told []string
		for _, d := range deliveries {
			for _, address := range d.Left {
				told = append(told, names[address])
			}
		}
		if got := strings.Join(told, " "); err != nil || got != want {
			t.Errorf("%s: %q are told, %v; want %q", place, got, err, want)
		}
	}
}
