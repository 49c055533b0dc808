package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Each test in this file also ends with comparePaths, as every test of a rig does.

// leasedEvent returns an event that node 1 has drawn on its lease, if the budget has leases.
func (r *rig) leasedEvent(k lease.BudgetKey, amount int64) schema.Event {
	id := fmt.Sprint("leased-", r.index)
	if !r.budget(k).Leased {
		return r.event(id, k, amount, 0, 0)
	}
	return r.event(id, k, amount, amount, 1)
}

// isSpend settles an event, and reports whether its one charge was told as a spend.
func (r *rig) isSpend(e schema.Event) bool {
	r.t.Helper()
	r.must(settle(1, e))
	return len(r.last().Spent) > 0
}

// inUse gives node 1 a lease of a budget, and makes the budget's first charge.
func (r *rig) inUse(k lease.BudgetKey) lease.BudgetKey {
	r.t.Helper()
	r.must(ask(1, schema.Ask{Budget: k, NeedMin: 50, NeedSum: 50}))
	r.must(settle(1, r.leasedEvent(k, 1)))
	return k
}

func (r *rig) switchAlice(to schema.Switch) {
	r.t.Helper()
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "alice", Type: "user", Observe: to}}})
}

func TestAChargeThatItsLeasePaysIsASpend(t *testing.T) {
	for name, budget := range map[string]func(r *rig) lease.BudgetKey{
		"hard": func(r *rig) lease.BudgetKey { return r.period(r.assign(1000, with(50, 80))) },
		"soft": func(r *rig) lease.BudgetKey {
			return r.period(r.assign(1000, func(a *schema.Assignment) { a.Enforcement = schema.Soft }))
		},
		"unlimited": func(r *rig) lease.BudgetKey {
			return r.period(r.assign(0, func(a *schema.Assignment) { a.Unlimited = true }))
		},
		"granted credits": func(r *rig) lease.BudgetKey {
			w := r.wallet(0)
			w.grant(credit.CreditTerms{ID: "pack", Amount: 1000})
			return w.key()
		},
		"a plan's credits": func(r *rig) lease.BudgetKey {
			s := subscriberOf(r)
			s.put(onPlan("max"))
			return s.key()
		},
		"a tag": func(r *rig) lease.BudgetKey {
			r.must(eachEndUser(schema.EveryMonth, 10, 0))
			r.must(called(endUser("ada")))
			return r.period(r.has(endUser("ada"))[0])
		},
		"a member": func(r *rig) lease.BudgetKey {
			member := schema.Spender{Entity: "acme", Subject: schema.SubjectMember + ":mem_ada"}
			r.must(PutDefault{schema.Default{
				Account: "acme", ID: "members", Subject: schema.SubjectMember, Max: 10, Budgets: requestsPer(schema.EveryMonth, 100),
			}})
			r.must(called(member))
			return r.period(r.has(member)[0])
		},
		"observed earlier": func(r *rig) lease.BudgetKey {
			r.switchAlice(schema.SwitchObserve)
			r.switchAlice(schema.SwitchEnforce)
			return r.period(r.assign(1000))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			k := r.inUse(budget(r))
			if !r.isSpend(r.leasedEvent(k, 2)) || r.last().Spent[0].Used != 3 {
				t.Errorf("told of %+v and of the spends %+v, want only a spend up to 3", r.last().Budgets, r.last().Spent)
			}
		})
	}
}

