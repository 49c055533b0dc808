package fsm

import (
	"encoding/binary"
	"slices"
)

// The hazard: after a restore, the operator repeats the plans and grants that the backup lacks. If they counted from then on,
// the calls that they had paid for would become overage.
//
//	INV16  While a restore holds periods, a plan or grant with its time leaves the credits as if it had come at that time.
//
// Renewals since the backup are undone for it, and made again. That is possible until anything else changes the credits.
// From then on, a write counts from the latest renewal at the earliest.

// creditCheckpoint is a budget before the renewals that followed a restore. Every other change of its credits drops it.
type creditCheckpoint struct {
	Credits Credits `msgpack:"c"`
	Used    int64   `msgpack:"u,omitempty"`
	Held    int64   `msgpack:"h,omitempty"`
}

// checkpoint returns nil unless the budget can go back. Most usage changes only Used.
func (b *Budget) checkpoint() *creditCheckpoint {
	if b.Credits == nil {
		return nil
	}
	if c := b.Credits.Checkpoint; c != nil && c.Used == b.Used && c.Held == b.Held {
		return c
	}
	return nil
}

// keepCheckpoint follows a renewal. b is the budget before it.
func (x *creditChange) keepCheckpoint(b *Budget) {
	if !x.isRestoring || len(x.periods) > 0 { // a written row never changes
		return
	}
	x.Checkpoint = b.checkpoint()
	if x.Checkpoint == nil {
		x.Checkpoint = &creditCheckpoint{Credits: *b.Credits, Used: b.Used, Held: b.Held}
		x.Checkpoint.Credits.Checkpoint = nil
	}
}

// changedAt returns the time of the latest grant, renewal, expiry or change of plans.
func (c *Credits) changedAt() (at int64) {
	if c.Plan != nil {
		at = c.Plan.At
	}
	for _, g := range slices.Concat(c.Grants, c.Retired) {
		at = max(at, g.Since, g.VoidedAt)
		if g.Ended == CreditExpired {
			at = max(at, g.Until)
		}
	}
	return at
}

// countsFrom returns the time from which a write counts. asOf is when it was first made, or 0.
func (t *txn) countsFrom(r *record, asOf int64) int64 {
	if asOf == 0 || !t.s.holdsPeriods(t.s.now) {
		return t.s.now
	}
	at := max(asOf, t.s.settings.BackupAt)
	if credits := r.credits(); credits != nil {
		if c := r.budgets.checkpoint(); c != nil {
			credits = &c.Credits
		}
		at = max(at, credits.changedAt())
	}
	return min(at, t.s.now)
}

// firstMadeAt returns when a write of a plan was first made, or 0 if it is to count from now. p may be nil.
func (t *txn) firstMadeAt(put *PlanPut, p *CustomerPlan) int64 {
	// A pause would withhold credits from the calls that are still to come, and an extension is of the present period.
	if put.Request.Paused || put.Extends || !t.s.holdsPeriods(t.s.now) {
		return 0
	}
	anchor := put.Request.Anchor
	if anchor == nil || *anchor < t.s.settings.BackupAt || *anchor > t.s.now {
		return put.AsOf
	}
	beginsAtAnchor := put.AsOf == 0
	if p != nil && p.Period.Open {
		boundary, _ := t.s.period(p.Cadence, *anchor)
		isSentAgain := put.AsOf == 0 && p.Cadence.Anchor == *anchor && p.Choice.Plan == put.Request.Choice.Plan
		beginsAtAnchor = boundary != *anchor || isSentAgain
	}
	if beginsAtAnchor {
		return max(put.AsOf, *anchor)
	}
	return put.AsOf
}

// beginCreditsAt is beginCredits for a time from countsFrom. It may write, and keepCreditsAt must follow.
func (t *txn) beginCreditsAt(r *record, b *cachedBudget, at int64) *creditChange {
	if at == t.s.now {
		return t.beginCredits(r, b)
	}
	if c := b.checkpoint(); c != nil {
		t.undoRenewals(r, b, c.Credits)
	}
	x := t.copyCredits(r, b)
	if b.Credits == nil {
		x.openMonth(at)
		x.arrange()
	}
	x.catchUp(at)
	x.draw()
	return x
}

// keepCreditsAt keeps a change, and makes the renewals since its time.
func (t *txn) keepCreditsAt(r *record, b *cachedBudget, x *creditChange, at int64) {
	t.keepCredits(r, b, x)
	if at < t.s.now {
		t.updateCredits(b)
	}
}

// undoRenewals gives a budget its earlier credits, and deletes the rows that renewals have written since.
func (t *txn) undoRenewals(r *record, b *cachedBudget, earlier Credits) {
	a, present := t.s.assignment(r), b.Credits
	for _, g := range scanAll[CreditGrant](t, creditPrefix(a.Account, a.ID, creditGrants)) {
		if g.Seq > earlier.Made {
			t.del(creditIDKey(a.Account, a.ID, g.ID))
			t.del(creditGrantKey(a.Account, a.ID, g.Seq))
		}
	}
	for _, g := range earlier.Grants {
		t.put(creditGrantKey(a.Account, a.ID, g.Seq), &g)
	}
	for seq := earlier.Month.Seq; seq < present.Month.Seq; seq++ {
		t.del(creditMonthKey(a.Account, a.ID, seq))
	}
	for _, key := range t.repaymentsAfter(a, earlier.Repayments) {
		t.del(key)
	}
	earlier.PayerSince = -1 // so that the next payer gets a row; those in between have paid no line
	if earlier.Plan != nil {
		earlier.Plan = new(*earlier.Plan)
		earlier.Plan.Bound = present.Plan.Bound
		earlier.Plan.Followed = present.Plan.Followed
	}
	b.Credits = &earlier
}

// repaymentsAfter returns the keys of a budget's repayments beyond a number of them.
func (t *txn) repaymentsAfter(a *Assignment, count uint64) (keys [][]byte) {
	lower, upper := prefixRange(paymentPrefix(a, rowsOfRepayments))
	_ = t.scan(lower, upper, true, func(key, _ []byte) (bool, error) { // t has the error
		isLater := binary.BigEndian.Uint64(key[len(key)-8:]) > count
		if isLater {
			keys = append(keys, slices.Clone(key))
		}
		return isLater, nil
	})
	return keys
}
