package routetest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

func warnings(p client.Preview) string {
	var all []string
	for _, w := range p.Warnings {
		all = append(all, w.Code+": "+w.Detail)
	}
	return strings.Join(all, "\n")
}

func budget(entity string, limit int, more string) string {
	return fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"tokens","limit":%d,%s}]}`, entity, limit, more)
}

func TestAPreviewNamesTheConsequences(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const acme, month = "accounts/acme/", `"cadence":"month"`
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme","timezone":"Europe/Berlin"}`)
	p.Must("PUT", "/v1/prices", `{"claude-opus-5":{"input_cost_per_token":1e-6},"gpt-4o":{"input_cost_per_token":1e-6}}`)
	p.Must("PUT", "/v1/"+acme+"policies/careful", `{"models":{"block":["gpt-4o"]}}`)
	p.Must("PUT", "/v1/"+acme+"policies/careful/bindings", `{"entities":["team-a"]}`)
	p.Must("PUT", "/v1/"+acme+"policies/other", `{"default":true}`)
	p.Must("PUT", "/v1/"+acme+"defaults/all", `{"subject":"member","budgets":[{"capability":"tokens","limit":5,"cadence":{"every":"day","timezone":"Europe/Berlin"}}]}`)
	p.Must("PUT", "/v1/"+acme+"assignments", budget("carol", 0, month))
	p.Settle("e", p.Assignment("team-a", "tokens"), 400)
	for _, c := range []struct{ path, body, want string }{
		{"policies/careful", `{}`, "cleared: gpt-4o is no longer blocked for team-a."},
		{"policies/careful", `{"models":{"block":["gpt-*"]}}`, "stops_callers: gpt-* is now blocked for team-a."},
		{"policies/careful/bindings", `{"entities":["team-b"]}`, "unbound: Policy careful no longer applies to team-a.\nlifts_rule: gpt-4o is no longer blocked for team-a.\nstops_callers: gpt-4o is now blocked for team-b."},
		{"policies/new", `{"default":true}`, "unbound: Policy other no longer applies to the whole account. An account can have only one default policy. To keep both policies, apply one of them directly to acme."},
		{"policies/new", `{"models":{"block":["opus*"]}}`, `matches_nothing: No model in the price book or at a provider matches "opus*". To match it anywhere in a name, write *opus*.`},
		{"policies/new", `{"tools":{"block":["gihub/delete"]}}`, `matches_nothing: The tool "gihub/delete" does not match any MCP server. Write the server's ID, a slash and the tool's name, such as github/delete_repo.`},
		{"assignments", budget("team-a", 400, month), "stops_callers: Calls of team-a are refused at once: nothing remains of the monthly tokens budget (UTC), whose limit is 400 tokens."},
		{"assignments", budget("team-a", 401, month), ""},
		{"assignments", budget("carol", 9, month), "frees_callers: The monthly tokens budget no longer refuses the calls of carol."},
		{"assignments", budget("bob", 20000, `"cadence":{"every":"month","timezone":"UTC"}`), "other_limit_applies: The monthly tokens budget (UTC) of team-a still applies to bob, and has a lower limit of 10,000 tokens."},
		{"assignments", budget("team-b", 5, `"cadence":"hour","scope":["serch"]`), `matches_nothing: No team, customer or key has the ID "serch". Check the spelling. Otherwise, the budget will count only calls that send this exact ID.`},
		{"assignments", budget("team-b", 5, month), ""}, // it takes the account's zone
		{"assignments", budget("alice", 2000, `"cadence":"day"`), "cleared: The daily tokens budget (UTC) of alice changes its enforcement from soft to hard because it was left out. Calls are now refused at the limit."},
		{"assignments", budget("acme", 9, `"cadence":{"every":"day","timezone":"UTC"},"subject":"member:ada*"`), "second_budget: Two similar budgets apply to ada*. One is the daily tokens budget (UTC). The other is the daily tokens budget that is set by default, "},
		{"assignments", `{"assignments":[{"entity":"team-b","capability":"usd","limit":20,"cadence":"hour"}]}`, "small_amount: The limit of the hourly budget is only $0.00000002, because the API takes amounts in billionths of a dollar. For $20, send 20000000000."},
	} {
		got := warnings(p.preview(t, "PUT", acme+c.path, c.body))
		if got != c.want && (!strings.HasSuffix(c.want, " ") || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s %s:\n got %s\nwant %s", c.path, c.body, got, c.want)
		}
	}
}

