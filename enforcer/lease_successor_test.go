package enforcer

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Calls run on leases and in rows while their limit moves, beside a node that is late or restarts. Exactly the rest of
// the limit and its raise can be reserved: before the calls grow, after that, and after they have ended.
func TestABudgetThatMovesToAnotherDayKeepsItsReservations(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		inSim(t, func(t *testing.T) {
			s, dice := newSim(t, 3, seed), rand.New(rand.NewPCG(seed, 0))
			defer s.close()
			s.skipTo(time.Now().AddDate(0, 0, 3))
			monthly := schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"}
			seats := defaultOf("user", "", 1000)
			seats.Default.Budgets[0].Cadence = monthly
			s.commit(seats)
			s.commit(access.Body(access.PutPolicy{Policy: access.Policy{
				Account: simAccount, ID: "pro", Allowance: &plan.Allowance{Capability: schema.CapTokens, Amount: 1, Cadence: monthly},
			}}))
			s.settle()
			s.node(1).mustDecide(0, 0) // so that the default is applied
			limit := func() (a *schema.Assignment) {
				s.node(1).m.View(func(v *fsm.View) { a = v.Assignments(simAccount, "alice")[0] })
				return a
			}
			s.commit(fsm.RaiseLimit{
				Account: simAccount, Assignment: limit().ID, Raise: schema.Raise{ID: "r", Amount: 50, Until: time.Now().Add(time.Hour).UnixMilli()},
			})
			s.settle()

			left, calls, amounts := int64(1050), []hold.ID{}, []int64{}
			for i := range 6 {
				amount := 1 + dice.Int64N(40)
				id, _ := s.node(lease.NodeNum(1+i%3)).reserveFor(amount, []time.Duration{time.Minute, long}[i/3])
				left, calls, amounts = left-amount, append(calls, id), append(amounts, amount)
			}
			odd, before := s.node(2), limit().Num
			isLate, restarts := seed%3 == 1, seed%3 == 2
			odd.set(&odd.late, isLate)
			if restarts {
				odd.kill()
			}
			for move := range 1 + dice.IntN(2) {
				anchor := time.Now().AddDate(0, 0, 5+move).UnixMilli()
				request := plan.Request{Choice: plan.Choice{Plan: "pro", Quantity: 1}, Anchor: &anchor}
				s.commit(fsm.PutPlans{Account: simAccount, Items: []fsm.PlanPut{{Entity: "team", Request: request}}})
			}
			if isLate || restarts {
				if d, err := s.node(1).check(left+1, 60_000); err == nil && d.Allowed {
					t.Fatalf("seed %d: %d are granted, and %d are left", seed, left+1, left)
				}
			}
			odd.set(&odd.late, false)
			if restarts {
				odd.start()
				odd.awaitReady()
			}
			s.settle()
			if limit().Num == before {
				t.Fatalf("seed %d: the limit has not moved", seed)
			}
			var slices []hold.ID // of the new limit, so that no call finds a lease short and makes the budget tight
			for _, nd := range s.all() {
				id, _ := nd.reserveFor(100, time.Minute)
				slices = append(slices, id)
			}
			s.node(1).mustRefuse(left - 299)
			for _, id := range slices {
				s.node(id.Node).mustRelease(id)
			}
			s.wantRoom(limit().Num, left)
			for i, id := range calls {
				if !restarts || id.Node != odd.num { // a restart fixes a reservation's size
					s.node(id.Node).mustGrow(id, 1, 7)
					left, amounts[i] = left-7, amounts[i]+7
				}
			}
			s.wantRoom(limit().Num, left)
			for i, id := range calls {
				if err := s.anyUp().ingest(fmt.Sprint("e", i), 1, id.String()); err != nil {
					t.Fatal(err)
				}
				left += amounts[i] - 1
			}
			time.Sleep(time.Second)
			s.wantRoom(limit().Num, left)
		})
	}
}
