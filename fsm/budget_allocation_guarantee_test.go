package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func guaranteed(a *schema.Assignment) { a.Entity, a.Guarantee = "acme", true }

func allocatedTo(entity string) func(*schema.Assignment) {
	return func(a *schema.Assignment) { a.Entity, a.Mode = entity, schema.Allocated }
}

func (r *rig) restOf(pool *schema.Assignment) (rest *schema.Assignment) {
	r.m.View(func(v *View) { rest = v.Rest(pool) })
	return rest
}

// spendOn settles an event that charges the present periods of these assignments, and returns its id.
func (r *rig) spendOn(amount int64, all ...*schema.Assignment) string {
	e := r.event(fmt.Sprint("e", r.index), lease.BudgetKey{}, amount, 0, 1)
	e.Charges = nil
	for _, a := range all {
		e.Charges = append(e.Charges, lease.Charge{Budget: r.period(a), Amount: amount})
	}
	r.must(settle(1, e))
	return e.ID
}

func (r *rig) wantRest(pool *schema.Assignment, when string, used, limit int64) {
	r.t.Helper()
	if b := r.budget(r.period(r.restOf(pool))); b.Used != used || b.Limit != limit {
		r.t.Errorf("%s: the rest has used %d of %d, want %d of %d", when, b.Used, b.Limit, used, limit)
	}
}

func TestAGuaranteeInMidPeriodKeepsWhatAllocationsHaveLeft(t *testing.T) {
	r := newRig(t)
	pool := r.assign(100, func(a *schema.Assignment) { a.Entity = "acme" })
	alice := r.assign(60, allocatedTo("alice"))
	r.spendOn(10, alice, pool)
	r.spendOn(20, pool)
	r.must(SetGuarantee{Account: "acme", Assignment: pool.ID, On: true})
	r.wantRest(pool, "turned on", 20, 40)

	over := r.spendOn(55, alice, pool)
	r.wantRest(pool, "the allocation is overdrawn by 5", 25, 40)
	r.must(Correct{Account: "acme", Items: []Correction{{ID: "c", Event: over, Kind: schema.KindVoid}}})
	r.wantRest(pool, "that event is voided", 20, 40)
	r.assign(4, allocatedTo("alice"))
	r.wantRest(pool, "the allocation is cut below its usage", 26, 96)
	r.must(DeleteAssignment{Account: "acme", ID: alice.ID})
	r.wantRest(pool, "the allocation is deleted", 30, 100)

	if items, _, err := r.m.ListAssignments("acme", AssignmentFilter{}, "", 10); err != nil || len(items) != 1 {
		t.Errorf("listed: %+v, %v; want the pool alone", items, err)
	}
	rest := r.restOf(pool)
	r.must(SetGuarantee{Account: "acme", Assignment: pool.ID})
	r.reopen()
	if r.restOf(pool) != nil || r.budget(r.period(rest)).Limit != 0 {
		t.Error("turned off, the rest is still there")
	}
}

func TestWhatAPoolLosesByAForfeitComesOutOfItsRest(t *testing.T) {
	r := newRig(t)
	pool := r.assign(1000, guaranteed)
	r.assign(800, allocatedTo("alice"))
	r.spendOn(1, pool, r.restOf(pool))
	r.apply(DeadNode{Node: 3}, Forfeit{Name: "n3", Charge: true})
	if used := r.budget(r.period(pool)).Used; used != 101 {
		t.Fatalf("the pool has used %d, want the call and the node's lease", used)
	}
	r.wantRest(pool, "forfeited", 101, 200)
	sound(t, r.m)
}

func TestWhatAPoolCarriesOverGoesToItsRest(t *testing.T) {
	r := newRig(t)
	pool := r.assign(100, guaranteed, per(schema.EveryDay), func(a *schema.Assignment) { a.CarryMax = 500 })
	alice := r.assign(60, allocatedTo("alice"), per(schema.EveryDay))
	r.spendOn(30, alice, pool)
	r.now += (24 * time.Hour).Milliseconds()
	r.wantRest(pool, "before the next day's first call", 0, 110)
	r.spendOn(5, r.restOf(pool), pool)
	r.wantRest(pool, "after it", 5, 110)
}

