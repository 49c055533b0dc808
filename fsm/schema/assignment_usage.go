package schema

import (
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// CreditRow is the stored form of a budget's Credits. It is not part of the budget's own row, which every event
// writes. It outlives the assignment, because the books of past months must not change.
type CreditRow struct {
	Num        uint64         `msgpack:"n,omitempty"` // 0: the assignment was deleted
	Assignment string         `msgpack:"i"`
	Entity     string         `msgpack:"e"`
	Subject    string         `msgpack:"s,omitempty"`
	Capability string         `msgpack:"p"`
	Credits    credit.Credits `msgpack:"c"`
}

// CreditDebit is a debit that was made.
type CreditDebit struct {
	credit.DebitTerms
	Seq       uint64 `msgpack:"n"` // counts the assignment's debits
	CreatedAt int64  `msgpack:"t"`
}

// LeftBudget is the last period of a policy's budget that was deleted.
type LeftBudget struct {
	Capability string  `msgpack:"c"`
	Cadence    Cadence `msgpack:"p"`
	Models     Models  `msgpack:"m,omitempty"`
	End        int64   `msgpack:"e"` // of the period
	Used       int64   `msgpack:"u"`
}

// IsPeriodOf reports whether l is the period of an Alike budget that ends at a time.
func (l *LeftBudget) IsPeriodOf(a *Assignment, end int64) bool {
	return l.End == end && a.Alike(&Assignment{Capability: l.Capability, Cadence: l.Cadence, Models: l.Models})
}

// ResumedUsage is what an assignment began with. No ledger line has charged it to that assignment, so verification needs it.
type ResumedUsage struct {
	Start int64 `msgpack:"s"` // of the period
	Used  int64 `msgpack:"u"`
}

// Succession says which periods a budget has replaced. It is never changed.
type Succession struct {
	To   lease.BudgetKey   `msgpack:"t"`
	From []lease.BudgetKey `msgpack:"f"` // oldest first
}
