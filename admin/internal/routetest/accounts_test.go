package routetest

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAccountLifecycle(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	r := p.Must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	if r.JSON["id"] != "globex" || r.JSON["created_at"] == nil || r.JSON["frozen"] != false {
		t.Errorf("PUT: %s", r.Body)
	}
	p.Must("PUT", "/v1/accounts/globex", `{"name":"Globex Corp"}`)
	if r := p.Must("GET", "/v1/accounts/globex", ""); r.JSON["name"] != "Globex Corp" {
		t.Errorf("renamed: %s", r.Body)
	}
	if r := p.Must("POST", "/v1/accounts/globex/freeze", ""); r.JSON["frozen"] != true {
		t.Errorf("freeze: %s", r.Body)
	}
	if r := p.Must("POST", "/v1/accounts/globex/unfreeze", "{}"); r.JSON["frozen"] != false {
		t.Errorf("unfreeze: %s", r.Body)
	}
	if got := p.Must("GET", "/v1/accounts", "").Items("id"); !slices.Equal(got, []string{"acme", "globex"}) {
		t.Errorf("accounts: %v", got)
	}
	bound := p.Token(schema.RoleAuditor, "globex")
	if got := p.Call(bound, "GET", "/v1/accounts", "").Items("id"); !slices.Equal(got, []string{"globex"}) {
		t.Errorf("accounts for globex's auditor: %v", got)
	}
}

func TestEntitiesAreAnsweredAsStored(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	admintest.SameJSON(t, p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dave","type":"user","parent":"team-a","metadata":{"k":"v"}},{"id":"team-c","type":"team"}]}`),
		`{"entities":[
			{"type":"user","parent":"team-a","name":"","metadata":{"k":"v"},"archived":false},
			{"type":"team","parent":"acme","name":"","metadata":{},"archived":false}]}`)
	admintest.SameJSON(t, p.Must("GET", "/v1/accounts/acme/entities/acme", ""), `{"type":"account","parent":null,"name":"Acme","metadata":{},"archived":false}`)

	if r := p.Must("POST", "/v1/accounts/acme/entities/dave/move", `{"parent":"team-b"}`); r.JSON["parent"] != "team-b" {
		t.Errorf("move: %s", r.Body)
	}
	if r := p.Must("POST", "/v1/accounts/acme/entities/team-b/archive", ""); r.JSON["archived"] != true {
		t.Errorf("archive: %s", r.Body)
	}
	if r := p.Must("GET", "/v1/accounts/acme/entities/dave", ""); r.JSON["archived"] != true {
		t.Errorf("below an archived team: %s", r.Body)
	}
	if r := p.Must("POST", "/v1/accounts/acme/entities/team-b/unarchive", ""); r.JSON["archived"] != false {
		t.Errorf("unarchive: %s", r.Body)
	}
}

func TestCatalogIsSharedAndAnsweredAsStored(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	admintest.SameJSON(t, p.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"images","unit":"image"}]}`), `{"capabilities":[{"unit":"image","decimals":0,"builtin":false}]}`)
	admintest.SameJSON(t, p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"},{"id":"user","name":"User","parents":["team"]}]}`),
		`{"entity_types":[{"name":"","parents":[]},{"name":"User","parents":["team"]}]}`)
	got := p.Must("GET", "/v1/capabilities", "").Items("id")
	for _, want := range []string{"images", "usd", "tokens", "requests", "input_tokens", "output_tokens", "cached_tokens"} {
		if !slices.Contains(got, want) {
			t.Errorf("capabilities %v lack %s", got, want)
		}
	}
}

func TestSearchFindsEntitiesKeysAndEvents(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Settle("evt-alice", p.Assignment("team-a", "tokens"), 500)
	for text, want := range map[string]string{"ALI": "entity alice", "%C3%A4rzte": "entity team-a", "evt-alice": "event evt-alice", "evt": ""} {
		items := p.Must("GET", "/v1/accounts/acme/search?text="+text, "").JSON["items"].([]any)
		got := ""
		if len(items) > 0 {
			first := items[0].(map[string]any)
			got = first["kind"].(string) + " " + first["id"].(string)
		}
		if got != want {
			t.Errorf("%s finds %q, want %q", text, got, want)
		}
	}
	p.Fails(http.StatusBadRequest, "GET", "/v1/accounts/acme/search?text=%20")
	p.Fails(http.StatusNotFound, "GET", "/v1/accounts/nobody/search?text=a")
}

