package admin

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAccountLifecycle(t *testing.T) {
	p := newPlane(t)
	r := p.must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	if r.json["id"] != "globex" || r.json["created_at"] == nil || r.json["frozen"] != false {
		t.Errorf("PUT: %s", r.body)
	}
	p.must("PUT", "/v1/accounts/globex", `{"name":"Globex Corp"}`)
	if r := p.must("GET", "/v1/accounts/globex", ""); r.json["name"] != "Globex Corp" {
		t.Errorf("renamed: %s", r.body)
	}
	if r := p.must("POST", "/v1/accounts/globex/freeze", ""); r.json["frozen"] != true {
		t.Errorf("freeze: %s", r.body)
	}
	if r := p.must("POST", "/v1/accounts/globex/unfreeze", "{}"); r.json["frozen"] != false {
		t.Errorf("unfreeze: %s", r.body)
	}
	if got := p.must("GET", "/v1/accounts", "").items("id"); !slices.Equal(got, []string{"acme", "globex"}) {
		t.Errorf("accounts: %v", got)
	}
	bound := p.token(fsm.RoleAuditor, "globex")
	if got := p.call(bound, "GET", "/v1/accounts", "").items("id"); !slices.Equal(got, []string{"globex"}) {
		t.Errorf("accounts for globex's auditor: %v", got)
	}
}

func TestEntitiesAreAnsweredAsStored(t *testing.T) {
	p := newPlane(t)
	p.company()
	sameJSON(t, p.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dave","type":"user","parent":"team-a","metadata":{"k":"v"}},{"id":"team-c","type":"team"}]}`),
		`{"entities":[
			{"type":"user","parent":"team-a","name":"","metadata":{"k":"v"},"archived":false},
			{"type":"team","parent":"acme","name":"","metadata":{},"archived":false}]}`)
	sameJSON(t, p.must("GET", "/v1/accounts/acme/entities/acme", ""), `{"type":"account","parent":null,"name":"Acme","metadata":{},"archived":false}`)

	if r := p.must("POST", "/v1/accounts/acme/entities/dave/move", `{"parent":"team-b"}`); r.json["parent"] != "team-b" {
		t.Errorf("move: %s", r.body)
	}
	if r := p.must("POST", "/v1/accounts/acme/entities/team-b/archive", ""); r.json["archived"] != true {
		t.Errorf("archive: %s", r.body)
	}
	if r := p.must("GET", "/v1/accounts/acme/entities/dave", ""); r.json["archived"] != true {
		t.Errorf("below an archived team: %s", r.body)
	}
	if r := p.must("POST", "/v1/accounts/acme/entities/team-b/unarchive", ""); r.json["archived"] != false {
		t.Errorf("unarchive: %s", r.body)
	}
}

func TestCatalogIsSharedAndAnsweredAsStored(t *testing.T) {
	p := newPlane(t)
	sameJSON(t, p.must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"images","unit":"image"}]}`), `{"capabilities":[{"unit":"image","decimals":0,"builtin":false}]}`)
	sameJSON(t, p.must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"},{"id":"user","name":"User","parents":["team"]}]}`),
		`{"entity_types":[{"name":"","parents":[]},{"name":"User","parents":["team"]}]}`)
	got := p.must("GET", "/v1/capabilities", "").items("id")
	for _, want := range []string{"images", "usd", "tokens", "requests", "input_tokens", "output_tokens", "cached_tokens"} {
		if !slices.Contains(got, want) {
			t.Errorf("capabilities %v lack %s", got, want)
		}
	}
}

func TestSearchFindsEntitiesKeysAndEvents(t *testing.T) {
	p := newPlane(t)
	p.company()
	p.settle("evt-alice", p.assignment("team-a", "tokens"), 500)
	for text, want := range map[string]string{"ALI": "entity alice", "%C3%A4rzte": "entity team-a", "evt-alice": "event evt-alice", "evt": ""} {
		items := p.must("GET", "/v1/accounts/acme/search?text="+text, "").json["items"].([]any)
		got := ""
		if len(items) > 0 {
			first := items[0].(map[string]any)
			got = first["kind"].(string) + " " + first["id"].(string)
		}
		if got != want {
			t.Errorf("%s finds %q, want %q", text, got, want)
		}
	}
	p.fails(http.StatusBadRequest, "GET", "/v1/accounts/acme/search?text=%20")
	p.fails(http.StatusNotFound, "GET", "/v1/accounts/nobody/search?text=a")
}

func TestARateStaysUntilItIsEnded(t *testing.T) {
	p := newPlane(t)
	for _, step := range []struct{ more, want string }{
		{`"credits","unit":"credit","from_cost":{"rate":"0.50"}`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit"`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit","from_cost":{"rate":"1,5"}`, `capabilities[0].from_cost.rate`},
		{`"credits","unit":"credit","from_cost":{"rate":"1","exceptions":[{"models":[],"rate":"2"}]}`, `from_cost.exceptions[0].models`},
		{`"tokens","unit":"token","from_cost":{"rate":"1"}`, `built-in`},
		{`"credits","unit":"credit","from_cost":{}`, `"builtin":false}`},
	} {
		if r := p.call(p.root, "PUT", "/v1/capabilities", `{"capabilities":[{"id":`+step.more+`}]}`); !strings.Contains(string(r.body), step.want) {
			t.Errorf("%s: %s, want %s", step.more, r.body, step.want)
		}
	}
}

func TestSubjectDetectionStaysAsItWasSet(t *testing.T) {
	p := newPlane(t)
	p.company()
	for _, step := range []struct {
		body string
		want any
	}{{`{"detect_subjects":false}`, false}, {`{"name":"Acme"}`, false}, {`{"detect_subjects":true}`, nil}} {
		if r := p.must("PUT", "/v1/accounts/acme", step.body); r.json["detect_subjects"] != step.want || r.json["name"] != "Acme" {
			t.Errorf("after %s: %s", step.body, r.body)
		}
	}
}
