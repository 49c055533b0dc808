package fsm

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A spend is a charge that changes nothing of its budget but Used, Avg and one lease. Nearly all charges are spends:
// the lease pays the whole amount, or the budget is soft or unlimited and has no leases.
//
// Invariant: a spend writes exactly what the long path in settleEvent would write. spend therefore contains no rule of
// its own. It asks each rule of the long path whether that rule applies, and declines the charge if one does. A new
// rule for charges needs such a question here.

// spend applies a charge if the charge is a spend, and returns the budget. Otherwise it changes nothing and returns nil.
func (t *txn) spend(account *accountState, event *schema.Event, charge *lease.Charge, settling settlement) *cachedBudget {
	isOrdinary := settling.row == nil && settling.replaces == 0
	if !isOrdinary || t.s.longPath {
		return nil
	}
	assignment := t.s.records.get(charge.Budget.Assignment)
	if assignment == nil || assignment.account() != account.ID {
		return nil
	}
	// The first charge of a budget stores it, and only recent budgets are sure to be in memory.
	budget := assignment.find(charge.Budget.Start)
	if budget == nil || !t.s.recent(budget.end) || !budget.IsSpend(charge) {
		return nil
	}
	isReplaced := t.s.successor(charge.Budget) != charge.Budget
	if isReplaced || t.s.isObservedOrTagged(account, assignment, callTime(event, charge)) {
		return nil
	}
	if budget.Credits != nil && !t.leavesCredits(assignment, budget, event, charge) {
		return nil
	}
	t.note(budget)
	t.addCharge(assignment, budget, charge)
	return budget
}

// leavesCredits reports whether a budget's credits stay as they are when an ordinary event's charge is paid.
func (t *txn) leavesCredits(assignment *assignmentRecord, budget *cachedBudget, event *schema.Event, charge *lease.Charge) bool {
	isJournaled := t.checkpointOf(assignment, &budget.Budget) != nil
	if isJournaled || t.creditsAreDue(budget) {
		return false
	}
	admitted := t.admittedAt(event, charge, nil)
	return t.keepsPayer(budget, event, charge.Amount, admitted)
}

// addCharge makes the additions with which every charge ends, on both paths.
func (t *txn) addCharge(assignment *assignmentRecord, budget *cachedBudget, charge *lease.Charge) {
	if budget.Leased {
		t.noteDrawn(budget, charge.On, charge.Amount, min(charge.Drawn, budget.LeaseOf(charge.On)))
	}
	budget.Settle(*charge)
	if assignment.value != nil {
		t.seen(assignment.account(), assignment.of.ID, assignment.value)
	}
	t.writeAtEnd(budget)
}
