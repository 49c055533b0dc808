package routetest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The generated test of these rows is in internal/test/producttest, where checks judge them.

const entityRows = "/v1/accounts/acme/tree?rows=entities"

// describeRows returns "id capability used/limit spendable" for each row of a page, with - for null.
func describeRows(p *admintest.Plane, query string) string {
	p.T.Helper()
	amount := func(n *int64) string {
		if n == nil {
			return "-"
		}
		return fmt.Sprint(*n)
	}
	var all []string
	for _, r := range admintest.Decoded[client.List[client.EntityRow]](p.T, p.Must("GET", entityRows+query, "").Body).Items {
		all = append(all, fmt.Sprintf("%s %s %d/%s %s", r.ID, r.Capability, r.Used, amount(r.Limit), amount(r.Spendable)))
	}
	return strings.Join(all, ", ")
}

// putUsers makes the team crew with the users u0, u1 and so on, and returns their ids.
func putUsers(p *admintest.Plane, n int) (ids []string) {
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"},{"id":"user"}]}`)
	p.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "crew", Type: "team"}}})
	for len(ids) < n {
		var users []schema.Entity
		for ; len(ids) < n && len(users) < schema.MaxBulk; ids = append(ids, users[len(users)-1].ID) {
			users = append(users, schema.Entity{ID: fmt.Sprint("u", len(ids)), Type: "user", Parent: "crew"})
		}
		p.Apply(fsm.PutEntities{Account: "acme", Items: users})
	}
	return ids
}

func TestARowHasTheBudgetsThatTheNextCallWouldMeet(t *testing.T) {
	t.Parallel()
	// Each write of a policy changes too many budgets for one entry.
	putPolicy := func(p *admintest.Plane, users []string, budget schema.Assignment) {
		policy := access.Policy{Account: "acme", ID: "seat", Budgets: []schema.Assignment{budget}}
		for i := range access.MaxSpread / schema.MaxBulk {
			ofModel := budget
			ofModel.Limit, ofModel.Models = budget.Limit-1, schema.NewModels([]string{fmt.Sprint("m", i)})
			policy.Budgets = append(policy.Budgets, ofModel)
		}
		p.Apply(access.Body(access.PutPolicy{Policy: policy, Seed: access.Seed{byte(budget.Limit)}}))
		p.Apply(access.Body(access.BindPolicy{Account: "acme", ID: "seat", Entities: users, Seed: access.Seed{byte(budget.Limit), 1}}))
	}
	putDefault := func(p *admintest.Plane, _ []string, budget schema.Assignment) {
		p.Apply(fsm.PutDefault{Default: schema.Default{Account: "acme", ID: "seat", Type: "user", Budgets: []schema.Assignment{budget}}})
	}
	for kind, put := range map[string]func(*admintest.Plane, []string, schema.Assignment){"a policy": putPolicy, "a default": putDefault} {
		p := admintest.NewPlane(t)
		users := putUsers(p, schema.MaxBulk)
		for i, cadence := range []schema.Every{schema.EveryMonth, schema.EveryMonth, schema.EveryDay} { // made, changed, replaced
			limit := int64(100 * (i + 1))
			put(p, users, schema.Assignment{
				Capability: "tokens", Limit: limit, Cadence: schema.Cadence{Every: cadence}, Enforcement: schema.Hard, Mode: schema.Cap,
			})
			p.Machine.View(func(v *fsm.View) {
				if !v.Behind("acme", schema.Spender{Entity: "u7"}) {
					t.Fatalf("after write %d of %s, the user is not behind", i, kind)
				}
			})
			want, sortBy := fmt.Sprintf("u0 tokens 0/%d %[1]d", limit), "limit"
			if cadence == schema.EveryDay {
				want, sortBy = fmt.Sprintf("u0 tokens 0/- %d", limit), "utilization"
			}
			if got := describeRows(p, "&order=desc&limit=1&sort_by="+sortBy); got != want {
				t.Errorf("after write %d of %s: %s, want %s", i, kind, got, want)
			}
			p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "u0"}}})
		}
	}
}

