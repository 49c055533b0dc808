package routetest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

var createOnly = map[string]string{api.HeaderIfNoneMatch: "*"}

// mustPut returns the response of a PUT that has to succeed.
func (p plane) mustPut(t *testing.T, put putter, path, body string) admintest.Reply {
	t.Helper()
	outcome := put(t, p, p.call(t, path, body))
	if outcome.Body == nil {
		t.Fatalf("PUT %s %s: %+v", path, body, outcome)
	}
	return admintest.Reply{Body: outcome.Body}
}

// resourceIn returns the sample's resource in the body of a request or a response.
func (s sample) resourceIn(t *testing.T, body []byte) object {
	resource := admintest.Decoded[object](t, body)
	if s.bulk != "" {
		return resource[s.bulk].([]any)[0].(object)
	}
	return resource
}

// changedFields returns the fields in which two results of values differ.
func changedFields(before, after map[string]string) []string {
	changed := map[string]bool{}
	for _, path := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
		if name, _, _ := strings.Cut(path, "."); before[path] != after[path] {
			changed[name] = true
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

// neverEmpty has the optional fields that no PUT empties in the sample, by operation.
var neverEmpty = map[string]string{
	// They say what the resource is, or never change.
	"put-account":      "name timezone",
	"put-entities":     "parent",
	"put-capabilities": "decimals",
	"put-default":      "subject",
	"put-trust":        "key claims",
	"put-guardrail":    "url",
	"put-entity-plan":  "entity anchor used as_of",
	"put-key":          "name entity budgets", // a DELETE removes a budget
	// The sample has their default, or another field needs them.
	"put-sink":             "encoding",
	"put-invoice-settings": "capability currency",
	"put-provider":         "stand_in_prices translate",
	"put-account-provider": "stand_in_prices translate",
}

// emptyValue returns what clears a field that stays.
func emptyValue(property object, full any) any {
	if property["x-null-clears"] == true {
		return nil
	}
	switch full := full.(type) {
	case bool:
		return !full
	case []any:
		return []any{}
	case object:
		return object{}
	}
	if property["format"] == "date-time" {
		return nil
	}
	return ""
}

func TestEveryClientClearsEachFieldAndChangesNoOther(t *testing.T) {
	t.Parallel()
	eachPutter(t, func(t *testing.T, put putter) {
		eachSample(t, func(t *testing.T, c sampleCase) {
			required, _ := c.schema["required"].([]any)
			for name, value := range c.resourceIn(t, []byte(c.full)) {
				property := c.schema["properties"].(object)[name].(object)
				isCredential := property["writeOnly"] == true && property["type"] == "string" // it goes with its address
				if isCredential || slices.Contains(required, any(name)) || slices.Contains(strings.Fields(neverEmpty[c.id]), name) {
					continue
				}
				cleared := c.resourceIn(t, []byte(c.full))
				delete(cleared, name)
				if property["x-stays-if-omitted"] == true {
					cleared[name] = emptyValue(property, value)
				}
				c.wantCleared(t, put, name, cleared)
			}
		})
	})
}

// wantCleared fails unless a write of the full sample without one field changes that field alone.
func (c sampleCase) wantCleared(t *testing.T, put putter, name string, cleared object) {
	before := values(t, c.mustPut(t, put, c.path, c.full), c.sample, c.writable)
	outcome := put(t, c.plane, c.call(t, c.path, c.body(c.plane, string(admintest.MustJSON(t, cleared)))))
	if outcome.Body == nil {
		t.Errorf("%s cannot be cleared: %s", name, outcome.Refusal)
		return
	}
	changed := changedFields(before, values(t, admintest.Reply{Body: outcome.Body}, c.sample, c.writable))
	if !slices.Equal(changed, []string{strings.Replace(name, "headers", "header_names", 1)}) {
		t.Errorf("clearing %s has changed %v", name, changed)
	}
}

func TestAPutWarnsOfEachOmittedFieldUnlessTheReferenceSaysThatItStays(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, c sampleCase) {
		warningsOf := func(body []byte) []any {
			warnings, _ := c.resourceIn(t, body)["warnings"].([]any)
			return warnings
		}
		for name := range c.resourceIn(t, []byte(c.full)) {
			first := c.Must("PUT", "/v1/"+c.path, c.full)
			rest := c.resourceIn(t, []byte(c.full))
			delete(rest, name)
			second := c.Call(c.Root, "PUT", "/v1/"+c.path, c.body(c.plane, string(admintest.MustJSON(t, rest))))
			isAnother := c.bulk != "" && second.Status == http.StatusOK && c.resourceIn(t, second.Body)["id"] != c.resourceIn(t, first.Body)["id"]
			if second.Status != http.StatusOK || isAnother {
				continue
			}
			changed := changedFields(values(t, first, c.sample, c.writable), values(t, second, c.sample, c.writable))
			isNews := func(w any) bool {
				text := w.(string)
				isOfLoss := strings.Contains(text, "left out") || strings.Contains(text, " loses ") || strings.Contains(text, " no longer ")
				return isOfLoss && !slices.Contains(warningsOf(first.Body), w)
			}
			warns := slices.ContainsFunc(warningsOf(second.Body), isNews)
			stays := c.schema["properties"].(object)[name].(object)["x-stays-if-omitted"] == true
			if stays && len(changed) > 0 {
				t.Errorf("%s is said to stay, and leaving it out has changed %v", name, changed)
			}
			if warns != (len(changed) > 0) {
				t.Errorf("leaving out %s has changed %v, with the warnings %q", name, changed, warningsOf(second.Body))
			}
		}
	})
}

