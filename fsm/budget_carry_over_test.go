package fsm

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func carrying(most int64, debt bool) func(a *schema.Assignment) {
	return func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax, a.CarryDebt = schema.EveryMinute, most, debt }
}

func TestWhatIsLeftOfAPeriodIsOnTopOfTheNext(t *testing.T) {
	for _, c := range []struct {
		name           string
		most           int64
		debt           bool
		used           int64
		limit, carried int64
	}{
		{"all that is left", 1000, false, 30, 170, 70},
		{"up to a maximum", 50, false, 30, 150, 50},
		{"nothing is left", 1000, false, 100, 100, 0},
		{"an overrun that is forgiven", 1000, false, 130, 100, 0},
		{"an overrun that is a debt", 1000, true, 130, 70, -30},
		{"a debt of more than there is", 0, true, 250, 0, -150},
	} {
		r := newRig(t)
		a := r.assign(100, carrying(c.most, c.debt))
		first := r.period(a)
		r.wantLimit(first, 100, 0)
		r.must(settle(1, r.event("e1", first, c.used, 0, 1)))
		r.now += minute
		next := r.period(a)
		r.must(Tick{})
		if b := r.budget(next); b.Limit != c.limit || b.Carried != c.carried || !b.Open {
			t.Errorf("%s: before its first use %+v, want a limit of %d with %d carried over", c.name, b, c.limit, c.carried)
		}
		r.must(ask(1, schema.Ask{Budget: next, NeedMin: 1, NeedSum: 1}))
		late := r.event("e2", first, 9, 0, 1) // changes the books of the first period alone
		late.At -= minute
		r.must(settle(1, late))
		if b := r.budget(next); b.Limit != c.limit || b.Carried != c.carried || b.Open || b.LeaseSum() > c.limit {
			t.Errorf("%s: %+v, want a limit of %d with %d carried over", c.name, b, c.limit, c.carried)
		}
		r.reopen()
		if b := r.budget(next); b.Limit != c.limit || b.Carried != c.carried {
			t.Errorf("%s: after a restart %+v", c.name, b)
		}
	}
}

func TestWhatARaiseHasAllowedIsNoDebt(t *testing.T) {
	for _, c := range []struct{ during, after, carried int64 }{{140, 0, 0}, {170, 0, -20}, {140, 5, -5}, {60, 50, -10}, {60, 0, 40}} {
		r := newRig(t)
		a := r.assign(100, carrying(1000, true), func(a *schema.Assignment) { a.Cadence.Every = schema.EveryDay })
		first := r.period(a)
		r.raise(a, 50, second)
		r.must(settle(1, r.event("e1", first, c.during, 0, 1)))
		r.now += second
		r.must(Tick{})
		r.wantLimit(first, 100, 0)
		if c.after > 0 {
			r.must(settle(1, r.event("e2", first, c.after, 0, 1)))
		}
		r.reopen()
		r.now += 24 * 60 * minute
		r.must(Tick{})
		if b := r.budget(r.period(a)); b.Carried != c.carried {
			t.Errorf("%d used of 100 + 50, and %d after the raise: %d carried over, want %d", c.during, c.after, b.Carried, c.carried)
		}
	}
}

// A node whose clock is ahead uses the next period while others still spend of this one.
func TestNothingIsCarriedOverBeforeThePeriodHasBegunByTheLog(t *testing.T) {
	for _, debt := range []bool{false, true} {
		r := newRig(t)
		a := r.assign(100, carrying(1000, debt))
		first := r.period(a)
		_, end := period.Newest().Period(a.Cadence, r.now)
		next := lease.BudgetKey{Assignment: a.Num, Start: end}
		r.now = end - 2*second
		r.must(ask(1, schema.Ask{Budget: next, NeedMin: 150, NeedSum: 150}))
		if b := r.budget(next); !b.Open || b.LeaseSum() > 100 {
			t.Errorf("debt %v: used early: %+v; want it open, and no more than its own limit given out", debt, b)
		}
		r.must(settle(1, r.event("e1", first, 80, 0, 1)))
		r.now = end
		r.must(ask(1, schema.Ask{Budget: next, NeedMin: 1, NeedSum: 1}))
		if b := r.budget(next); b.Open || b.Carried != 20 || b.Limit != 120 {
			t.Errorf("debt %v: %+v, want the 20 that were left in the end", debt, b)
		}
	}
}

// While nobody knows the limit yet, nothing is beyond it.
func TestWhatIsUsedOfAnOpenBudgetIsNoOverage(t *testing.T) {
	r := newRig(t)
	a := r.assign(100, carrying(0, true))
	_, end := period.Newest().Period(a.Cadence, r.now)
	next := lease.BudgetKey{Assignment: a.Num, Start: end}
	r.now = end - second
	r.must(settle(1, r.event("e1", next, 5, 0, 1)))
	r.must(Correct{
		Account: "acme", Items: []Correction{{
			ID: "c1", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 7}},
		}},
	})
	for _, l := range r.ledger() {
		if l.Overage {
			t.Errorf("%s %q of 7 of 100 is marked as beyond the limit", l.Kind, l.Event.ID)
		}
	}
}

func TestCarryOverIsRefusedWhereItCannotBe(t *testing.T) {
	r := newRig(t)
	r.assign(100, func(a *schema.Assignment) { a.Entity = "acme" })
	for name, edit := range map[string]func(a *schema.Assignment){
		"never":     func(a *schema.Assignment) { a.Cadence.Every = schema.EveryNever },
		"unlimited": func(a *schema.Assignment) { a.Unlimited = true },
		"allocated": func(a *schema.Assignment) { a.Mode = schema.Allocated },
		"negative":  func(a *schema.Assignment) { a.CarryMax = -1 },
	} {
		a := schema.Assignment{
			ID: "asg_x", Entity: "alice", Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"}, Limit: 10,
			CarryMax: 5,
		}
		edit(&a)
		if e := r.refused(schema.CodeInvalid, PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a}}}); !strings.HasPrefix(e.Fields[0].Field,
			"assignments[0].carry_over") {
			t.Errorf("%s: %v", name, e)
		}
	}
}
