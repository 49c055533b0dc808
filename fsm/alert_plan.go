package fsm

import (
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A plan has the alert EventPace once in a period. To a customer who may use overage, its credits are a soft limit, so it
// also has EventSoftExceeded.

// planStanding is Credits.PlanStanding for alerts.
func (t *txn) planStanding(b *cachedBudget) (s credit.PlanStanding, isOpen bool) {
	if t.old(replay.OverageRaisesNoAlerts) {
		return s, false
	}
	return b.Credits.PlanStanding(b.Used)
}

// tellOverage reports that a customer's overage has begun, or that its pace will use the plan up early.
func (t *txn) tellOverage(r *assignmentRecord, b *cachedBudget) {
	s, isOpen := t.planStanding(b)
	permitsOverage := s.OverageLimit > 0
	isSilent := !permitsOverage && t.old(replay.OnlyOverageHasAPace)
	if !isOpen || isSilent || s.Used <= 0 {
		return
	}
	period := b.Credits.Plan.Period.Seq
	switch {
	case permitsOverage && s.Overage > 0 && b.Credits.OverageReported != period:
		t.noteReported(r, b, func(c *credit.Credits) { c.OverageReported = period })
		t.budgetAlert(r, b, schema.EventSoftExceeded, nil)
	case s.Overage == 0 && b.Credits.PaceReported != period:
		var n news
		n.pace(&lease.Budget{
			Key: lease.BudgetKey{Start: s.Start}, Limit: s.Limit(), Used: s.Used,
		}, b.Used > b.peak, s.End, t.s.now)
		if n.exhausted != 0 {
			t.noteReported(r, b, func(c *credit.Credits) { c.PaceReported = period })
			t.budgetAlert(r, b, schema.EventPace, func(a *schema.BudgetAlert) { a.ExhaustedAt = n.exhausted })
		}
	}
}

// describeCredits gives an alert about a budget with credits its details. With a plan, its figures become those of the period.
func (t *txn) describeCredits(a *schema.Alert, b *cachedBudget, details creditDetails) {
	if s, isOpen := t.planStanding(b); isOpen {
		a.Budget.Cadence = s.Cadence
		a.Budget.Start = s.Start
		a.Budget.End = s.End
		a.Budget.Limit = s.Limit()
		a.Budget.Used = s.Used
		details.Overage = s.Overage
		details.OverageLimit = s.OverageLimit
	}
	a.Details = t.document(details.withBalance(&b.Budget))
}