func TestAGuaranteeNeedsHardLimits(t *testing.T) {
	r := newRig(t)
	pool := r.assign(100, func(a *schema.Assignment) { a.Entity = "acme" })
	soft := r.assign(10, allocatedTo("alice"), func(a *schema.Assignment) { a.Enforcement = schema.Soft })
	on := SetGuarantee{Account: "acme", Assignment: pool.ID, On: true}
	if err := r.refused(schema.CodeConflict, on); !strings.Contains(err.Message, "a soft limit on the requests set aside for it") {
		t.Errorf("with a soft allocation: %v", err)
	}
	r.assign(10, allocatedTo("alice"))
	r.must(on)
	r.refused(schema.CodeConflict, PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *soft}}})
	softPool := *pool
	softPool.Guarantee, softPool.Enforcement = true, schema.Soft
	r.refused(schema.CodeInvalid, PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: softPool}}})
}

// Whatever changes, the rest has what the pool has beyond its allocations, now and in the next period.
func TestTheRestFollowsItsPoolAndAllocations(t *testing.T) {
	for seed := range uint64(20) {
		r, random := newRig(t), rand.New(rand.NewPCG(seed, 0))
		r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bo", Type: "user"}, {ID: "cy", Type: "user"}}})
		hourly := func(a *schema.Assignment) {
			a.Cadence.Every, a.CarryMax, a.CarryDebt = schema.EveryHour, int64(seed%2)*300, seed%4 == 1
		}
		pool := r.assign(1000, guaranteed, hourly)
		users := []string{"alice", "bo", "cy"}
		for step := range 120 {
			user := users[random.IntN(len(users))]
			var own *schema.Assignment
			var chain []*schema.Assignment // that a call of the user matches
			r.m.View(func(v *View) {
				for e := v.Entity("acme", user); e != nil; e = v.Entity("acme", e.Parent) {
					chain = append(chain, v.Assignments("acme", e.ID)...)
				}
				if own = chain[0]; random.IntN(4) > 0 && v.RestFor(pool, user) != nil { // or it began before a change
					chain = append(chain, v.Rest(pool))
				}
			})
			switch random.IntN(10) {
			case 0, 1:
				a := schema.Assignment{
					ID: fmt.Sprint("asg_", step), Entity: user, Capability: schema.CapRequests, Cadence: pool.Cadence, Limit: random.Int64N(500),
					Mode: []schema.Mode{schema.Cap, schema.Allocated, schema.Allocated}[random.IntN(3)],
				}
				r.apply(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a}}})
			case 2:
				if own.Num != pool.Num {
					r.apply(DeleteAssignment{Account: "acme", ID: own.ID})
				}
			case 3:
				r.apply(MoveEntity{Account: "acme", ID: user, Parent: []string{"acme", "acme", "alice", "bo"}[random.IntN(4)]})
			case 4:
				r.apply(ArchiveEntity{Account: "acme", ID: user, Archived: random.IntN(3) == 0})
			case 5:
				until := r.now + 1 + random.Int64N(2*time.Hour.Milliseconds())
				r.apply(RaiseLimit{
					Account: "acme", Assignment: own.ID, Raise: schema.Raise{ID: fmt.Sprint("rse_", step), Amount: random.Int64N(300) - 100, Until: until},
				})
			case 6:
				r.now += random.Int64N(20 * time.Minute.Milliseconds())
				r.must(Tick{})
			default:
				r.spendOn(1+random.Int64N(150), chain...)
			}
			if step%40 == 39 {
				r.reopen()
			}
			for _, at := range []int64{r.now, r.now + time.Hour.Milliseconds()} {
				if got, want := r.restAndItsFormula(pool, users, at); got != want {
					t.Fatalf("seed %d, step %d, %d ms ahead: the rest has %s, want %s", seed, step, at-r.now, got, want)
				}
			}
		}
	}
}

func (r *rig) restAndItsFormula(pool *schema.Assignment, users []string, at int64) (got, want string) {
	start, _ := period.Newest().Period(pool.Cadence, at)
	r.m.View(func(v *View) {
		whole := v.Budget(pool, start)
		for _, user := range users {
			above := v.Entity("acme", user).Parent
			for len(v.Assignments("acme", above)) == 0 {
				above = v.Entity("acme", above).Parent
			}
			for _, a := range v.Assignments("acme", user) {
				if b := v.Budget(a, start); a.Mode == schema.Allocated && above == "acme" && !v.Entity("acme", user).Archived {
					whole.Limit, whole.Used = whole.Limit-b.Limit, whole.Used-min(b.Used, b.Limit)
				}
			}
		}
		rest := v.Budget(v.Rest(pool), start)
		got, want = fmt.Sprint(rest.Used, " of ", rest.Limit), fmt.Sprint(whole.Used, " of ", max(0, whole.Limit))
	})
	return got, want
}
