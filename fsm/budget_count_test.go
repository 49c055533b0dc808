package fsm

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestABackfillCountsTheProposersSumAndTheLinesSince(t *testing.T) {
	r := newRig(t)
	hourly := r.period(r.assign(1000, func(a *schema.Assignment) { a.Cadence.Every = schema.EveryHour }))
	r.must(settle(1, r.event("before", hourly, 30, 0, 0)))
	budget := requestsPer(schema.EveryYear, 100)[0]
	budget.ID, budget.Entity = "asg_late", "alice"
	body, err := r.m.WithHistory(t.Context(), PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: budget, Backfill: true}}})
	if err != nil {
		t.Fatal(err)
	}
	history := body.(PutAssignments).History
	if history == nil || history.Through != 1 || history.Used[0].Amount != 30 {
		t.Fatalf("the proposer has summed %+v, want 30 through line 1", history)
	}
	history.Used[0].Amount = 31 // which shows that the entry does not read that line again
	r.must(settle(1, r.event("between", hourly, 4, 0, 0)))
	r.must(body)
	r.shows(schema.Spender{Entity: "alice"}, "34/1000, 35/100")
}

// taggedCalls settles lines of one request each, which some end users of alice make in turn.
func (r *rig) taggedCalls(lines, users int) {
	var events []schema.Event
	for i := range lines {
		e := r.event(fmt.Sprint("e", r.index, "-", i), lease.BudgetKey{}, 1, 0, 0)
		e.Charges = nil
		e.Subjects = schema.Subjects(fmt.Sprintf("end_user:u%d\n", i%users))
		events = append(events, e)
		if len(events) == 1000 || i == lines-1 {
			r.must(settle(1, events...))
			events = nil
		}
	}
}

// limitEndUsers writes a default for the end users of alice, and returns the first call of one.
func (r *rig) limitEndUsers() ApplyDefaults {
	r.must(PutDefault{schema.Default{
		Account: "acme", ID: "users", Under: "alice", Subject: schema.SubjectEndUser, Budgets: requestsPer(schema.EveryYear, 100), Backfill: true,
	}})
	return ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "alice", Subject: "end_user:u0"}}, Called: true}
}

func (r *rig) withHistory(b Body) Body {
	r.t.Helper()
	whole, err := r.m.WithHistory(r.t.Context(), b)
	if err != nil {
		r.t.Fatal(err)
	}
	return whole
}

// finishCounts does the leader's duty.
func (r *rig) finishCounts() {
	var uncounted []ApplyDefaults
	r.m.View(func(v *View) { uncounted = v.Uncounted(0, schema.BackfillRunning) })
	for _, c := range uncounted {
		if err := r.m.Backfill(r.t.Context(), c, func(b Body) error { r.must(b); return nil }); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestALongCountLimitsNewUsageUntilItIsFinished(t *testing.T) {
	r := newRig(t)
	r.taggedCalls(30, 1)
	call := r.limitEndUsers()
	user := call.Spenders[0]
	expect := func(shown string, count schema.BackfillState) {
		t.Helper()
		r.shows(user, shown)
		r.m.View(func(v *View) {
			got, isBehind := v.BudgetsOf("acme", user)[0].Count, v.Behind("acme", user)
			if got != count || isBehind != (count == schema.BackfillDue) {
				t.Errorf("at %s, the count is in state %d, and behind is %v; want state %d", shown, got, isBehind, count)
			}
		})
	}
	r.must(call)
	expect("0/100 users", schema.BackfillDue)

	call.History, _, _ = r.m.countUsage(t.Context(), "acme", r.m.backfillsDue("acme", call.Spenders, schema.BackfillDue), 29)
	r.must(call)
	expect("0/100 users", schema.BackfillRunning)
	e := r.event("meanwhile", r.period(r.has(user)[0]), 4, 0, 0)
	e.Subjects = schema.Subjects("end_user:u0\n")
	r.must(settle(1, e))
	expect("4/100 users", schema.BackfillRunning)

	r.finishCounts()
	expect("34/100 users", schema.BackfillDone)
	sound(t, r.m)
}

func TestANewBudgetCountsAnEventThatWasOnItsWay(t *testing.T) {
	r := newRig(t)
	r.taggedCalls(3, 1)
	call := r.limitEndUsers()
	r.must(r.withHistory(call))
	r.taggedCalls(2, 1)
	r.shows(call.Spenders[0], "5/100 users")
	sound(t, r.m)
}

func TestACountFindsEachSpellingOfAnEndUsersAddress(t *testing.T) {
	for _, under := range []string{"acme", "alice"} {
		r := newRig(t)
		for i, address := range []string{"Ann@x.test", "ann@x.test", "ANN@X.TEST"} {
			e := r.event(fmt.Sprint("e", i), lease.BudgetKey{}, 1<<i, 0, 0)
			e.Subjects = schema.Subjects("end_user:" + address + "\n")
			r.must(settle(1, e))
		}
		budget := requestsPer(schema.EveryYear, 100)[0]
		budget.ID, budget.Entity, budget.Subject = "asg_ann", under, "end_user:ann@x.test"
		r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: budget, Backfill: true}}})
		r.shows(budget.Spender(), "7/100")
		r.must(Correct{Account: "acme", Items: []Correction{{ID: "c", Event: "e2", Kind: schema.KindVoid}}})
		r.shows(budget.Spender(), "3/100")
	}
}

func TestAForgottenValueStartsAtZero(t *testing.T) {
	r := newRig(t)
	r.taggedCalls(3, 1)
	call := r.limitEndUsers()
	r.must(r.withHistory(call))
	r.must(ForgetValues{Account: "acme", Spenders: call.Spenders, Force: true})
	r.must(r.withHistory(call))
	r.shows(call.Spenders[0], "0/100 users")
}

func TestADefaultThatIsOlderThanThePeriodReadsNothing(t *testing.T) {
	r := newRig(t)
	call := r.limitEndUsers()
	r.now += 400 * schema.DayMS
	r.taggedCalls(3, 1)
	if h := r.withHistory(call).(ApplyDefaults).History; h != nil {
		t.Errorf("a first call has counted %+v", h)
	}
}

// BenchmarkFirstCallsUnderANewDefault reports the longest that the first calls of some end users wait for their budgets,
// with a million lines in the period. The tag is below the root, so no stored sums can tell.
func BenchmarkFirstCallsUnderANewDefault(b *testing.B) {
	for _, c := range []struct{ users, batch int }{{1, 1}, {50_000, 1}, {50_000, MaxSpenders}} {
		b.Run(fmt.Sprintf("users=%d/batch=%d", c.users, c.batch), func(b *testing.B) {
			r := newRig(b)
			r.taggedCalls(1_000_000, c.users)
			call := r.limitEndUsers()
			var longest time.Duration
			for user := 0; b.Loop(); {
				call.Spenders = nil
				for ; len(call.Spenders) < c.batch; user++ {
					call.Spenders = append(call.Spenders, schema.Spender{Entity: "alice", Subject: fmt.Sprint("end_user:u", user)})
				}
				began := time.Now()
				r.must(r.withHistory(call))
				longest = max(longest, time.Since(began))
			}
			b.ReportMetric(longest.Seconds()*1000, "longest-ms")
		})
	}
}

// withSums gives a write of budgets what its proposer would, unless the test has done so.
func withSums(t fataler, m *Machine, b Body) Body {
	if c, isPut := b.(PutAssignments); !isPut || c.History != nil {
		return b
	}
	whole, err := m.WithHistory(context.Background(), b)
	if err != nil {
		t.Fatalf("%+v: %v", b, err)
	}
	return whole
}
