package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// raise raises an assignment until some milliseconds from now and returns the raise's id.
func (r *rig) raise(a *schema.Assignment, amount, lasts int64) string {
	r.t.Helper()
	id := fmt.Sprintf("rse_%d", r.index)
	r.must(RaiseLimit{Account: "acme", Assignment: a.ID, Raise: schema.Raise{ID: id, Amount: amount, Until: r.now + lasts, Reason: "launch"}})
	return id
}

// wantLimit fails unless the budget has the limit, with so much of it raised.
func (r *rig) wantLimit(k lease.BudgetKey, limit, raised int64) {
	r.t.Helper()
	if b := r.budget(k); b.Limit != limit || b.Raised != raised {
		r.t.Fatalf("budget %+v has a limit of %d with %d raised, want %d with %d", k, b.Limit, b.Raised, limit, raised)
	}
}

const (
	second = int64(1000)
	minute = 60 * second
)

func TestARaiseIsOnTopOfTheLimitUntilItsEnd(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000)
	k := r.period(a)
	r.raise(a, 500, 10*minute)
	r.wantLimit(k, 1500, 500)
	r.raise(a, -200, 20*minute)
	r.wantLimit(k, 1300, 300)
	if a, err := r.m.Assignment("acme", a.ID); err != nil || a.Limit != 1000 || len(a.Raises) != 2 {
		t.Errorf("the assignment itself: %+v, %v; want its limit as written and two raises", a, err)
	}
	r.now += 10*minute - 1
	r.must(Tick{})
	r.wantLimit(k, 1300, 300)
	r.now++
	r.must(Reconcile{}) // any entry ends what is due
	r.wantLimit(k, 800, -200)
	r.now += 10 * minute
	r.must(Tick{})
	r.wantLimit(k, 1000, 0)
}

func TestTheEndOfARaiseIsALimitCut(t *testing.T) {
	r := newRig(t)
	a := r.assign(100)
	k := r.period(a)
	r.raise(a, 900, minute)
	r.must(ask(2, schema.Ask{Budget: k, NeedMin: 600, NeedSum: 600}))
	r.must(settle(2, r.event("e1", k, 50, 50, 2)))
	r.now += minute
	r.must(Tick{})
	b := r.budget(k)
	if b.Limit != 100 || b.LeaseOf(2) < 550 || b.Free() >= 0 || !b.Tight() {
		t.Errorf("after the end: %+v; want the limit as written, the lease untouched, and a holder that collects the excess", b)
	}
}

func TestAPeriodThatBeginsWhereARaiseEndsIsBornWithoutIt(t *testing.T) {
	r := newRig(t)
	a := r.assign(100, per(schema.EveryMinute))
	start, end := period.Newest().Period(a.Cadence, r.now)
	r.raise(a, 900, end-r.now)
	r.wantLimit(lease.BudgetKey{Assignment: a.Num, Start: start}, 1000, 900)
	next := lease.BudgetKey{Assignment: a.Num, Start: end}
	for _, when := range []string{"before", "after"} {
		r.wantLimit(next, 100, 0)
		if got := leases(r.budget(next)); got != "1:10 2:10 3:10" {
			t.Errorf("%s the end, the next period is born with %s", when, got)
		}
		r.now = end
		r.must(Tick{})
	}
	r.wantLimit(lease.BudgetKey{Assignment: a.Num, Start: start}, 1000, 900) // a node whose clock is behind may still spend of it
}

// A node whose clock is behind may still spend of a period that is over, and its people were told by the
// limit that it had.
func TestAPeriodThatIsOverKeepsItsRaiseWhenTermsChange(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000, per(schema.EveryMinute))
	k := r.period(a)
	_, end := period.Newest().Period(a.Cadence, r.now)
	r.raise(a, 500, end-r.now)
	r.use(k, "e1", 1200)
	told := r.heard()
	r.now = end + second
	r.must(Tick{})
	r.wantLimit(k, 1500, 500)
	a.Limit = 1100
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
	r.wantLimit(k, 1600, 500)
	r.raise(a, 10, minute)
	r.wantLimit(k, 1610, 510)
	r.hears(told...)
}

// A node that has not seen the end yet goes on with the slice that it was born with.
func TestARaiseThatIsEndedEarlyStoresWhatNodesMayGiveOut(t *testing.T) {
	r := newRig(t)
	a := r.assign(100, per(schema.EveryMinute))
	_, end := period.Newest().Period(a.Cadence, r.now)
	id := r.raise(a, 900, 10*minute)
	r.now = end - second
	next := lease.BudgetKey{Assignment: a.Num, Start: end}
	before := leases(r.budget(next))
	r.must(EndRaise{Account: "acme", Assignment: a.ID, Raise: id})
	b := r.budget(next)
	if before != "1:100 2:100 3:100" || leases(b)[:5] != before[:5] || b.LeaseOf(3) != 100 || b.Limit != 100 || !b.Tight() {
		t.Errorf("born with %s; after the end: %+v", before, b)
	}
	r.refused(schema.CodeNotFound, EndRaise{Account: "acme", Assignment: a.ID, Raise: id})
}

