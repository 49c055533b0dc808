package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// planCatalog stands in for package access, which imports this one.
type planCatalog map[string]*plan.Allowance

func (c planCatalog) Load(ModuleReader) (Module, error)                        { return c, nil }
func (planCatalog) Plan(ModuleView, []byte) (Plan, *schema.Error)              { return Plan{}, nil }
func (planCatalog) Deferred(string, string, func(string, []schema.Assignment)) {}
func (c planCatalog) ObservesUntil(_, _ string) int64                          { return 0 }
func (c planCatalog) Allowance(_, policy string) *plan.Allowance               { return c[policy] }
func (planCatalog) Budgets(_, _ string) []schema.Assignment                    { return nil }

func (planCatalog) Swap(ModuleView, schema.EntityID, string, *credit.CustomerPlan) Plan {
	return Plan{Do: func(*Txn) {}}
}

// subscriber is alice with a prepaid budget, and the plans free, pro and max to choose from.
type subscriber struct {
	wallet
	catalog planCatalog
}

func newSubscriber(t testing.TB, edit ...func(*schema.Assignment)) subscriber {
	return subscriberOf(newRig(t), edit...)
}

func subscriberOf(r *rig, edit ...func(*schema.Assignment)) subscriber {
	s := subscriber{r.wallet(0, edit...), planCatalog{}}
	s.modules = map[uint8]Module{policyModule: s.catalog}
	s.reopen()
	s.offer("free", 30, 0)
	s.offer("pro", 1000, 400)
	s.offer("max", 5000, 5000)
	return s
}

// seatPrice has a discount, so that a credit is worth another amount on each plan.
func seatPrice(amount int64) int64 { return amount/100*2_499_999 - amount/1000*700_001 }

func (s subscriber) offer(id string, amount, rollOver int64) {
	price := priceOf(seatPrice(amount))
	s.catalog[id] = &plan.Allowance{Capability: schema.CapRequests, Amount: amount, RollOver: rollOver, Cadence: *monthly, Price: price, EditedAt: s.now}
	s.catalog[id].OveragePrice.Price = priceOf(30_001)
}

func (s subscriber) put(p PlanPut) {
	s.t.Helper()
	s.must(PutPlans{Account: "acme", Items: []PlanPut{p}})
}

func onPlan(id string) PlanPut {
	return PlanPut{Entity: "alice", Request: plan.Request{Choice: plan.Choice{Plan: id, Quantity: 1}}}
}

func (s subscriber) at(now int64) lease.Budget {
	return s.budget(s.key()).WithCreditsAt(s.m.ZoneRules(), now)
}

func (s subscriber) renew() { s.now = s.at(s.now).Credits.Plan.Period.End; s.must(Tick{}) }

func (s subscriber) rows() (rows []periodFigures) {
	closed, _, err := s.m.ListClosedPeriods("acme", "alice", 0, ledger.MaxPage)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, p := range slices.Backward(closed) {
		rows = append(rows, periodFigures{p.Start, p.End, p.Granted, p.Used, p.RolledOver, p.Expired, p.Overage})
	}
	return rows
}

func (w wallet) alertsOf(event string) []schema.Alert {
	alerts, _, err := w.m.ListAlerts("acme", AlertFilter{Event: event}, 0, ledger.MaxPage)
	if err != nil {
		w.t.Fatal(err)
	}
	return alerts
}

func TestAMoveOntoAPlanLosesAndGainsNothing(t *testing.T) {
	const end = testStart + 9*schema.DayMS
	recipes := map[string][]credit.CreditTerms{
		"another system":          nil,
		"a renewing grant":        {{Amount: 1000, Renews: &schema.Cadence{Every: schema.EveryMonth, Anchor: end, Anchored: true}}},
		"one that renews sooner":  {{Amount: 1000, Renews: monthly}},
		"an invoice, and upgrade": {{Amount: 300, ExpiresAt: end}, {Amount: 700, ExpiresAt: end}},
	}
	for name, grants := range recipes {
		for i, used := range []int64{0, 300, 800, 1000, 1200} {
			t.Run(fmt.Sprint(name, " ", used), func(t *testing.T) {
				s := newSubscriber(t)
				s.grant(credit.CreditTerms{ID: "pack", Amount: 500, Priority: credit.DefaultCreditPriority})
				for j, g := range grants {
					g.ID = fmt.Sprint("g", j)
					s.grant(g)
				}
				put := onPlan("pro")
				put.Request.Anchor = new(end)
				if grants != nil {
					s.pay(used)
				}
				if grants == nil || i%2 == 0 { // a script may send it for everybody
					put.Used = &used
				}
				for _, put.Request.Paused = range []bool{true, false, false} {
					s.now += schema.DayMS
					s.put(put)
				}
				s.offers(1500 - used)
				s.renew()
				s.put(put)
				s.offers(1500 + min(400, 1000-used))
				if rows := s.rows(); len(rows) != 1 || rows[0].Used != used || rows[0].Granted != 1000 {
					t.Errorf("closed %+v", rows)
				}
				sound(t, s.m)
			})
		}
	}
}

func TestAThresholdComesOnceInEachPeriod(t *testing.T) {
	renewals := map[string]func(s subscriber, first bool){
		"a plan": func(s subscriber, first bool) {
			if s.put(onPlan("pro")); !first {
				s.renew()
			}
		},
		"a renewing grant": func(s subscriber, _ bool) {
			s.grant(credit.CreditTerms{ID: "g", Amount: 1000, Renews: monthly})
			s.nextMonth()
		},
		"invoices": func(s subscriber, _ bool) { s.grant(credit.CreditTerms{ID: fmt.Sprint("g", s.index), Amount: 1000}) },
	}
	for name, renew := range renewals {
		s := newSubscriber(t, func(a *schema.Assignment) { a.Thresholds = []int{80} })
		for period := range 4 {
			renew(s, period == 0)
			s.pay(799)
			early := len(s.alertsOf(schema.EventThreshold))
			s.refund(s.pay(1))
			s.pay(201)
			if all := s.alertsOf(schema.EventThreshold); early != period || len(all) != period+1 || all[0].Budget.Used != 800 || all[0].Budget.Limit != 1000 {
				t.Fatalf("%s, period %d: %d alerts before 80%%, and %d at the end", name, period, early, len(all))
			}
		}
	}
}

