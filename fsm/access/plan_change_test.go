package access

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Entities move between random plans, which change meanwhile. They always have exactly their plans' budgets, and a
// budget keeps its number, and so its usage, for as long as the entity has an alike one.
func TestAnEntityKeepsAlikeBudgetsThroughEveryChangeOfPlan(t *testing.T) {
	r, random := newRig(t), rand.New(rand.NewPCG(1, 2))
	kinds := []schema.Assignment{monthly(schema.CapUSD, 0), monthly(schema.CapTokens, 0), monthly(schema.CapUSD, 0), monthly(schema.CapUSD, 0)}
	kinds[2].Cadence.Count, kinds[3].Models = 2, schema.Models{"o1"}
	names, plans := []string{"free", "pro", "max"}, map[string]map[int]int64{} // limits by kind
	put := func(name string) {
		var budgets []schema.Assignment
		plans[name] = map[int]int64{}
		for kind, b := range kinds {
			if b.Limit = random.Int64N(3); random.IntN(3) > 0 {
				budgets, plans[name][kind] = append(budgets, b), b.Limit
			}
		}
		r.must(Body(policy(name, budgets...)))
	}
	for _, name := range names {
		put(name)
	}
	plan, numbers := "", map[int]uint64{}
	for step := range 300 {
		r.now += 1000
		if name := names[random.IntN(3)]; random.IntN(4) == 0 {
			put(name)
		} else {
			plan = name
			r.must(Body(SetPolicies{Account: "acme", Entity: "alice", Policies: []string{name, name}}))
		}
		limits, next := map[int]int64{}, map[int]uint64{}
		r.m.View(func(v *fsm.View) {
			for _, a := range v.Assignments("acme", "alice") {
				kind := slices.IndexFunc(kinds, func(b schema.Assignment) bool { return a.Alike(&b) })
				if was := numbers[kind]; a.Policy != plan || next[kind] != 0 || was != 0 && was != a.Num {
					t.Errorf("step %d, on %s: %+v, and the alike budget before had number %d", step, plan, a, was)
				}
				limits[kind], next[kind] = a.Limit, a.Num
			}
		})
		if numbers = next; !maps.Equal(limits, plans[plan]) {
			t.Fatalf("step %d, on %s: limits %v, want %v", step, plan, limits, plans[plan])
		}
	}
}

func TestAMoveIsAllOrNothing(t *testing.T) {
	r := newRig(t)
	r.must(Body(policy("free", monthly(schema.CapUSD, 5))))
	r.must(Body(SetPolicies{Account: "acme", Entity: "alice", Policies: []string{"free"}}))
	for _, c := range []SetPolicies{{Entity: "alice", Policies: []string{"none"}}, {Entity: "nobody", Policies: []string{"free"}}} {
		if c.Account = "acme"; r.apply(Body(c)) == nil || !slices.Equal(r.budgets(), []string{"alice free usd 5"}) {
			t.Errorf("%+v: %v", c, r.budgets())
		}
	}
}

// Nodes of release 0.4.0 apply the same entry, and make the budget anew.
func TestAKeyKeepsItsBudgetFromVersion6On(t *testing.T) {
	for version, want := range map[schema.Version]uint64{schema.Version5: 2, schema.Version6: 1} {
		r := newRigAt(t, version)
		r.must(Body(newKey("key_1", 1)))
		for _, plan := range []string{"free", "pro"} {
			r.now += 1000
			r.must(Body(policy(plan, monthly(schema.CapUSD, 5))))
			r.must(Body(ChangeKey{Account: "acme", ID: "key_1", Policies: &[]string{plan}}))
		}
		r.m.View(func(v *fsm.View) {
			if all := v.Assignments("acme", "key_1"); len(all) != 1 || all[0].Num != want {
				t.Errorf("version %d: %+v, want number %d", version, all[0], want)
			}
		})
	}
}

func TestAChangedPlanReachesMoreEntitiesThanOneEntryCan(t *testing.T) {
	r := newRig(t)
	var users []schema.Entity
	var ids []string
	for i := range MaxSpread + 1 {
		ids = append(ids, fmt.Sprint("u", i))
		users = append(users, schema.Entity{ID: ids[i], Type: "user"})
	}
	for part := range slices.Chunk(users, 1000) {
		r.must(fsm.PutEntities{Account: "acme", Items: part})
	}
	r.must(Body(policy("pro", monthly(schema.CapUSD, 5), monthly(schema.CapTokens, 6))))
	r.must(Body(BindPolicy{Account: "acme", ID: "pro", Entities: ids}))
	r.must(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "u7"}}})
	if got := r.budgets(); !slices.Equal(got, []string{"u7 pro tokens 6", "u7 pro usd 5"}) {
		t.Fatalf("after one entity's first call: %v", got)
	}
	r.must(Body(policy("pro", monthly(schema.CapUSD, 7))))
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	r.open() // a restart forgets nobody
	if err := r.m.Tidy("acme", r.now, func(b fsm.Body) error { r.must(b); return nil }); err != nil {
		t.Fatal(err)
	}
	r.m.View(func(v *fsm.View) {
		for _, id := range ids {
			all := v.Assignments("acme", id)
			if len(all) != 1 || all[0].Limit != 7 || id == "u7" && all[0].Num != 1 || v.Behind("acme", schema.Spender{Entity: id}) {
				t.Fatalf("%s has %+v", id, all)
			}
		}
	})
	if err := r.apply(Body(DeletePolicy{Account: "acme", ID: "pro"})); err == nil || err.Numbers["requested"] != MaxSpread+1 {
		t.Errorf("deleting the plan of so many: %v", err)
	}
}

// Each key can bind a policy, so it can have any number of bindings, and nodes of release 0.4.0 remove them all in one entry.
func TestUnbindingIsBoundedFromVersion6On(t *testing.T) {
	for version, refused := range map[schema.Version]bool{schema.Version5: false, schema.Version6: true} {
		r := newRigAt(t, version)
		r.must(Body(policy("pro")))
		r.m.View(func(v *fsm.View) {
			s := Of(v)
			for i := range MaxRebound + 1 {
				s.keepBinding("acme", Binding{Policy: "pro", Entity: fmt.Sprint("key_", i)})
			}
			if _, err := (BindPolicy{Account: "acme", ID: "pro"}).plan(s, v); (err != nil) != refused {
				t.Errorf("version %d: %v", version, err)
			}
		})
	}
}
