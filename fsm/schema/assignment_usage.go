package schema

import (
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// CreditRow is the stored form of a budget's prepaid credits. The credits are stored apart from the budget's own
// record, which every event rewrites. A CreditRow outlives its assignment, because the accounting of past months must
// not change.
type CreditRow struct {
	// Num is the Assignment.Num of the budget that the credits belong to. Zero means that the budget was deleted.
	Num        uint64         `msgpack:"n,omitempty"`
	Assignment string         `msgpack:"i"`
	Entity     string         `msgpack:"e"`
	Subject    string         `msgpack:"s,omitempty"`
	Capability string         `msgpack:"p"`
	Credits    credit.Credits `msgpack:"c"`
}

// CreditDebit records one debit that was taken from a credit balance.
type CreditDebit struct {
	credit.DebitTerms
	// Seq is the debit's sequence number within the assignment.
	Seq       uint64 `msgpack:"n"`
	CreatedAt int64  `msgpack:"t"`
}

// LeftBudget records how much an entity had used of a policy's budget in the period in which the budget was deleted. So
// an entity cannot get the limit twice by leaving a plan and returning. End is the time at which that period ends.
type LeftBudget struct {
	Capability string  `msgpack:"c"`
	Cadence    Cadence `msgpack:"p"`
	Models     Models  `msgpack:"m,omitempty"`
	End        int64   `msgpack:"e"`
	Used       int64   `msgpack:"u"`
}

// IsPeriodOf reports whether l records a period that ends at end, of a deleted budget with the same capability, models
// and reset schedule as a. It returns false if a has a Scope.
func (l *LeftBudget) IsPeriodOf(a *Assignment, end int64) bool {
	return l.End == end && a.Alike(&Assignment{Capability: l.Capability, Cadence: l.Cadence, Models: l.Models})
}

// ResumedUsage is the earlier usage with which a new budget started, in the period that begins at Start. The ledger
// does not show this usage as charged to the budget, so a check of the budget against the ledger must add it.
type ResumedUsage struct {
	Start int64 `msgpack:"s"`
	Used  int64 `msgpack:"u"`
}

// Succession records that one budget period has replaced other periods, as when a customer's billing day changes. Usage
// that is charged to a replaced period counts in the new period, To. A Succession is never modified.
type Succession struct {
	To lease.BudgetKey `msgpack:"t"`
	// From lists the budget periods that the period To replaced, oldest first.
	From []lease.BudgetKey `msgpack:"f"`
}