func TestAnEditReachesTheNextRenewalAndItsLeases(t *testing.T) {
	s := newSubscriber(t)
	s.put(onPlan("pro"))
	if expires := s.at(s.now).Credits.Expires; expires != schema.Forever {
		t.Errorf("calls wait at %d for a renewal that lowers nothing", expires)
	}
	s.offer("pro", 200, 0)
	s.m.View(func(v *View) {
		if !v.Behind("acme", schema.Spender{Entity: "alice"}) {
			t.Error("a node would go on with a lease of the old allowance")
		}
	})
	s.offers(1000)
	s.renew()
	s.offers(200)
}

func TestSwitchingBetweenMonthsAndYearsEarnsNothing(t *testing.T) {
	s := newSubscriber(t)
	s.offer("annual", 12_000, 0)
	s.catalog["annual"].Cadence.Every = schema.EveryYear
	for _, id := range []string{"pro", "annual", "pro", "annual", "pro"} {
		s.now += schema.DayMS
		s.put(onPlan(id))
		s.pay(100)
	}
	s.offers(11_600)
	s.renew()
	s.offers(1000 + 400)
	if rows := s.rows(); len(rows) != 2 || rows[1].End-rows[1].Start != 365*schema.DayMS {
		t.Errorf("closed %+v", rows)
	}
}

func TestARepeatedTrialOfItsOwnLengthChangesNothing(t *testing.T) {
	s := newSubscriber(t)
	s.offer("trial", 2000, 0)
	s.catalog["trial"].Cadence = schema.Cadence{Every: schema.EveryDay, Count: 14, Timezone: "UTC"}
	put, ends := onPlan("trial"), s.now+14*schema.DayMS
	put.Request.Anchor, put.Request.Then = new(s.now), &plan.Change{At: ends, Choice: onPlan("pro").Request.Choice}
	s.put(put)
	s.now = ends - 1000
	s.must(RenewCredits{Assignments: []uint64{s.a.Num}, By: ends}) // from a node whose clock is ahead
	s.pay(100)
	for range 3 {
		s.put(put)
		s.offers(900)
		s.now += 14 * schema.DayMS
	}
}

func TestACancellationMayOvertakeItsSubscription(t *testing.T) {
	s := newSubscriber(t)
	cancel, subscribe := onPlan(""), onPlan("pro")
	cancel.AsOf, subscribe.AsOf = s.now, s.now-1
	s.put(cancel)
	s.put(subscribe)
	s.holds(0)
}

func TestAPlanSurvivesAClockThatRanAhead(t *testing.T) {
	for _, paused := range []bool{false, true} {
		s, put := newSubscriber(t), onPlan("pro")
		s.put(put)
		put.Request.Paused = paused
		s.put(put)
		right, ends := s.now+1000, s.at(s.now).Credits.Due
		s.now += 400 * schema.DayMS
		s.must(Tick{})
		s.now = right
		s.must(ResetTime{})
		s.put(onPlan("pro"))
		if s.offers(1400); s.at(s.now).Credits.Due != ends {
			t.Errorf("it renews at %s, want %s", schema.Timestamp(s.at(s.now).Credits.Due), schema.Timestamp(ends))
		}
		sound(t, s.m)
	}
}

func TestAPlansBudgetTakesTheAlertsOfALaterDefault(t *testing.T) {
	s := newSubscriber(t)
	s.must(DeleteAssignment{Account: "acme", ID: s.a.ID})
	s.put(onPlan("pro"))
	alerting := schema.Assignment{Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryNever}, Thresholds: []int{80}}
	s.must(PutDefault{Default: schema.Default{Account: "acme", ID: "alerts", Type: "user", Budgets: []schema.Assignment{alerting}}})
	s.must(ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "alice"}}})
	s.m.View(func(v *View) { s.a, _ = v.PlanBudget("acme", "alice", s.now) })
	if s.pay(800); len(s.alertsOf(schema.EventThreshold)) != 1 {
		t.Errorf("no alert at 80%% of %+v", s.a)
	}
}

func TestAnInvoicesGrantNeedsAnAnchorToTheSecond(t *testing.T) {
	s, put := newSubscriber(t), onPlan("pro")
	ends := s.now + 9*schema.DayMS
	s.grant(credit.CreditTerms{ID: "in_1", Amount: 1000, Priority: 20, ExpiresAt: ends})
	s.pay(1000)
	s.refused(schema.CodeConflict, PutPlans{Account: "acme", Items: []PlanPut{put}})
	for _, off := range []int64{0, 500, -999} {
		put.Request.Anchor = new(ends + off)
		s.put(put)
		s.offers(0)
	}
}

func TestAPendingChangeCanEndOverage(t *testing.T) {
	s, put := newSubscriber(t), onPlan("pro")
	put.Request.OverageLimit = 500
	put.Request.Then = &plan.Change{At: s.now + 30*schema.DayMS, Choice: onPlan("free").Request.Choice, OverageLimit: new(int64)}
	s.put(put)
	s.offers(1500)
	s.renew()
	s.offers(30)
	s.put(put)
	s.offers(30)
}