func TestAPreviewFailsAsItsWriteDoes(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Must("PUT", "/v1/accounts/acme/assignments", budget("alice", 6000, `"cadence":"month","mode":"allocated"`))
	for _, c := range []struct{ token, path, body string }{
		{p.Root, "accounts/acme/assignments", budget("bob", 6000, `"cadence":"month","mode":"allocated"`)},
		{p.Root, "accounts/acme/assignments", budget("nobody", 1, `"cadence":"month"`)},
		{p.Root, "accounts/acme/policies/x", `{"colour":1}`},
		{p.Root, "accounts/nobody/policies/x", `{}`},
		{p.Token(schema.RoleAuditor, "acme"), "accounts/acme/policies/x", `{}`},
		{p.Token(schema.RoleAdmin, "acme"), "providers/x", `{"kind":"demo"}`},
	} {
		previewed, written := p.Call(c.token, "POST", "/v1/preview", writeRequest(t, "PUT", c.path, c.body)), p.Call(c.token, "PUT", "/v1/"+c.path, c.body)
		if written.Status == http.StatusOK || string(previewed.Body) != string(written.Body) {
			t.Errorf("%s %s:\npreview %s\nwrite   %s", c.path, c.body, previewed.Body, written.Body)
		}
	}
	for _, path := range []string{"cluster/nodes/n2", "me/password", "accounts/acme", "accounts/acme/../acme", "preview"} {
		admintest.WantStatus(t, path, p.Call(p.Root, "POST", "/v1/preview", writeRequest(t, "DELETE", path, "")), http.StatusBadRequest)
	}
}

func TestAPreviewShowsNothingThatItsCallerMayNotRead(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/assignments", budget("acme", 777, `"cadence":"week"`))
	write := writeRequest(t, "PUT", "accounts/acme/assignments", budget("alice", 900, `"cadence":"week","scope":["serch"]`))
	if all := w.Must("POST", "/v1/preview", write); !strings.Contains(string(all.Body), "777") || !strings.Contains(string(all.Body), "matches_nothing") {
		t.Fatalf("root sees %s", all.Body)
	}
	part := w.Call(w.Holding("project_admin", "search"), "POST", "/v1/preview", write)
	if admintest.WantStatus(t, "a project's admin", part, http.StatusOK); len(admintest.Decoded[client.Preview](t, part.Body).Warnings) > 0 {
		t.Errorf("a project's admin sees %s", part.Body)
	}
}

func TestAPreviewAssumesEarlierWrites(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	r := p.Must("POST", "/v1/preview", `{"method":"POST","path":"/v1/accounts/new/keys","body":{"name":"ci","entity":"web"},"after":[
		{"method":"PUT","path":"/v1/accounts/new","body":{"name":"New"}},
		{"method":"PUT","path":"/v1/accounts/new/entities","body":{"entities":[{"id":"web","type":"team"}]}}]}`)
	got := admintest.Decoded[client.Preview](t, r.Body).Resources
	if want := (client.WriteResult{Resource: "key", Name: "ci of web", Action: "create", Title: "key ci of web"}); len(got) != 1 || got[0] != want || strings.Contains(string(r.Body), "bk_") {
		t.Errorf("got %s", r.Body)
	}
	p.Fails(http.StatusNotFound, "GET", "/v1/accounts/new")
}

