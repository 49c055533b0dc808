package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRaisesOverTheAPI(t *testing.T) {
	p := newPlane(t)
	p.company()
	one := "/v1/accounts/acme/assignments/" + p.assignment("team-a", "tokens").ID
	until := time.Now().Add(time.Hour).UTC().Truncate(time.Second).Format(time.RFC3339)
	made := p.must("POST", one+"/raises", fmt.Sprintf(`{"amount":5000,"until":%q,"reason":"launch week"}`, until))
	id, _ := made.json["id"].(string)
	if !strings.HasPrefix(id, "rse_") || made.json["until"] != until || made.json["created_at"] == nil {
		t.Fatalf("POST: %s", made.body)
	}
	for _, path := range []string{"balances", "tree"} {
		r := p.must("GET", "/v1/accounts/acme/"+path, "")
		if !slices.Contains(r.items("limit"), "15000") || !slices.Contains(r.items("raised"), "5000") {
			t.Errorf("%s: %s", path, r.body)
		}
	}
	if r := p.must("GET", one, ""); r.json["limit"] != 10000.0 {
		t.Errorf("the assignment itself: %s", r.body)
	}
	if r := p.must("GET", one+"/raises", ""); !slices.Equal(r.items("reason"), []string{"launch week"}) {
		t.Errorf("GET: %s", r.body)
	}
	for body, field := range map[string]string{
		`{"amount":0}`:      "amount",
		`{"amount":-20000}`: "amount",
		`{"amount":1,"until":"2020-01-01T00:00:00Z"}`: "until",
		`{"amount":1,"until":"tomorrow"}`:             "until",
		`{"amount":1,"rason":"x"}`:                    "rason",
		`{"amount":1,"id":"mine","reason":"\u0007"}`:  "reason",
	} {
		if r := p.call(p.root, "POST", one+"/raises", body); r.status != 400 || r.field() != field {
			t.Errorf("%s: %d %s, want a 400 that names %s", body, r.status, r.body, field)
		}
	}
	never := "/v1/accounts/acme/assignments/" + p.assignment("team-b", "tokens").ID
	if r := p.call(p.root, "POST", never+"/raises", `{"amount":1}`); r.field() != "until" {
		t.Errorf("a budget that never resets needs an end: %d %s", r.status, r.body)
	}
	p.must("DELETE", one+"/raises/"+id, "")
	if r := p.call(p.root, "DELETE", one+"/raises/"+id, ""); r.status != http.StatusNotFound {
		t.Errorf("again: %d %s", r.status, r.body)
	}
	if r := p.must("GET", "/v1/accounts/acme/balances?entity=team-a", ""); r.items("limit")[0] != "10000" || r.items("raised")[0] != "<nil>" {
		t.Errorf("after its end: %s", r.body)
	}
	if r := p.must("GET", "/v1/audit?account=acme&action=raise.", ""); !slices.Equal(r.items("action"), []string{"raise.end", "raise.create"}) {
		t.Errorf("audit: %s", r.body)
	}
}

func TestCarryOverOverTheAPI(t *testing.T) {
	p := newPlane(t)
	p.company()
	put := `{"assignments":[{"entity":"team-a","capability":"requests","limit":10,"cadence":"month","carry_over":{"max":5,"debt":true}}]}`
	if r := p.must("PUT", "/v1/accounts/acme/assignments", put); !strings.Contains(string(r.body), `"carry_over":{"max":5,"debt":true}`) {
		t.Errorf("PUT: %s", r.body)
	}
	for _, wrong := range []string{`"cadence":"never"`, `"cadence":"month","mode":"allocated"`} {
		body := `{"assignments":[{"entity":"alice","capability":"requests","limit":1,` + wrong + `,"carry_over":{"max":5}}]}`
		if r := p.call(p.root, "PUT", "/v1/accounts/acme/assignments", body); r.status != 400 || r.field() != "assignments[0].carry_over" {
			t.Errorf("%s: %d %s", wrong, r.status, r.body)
		}
	}
}

func TestARaiseWithAnIDIsMadeOnce(t *testing.T) {
	p := newPlane(t)
	p.company()
	raises := "/v1/accounts/acme/assignments/" + p.assignment("team-a", "tokens").ID + "/raises"
	limit := func() string { return p.must("GET", "/v1/accounts/acme/balances?entity=team-a", "").items("limit")[0] }
	const body = `{"id":"ticket-7","amount":500,"reason":"launch"}`
	first := p.must("POST", raises, body)
	if again := p.must("POST", raises, body); string(again.body) != string(first.body) || first.json["id"] != "ticket-7" || limit() != "10500" {
		t.Errorf("first %s, again %s, limit %s", first.body, again.body, limit())
	}
	until := time.Now().AddDate(1, 0, 0).UTC().Format(time.RFC3339)
	for _, other := range []string{`"amount":501,"reason":"launch"`, `"amount":500`, `"amount":500,"reason":"launch","until":"` + until + `"`} {
		if r := p.call(p.root, "POST", raises, `{"id":"ticket-7",`+other+`}`); r.status != 409 {
			t.Errorf("%s: %d %s", other, r.status, r.body)
		}
	}
	p.must("DELETE", raises+"/ticket-7", "")
	if late := p.must("POST", raises, body); string(late.body) != string(first.body) || limit() != "10000" {
		t.Errorf("after its end: %s, limit %s", late.body, limit())
	}
	if r := p.call(p.root, "POST", raises, `{"id":"a/b\u0000","amount":1}`); r.field() != "id" {
		t.Errorf("a bad id: %d %s", r.status, r.body)
	}
	if p.must("POST", raises, string(p.must("POST", raises, `{"amount":1}`).body)); limit() != "10002" {
		t.Errorf("a response that is sent back makes another raise, but the limit is %s", limit())
	}
}