// nullCleared has a case for each field that stays until null clears it. body has a %s for value.
var nullCleared = []struct{ field, path, body, value string }{
	{"preset", "providers/x", `{"kind":"openai","base_url":"https://proxy.example/v1"%s}`, `"groq"`},
	{"stand_in_prices", "providers/y", `{"kind":"openai","base_url":"https://proxy.example/v1"%s}`, `true`},
	{"carry_over", "defaults/all", `{"subject":"member","budgets":[{"capability":"usd","limit":20,"cadence":"day"%s}]}`, `{"max":5}`},
	{"carry_over", "policies/p", `{"budgets":[{"capability":"usd","limit":20,"cadence":"day"%s}]}`, `{"max":5}`},
	{"carry_over", "keys/$key", `{"budgets":[{"capability":"usd","limit":20,"cadence":"day"%s}]}`, `{"max":5}`},
	{"team_limits", "defaults/tiers", `{"subject":"member","budgets":[{"capability":"tokens","limit":1,"cadence":"day"}]%s}`,
		`[{"entity":"team-a","capability":"tokens","limit":2,"cadence":"day"}]`},
	{"customer_managed", "defaults/seats", `{"type":"user","budgets":[{"capability":"requests","limit":1,"cadence":"day"}]%s}`, `true`},
	{"exchange_rate", "invoice", `{"currency":"AUD"%s}`, `"1.52"`},
	{"accept_unpriced", "invoice", `{"due_days":7%s}`, `true`},
	{"models_except", "policies/a", `{"models":{"block":["o*"]}%s}`, `["team-a"]`},
	{"named_entities", "policies/b", `{"name":"B"%s}`, `"own"`},
	{"wait_own_keys_only", "policies/c", `{"wait_for_approval_ms":1000%s}`, `true`},
	{"allowance", "policies/d", `{"name":"D"%s}`, `{"capability":"usd","amount":1,"cadence":"month"}`},
	{"forbid_premium_tiers", "policies/e", `{"name":"E"%s}`, `true`},
	{"max_key_days", "policies/f", `{"name":"F"%s}`, `90`},
	{"share_objects", "policies/g", `{"name":"G"%s}`, `true`},
	{"observe", "entities", `{"entities":[{"id":"pilot","type":"team"%s}]}`, `false`},
	{"providers", "policies/h", `{"name":"H"%s}`, `{"block":["x"]}`},
}

func TestAFieldThatStaysDoesSoForEveryClientUntilNullClearsIt(t *testing.T) {
	t.Parallel()
	eachPutter(t, func(t *testing.T, put putter) {
		p := newPlane(t)
		for _, c := range nullCleared {
			path := p.ids.Replace("accounts/acme/" + c.path)
			has := func(member string) bool {
				return strings.Contains(string(p.mustPut(t, put, path, fmt.Sprintf(c.body, member)).Body), `"`+c.field+`":`)
			}
			set, kept, nulled := has(`,"`+c.field+`":`+c.value), has(""), has(`,"`+c.field+`":null`)
			if !set || !kept || nulled {
				t.Errorf("%s has %s: when it is set %v, left out %v, and null %v", c.path, c.field, set, kept, nulled)
			}
		}
	})
}