func TestPricesThatAreLostAreNamed(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Must("PUT", "/v1/prices", `{"m":{"input_cost_per_token":2e-6,"cache_read_input_token_cost":2e-7},"n":{"input_cost_per_token":1e-6}}`)
	const lost = "price_lost: m will no longer have these prices: cache_read_input_token_cost. "
	for _, c := range []struct{ method, path, body, want string }{
		{"PUT", "prices/discounts/nobody", `{"percent":"10"}`, `matches_nothing: "nobody" matches no imported or built-in price`},
		{"PUT", "prices/overrides/m", `{"input_cost_per_token":1e-6}`, lost},
		{"PATCH", "prices", `{"m":{"input_cost_per_token":1e-6}}`, lost},
		{"PUT", "prices", `{"m":{"input_cost_per_token":2e-6,"cache_read_input_token_cost":2e-7}}`, "price_lost: n will no longer have these prices: input_cost_per_token. "},
		{"PUT", "prices/overrides/m", `{"input_cost_per_token":1e-6,"cache_read_input_token_cost":1e-7}`, ""},
	} {
		got := p.preview(t, c.method, c.path, c.body)
		if text := warnings(got); !strings.HasPrefix(text, c.want) || len(got.Warnings) != min(1, len(c.want)) || len(got.Changes) == 0 {
			t.Errorf("%s %s: %d changes and %q, want %q", c.path, c.body, len(got.Changes), text, c.want)
		}
	}
}

func TestEditsAtOnceLoseNothing(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	entities := []string{"alice", "bob", "carol", "team-a", "team-b"}
	var all sync.WaitGroup
	for _, id := range entities {
		all.Go(func() {
			p.Call(p.Root, "POST", "/v1/edit", writeRequest(t, "PUT", "accounts/acme/policies/careful/bindings", `{"entities":["`+id+`"]}`, "entities"))
		})
	}
	all.Wait()
	if got := admintest.Decoded[client.Bindings](t, p.Must("GET", "/v1/accounts/acme/policies/careful/bindings", "").Body); len(got.Entities) != len(entities) {
		t.Errorf("bound to %v, want %v", got.Entities, entities)
	}
}

// The work of a preview is that of its sandbox, so a bound on the sandbox bounds its time on any machine.
func TestAPreviewInALargeAccountIsASample(t *testing.T) {
	t.Parallel()
	entities := suite.Size(5_000, 100_000)
	if testing.Short() {
		entities = 5_000
	}
	p := newPlane(t)
	for from := 0; from < entities; from += 1000 {
		put := fsm.PutEntities{Account: "acme"}
		for i := range 1000 {
			put.Items = append(put.Items, schema.Entity{ID: fmt.Sprint("t", from+i), Type: "team"})
		}
		p.Apply(put)
	}
	r := p.Must("POST", "/v1/preview", writeRequest(t, "PUT", "accounts/acme/defaults/d", `{"type":"team","budgets":[{"capability":"requests","limit":0,"cadence":"hour"}]}`))
	if got := admintest.Decoded[client.Preview](t, r.Body); !got.Sample || !strings.HasPrefix(warnings(got), "stops_callers") || len(r.Body) > 4<<10 {
		t.Errorf("got %s", r.Body)
	}
	if one := p.preview(t, "PUT", "accounts/acme/assignments", budget("t4321", 5, `"cadence":"day"`)); one.Sample || len(one.Changes) == 0 {
		t.Errorf("one budget: %+v", one)
	}
	box, err := p.Machine.Sandbox(fsm.SandboxScope{Account: "acme", Below: []string{"acme"}})
	if err != nil {
		t.Fatal(err)
	}
	defer box.Discard()
	copied := 0
	for after, more := "", true; more; more = after != "" {
		var page []schema.Entity
		if page, after, err = box.Machine.ListEntities("acme", after, ledger.MaxPage); err != nil {
			t.Fatal(err)
		}
		copied += len(page)
	}
	if copied > fsm.MaxSandboxSample {
		t.Errorf("the sandbox has %d entities, want at most %d", copied, fsm.MaxSandboxSample)
	}
}

// leaving is the context of a caller who goes away after it has been asked some times.
type leaving struct {
	context.Context
	asked, stays atomic.Int64
	left         runtime.MemStats // when it first said so
}

func (c *leaving) Err() error {
	asked := c.asked.Add(1)
	if asked == c.stays.Load()+1 {
		runtime.ReadMemStats(&c.left)
	}
	if asked > c.stays.Load() {
		return context.Canceled
	}
	return nil
}