func TestARowHasTheLimitOfItsPeriod(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 1)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"u0","capability":"tokens","limit":70,"cadence":"day"},
		{"entity":"u0","capability":"tokens","limit":900,"cadence":"month"},
		{"entity":"u0","capability":"tokens","limit":400,"cadence":"week"},
		{"entity":"u0","capability":"tokens","limit":1,"cadence":"day","models":["o1"]},
		{"entity":"crew","capability":"tokens","limit":50,"cadence":"day","scope":["u0"]}]}`)
	for query, want := range map[string]string{
		"&subtree=crew":              "crew tokens 0/- -, u0 tokens 0/900 50",
		"&subtree=crew&scope=scoped": "crew tokens 0/50 -",
	} {
		if got := describeRows(p, query); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}

func TestASubjectsRowSaysWhatItCanSpend(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 0)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"acme","capability":"tokens","limit":50,"cadence":"day"}]}`)
	p.Must("PUT", "/v1/accounts/acme/defaults/each", `{"under":"crew","subject":"end_user","budgets":[{"capability":"tokens","limit":80,"cadence":"day"}]}`)
	p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "crew", Subject: "end_user:ada"}}, Called: true})
	if got, want := describeRows(p, "&subjects=true&search=ada"), "crew tokens 0/80 50"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestAProvidersBudgetIsARowOfTheWholeAccount(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 0)
	p.Must("PUT", "/v1/accounts/acme/assignments",
		`{"assignments":[{"entity":"acme","subject":"bursar_provider:azure-eu","capability":"tokens","limit":50,"cadence":"day"}]}`)
	for query, want := range map[string]string{
		"&subjects=true":              "acme tokens 0/50 50",
		"&subjects=true&subtree=crew": "",
		"":                            "",
	} {
		if got := describeRows(p, query+"&search=azure"); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}

func TestWhatIsReservedOrFrozenCannotBeSpent(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 1)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"crew","capability":"tokens","limit":100,"cadence":"month"}]}`)
	p.Reserved[p.Assignment("crew", "tokens").Num] = 30
	if got, want := describeRows(p, ""), "acme usd 0/- -, crew tokens 0/100 70, u0 tokens 0/- 70"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	p.Must("POST", "/v1/accounts/acme/freeze", "")
	if got, want := describeRows(p, "&search=u0"), "u0 tokens 0/- 0"; got != want {
		t.Errorf("in a frozen account: %s, want %s", got, want)
	}
}

func TestTheLevelsOfALargeTreeAreListed(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	const users = 9000 // more than are collected under one lock
	putUsers(p, users)
	p.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "u1-bot", Type: "user", Parent: "u1"}}})
	for query, want := range map[string]string{
		"&depth=1":                         "acme crew",
		"&depth=2&limit=5":                 "acme crew u0 u1 u10",
		"&subtree=crew&depth=1&limit=4":    "crew u0 u1 u10",
		"&subtree=crew&depth=2&limit=4":    "crew u0 u1 u1-bot",
		"&subtree=crew&order=desc&limit=2": "u999 u998",
	} {
		if got := strings.Join(p.Must("GET", entityRows+query, "").Items("id"), " "); got != want {
			t.Errorf("%s lists %s, want %s", query, got, want)
		}
	}
}

func TestTheRowsOfBudgetsStayApartFromThoseOfEntities(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	budgets := p.Must("GET", "/v1/accounts/acme/tree?limit=1", "")
	if strings.Contains(string(budgets.Body), "spendable") {
		t.Errorf("the row of a budget has spendable: %s", budgets.Body)
	}
	for field, query := range map[string]string{"after": fmt.Sprint("&after=", budgets.JSON["next"]), "capabilities": "&capabilities=credit"} {
		if r := p.Call(p.Root, "GET", entityRows+query, ""); r.Status != http.StatusBadRequest || r.Field() != field {
			t.Errorf("%s: %d %s", query, r.Status, r.Body)
		}
	}
}
