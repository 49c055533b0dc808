package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// kin writes entities as "id/depth/children/budgets".
func kin(items []Kin) string {
	var out []string
	for _, k := range items {
		out = append(out, fmt.Sprintf("%s/%d/%d/%d", k.Entity.ID, k.Depth, k.Children, len(k.Rows)))
	}
	return strings.Join(out, " ")
}

func TestChildrenAreListedWithAndWithoutBudgets(t *testing.T) {
	d := newAcme(t)
	d.must(put(ok2("bob", "user", "a"), ok2("carl", "user", "a"), ok2("dan", "user", "a")))
	d.must(assign("bob", "tokens", 10))
	d.must(assign("bob", "requests", 10))
	d.must(archive("carl"))
	items, next := d.m.Children("acme", "a", "", 0, d.now)
	if got := kin(items); got != "alice/5/0/0" || next != "alice" {
		t.Errorf("a page of one: %s, next %q", got, next)
	}
	items, next = d.m.Children("acme", "a", next, 100, d.now)
	if got := kin(items); got != "bob/5/0/2 carl/5/0/0 dan/5/0/0" || next != "" {
		t.Errorf("the rest: %s, next %q", got, next)
	}
	if items, next := d.m.Children("acme", "nobody", "", 10, d.now); items != nil || next != "" {
		t.Errorf("children of an entity that is not there: %s, %q", kin(items), next)
	}
	d.m.View(func(v *View) {
		if got, want := kin(v.Chain("acme", "bob", d.now)), "acme/1/1/0 o/2/1/0 p/3/2/0 a/4/4/0 bob/5/0/2"; got != want {
			t.Errorf("chain of bob: %s, want %s", got, want)
		}
		if got := v.Chain("acme", "nobody", d.now); got != nil {
			t.Errorf("chain of an entity that is not there: %s", kin(got))
		}
	})
}

// More children than are read under one lock come whole and in order.
func TestManyChildrenComeInPages(t *testing.T) {
	const crowd = 2*rowsPerLock + 7
	d := newAcme(t)
	d.crowd(crowd)
	var ids []string
	for after := ""; ; {
		items, next := d.m.Children("acme", "a", after, 600, d.now)
		for _, k := range items {
			ids = append(ids, k.Entity.ID)
		}
		if after = next; next == "" {
			break
		}
	}
	if len(ids) != crowd+1 || !slices.IsSorted(ids) { // alice, too
		t.Errorf("%d children, sorted %t; want %d", len(ids), slices.IsSorted(ids), crowd+1)
	}
}

func TestFindEntitiesPutsTheBestMatchFirst(t *testing.T) {
	d := newAcme(t)
	d.must(put(
		schema.Entity{ID: "x1", Type: "user", Parent: "a", Name: "Zoe Ali"}, schema.Entity{ID: "ali", Type: "user", Parent: "b"},
		schema.Entity{ID: "x2", Type: "user", Parent: "b", Name: "ALI"}, ok2("gone-ali", "user", "b"),
	))
	d.must(archive("gone-ali"))
	found := func(text string, limit int) string {
		var out []string
		for _, f := range d.m.FindEntities("acme", nil, text, limit) {
			out = append(out, strings.Join(append(f.Above, f.Entity.ID), "/"))
		}
		return strings.Join(out, " ")
	}
	for _, c := range []struct {
		text  string
		limit int
		want  string
	}{
		{"Ali", 10, "acme/o/p/b/ali acme/o/p/b/x2 acme/o/p/a/alice acme/o/p/a/x1"},
		{"ali", 3, "acme/o/p/b/ali acme/o/p/b/x2 acme/o/p/a/alice"},
		{"ali", 0, ""},
		{"nobody", 10, ""},
	} {
		if got := found(c.text, c.limit); got != c.want {
			t.Errorf("%q, at most %d: %s, want %s", c.text, c.limit, got, c.want)
		}
	}
}

func TestSearchesSeeEveryChangeOfALargeAccount(t *testing.T) {
	d, random := newAcme(t), rand.New(rand.NewPCG(1, 2))
	names := map[string]string{}
	for round := range 60 {
		var items []schema.Entity
		for range 1 + 3*maxRun/(1+round*round) {
			id := fmt.Sprintf("u%04d", random.IntN(6*maxRun))
			if !slices.ContainsFunc(items, func(e schema.Entity) bool { return e.ID == id }) {
				names[id] = fmt.Sprintf("N%x", random.Uint32())
				items = append(items, schema.Entity{ID: id, Type: "user", Parent: "a", Name: names[id]})
			}
		}
		for some := range slices.Chunk(items, 500) {
			d.must(put(some...))
		}
		budgeted := items[len(items)-1]
		shown := func() (rows int) {
			q := RowQuery{Account: "acme", Now: d.now, Text: budgeted.ID, Entity: func(e *schema.Entity) bool { return e.ID == budgeted.ID }}
			_ = d.m.RowsByID(q, "", false, func(*View) error { return nil }, func(r []TreeRow) bool { rows += len(r); return true })
			return rows
		}
		if shown() == 0 {
			a := schema.Assignment{
				ID: "asg_" + budgeted.ID, Entity: budgeted.ID, Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryNever}, Limit: 1,
			}
			if d.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a}}}); shown() != 1 {
				t.Fatalf("round %d: the new budget of %s is not shown", round, budgeted.ID)
			}
		}
		for _, text := range []string{items[0].Name, items[0].Name[2:6], items[0].ID[1:]} {
			var got, want []string
			for _, f := range d.m.FindEntities("acme", nil, text, 100) {
				got = append(got, f.Entity.ID)
			}
			for id, name := range names {
				if strings.Contains(strings.ToLower(id+" "+name), strings.ToLower(text)) {
					want = append(want, id)
				}
			}
			slices.Sort(got)
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Fatalf("round %d: %q finds %v, want %v", round, text, got, want)
			}
		}
	}
}

func TestWalksByMetadataAndTypeSeeEveryChange(t *testing.T) {
	d, random := newAcme(t), rand.New(rand.NewPCG(3, 4))
	for i := range 3 * maxRun {
		d.must(put(ok2(fmt.Sprintf("u%04d", i), "user", "a")))
	}
	visited := func(q EntityQuery) (ids []string) {
		q.Account = "acme"
		d.m.EachEntity(q, func(_ *View, e *schema.Entity) bool { ids = append(ids, e.ID); return true })
		return ids
	}
	for round := range 30 {
		e := ok2(fmt.Sprintf("u%04d", random.IntN(3*maxRun)), "user", "a")
		value := fmt.Sprintf("%08x", random.Uint32())
		e.Metadata = map[string]string{"stripe_id": "cus_" + strings.ToUpper(value)}
		team := schema.Entity{ID: fmt.Sprint(e.ID, "-", round), Type: "team", Parent: "p", Name: "x" + value}
		d.must(put(e, team))
		if found := d.m.FindEntities("acme", nil, value, 9); len(found) != 2 || found[1].Entity.ID != e.ID {
			t.Fatalf("round %d: %s finds %+v; want the name, then the metadata", round, value, found)
		}
		if !slices.Contains(visited(EntityQuery{Type: "team"}), team.ID) {
			t.Fatalf("round %d: the teams lack %s", round, team.ID)
		}
		e.Metadata = map[string]string{"stripe_id": "new_" + value}
		d.must(put(e))
		if got := visited(EntityQuery{Text: "new_" + value}); !slices.Equal(got, []string{e.ID}) {
			t.Fatalf("round %d: changed metadata finds %v", round, got)
		}
	}
}
