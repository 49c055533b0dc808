package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAPolicyIsAnsweredAsStoredAndCanBeSentBack(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const path = "/v1/accounts/acme/policies/strict"
	r := p.Must("PUT", path, `{"name":"Strict","mode":"enforce","models":{"allow":["openai/*"],"block":["gpt-4o"]},"ips":{"allow":["10.0.0.0/8"]},
		"members":{"allow":[],"deny":[]},"rate_limits":[{"capability":"requests","limit":60,"every":"minute"}],"concurrent":8,
		"budgets":[{"capability":"usd","limit":5000000000,"cadence":"month","enforcement":"hard"}],"default":false}`)
	want := `{"name":"Strict","mode":"enforce","models":{"allow":["openai/*"],"block":["gpt-4o"]},"ips":{"allow":["10.0.0.0/8"],"block":[]},"members":{"allow":[],"deny":[]},
		"rate_limits":[{"capability":"requests","limit":60,"every":"minute","burst":60}],"concurrent":8,
		"budgets":[{"capability":"usd","limit":5000000000,"cadence":{"every":"month","timezone":"UTC"},"enforcement":"hard","alert_thresholds":[]}],"default":false}`
	admintest.SameJSON(t, r, want)
	admintest.SameJSON(t, p.Must("PUT", path, string(p.Must("GET", path, "").Body)), want)

	admintest.SameJSON(t, p.Must("PUT", path+"/bindings", `{"entities":["team-a","alice"]}`), `{"keys":[],"entities":["alice","team-a"]}`)
	if got := p.Must("GET", "/v1/accounts/acme/assignments?entity=alice&capability=usd", "").Items("policy"); len(got) != 1 || got[0] != "strict" {
		t.Errorf("its budget: %v", got)
	}
	p.Must("DELETE", path, "")
	if got := p.Must("GET", "/v1/accounts/acme/assignments?entity=alice&capability=usd", "").Items("policy"); len(got) != 0 {
		t.Errorf("its budget after it was deleted: %v", got)
	}
}

func TestEffectiveNamesEveryContributorAndTheTightest(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/policies/a", `{"models":{"block":["gpt-4o"]},"rate_limits":[{"capability":"requests","limit":60,"every":"minute"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/b", `{"rate_limits":[{"capability":"requests","limit":30,"every":"minute"},{"capability":"requests","limit":90,"every":"hour"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/c", `{"default":true,"mode":"observe","rate_limits":[{"capability":"requests","limit":1,"every":"minute"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/a/bindings", `{"entities":["alice"]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/b/bindings", `{"entities":["team-a"]}`)
	key := p.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"alice"}`).JSON["id"].(string)
	r := p.Must("GET", "/v1/accounts/acme/policies/effective?key="+key, "")
	limit := func(n, every string) string {
		return `{"capability":"requests","limit":` + n + `,"every":"` + every + `","burst":` + n + `}`
	}
	admintest.SameJSON(t, r, `{"models":[{"policy":"a","bound_to":"alice","value":{"allow":[],"block":["gpt-4o"]},"decides":true}],"ips":[],"members":[],"concurrent":[],"budgets":[],
		"warnings":[],
		"rate_limits":[{"policy":"a","bound_to":"alice","value":`+limit("60", "minute")+`,"decides":false},{"policy":"b","bound_to":"team-a","value":`+limit("30", "minute")+`,"decides":true},
		{"policy":"b","bound_to":"team-a","value":`+limit("90", "hour")+`,"decides":true},{"policy":"c","bound_to":"acme","value":`+limit("1", "minute")+`,"decides":false}]}`)
	for _, query := range []string{"", "?key=" + key + "&entity=alice"} {
		if r := p.Call(p.Root, "GET", "/v1/accounts/acme/policies/effective"+query, ""); r.Status != 400 {
			t.Errorf("%q: %d", query, r.Status)
		}
	}
}

func TestAPolicyThatIsMetTwiceWarnsOnce(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/policies/shut", `{"models":{"allow":["gpt-4o"],"block":["gpt-4o"]}}`)
	p.Must("PUT", "/v1/accounts/acme/policies/shut/bindings", `{"entities":["alice","team-a"]}`)
	r := p.Must("GET", "/v1/accounts/acme/policies/effective?entity=alice", "")
	if warnings := r.JSON["warnings"].([]any); len(warnings) != 1 || !strings.HasPrefix(warnings[0].(string), `Policy "shut": `) {
		t.Errorf("%v", warnings)
	}
}

func TestWrongPoliciesAreRefusedByField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, tc := range []struct{ body, field string }{
		{`{"models":{"allow":["a"," b"]}}`, "models.allow[1]"},
		{`{"models":{"block":["` + strings.Repeat("*x\",\"", 65) + `z"]}}`, "models.block"},
		{`{"ips":{"allow":["10.0.0.0/33"]}}`, "ips.allow[0]"},
		{`{"ips":{"allow":["10.0.0.0/8"],"block":["example.com"]}}`, "ips.block[0]"},
		{`{"mode":"maybe"}`, "mode"},
		{`{"concurrent":0}`, "concurrent"},
		{`{"rate_limits":[{"capability":"requests","limit":1,"every":"month"}]}`, "rate_limits[0].every"},
		{`{"budgets":[{"capability":"smiles","limit":1,"cadence":"month"}]}`, "budgets[0].capability"},
	} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/policies/p", tc.body); r.Status != 400 || r.Field() != tc.field {
			t.Errorf("%.60s: %d %s, want 400 on %s", tc.body, r.Status, r.Body, tc.field)
		}
	}
	if r := p.Must("PUT", "/v1/accounts/acme/policies/p", `{"models":{"block":["*"]}}`); !strings.Contains(string(r.Body), "Every allowed model is also blocked") {
		t.Errorf("nobody passes, and nobody is told: %s", r.Body)
	}
}