func TestEachFieldThatNullClearsHasACase(t *testing.T) {
	t.Parallel()
	hasCase := map[string]bool{}
	for _, c := range nullCleared {
		hasCase[c.field] = true
	}
	for name, schema := range admintest.FetchDocument(t)["components"].(object)["schemas"].(object) {
		properties, _ := schema.(object)["properties"].(object)
		for field, property := range properties {
			if property.(object)["x-null-clears"] == true && !hasCase[field] {
				t.Errorf(`add %s.%s to nullCleared, or tag it replace:"keeps" if null leaves it as it is`, name, field)
			}
		}
	}
}

func TestAnEmptyTextClearsAChoiceThatStays(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/accounts/acme/policies/p", `{"named_entities":"own"}`)
	got := admintest.Decoded[client.Policy](t, p.Must("PUT", "/v1/accounts/acme/policies/p", `{"named_entities":""}`).Body)
	if want := "Policy p changes its limit on named entities from own to none."; got.NamedEntities != "" || !slices.Contains(got.Warnings, want) {
		t.Errorf("it is %q, with the warnings %q", got.NamedEntities, got.Warnings)
	}
}

// existAlready has the samples that a new plane has made.
var existAlready = []string{"put-account", "put-key", "put-member-roles"}

func TestEveryClientCreatesEachResourceOnlyOnce(t *testing.T) {
	t.Parallel()
	eachPutter(t, func(t *testing.T, put putter) {
		eachSample(t, func(t *testing.T, c sampleCase) {
			call := c.call(t, c.path, c.full)
			call.CreateOnly = true
			if first := put(t, c.plane, call); first.Refusal != "" || first.Exists != slices.Contains(existAlready, c.id) {
				t.Fatalf("the first write: %+v", first)
			}
			index := c.Cluster.Index
			for _, body := range []string{c.full, c.one} {
				call.Body = []byte(body)
				if again := put(t, c.plane, call); !again.Exists || c.Cluster.Index != index {
					t.Errorf("%s has made %d entries: %+v", body, c.Cluster.Index-index, again)
				}
			}
		})
	})
}

// race makes one PUT that only creates through two nodes, several times at once, and fails unless exactly one succeeds.
func (p plane) race(t *testing.T, path string, bodies ...string) {
	statuses := make([]int, 6)
	var all sync.WaitGroup
	for i := range statuses {
		node := []*admintest.Plane{p.Plane, p.second}[i%2]
		all.Go(func() {
			statuses[i] = node.CallWith(p.Root, "PUT", "/v1/"+path, bodies[i%len(bodies)], createOnly).Status
		})
	}
	all.Wait()
	if slices.Sort(statuses); !slices.Equal(statuses, []int{200, 412, 412, 412, 412, 412}) {
		t.Errorf("%s: the statuses are %v", path, statuses)
	}
}

func TestOfSimultaneousCreationsExactlyOneSucceeds(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, c sampleCase) {
		if !slices.Contains(existAlready, c.id) {
			c.race(t, c.path, c.full)
		}
	})
}

func TestThePutsWithoutASampleOnlyCreateToo(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	credits := "accounts/acme/assignments/" + p.CreditBudget("bob")
	p.Must("PUT", "/v1/accounts/acme/defaults/users", `{"subject":"end_user","budgets":[{"capability":"usd","limit":1,"cadence":"day"}]}`)
	for _, c := range [][2]string{
		{"accounts/globex", `{"name":"Globex"}`},
		{credits + "/credit-grants/pack", `{"amount":100}`},
		{credits + "/credit-debits/fee", `{"amount":1,"reason":"a fee"}`},
		{"accounts/acme/entity-plans", `{"plans":[{"entity":"team-b","plan":"paid"}]}`},
		{"accounts/acme/entities/team-b/plan/total", fmt.Sprintf(`{"at":%s,"total":5}`, admintest.MustJSON(t, api.Moment(api.Now()+api.DayMS)))},
		{"prices", `{"m":{"input_cost_per_token":0.000001}}`},
		{"prices/overrides/own/m", `{"input_cost_per_token":0.000001}`},
		{"prices/discounts/OpenAI", `{"percent":"10"}`},
		{"prices/refresh", `{"url":"https://prices.example/map.json"}`},
	} {
		p.race(t, c[0], c[1])
	}
	for _, want := range []int{http.StatusOK, http.StatusPreconditionFailed} {
		admintest.WantStatus(t, "a value", p.CallWith(p.Root, "PUT", "/v1/accounts/acme/defaults/users/subjects?value=u1", "", createOnly), want)
	}
}

