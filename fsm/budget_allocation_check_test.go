package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// spentRest returns a pool of 100, of which 60 are guaranteed to alice, and whose rest has 10 left.
func spentRest(t *testing.T, v schema.Version) (r *rig, pool, alice *schema.Assignment) {
	r = newRigAt(t, v)
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bo", Type: "user"}}})
	pool = r.assign(100, guaranteed)
	alice = r.assign(60, allocatedTo("alice"))
	r.spendOn(30, pool, r.restOf(pool))
	return r, pool, alice
}

func withTerms(a *schema.Assignment, entity string, limit int64, mode schema.Mode) AssignmentPut {
	next := *a
	next.ID, next.Entity, next.Limit, next.Mode, next.Guarantee = "asg_of_"+entity, entity, limit, mode, entity == "acme"
	return AssignmentPut{Assignment: next}
}

func putAll(items ...AssignmentPut) Body { return PutAssignments{Account: "acme", Items: items} }

func TestEveryWayToAllocateTakesOnlyWhatTheRestHasLeft(t *testing.T) {
	ways := map[string]func(r *rig, alice *schema.Assignment, amount int64) Body{
		"a new allocation": func(_ *rig, alice *schema.Assignment, amount int64) Body {
			return putAll(withTerms(alice, "bo", amount, schema.Allocated))
		},
		"a higher limit": func(_ *rig, alice *schema.Assignment, amount int64) Body {
			return putAll(withTerms(alice, "alice", 60+amount, schema.Allocated))
		},
		"a raise": func(r *rig, alice *schema.Assignment, amount int64) Body {
			return RaiseLimit{Account: "acme", Assignment: alice.ID, Raise: schema.Raise{ID: "rse_1", Amount: amount, Until: r.now + 60_000}}
		},
		"a cap that becomes an allocation": func(r *rig, alice *schema.Assignment, amount int64) Body {
			r.must(putAll(withTerms(alice, "bo", amount, schema.Cap)))
			return putAll(withTerms(alice, "bo", amount, schema.Allocated))
		},
		"the end of a cut": func(r *rig, alice *schema.Assignment, amount int64) Body {
			r.must(RaiseLimit{Account: "acme", Assignment: alice.ID, Raise: schema.Raise{ID: "rse_1", Amount: -amount, Until: r.now + 60_000}})
			var pool *schema.Assignment
			r.m.View(func(v *View) { pool = v.PoolOf(alice) })
			r.spendOn(amount, pool, r.restOf(pool))
			return EndRaise{Account: "acme", Assignment: alice.ID, Raise: "rse_1"}
		},
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			r, _, alice := spentRest(t, schema.Version6)
			r.must(way(r, alice, 10))
			r, _, alice = spentRest(t, schema.Version6)
			if err := r.refused(schema.CodeConflict, way(r, alice, 11)); err.Numbers["available"] != 10 || err.Numbers["requested"] != 11 {
				t.Errorf("%v: %v, want 11 of 10", err, err.Numbers)
			}
			r, _, alice = spentRest(t, schema.Version5) // old entries are applied as they were
			r.must(way(r, alice, 11))
		})
	}
}

func TestAnArchivedAllocationReturnsOnlyIfItsMoneyIsUnspent(t *testing.T) {
	r, pool, _ := spentRest(t, schema.Version6)
	r.must(ArchiveEntity{Account: "acme", ID: "alice", Archived: true})
	r.spendOn(11, pool, r.restOf(pool))
	r.refused(schema.CodeConflict, ArchiveEntity{Account: "acme", ID: "alice"})
}

func TestWhatOneWriteFreesItMayAllocate(t *testing.T) {
	r, pool, alice := spentRest(t, schema.Version6)
	r.must(putAll(withTerms(alice, "alice", 30, schema.Allocated), withTerms(alice, "bo", 40, schema.Allocated)))
	r.wantRest(pool, "30 have moved, and 10 were left", 30, 30)
	r.must(putAll(withTerms(pool, "acme", 150, schema.Cap), withTerms(alice, "bo", 90, schema.Allocated)))
	r.wantRest(pool, "the pool has grown as well", 30, 30)
}

func TestApprovalsGoOnWhenABudgetHasItsFillOfRaises(t *testing.T) {
	for name, step := range map[string]int64{"they end together": 0, "each ends later": 1_000} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			a, first := r.assign(100), r.now+60_000
			raise := func(i int64, request string) Body {
				return RaiseLimit{
					Account: "acme", Assignment: a.ID, Raise: schema.Raise{ID: fmt.Sprint("rse_", i), Amount: 25, Until: first + i*step, Request: request},
				}
			}
			r.must(raise(0, ""))
			for i := range int64(40) {
				r.must(raise(i+1, fmt.Sprint("req_", i)))
			}
			r.reopen()
			got, _ := r.m.Assignment("acme", a.ID)
			direct := slices.IndexFunc(got.Raises, func(g schema.Raise) bool { return g.ID == "rse_0" && g.Amount == 25 })
			if limit := r.budget(r.period(a)).Limit; limit != 100+41*25 || len(got.Raises) != schema.MaxRaises || direct < 0 {
				t.Errorf("the limit is %d, with the raises %+v", limit, got.Raises)
			}
			r.now = first + 40*step
			r.must(Tick{})
			if limit := r.budget(r.period(a)).Limit; limit != 100 {
				t.Errorf("after the last end the limit is %d", limit)
			}
		})
	}
}

func TestRaisesAreNotMergedBeforeVersion6(t *testing.T) {
	r := newRigAt(t, schema.Version5)
	a := r.assign(100)
	raise := func(i int) Body {
		return RaiseLimit{Account: "acme", Assignment: a.ID, Raise: schema.Raise{ID: fmt.Sprint("rse_", i), Amount: 1, Until: r.now + 60_000, Request: "req_1"}}
	}
	for i := range schema.MaxRaises {
		r.must(raise(i))
	}
	r.refused(schema.CodeConflict, raise(schema.MaxRaises))
}