func TestRefusalsShowWhyAndWhere(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Refusals = []enforcer.NodeRefusal{
		{Node: 2, At: 1795341600000, Code: enforcer.CodeModelBlocked, Key: "key_1", Entities: []string{"alice"}, Model: "m",
			Requested: []schema.Quantity{{Capability: "tokens", Amount: 7}}, Policy: "strict", BoundTo: "team-a", Detail: "because"},
		{
			Node: 1, Code: enforcer.CodeBudgetExhausted, DeniedBy: &enforcer.Denied{
				Assignment: p.Assignment("team-a", "tokens"), EntityType: "team", Limit: 5, Used: 4, Requested: 2, ResetsAt: schema.Forever,
			},
		},
	}
	r := p.Must("GET", "/v1/accounts/acme/refusals", "")
	first := r.JSON["items"].([]any)[0].(map[string]any)
	if first["node"] != "n2" || first["policy"] != "strict" || first["at"] != "2026-11-22T10:00:00Z" || first["requested"].(map[string]any)["tokens"] != 7.0 {
		t.Errorf("%v", first)
	}
	second := r.JSON["items"].([]any)[1].(map[string]any)["denied_by"].(map[string]any)
	if second["entity"] != "team-a" || second["requested"] != 2.0 || !strings.HasPrefix(second["assignment"].(string), "asg_") || second["resets_at"] != nil {
		t.Errorf("%v", second)
	}
	if got := p.Must("GET", "/v1/accounts/acme/refusals?limit=1", "").Items("code"); len(got) != 1 {
		t.Errorf("%v", got)
	}
}

func TestAPolicyThatIsBoundNowhereBelongsWhereItWasMade(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	search, zebra := w.Holding(people.ProjectAdmin, "search"), w.Holding(people.ProjectAdmin, "zebra")
	key := "keys/" + w.Must("POST", "/v1/accounts/acme/keys", `{"name":"x","entity":"search"}`).JSON["id"].(string)
	for i, c := range []struct {
		who, method, path, body string
		want                    int
	}{
		{zebra, "PUT", "policies/draft", `{"concurrent":1}`, 200},
		{w.Root, "PUT", "policies/draft", `{"concurrent":2}`, 200},
		{search, "GET", "policies/draft", "", 403},
		{search, "PUT", "policies/draft", `{}`, 403},
		{search, "PUT", "policies/draft/bindings", `{"entities":["search"]}`, 403},
		{search, "POST", "keys", `{"name":"x","entity":"search","policies":["draft"]}`, 403},
		{search, "PUT", key, `{"policies":["draft"]}`, 403},
		{search, "DELETE", "policies/draft", "", 403},
		{zebra, "DELETE", "policies/draft", "", 204},

		// Every project may use a policy of the account. None makes it its own that way.
		{w.Root, "PUT", "policies/common", `{"concurrent":1}`, 200},
		{search, "PUT", "policies/common", `{}`, 403},
		{search, "PUT", "policies/common/bindings", `{"entities":["search"]}`, 200},
		{search, "POST", "keys", `{"name":"x","entity":"search","policies":["common"]}`, 200},
		{search, "PUT", key, `{"policies":["common"]}`, 200},
		{search, "PUT", "policies/common", `{}`, 403},
		{zebra, "GET", "policies/common", "", 200},

		{zebra, "PUT", "policies/zebra-policy", `{}`, 403}, // the account has made and bound it, although to his project alone

		// Unpriced calls pass the budgets above, so only the account allows them.
		{search, "PUT", "policies/lax", `{"allow_unpriced":true}`, 403},
		{search, "PUT", "policies/lax", `{"named_entities":"any"}`, 403},
		{search, "PUT", "policies/lax", `{"share_objects":true}`, 403},
		{w.Root, "PUT", "policies/names", `{"named_entities":"any"}`, 200},
		{w.Root, "PUT", "policies/objects", `{"share_objects":true}`, 200},
		{search, "PUT", "policies/names/bindings", `{"entities":["search"]}`, 403},
		{search, "PUT", "policies/objects/bindings", `{"entities":["search"]}`, 403},
		{search, "PUT", "policies/strict", `{"refuse_unpriced_tools":true}`, 200},
		{w.Root, "PUT", "policies/lax", `{"allow_unpriced":true}`, 200},
		{search, "PUT", "policies/lax/bindings", `{"entities":["search"]}`, 403},
		{search, "PUT", key, `{"policies":["lax"]}`, 403},
		{w.Root, "PUT", "policies/lax/bindings", `{"entities":["search"]}`, 200},
	} {
		admintest.WantStatus(t, fmt.Sprint(i, " ", c.method, " ", c.path), w.Call(c.who, c.method, "/v1/accounts/acme/"+c.path, c.body), c.want)
	}
}