func TestABulkWriteThatOnlyCreatesWritesNothingIfOneItemExists(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	r := p.CallWith(p.Root, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"new","type":"team"},{"id":"team-a","type":"team"}]}`, createOnly)
	if got := admintest.Decoded[client.Problem](t, r.Body); got.Status != http.StatusPreconditionFailed || !strings.HasPrefix(got.Detail, "Nothing was saved, because entity team-a already exists") {
		t.Errorf("the response is %s", r.Body)
	}
	p.Fails(http.StatusNotFound, "GET", "/v1/accounts/acme/entities/new")
}

func TestAProjectsAdminCreatesInTheirProjectAndLearnsNothingOfOthers(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Must("PUT", "/v1/accounts/acme/roles/keeper", `{"tier":"team","permissions":["policy:write","assignment:write","alert:write","entity:write"]}`)
	token := p.Holding("keeper", "team-a")
	for path, body := range map[string]string{
		"policies/own": `{}`,
		"defaults/own": `{"type":"key","under":"team-a","budgets":[{"capability":"usd","limit":1,"cadence":"day"}]}`,
		"channels/own": `{"type":"email","to":["a@acme.test"],"entity":"team-a"}`,
		"entities":     `{"entities":[{"id":"dora","type":"user","parent":"team-a"}]}`,
		"assignments":  `{"assignments":[{"entity":"alice","capability":"requests","limit":1,"cadence":"day"}]}`,
	} {
		for _, want := range []int{http.StatusOK, http.StatusPreconditionFailed} {
			admintest.WantStatus(t, path, p.CallWith(token, "PUT", "/v1/accounts/acme/"+path, body, createOnly), want)
		}
	}
	const others = `{"assignments":[{"entity":"team-b","capability":"requests","limit":1,"cadence":"day"}]}`
	p.Must("PUT", "/v1/accounts/acme/assignments", others)
	admintest.WantStatus(t, "another team's budget", p.CallWith(token, "PUT", "/v1/accounts/acme/assignments", others, createOnly), http.StatusForbidden)
}

func TestOnlyAWholePutTakesTheConditionAndOnlyAStar(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const path = "accounts/acme/policies/careful"
	admintest.WantStatus(t, "a tag", p.CallWith(p.Root, "PUT", "/v1/"+path, `{}`, map[string]string{api.HeaderIfNoneMatch: `"7"`}), http.StatusBadRequest)
	admintest.WantStatus(t, "an edit", p.CallWith(p.Root, "POST", "/v1/edit", writeRequest(t, "PUT", path, `{"name":"N"}`, "name"), createOnly), http.StatusBadRequest)
	admintest.WantStatus(t, "a preview", p.Call(p.Root, "POST", "/v1/preview", `{"method":"PUT","path":"/v1/`+path+`","body":{},"create_only":true}`), http.StatusPreconditionFailed)
}

func TestAPutThatKeepsAFieldUndoesNoEditOfIt(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const path = "accounts/acme/policies/careful"
	for days := 1; days <= 20; days++ {
		var both sync.WaitGroup
		both.Go(func() { p.second.Call(p.Root, "PUT", "/v1/"+path, fmt.Sprintf(`{"name":"N%d"}`, days)) })
		p.Must("POST", "/v1/edit", writeRequest(t, "PUT", path, fmt.Sprintf(`{"max_key_days":%d}`, days), "max_key_days"))
		both.Wait()
		if got := admintest.Decoded[client.Policy](t, p.Must("GET", "/v1/"+path, "").Body); got.MaxKeyDays == nil || *got.MaxKeyDays != days {
			t.Fatalf("after an edit to %d days, the policy is %+v", days, got)
		}
	}
}

func TestAPutOfPricesWarnsOfThoseThatItDrops(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	const both, input = `{"input_cost_per_token":0.000001,"output_cost_per_token":0.000002}`, `{"input_cost_per_token":0.000001}`
	for _, c := range []struct{ path, first, second, want string }{
		{"/v1/prices", `{"a":` + both + `,"b":` + both + `}`, `{"a":` + both + `}`, "left out: b."},
		{"/v1/prices/overrides/own", both, input, "own loses the prices output_cost_per_token"},
	} {
		p.Must("PUT", c.path, c.first)
		if r := p.Must("PUT", c.path, c.second); !strings.Contains(string(r.Body), c.want) {
			t.Errorf("%s: %s", c.path, r.Body)
		}
	}
}