func TestAChargeToWhichARuleAppliesIsNoSpend(t *testing.T) {
	hard := func(r *rig) lease.BudgetKey { return r.inUse(r.period(r.assign(1000))) }
	pack := func(r *rig, terms credit.CreditTerms) lease.BudgetKey {
		w := r.wallet(0)
		w.grant(terms)
		w.grant(credit.CreditTerms{ID: "rest", Amount: 1000})
		return r.inUse(w.key())
	}
	for name, event := range map[string]func(r *rig) schema.Event{
		"partly drawn":     func(r *rig) schema.Event { return r.event("e", hard(r), 900, 1, 1) },
		"beyond the lease": func(r *rig) schema.Event { return r.leasedEvent(hard(r), 900) },
		"tight": func(r *rig) schema.Event {
			k := hard(r)
			r.must(ask(2, schema.Ask{Budget: k, NeedMin: 990, NeedSum: 990}))
			return r.leasedEvent(k, 2)
		},
		"a soft limit is exceeded": func(r *rig) schema.Event {
			k := r.inUse(r.period(r.assign(100, func(a *schema.Assignment) { a.Enforcement = schema.Soft })))
			return r.leasedEvent(k, 200)
		},
		"a row pays": func(r *rig) schema.Event {
			// The row holds another budget, so its end does not alter the charged budget.
			k, other := hard(r), r.period(r.assign(1000, per(schema.EveryDay)))
			r.must(part(1, func(p *schema.Part) {
				p.Holds = []schema.Hold{{Reservation: "rsv", Account: "acme", Expires: r.now + minute, Amounts: []schema.HoldAmount{{Budget: other, Total: 5}}}}
			}))
			e := r.leasedEvent(k, 2)
			e.Reservation = "rsv"
			return e
		},
		"periods are held after a restore": func(r *rig) schema.Event {
			k := pack(r, credit.CreditTerms{ID: "first", Amount: 500})
			held := *r.m.s.settings
			held.PeriodsHeldUntil = r.now + minute
			r.m.s.settings = &held
			return r.leasedEvent(k, 2)
		},
		"observed": func(r *rig) schema.Event {
			k := hard(r)
			r.switchAlice(schema.SwitchObserve)
			return r.leasedEvent(k, 2)
		},
		"another grant pays": func(r *rig) schema.Event {
			return r.leasedEvent(pack(r, credit.CreditTerms{ID: "small", Amount: 5, ExpiresAt: r.now + minute}), 10)
		},
		"the month turns": func(r *rig) schema.Event {
			k := pack(r, credit.CreditTerms{ID: "first", Amount: 500})
			r.now += 31 * schema.DayMS
			return r.leasedEvent(k, 2)
		},
		"a low balance": func(r *rig) schema.Event {
			w := r.wallet(0, func(a *schema.Assignment) { a.LowBalance = 990 })
			w.grant(credit.CreditTerms{ID: "pack", Amount: 1000})
			return r.leasedEvent(r.inUse(w.key()), 20)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			if r.isSpend(event(r)) {
				t.Errorf("told only of the spend %+v", r.last().Spent)
			}
		})
	}
}

func TestASpendHidesNoOtherChangeOfItsBatch(t *testing.T) {
	r := newRig(t)
	k := r.inUse(r.period(r.assign(1000)))
	r.apply(ask(2, schema.Ask{Budget: k, NeedMin: 990, NeedSum: 990}), settle(1, r.leasedEvent(k, 2)))
	if c := r.last(); len(c.Spent) != 0 || len(c.Budgets) != 1 || !c.Budgets[0].Tight() {
		t.Errorf("told of %+v and of the spends %+v, want one tight budget", c.Budgets, c.Spent)
	}
}

func TestSpendsThatWereToldStay(t *testing.T) {
	r := newRig(t)
	k := r.inUse(r.period(r.assign(1000)))
	r.must(settle(1, r.leasedEvent(k, 2)))
	told, viewed := r.last().Spent[0].Leases, r.budget(k).Leases
	before := slices.Clone(told)
	r.must(settle(1, r.leasedEvent(k, 2)))
	if !slices.Equal(told, before) || !slices.Equal(viewed, before) {
		t.Errorf("told %v, viewed %v; the leases were %v", told, viewed, before)
	}
}

// Nodes draw on their leases while all else happens that has a say in a charge.
func TestBothPathsWriteTheSame(t *testing.T) {
	spends := 0
	for seed := range uint64(suite.Size(12, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSpendScenario(t, seed)
			for range 150 {
				s.step()
			}
			for _, c := range s.seen {
				spends += len(c.Spent)
			}
		})
	}
	if spends == 0 {
		t.Error("no charge was a spend")
	}
}