func TestARaiseIsRefusedWithWhatIsWrong(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000)
	free := r.assign(0, per(schema.EveryDay), func(a *schema.Assignment) { a.Unlimited = true })
	ok := schema.Raise{ID: "rse_x", Amount: 5, Until: r.now + 1}
	for _, c := range []struct {
		name string
		edit func(g *schema.Raise)
		says string
	}{
		{"nothing", func(g *schema.Raise) { g.Amount = 0 }, "amount"},
		{"more than the limit away", func(g *schema.Raise) { g.Amount = -1001 }, "amount"},
		{"more than there can be", func(g *schema.Raise) { g.Amount = schema.MaxAmount }, "amount"},
		{"over already", func(g *schema.Raise) { g.Until = r.now }, "until"},
		{"a book", func(g *schema.Raise) { g.Reason = strings.Repeat("x", schema.MaxReasonBytes+1) }, "reason"},
	} {
		g := ok
		c.edit(&g)
		if e := r.refused(schema.CodeInvalid, RaiseLimit{Account: "acme", Assignment: a.ID, Raise: g}); e.Fields[0].Field != c.says {
			t.Errorf("%s: %v", c.name, e)
		}
	}
	r.refused(schema.CodeConflict, RaiseLimit{Account: "acme", Assignment: free.ID, Raise: ok})
	r.refused(schema.CodeNotFound, RaiseLimit{Account: "acme", Assignment: "asg_none", Raise: ok})
	for i := range schema.MaxRaises {
		ok.ID = fmt.Sprint("rse_", i)
		r.must(RaiseLimit{Account: "acme", Assignment: a.ID, Raise: ok})
	}
	ok.ID = "rse_more"
	r.refused(schema.CodeConflict, RaiseLimit{Account: "acme", Assignment: a.ID, Raise: ok})
}

func TestRaisesOfAllocatedLimitsFitTheParentUntilTheLastEnds(t *testing.T) {
	r := newRig(t)
	parent := r.assign(100, func(a *schema.Assignment) { a.Entity = "acme" })
	child := r.assign(80, func(a *schema.Assignment) { a.Mode = schema.Allocated })
	g := func(amount, lasts int64) schema.Raise {
		return schema.Raise{ID: fmt.Sprint("rse_", r.index), Amount: amount, Until: r.now + lasts}
	}
	e := r.refused(schema.CodeConflict, RaiseLimit{Account: "acme", Assignment: child.ID, Raise: g(30, minute)})
	if e.Numbers["limit"] != 100 || e.Numbers["requested"] != 110 {
		t.Errorf("the refusal has the numbers %v", e.Numbers)
	}
	r.must(RaiseLimit{Account: "acme", Assignment: child.ID, Raise: g(20, minute)})
	r.refused(schema.CodeConflict, RaiseLimit{Account: "acme", Assignment: parent.ID, Raise: g(-1, minute)})
	more := g(50, minute)
	r.must(RaiseLimit{Account: "acme", Assignment: parent.ID, Raise: more})
	r.refused(schema.CodeConflict, RaiseLimit{Account: "acme", Assignment: child.ID, Raise: g(30, 2*minute)}) // the parent's ends earlier
	r.must(RaiseLimit{Account: "acme", Assignment: child.ID, Raise: g(30, minute)})
	r.refused(schema.CodeConflict, EndRaise{Account: "acme", Assignment: parent.ID, Raise: more.ID})
	put := *child
	put.Limit = 101
	r.refused(schema.CodeConflict, PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: put}}})
	put.Limit = 100
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: put}}})
}

func TestRaisesOutliveARestartAndEndInTheSameOrder(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000, per(schema.EveryDay))
	b := r.assign(1000)
	gone := r.raise(a, 5, minute)
	r.must(EndRaise{Account: "acme", Assignment: a.ID, Raise: gone})
	r.raise(a, 100, minute)
	r.raise(b, 10, minute)
	r.reopen()
	r.wantLimit(r.period(a), 1100, 100)
	r.now += minute
	if !r.due() {
		t.Error("nothing is due")
	}
	r.must(Tick{})
	r.wantLimit(r.period(a), 1000, 0)
	r.wantLimit(r.period(b), 1000, 0)
	if r.due() {
		t.Error("something is still due")
	}
}

func (r *rig) due() (due bool) {
	r.m.View(func(v *View) { due = v.RaisesDue(r.now) })
	return due
}
