package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestTheRowOfAMovedEntitySaysSo(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.record(x.call(300, "u0"))
	x.move("u0", "t2")
	x.record(x.call(40, "u0"))
	if got, want := describeRows(x.Plane, "&subtree=t2&capabilities=tokens"), "t2 tokens 40/- -, u0 tokens 340/- -, u2 tokens 0/- -"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for _, r := range listed[client.EntityRow](t, x.get("tree?rows=entities")) {
		if (r.MovedAt != nil) != (r.ID == "u0") {
			t.Errorf("the row of %s has moved_at %v", r.ID, r.MovedAt)
		}
	}
	for _, k := range listed[client.Kin](t, x.get("entities/t2/children")) {
		if (k.MovedAt != nil) != (k.ID == "u0") {
			t.Errorf("the child %s has moved_at %v", k.ID, k.MovedAt)
		}
	}
}

func TestARowSaysThatItsBudgetHasBegunLate(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.record(x.call(1400, "c0", "u9")) // who does not exist yet
	x.record(x.call(300, "u0"))
	x.record(x.call(70, "t2"))
	x.Must("PUT", "/v1/accounts/acme/defaults/each", `{"type":"user","backfill":false,"budgets":[
		{"capability":"tokens","limit":1500,"cadence":"month"},{"capability":"tokens","limit":9000,"cadence":"never"}]}`)
	x.add("u9", "t0")
	x.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"t0","capability":"tokens","limit":5000,"cadence":"month","backfill":true},
		{"entity":"t2","capability":"tokens","limit":5000,"cadence":"month","backfill":false}]}`)
	describe := func(b client.Balance) string {
		if b.CountsFrom == nil || !b.CountsFrom.After(b.PeriodStart) {
			return ""
		}
		return fmt.Sprintf("%s %d; ", b.Entity, b.Used)
	}
	var rows, children string
	for _, r := range listed[client.EntityRow](t, x.get("tree?rows=entities")) {
		rows += describe(r.Balance)
	}
	if want := "t2 70; u0 300; u9 1400; "; rows != want {
		t.Errorf("the tree notes %q, want %q", rows, want)
	}
	for _, k := range listed[client.Kin](t, x.get("entities/t0/children")) {
		for _, b := range k.Budgets {
			children += describe(b)
		}
	}
	if want := strings.Repeat("u0 0; ", 2) + strings.Repeat("u9 0; ", 2); children != want {
		t.Errorf("the children note %q, want %q", children, want)
	}
}

func TestTheRowOfABudgetSaysWhatItsCallsCanSpend(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 1)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"crew","capability":"tokens","limit":50,"cadence":"day"},
		{"entity":"u0","capability":"tokens","limit":500,"cadence":"month"},
		{"entity":"u0","capability":"tokens","limit":7,"cadence":"day","models":["o1"]},
		{"entity":"u0","capability":"tokens","limit":3,"cadence":"week","enforcement":"soft"}]}`)
	var got string
	for _, r := range listed[client.EntityRow](t, p.Must("GET", "/v1/accounts/acme/tree?spendable=true&subtree=u0&sort_by=limit", "").Body) {
		got += fmt.Sprintf("%d: %d by %s; ", *r.Limit, *r.Spendable, r.LimitedBy.Entity)
	}
	if want := "3: 50 by crew; 7: 7 by u0; 500: 50 by crew; "; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestOnlyTheRowsOfEntitiesRefuseAnUnknownType(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	putUsers(p, 1)
	p.Must("GET", "/v1/accounts/acme/tree?entity_types=usr", "")
	p.Must("GET", entityRows+"&entity_types=user,"+schema.TypeKey+","+schema.TypeAccount, "")
	if r := p.Call(p.Root, "GET", entityRows+"&entity_types=usr", ""); r.Status != 400 || r.Field() != "entity_types" {
		t.Errorf("%d %s", r.Status, r.Body)
	}
}