// spendScenario is a subscriber who has budgets of every kind.
type spendScenario struct {
	subscriber
	dice    *rand.Rand
	budgets []*schema.Assignment
	events  int
}

func newSpendScenario(t *testing.T, seed uint64) *spendScenario {
	s := &spendScenario{dice: rand.New(rand.NewPCG(seed, 0))}
	s.subscriber = newSubscriber(t, with(10, 50), func(a *schema.Assignment) { a.LowBalance = 800 })
	s.put(onPlan("pro"))
	s.must(eachEndUser(schema.EveryMonth, 10, 30))
	s.must(called(endUser("ada")))
	s.budgets = []*schema.Assignment{
		s.a,
		s.has(endUser("ada"))[0],
		s.assign(600, with(5, 50)),
		s.assign(300, per(schema.EveryDay), func(a *schema.Assignment) { a.CarryMax = 100 }),
		s.assign(100, per(schema.EveryWeek), func(a *schema.Assignment) { a.Enforcement = schema.Soft }),
		s.assign(0, per(schema.EveryYear), func(a *schema.Assignment) { a.Unlimited = true }),
	}
	return s
}

func oneOf[T any](dice *rand.Rand, choices ...T) T { return choices[dice.IntN(len(choices))] }

// step applies one or more entries. A command may be refused.
func (s *spendScenario) step() {
	node := lease.NodeNum(1 + s.dice.IntN(3))
	k := s.period(oneOf(s.dice, s.budgets...))
	need := oneOf[int64](s.dice, 5, 20, 60, 60, 700)
	asking := ask(node, schema.Ask{Budget: k, NeedMin: need, NeedSum: need})
	switch s.dice.IntN(30) {
	case 0:
		s.now += oneOf[int64](s.dice, 1000, minute, schema.DayMS, 12*schema.DayMS)
	case 1:
		s.switchAlice(oneOf(s.dice, schema.SwitchObserve, schema.SwitchEnforce, schema.SwitchClear))
	case 2:
		expires := s.now + oneOf[int64](s.dice, minute, 40*schema.DayMS)
		s.apply(s.granting(credit.CreditTerms{ID: fmt.Sprint("pack", s.index), Amount: need, ExpiresAt: expires}))
	case 3:
		s.apply(PutPlans{Account: "acme", Items: []PlanPut{onPlan(oneOf(s.dice, "pro", "max"))}})
	case 4:
		void := Correction{ID: fmt.Sprint("c", s.index), Event: fmt.Sprint("e", s.events), Kind: schema.KindVoid, Reason: "failed"}
		s.apply(Correct{Account: "acme", Items: []Correction{void}})
	case 5:
		s.apply(release(node, schema.Release{Seq: s.index, Budget: k, Amount: need}))
	case 6, 7, 8:
		s.apply(asking)
	case 9, 10:
		s.apply(s.call(node), asking, Tick{}, s.call(node))
	default:
		s.apply(s.call(node))
	}
}

// call returns the event of a call that has met all budgets, perhaps some time ago.
func (s *spendScenario) call(node lease.NodeNum) Reconcile {
	s.events++
	amount := 1 + s.dice.Int64N(4)
	e := s.event(fmt.Sprint("e", s.events), lease.BudgetKey{}, amount, 0, 0)
	e.At -= oneOf[int64](s.dice, 0, 0, 0, 0, 2*minute, 2*schema.DayMS)
	e.Charges = nil
	for _, a := range s.budgets {
		start, _ := s.m.ZoneRules().Period(a.Cadence, e.At)
		charge := lease.Charge{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: amount, On: node}
		charge.Drawn = oneOf(s.dice, amount, amount, amount, amount, amount, amount-1, amount+1)
		if a == s.a {
			charge.Admitted = oneOf(s.dice, 0, e.At)
		}
		e.Charges = append(e.Charges, charge)
	}
	return settle(node, e)
}
