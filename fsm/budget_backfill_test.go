package fsm

import "testing"

func TestABackfillCountsTheProposersSumAndTheLinesSince(t *testing.T) {
	r := newRig(t)
	hourly := r.period(r.assign(1000, func(a *Assignment) { a.Cadence.Every = EveryHour }))
	r.must(settle(1, r.event("before", hourly, 30, 0, 0)))
	budget := requestsPer(EveryYear, 100)[0]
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
	r.shows(Spender{Entity: "alice"}, "34/1000, 35/100")
}
