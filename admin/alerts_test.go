package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAlertsAreListedForAnEntityWithAllBelowIt(t *testing.T) {
	p := newPlane(t)
	p.company()
	p.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"alice","capability":"usd","limit":1000,"cadence":"never","alert_thresholds":[50,80]},
		{"entity":"carol","capability":"usd","limit":1000,"cadence":"never","alert_thresholds":[50,80]}]}`)
	p.settle("e1", p.assignment("alice", "usd"), 900)
	p.settle("e2", p.assignment("carol", "usd"), 500)
	p.must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"bob"}`)
	for query, want := range map[string][]string{
		"":                           {"key.created bob", "budget.threshold_reached carol", "budget.threshold_reached alice"},
		"?entity=team-a":             {"key.created bob", "budget.threshold_reached alice"},
		"?event=budget.*":            {"budget.threshold_reached carol", "budget.threshold_reached alice"},
		"?limit=1&after=3":           {"budget.threshold_reached carol"},
		"?entity=acme&event=key.*":   {"key.created bob"},
		"?entity=team-b&event=key.*": {},
	} {
		r := p.must("GET", "/v1/accounts/acme/alerts"+query, "")
		events, entities := r.items("event"), r.items("entity")
		got := []string{}
		for i := range events {
			got = append(got, events[i]+" "+entities[i])
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	r := p.must("GET", "/v1/accounts/acme/alerts?entity=alice", "")
	first := r.json["items"].([]any)[0].(map[string]any)
	for field, want := range map[string]any{"seq": 1.0, "threshold": 80.0, "also": []any{50.0}, "limit": 1000.0, "used": 900.0, "capability": "usd"} {
		if fmt.Sprint(first[field]) != fmt.Sprint(want) {
			t.Errorf("%s is %v, want %v", field, first[field], want)
		}
	}
	if r := p.call(p.root, "GET", "/v1/accounts/acme/alerts?event=budget.lost", ""); r.status != http.StatusBadRequest || r.field() != "event" {
		t.Errorf("an unknown event: %d %s", r.status, r.body)
	}
}

func TestAChannelSaysWhichFieldIsWrong(t *testing.T) {
	p := newPlane(t)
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
		r := p.call(p.root, "PUT", "/v1/accounts/acme/channels/x", body)
		if r.status != http.StatusBadRequest || r.field() != field {
			t.Errorf("%s: %d %s, want a 400 about %s", body, r.status, r.body, field)
		}
	}
	if r := p.call(p.root, "PUT", "/v1/accounts/acme/channels/x", `{"type":"webhook","url":"https://example.com/"}`); r.status != http.StatusServiceUnavailable || !strings.Contains(string(r.body), "--master-key-file") || r.json["missing"] != "master-key-file" {
		t.Errorf("without a master key: %d %s", r.status, r.body)
	}
}

func TestAChannelThatCannotDeliverShowsAsFailing(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/channels/people", `{"type":"email","to_concerned":true}`)
	c := decoded[client.List[client.Channel]](t, w.must("GET", "/v1/accounts/acme/channels", "").body).Items[0]
	if c.Status != "active" || !strings.Contains(c.Failing, "--smtp-url") || !c.ToConcerned {
		t.Errorf("%+v", c)
	}
}