func TestAnAbandonedPreviewStopsAndFreesItsPlace(t *testing.T) {
	p := newPlane(t) // not parallel, because it counts the process's allocations
	var teams, budgets []string
	for i := range 200 {
		teams = append(teams, fmt.Sprintf(`{"id":"t%d","type":"team","parent":"acme"}`, i))
	}
	for i := range 8 {
		budgets = append(budgets, fmt.Sprintf(`{"capability":"tokens","limit":5,"cadence":{"every":"day","count":%d}}`, i+1))
	}
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[`+strings.Join(teams, ",")+`]}`)
	write := `{"method":"PUT","path":"/v1/accounts/acme/defaults/d","body":{"type":"team","budgets":[` + strings.Join(budgets, ",") + `]}}`
	var sinceLeaving uint64
	preview := func(stays int64) (status int, asked int64, allocations uint64) {
		ctx := &leaving{Context: t.Context()}
		ctx.stays.Store(stays)
		r, w := httptest.NewRequestWithContext(ctx, "POST", p.Server.URL+"/v1/preview", strings.NewReader(write)), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+p.Root)
		r.Header.Set("Content-Type", "application/json")
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		p.Server.Config.Handler.ServeHTTP(w, r)
		runtime.ReadMemStats(&after)
		sinceLeaving = after.Mallocs - ctx.left.Mallocs
		return w.Code, ctx.asked.Load(), after.Mallocs - before.Mallocs
	}
	status, asked, whole := preview(1 << 60)
	for range 3 { // more than there are places
		if got, _, part := preview(asked / 3); got == http.StatusOK || part > whole/2 {
			t.Errorf("a preview that is left early has status %d, after %d of %d allocations", got, part, whole)
		}
	}
	for stays := int64(0); stays < asked*19/20; stays += asked / 20 {
		if got, _, _ := preview(stays); got == http.StatusOK || sinceLeaving > whole/10 {
			t.Errorf("left after %d of %d steps, a preview has status %d, and goes on for %d of %d allocations", stays, asked, got, sinceLeaving, whole)
		}
	}
	if again, _, _ := preview(1 << 60); status != http.StatusOK || again != http.StatusOK {
		t.Errorf("whole previews have status %d, and then %d", status, again)
	}
}

func TestAPreviewOfAPlanChangeUsesNames(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const acme = "/v1/accounts/acme/"
	const allowance = `"allowance":{"capability":"tokens","amount":500,"cadence":"month"}`
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	p.Must("PUT", acme+"entities", `{"entities":[{"id":"cus_1","type":"customer","name":"Globex"}]}`)
	p.Must("PUT", acme+"policies/p1", `{"name":"Starter",`+allowance+`}`)
	p.Must("PUT", acme+"policies/p2", `{"name":"Professional",`+allowance+`}`)
	p.Must("PUT", acme+"entities/cus_1/plan", `{"plan":"p1"}`)
	tomorrow := time.Now().Add(24 * time.Hour).UTC().Format(time.RFC3339)
	for _, c := range []struct{ path, body, want string }{
		{"entities/cus_1/plan", `{"plan":"p2"}`, `"from":"Starter","to":"Professional"`},
		{"entities/cus_1/plan", `{"plan":"p2"}`, "The plan Starter no longer applies to Globex."},
		{"entities/cus_1/plan", `{"plan":"p1","then":{"plan":"","at":"` + tomorrow + `"}}`, "cancels the plan on "},
		{"policies/p1", `{"name":"Starter","models":{"block":["gpt-4o"]},` + allowance + `}`, "is now blocked for Globex (cus_1)."},
	} {
		got := p.Must("POST", "/v1/preview", fmt.Sprintf(`{"method":"PUT","path":%q,"body":%s}`, acme+c.path, c.body))
		if !strings.Contains(string(got.Body), c.want) {
			t.Errorf("the preview of %s lacks %q:\n%s", c.body, c.want, got.Body)
		}
	}
}