func TestARateStaysUntilItIsEnded(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, step := range []struct{ more, want string }{
		{`"credits","unit":"credit","from_cost":{"rate":"0.50"}`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit"`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit","from_cost":{"rate":"1,5"}`, `capabilities[0].from_cost.rate`},
		{`"credits","unit":"credit","from_cost":{"rate":"1","exceptions":[{"models":[],"rate":"2"}]}`, `from_cost.exceptions[0].models`},
		{`"tokens","unit":"token","from_cost":{"rate":"1"}`, `is built in, so it cannot be derived from cost`},
		{`"images","unit":"image"`, `"images"`},
		{`"credits","unit":"credit","feature_rates":{"images":"2.50"}`, `"feature_rates":{"images":"2.5"}`},
		{`"credits","unit":"credit"`, `"feature_rates":{"images":"2.5"}`},
		{`"credits","unit":"credit","feature_rates":{"images":"-1"}`, `capabilities[0].feature_rates`},
		{`"credits","unit":"credit","feature_rates":{"slides":"1"}`, `There is no metric \"slides\"`},
		{`"credits","unit":"credit","feature_rates":{"tokens":"1"}`, `cannot set a feature rate for \"tokens\", because it is a built-in metric`},
		{`"credits","unit":"credit","feature_rates":{"credits":"1"}`, `is itself calculated from cost or from other features`},
		{`"images","unit":"image","from_cost":{"rate":"1"}`, `is itself calculated from cost or from other features`},
		{`"tokens","unit":"token","feature_rates":{"images":"1"}`, `is built in, so it cannot have feature rates`},
		{`"credits","unit":"credit","feature_rates":{}`, `"from_cost":{"rate":"0.5"},"warnings":["The price of images`},
		{`"credits","unit":"credit","from_cost":{}`, `"builtin":false,"warnings":["Capability credits changes its derivation from cost rate per dollar from 0.5 to none."]}`},
	} {
		if r := p.Call(p.Root, "PUT", "/v1/capabilities", `{"capabilities":[{"id":`+step.more+`}]}`); !strings.Contains(string(r.Body), step.want) {
			t.Errorf("%s: %s, want %s", step.more, r.Body, step.want)
		}
	}
}

func TestSubjectDetectionStaysAsItWasSet(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for _, step := range []struct {
		body string
		want any
	}{{`{"detect_subjects":false}`, false}, {`{"name":"Acme"}`, false}, {`{"detect_subjects":true}`, nil}} {
		if r := p.Must("PUT", "/v1/accounts/acme", step.body); r.JSON["detect_subjects"] != step.want || r.JSON["name"] != "Acme" {
			t.Errorf("after %s: %s", step.body, r.Body)
		}
	}
}

func TestAnAccountsHelpStaysUntilItIsCleared(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const path, link = "/v1/accounts/acme", "https://wiki.example/ai"
	for _, step := range []struct {
		body       string
		text, link any
	}{
		{`{"help_text":"Frag <uns>.","help_url":"` + link + `"}`, "Frag <uns>.", link},
		{`{"name":"Acme","detect_subjects":false}`, "Frag <uns>.", link},
		{`{"help_text":""}`, nil, link},
		{`{"help_url":""}`, nil, nil},
	} {
		if r := p.Must("PUT", path, step.body); r.JSON["help_text"] != step.text || r.JSON["help_url"] != step.link {
			t.Errorf("after %s: %s", step.body, r.Body)
		}
	}
	for field, values := range map[string][]string{
		"help_text": {`a\nb`, `\u001b[2J`, `\u202eabc`, strings.Repeat("x", 201)},
		"help_url":  {"javascript:alert(1)", "wiki.example", "https://", "https://a:b@wiki.example", link + " x", link + strings.Repeat("x", 300)},
	} {
		for _, value := range values {
			if r := p.Call(p.Root, "PUT", path, `{"`+field+`":"`+value+`"}`); r.Status != 400 || !strings.Contains(string(r.Body), field) {
				t.Errorf("%s %s: %d %s", field, value, r.Status, r.Body)
			}
		}
	}
}

func TestATakenIDAdvisesAMoveOnlyWithinItsCustomer(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	const path = "/v1/accounts/acme/entities"
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"team"},{"id":"user"}]}`)
	p.Must("PUT", path, `{"entities":[{"id":"one","type":"customer"},{"id":"two","type":"customer"},{"id":"ops","type":"team"},
		{"id":"rnd","type":"team","parent":"one"},{"id":"eng","type":"team","parent":"one"}]}`)
	for entities, advice := range map[string]string{
		`{"id":"rnd","type":"team","parent":"two"}`:                                       "two-rnd",
		`{"id":"rnd","type":"user","parent":"two"}`:                                       "two-rnd",
		`{"id":"ops","type":"team","parent":"two"}`:                                       "two-ops",
		`{"id":"rnd","type":"team","parent":"new"},{"id":"new","type":"customer"}`:        "new-rnd",
		`{"id":"rnd","type":"team","parent":"x"},{"id":"x","type":"team","parent":"two"}`: "two-rnd",
		`{"id":"rnd","type":"team","parent":"eng"}`:                                       "move it there",
		`{"id":"rnd","type":"team","parent":"x"},{"id":"x","type":"team","parent":"one"}`: "move it there",
		`{"id":"one","type":"customer","parent":"ops"}`:                                   "move it there",
	} {
		r := p.Call(p.Root, "PUT", path, `{"entities":[`+entities+`]}`)
		text := string(r.Body)
		if r.Status != 409 || !strings.Contains(text, advice) || strings.Contains(strings.ToLower(text), "move") != (advice == "move it there") {
			t.Errorf("%s: %d %s, want the advice %s", entities, r.Status, text, advice)
		}
	}
}