func TestListsSayWhatTheCallerMayNotChange(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	admin := w.Ada(people.ProjectAdmin, "search")
	w.Must("PUT", "/v1/accounts/acme/policies/all", `{"default":true}`)
	w.Call(admin, "PUT", "/v1/accounts/acme/policies/own", `{}`)
	w.Must("POST", "/v1/accounts/acme/members", `{"email":"one@acme.test","roles":[{"role":"member","entity":"search"}]}`)
	w.Must("POST", "/v1/accounts/acme/members", `{"email":"two@acme.test","roles":[{"role":"member","entity":"search"},{"role":"project_admin","entity":"zebra"}]}`)
	var policies client.List[client.Policy]
	var members client.List[client.Member]
	admintest.Decode(t, w.Call(admin, "GET", "/v1/accounts/acme/policies", ""), &policies)
	admintest.Decode(t, w.Call(admin, "GET", "/v1/accounts/acme/members", ""), &members)
	got := map[string]bool{}
	for _, p := range policies.Items {
		got[p.ID] = p.ReadOnly
	}
	for _, m := range members.Items {
		got[m.Email] = m.ReadOnly
	}
	if diff := cmp.Diff(map[string]bool{"all": true, "own": false, "ada@acme.test": false, "one@acme.test": false, "two@acme.test": true}, got); diff != "" {
		t.Errorf("read_only (-want +got)\n%s", diff)
	}
}

func TestBindingsThatTheCallerCannotReadStay(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const path = "/v1/accounts/acme/policies/common/bindings"
	w.Must("PUT", "/v1/accounts/acme/policies/common", `{}`)
	w.Must("PUT", path, fmt.Sprintf(`{"entities":["eng"],"keys":[%q]}`, w.Victims["keys"]))
	admin := w.Holding(people.ProjectAdmin, "search")
	admintest.SameJSON(t, w.Call(admin, "PUT", path, `{"entities":["alice"]}`), `{"keys":[],"entities":["alice"]}`)
	admintest.SameJSON(t, w.Call(admin, "PUT", path, `{"entities":["search"]}`),
		`{"keys":[],"entities":["search"],"warnings":["Policy common loses alice from its entities."]}`)
	admintest.SameJSON(t, w.Must("GET", path, ""), fmt.Sprintf(`{"keys":[%q],"entities":["eng","search"]}`, w.Victims["keys"]))
}

func TestWrongFallbacksAreRefusedByTheirField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for list, field := range map[string]string{
		`{"from":"","to":"b"}`:                        "fallbacks[0].from",
		`{"from":"a","to":"b*"}`:                      "fallbacks[0].to",
		`{"from":"a","to":"b\n"}`:                     "fallbacks[0].to",
		`{"from":"a","to":"A"}`:                       "fallbacks[0].to",
		`{"from":"a","to":"b"},{"from":"A","to":"c"}`: "fallbacks[1].from",
		strings.Repeat(`{"from":"a","to":"b"},`, 16) + `{"from":"a","to":"b"}`: "fallbacks",
	} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/policies/p", `{"fallbacks":[`+list+`]}`); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s", list, r.Status, r.Body)
		}
	}
}

func TestARefusalShowsNoBudgetOfAnotherProjectThatACallHasNamed(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"x","entity":"search"}`).JSON["id"].(string)
	w.Refusals = nil
	for _, holder := range []string{"search", "eng", "zebra"} {
		by := &enforcer.Denied{Assignment: w.Assignment("zebra", "tokens"), Limit: 321, ResetsAt: schema.Forever}
		by.Assignment.Entity = holder
		x := enforcer.Refusal{Code: enforcer.CodeBudgetExhausted, Key: key, Entities: []string{"zebra"}, DeniedBy: by}
		w.Refusals = append(w.Refusals, enforcer.NodeRefusal{Node: 1, Refusal: x})
	}
	for _, c := range []struct {
		token string
		want  int
	}{{w.Root, 3}, {w.Holding(people.ProjectAdmin, "search"), 2}} {
		r := w.Call(c.token, "GET", "/v1/accounts/acme/refusals", "")
		if got := strings.Count(string(r.Body), `"limit":321`); got != c.want || len(r.Items("code")) != 3 {
			t.Errorf("%d budgets are shown, want %d: %s", got, c.want, r.Body)
		}
	}
}
