package files

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// traffic is what commands have sent to a cluster.
type traffic struct {
	mu       sync.Mutex
	requests map[string]int // by method and path, with # for each number
	items    int            // in bulk writes
	assumed  int            // the most bytes of earlier writes that one preview has had
}

var number = regexp.MustCompile(`key_\w+|asg_\w+|\d+`)

// sentBy runs commands through a proxy.
func (s site) sentBy(run func(s site)) *traffic {
	sent := &traffic{requests: map[string]int{}}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Nodes[0].Admin})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(text))
		body := change.Decode(text)
		path := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/v1/"), "accounts/acme/")
		sent.mu.Lock()
		sent.requests[r.Method+" "+number.ReplaceAllString(path, "#")]++
		sent.items += len(change.Objects(body[path]))
		sent.assumed = max(sent.assumed, len(change.Encode(body["after"])))
		sent.mu.Unlock()
		node.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	s.proxy = proxy.URL
	run(s)
	return sent
}

func (sent *traffic) writes() map[string]int {
	writes := map[string]int{}
	for request, n := range sent.requests {
		if !strings.HasPrefix(request, "GET ") {
			writes[request] = n
		}
	}
	return writes
}

// company returns a file in which each team has one object of each common kind.
func company(teams int) string {
	file := "entity_types: [{id: team}]\naccounts:\n- id: acme\n  name: Acme\n  timezone: Asia/Tokyo\n"
	for _, list := range [][2]string{
		{"entities", "{id: t#, type: team, name: Team #}"},
		{"budgets", "{entity: t#, metric: usd, limit: 90#, cadence: month}"},
		{"defaults", "{id: d#, type: key, under: t#, budgets: [usd=5#/day]}"},
		{"guardrails", `{id: g#, type: http, url: "http://127.0.0.1:#1"}`},
		{"policies", "{id: p#, models: {block: [o3-pro*]}, budgets: [requests=7#/hour], bind: [t#]}"},
		{"keys", "{name: ci, entity: t#, expires_at: 2099-01-01, budgets: [usd=2#/week]}"},
	} {
		file += "  " + list[0] + ":\n"
		for i := range teams {
			file += "  - " + strings.ReplaceAll(list[1], "#", fmt.Sprint(i)) + "\n"
		}
	}
	return file
}

func TestApplyReadsEachKindOnceAndSendsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	teams := suite.Size(10, 22)
	s, file := start(t), company(teams)
	sent := s.sentBy(func(s site) { contains(t, s.apply(0, file, "--dry-run"), fmt.Sprint(2+7*teams, " to create")) })
	if sent.assumed > 3000 { // the batch of budgets needs every team
		t.Errorf("a preview assumes %d bytes of earlier writes", sent.assumed)
	}
	s.apply(0, file)

	want := map[string]int{
		"GET me": 1, "GET entity-types": 1, "GET accounts/acme": 2, "GET entities": 1, "GET assignments": 1, "GET defaults": 1,
		"GET guardrails": 1, "GET policies": 1, "GET keys": 1, "GET policies/p#/bindings": teams,
	}
	sent = s.sentBy(func(s site) { contains(t, s.apply(0, file, "--dry-run"), fmt.Sprint(2+7*teams, " unchanged")) })
	if diff := cmp.Diff(want, sent.requests); diff != "" {
		t.Errorf("the dry run of an unchanged file (-want +got):\n%s", diff)
	}

	want["GET accounts/acme"] = 4 // the rehearsal reads what no list has, too
	want["GET policies/p#/bindings"] = 2 * teams
	want["PUT policies/p#/bindings"] = teams // which may have been set from below
	sent = s.sentBy(func(s site) { contains(t, s.apply(0, file), fmt.Sprint("budgets ", teams, ", policies ", teams)) })
	if diff := cmp.Diff(want, sent.requests); diff != "" {
		t.Errorf("an unchanged file (-want +got):\n%s", diff)
	}

	changed := strings.NewReplacer("Team 7}", "Seven}", "limit: 907,", "limit: 1907,", "usd=57/", "usd=58/", "requests=77/", "requests=78/",
		"usd=27/", "usd=28/", `:71"}`, `:71", credential: hush}`).Replace(file)
	sent = s.sentBy(func(s site) { s.apply(0, changed) })
	want = map[string]int{
		"PUT entities": 1, "PUT assignments": 1, "PUT defaults/d#": 1, "PUT guardrails/g#": 1, "PUT policies/p#": 1, "PUT keys/#": 1,
		"PUT policies/p#/bindings": teams,
		"POST preview":             6 + 1 + 6, // each in the rehearsal, all together, and each before its write
	}
	if diff := cmp.Diff(want, sent.writes()); diff != "" || sent.items != 2 {
		t.Errorf("six changes, with %d items in lists (-want +got):\n%s", sent.items, diff)
	}
	s.hasNoDrift(changed)
	if sent = s.sentBy(func(s site) { s.apply(0, changed) }); sent.requests["PUT guardrails/g#"] != 1 {
		t.Errorf("an entry with a secret must be written again: %v", sent.writes())
	}

	refused := strings.Replace(changed, "limit: 909, cadence: month", "limit: 909, cadence: month, low_balance: 1", 1)
	contains(t, s.apply(0, refused, "--dry-run"), "assignments[9].low_balance")
	contains(t, s.apply(1, refused), "assignments[9].low_balance")

	s.Token = change.Text(s.must(`POST /v1/tokens {"name":"reader","role":"auditor"}`)["token"])
	contains(t, s.apply(1, "accounts: [{id: acme, entities: [{id: t1, type: team, name: Team 1}]}]"), "the role auditor cannot change anything")
}

func TestAFileOfLinesSendsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	s := start(t)
	file := `{"entity_type": {"id": "user"}}` + "\n" + `{"account": {"id": "acme", "name": "Acme"}}` + "\n"
	for i := range 30 {
		file += fmt.Sprintf(`{"entity": {"id": "u%d", "type": "user"}}`+"\n", i)
		file += fmt.Sprintf(`{"budget": {"entity": "u%d", "metric": "usd", "limit": 10%[1]d, "cadence": "day"}}`+"\n", i)
	}
	s.apply(0, file, "--lines")
	changed := strings.Replace(file, `"limit": 107`, `"limit": 1`, 1)
	sent := s.sentBy(func(s site) { contains(t, s.apply(0, changed, "--lines"), "entities 30, budgets 30") })
	if sent.requests["PUT entities"] != 0 || sent.requests["PUT assignments"] != 1 || sent.items != 1 {
		t.Errorf("%d items in %v; want one budget", sent.items, sent.writes())
	}
	s.apply(0, changed, "--lines", "--dry-run", "--exit-code")
	contains(t, s.apply(1, strings.Replace(file, `"limit": 109`, `"limit": 109, "low_balance": 1`, 1), "--lines"), "line 22:")
}

func TestAnEntryThatIsListedTwiceEndsAsTheLastSays(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = "accounts: [{id: acme, name: Acme, policies: [%s], defaults: [%s], keys: [%s]}]"
	const policy, byDefault, key = "{id: p, concurrent: 1}", "{id: d, subject: member, budgets: [usd=1/day]}", "{name: k, entity: acme, budgets: [usd=1/day]}"
	twice := func(entry string) string { return strings.Replace(entry, "1", "2", 1) + ", " + entry }
	once := fmt.Sprintf(file, policy, byDefault, key)
	s.apply(0, once)
	s.apply(0, fmt.Sprintf(file, twice(policy), twice(byDefault), twice(key)))
	s.hasNoDrift(once)
}

func TestADryRunWarnsOfNewRulesThatMeetWithoutNamingEachOther(t *testing.T) {
	t.Parallel()
	s := start(t)
	const team, all = "{id: more, subject: member, under: web, budgets: [usd=50/day]}", "{id: all, subject: member, under: shop, budgets: [usd=5/day]}"
	const allow, block = "{id: allow, models: {allow: [gpt-4o]}, bind: [web]}", "{id: block, models: {block: [gpt-4o]}, bind: [shop]}"
	const file = `
entity_types: [{id: project}, {id: team}]
accounts:
- {id: acme, name: Acme, entities: [{id: shop, type: project}, {id: web, type: team, parent: shop}], defaults: [%s, %s], policies: [%s, %s]}
`
	for _, text := range []string{fmt.Sprintf(file, team, all, allow, block), fmt.Sprintf(file, all, team, block, allow)} {
		contains(t, s.apply(0, text, "--dry-run"), "default budget all also applies", "Policy allow allows gpt-4o for")
	}
}

func TestAnExportAsksForACustomerOnlyWhatNoListHas(t *testing.T) {
	t.Parallel()
	const customers = 21
	s := start(t)
	var entities, plans []string
	for i := range customers {
		entities = append(entities, fmt.Sprintf("{id: c%d, type: customer}", i))
		plans = append(plans, fmt.Sprintf(`{"entity":"c%d","plan":"pro"}`, i))
	}
	s.apply(0, `
entity_types: [{id: customer}]
metrics: [{id: credits, unit: credit}]
accounts: [{id: acme, name: Acme, policies: [{id: pro, allowance: credits=100/month}], entities: [`+strings.Join(entities, ",")+"]}]")
	s.must(`PUT /entity-plans {"plans":[` + strings.Join(plans, ",") + "]}")
	budget := change.Text(change.Objects(s.must("GET /assignments?entity=c7")["items"])[0]["id"])
	s.must("PUT /assignments/" + budget + `/credit-debits/fee {"amount":3}`)

	var said string
	sent := s.sentBy(func(s site) { said, _, _ = s.run("account", "export", "acme", t.TempDir(), "-o", "json") })
	contains(t, said, "records/credit-grants.ndjson", "records/credit-debits.ndjson", "records/plans.ndjson", "records/period-totals.ndjson")
	ofEach := map[string]int{}
	for request, n := range sent.requests {
		if n >= customers {
			ofEach[request] = n
		}
	}
	want := map[string]int{"GET assignments/#/credit-grants": customers, "GET entities/c#/plan": customers, "GET entities/c#/plan/totals": customers}
	if diff := cmp.Diff(want, ofEach); diff != "" {
		t.Errorf("requests for each customer (-want +got):\n%s", diff)
	}
}

func TestAPartOfAnExportPrunesNothing(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(0, company(2))
	const part = "part: true\naccounts: [{id: acme, keys: [{name: other, entity: t1}]}]"
	contains(t, s.apply(2, part, "--prune", "--yes"), "other parts")
	if said := s.apply(0, part); strings.Contains(said, "not in the file") {
		t.Errorf("the other parts have the rest:\n%s", said)
	}
}
