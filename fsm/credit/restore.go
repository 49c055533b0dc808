package credit

import "slices"

// After a restore, a budget keeps a journal that is replayed in the order of time; see fsm/credit_repeat.go.

// Checkpoint is a budget's state before the first step of its journal. It is never changed in place.
type Checkpoint struct {
	// Credits and Used are the budget's credits and usage at that point.
	Credits Credits `msgpack:"c"`
	Used    int64   `msgpack:"u,omitempty"`

	// Journal numbers the budget's journals, from 1.
	Journal uint64 `msgpack:"j,omitempty"`
	// Line is the first ledger line that Used does not include.
	Line uint64 `msgpack:"l,omitempty"`
	// From is the earliest time from which a step may count.
	From int64 `msgpack:"f,omitempty"`
	// UndatedUntil is the latest time of a call that Used may include. If it is 0, Used has only the backup's calls.
	UndatedUntil int64 `msgpack:"d,omitempty"`

	// Writes counts the journal's steps other than calls.
	Writes uint64 `msgpack:"w,omitempty"`
	// PlanAt is the time from which the latest write of the plan counts.
	PlanAt int64 `msgpack:"p,omitempty"`
	// HasRepeats is true if a plan or a grant counts from a time before it was written. Cluster version 10 replays the
	// journal only in that case.
	HasRepeats bool `msgpack:"r,omitempty"`
}

// ChangedAt returns the time of the latest grant, renewal, expiry or change of plans.
func (credits *Credits) ChangedAt() (at int64) {
	if credits.Plan != nil {
		at = credits.Plan.At
	}
	for _, grant := range slices.Concat(credits.Grants, credits.Retired) {
		at = max(at, grant.Since, grant.VoidedAt)
		if grant.Ended == CreditExpired {
			at = max(at, grant.Until)
		}
	}
	return at
}

// ContinueFrom copies from the present credits what a replay cannot undo: which alerts were sent, and how far the
// policy's binding and the budgets below have followed the plan.
func (change *Change) ContinueFrom(present *Credits) {
	// No payer has this value, so the next payer is stored anew.
	change.PayerSince = -1
	change.Thresholds.Reached = min(present.Thresholds.Reached, change.percentUsed(change.Used))
	if present.LowBelow == LowReported && change.Net <= present.Net {
		change.LowBelow = LowReported
	}
	if present.Plan != nil {
		customerPlan := change.EditPlan()
		customerPlan.Bound = present.Plan.Bound
		customerPlan.Followed = present.Plan.Followed
		customerPlan.Aligned = present.Plan.Aligned
	}
}
