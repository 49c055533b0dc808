package fsm

import "slices"

// The hazard: a period's row is an invoice, and never changes. At the boundary, some of its usage is still on its way.
//
// So a plan renews at the boundary, but the row and the alert of a period wait in Credits.Closing:
//
//	it permits overage, and the clock has ended it   for closeWait of service and for its reservations' rows, up to maxCloseWait
//	the cluster was restored                         until ResumePeriods, or for restoreHold
//
// Only service counts, because no event arrives during an outage. The leader proves it by a steady beat of ClosePeriods.

// Times in milliseconds.
const (
	closeWait    = 70_000 // outlasts a reservation on a lease, which the log does not know
	maxCloseWait = hourMS
	restoreHold  = 48 * hourMS

	CloseBeat     = 2_000         // between two ClosePeriods, while a period waits
	maxServiceGap = 3 * CloseBeat // a longer silence was an outage
)

const (
	maxClosing     = maxLeftovers // periods of one customer that wait; beyond it the oldest closes
	maxClosingRead = 20_000       // customers that one search for due periods reads
)

const actionClusterResumePeriods = "cluster.resume_periods"

// closingPeriod is a period that has ended, and whose row is unwritten.
type closingPeriod struct {
	ClosedPeriod
	Until    int64 `msgpack:"cu"`           // of its allowance
	PausedAt int64 `msgpack:"cp,omitempty"` // 0: it was not paused at its end

	AwaitsUsage bool  `msgpack:"cw,omitempty"` // otherwise only a restore holds it
	Served      int64 `msgpack:"cs,omitempty"` // state.served at its end
	Held        int64 `msgpack:"ch,omitempty"` // by the rows that were admitted before its end

	PacksLeft    int64  `msgpack:"ck,omitempty"` // of other grants than the plan's, at its end
	Recalled     int64  `msgpack:"cr,omitempty"` // what late usage has taken off RolledOver
	OverageGrant uint64 `msgpack:"cg,omitempty"` // its Seq; 0: none
}

func (c *closingPeriod) isDue(served int64) bool {
	switch waited := served - c.Served; {
	case !c.AwaitsUsage:
		return true
	case c.Held > 0:
		return waited >= maxCloseWait
	default:
		return waited >= closeWait
	}
}

func (c *Credits) findClosing(is func(*closingPeriod) bool) *closingPeriod {
	for i := range c.Closing {
		if is(&c.Closing[i]) {
			return &c.Closing[i]
		}
	}
	return nil
}

// closingAt returns the waiting period that has a time, or nil.
func (c *Credits) closingAt(at int64) *closingPeriod {
	return c.findClosing(func(p *closingPeriod) bool { return p.Contains(at) })
}

// closingAfter returns the period that follows on another if it waits too, or nil.
func (c *Credits) closingAfter(earlier *closingPeriod) *closingPeriod {
	return c.findClosing(func(p *closingPeriod) bool { return p.Seq == earlier.Seq+1 })
}

// closingWithOverage returns the waiting period whose overage a grant has paid, or nil.
func (c *Credits) closingWithOverage(grant uint64) *closingPeriod {
	return c.findClosing(func(p *closingPeriod) bool { return p.OverageGrant == grant })
}

// isAllowanceOf reports whether a leftover is what has expired of a period's allowance.
func (x *creditChange) isAllowanceOf(c *closingPeriod, l *creditLeftover) bool {
	return l.Period.Until == c.Until && !l.Voided && x.grant(l.Period.Grant).OfPlan
}

// queueRow has the row of a period that has just ended written, now or after its wait.
func (x *creditChange) queueRow(c closingPeriod) {
	if !c.AwaitsUsage && !x.isRestoring {
		x.periods = append(x.periods, c.ClosedPeriod)
		return
	}
	c.Served = x.served
	c.Held = x.held
	for i := range x.Grants {
		if g := &x.Grants[i]; !g.OfPlan {
			c.PacksLeft += g.Remaining
		}
	}
	if len(x.Closing) == maxClosing {
		oldest := x.Closing[0].Seq
		x.finishPeriods(func(o *closingPeriod) bool { return o.Seq == oldest })
	}
	x.Closing = append(x.Closing, c)
}

// finishPeriods ends the wait of some periods.
func (x *creditChange) finishPeriods(isDue func(*closingPeriod) bool) {
	var waiting []closingPeriod
	for _, c := range x.Closing {
		if !isDue(&c) {
			waiting = append(waiting, c)
			continue
		}
		x.offsetOverage(&c)
		x.periods = append(x.periods, c.ClosedPeriod)
	}
	x.Closing = waiting
}

// offsetOverage invoices no overage beside credits that expire. A period has both if a reservation has needed less than
// was kept for it, or after a refund. The lines keep their payers, so only the overage's price falls.
func (x *creditChange) offsetOverage(c *closingPeriod) {
	for i := range x.Leftovers {
		l := &x.Leftovers[i]
		if part := min(c.Overage, l.unclaimed()); part > 0 && x.isAllowanceOf(c, l) {
			l.Amount -= part
			c.Expired -= part
			c.Overage -= part
			x.priceOverage(x.grant(int64(c.OverageGrant)), c.OveragePrice.Of(c.Overage))
		}
	}
}

// finishPeriods writes the rows of those waiting periods of a budget that are due.
func (t *txn) finishPeriods(r *record, b *cachedBudget, isDue func(*closingPeriod) bool) {
	if b.Credits.findClosing(isDue) == nil {
		return
	}
	x := t.beginCredits(r, b)
	x.finishPeriods(isDue)
	x.forgetLeftovers(t.s.now)
	t.keepCredits(r, b, x)
}

func (s *state) noteClosing(num uint64, c *Credits) {
	if len(c.Closing) > 0 || c.Checkpoint != nil {
		s.closing[num] = struct{}{}
	} else {
		delete(s.closing, num)
	}
}

// served returns the reading, in milliseconds, of a clock that runs only while ClosePeriods keep coming.
func (s *state) served(now int64) int64 {
	if s.settings == nil {
		return 0
	}
	gap := now - s.settings.ServedUntil
	if gap < 0 || gap > maxServiceGap {
		return s.settings.ServedMS
	}
	return s.settings.ServedMS + gap
}

// noteProgress changes settings that decide no call, so unlike putSettings it has no node compile its plans again.
func (t *txn) noteProgress(change func(*Settings)) {
	next := *t.s.settings
	change(&next)
	if next != *t.s.settings {
		t.s.settings = &next
		t.put(keySettings, &next)
	}
}

// ClosePeriods counts the cluster's service, and writes the rows of some budgets that are due. It may be repeated.
type ClosePeriods struct {
	Assignments []uint64 `msgpack:"a,omitempty"` // at most MaxRenewed
}

func (ClosePeriods) kind() kind { return kindClosePeriods }

// Needs implements Versioned.
func (ClosePeriods) Needs() Version { return Version10 }

func (t *txn) applyClosePeriods(c ClosePeriods) *Error {
	if len(c.Assignments) > MaxRenewed {
		return invalid("assignments", "has %d items; list at most %d", len(c.Assignments), MaxRenewed)
	}
	if from := t.s.settings.UnlistedFrom; from != "" {
		t.listOlderPeriods([]byte(from))
	}
	if t.s.holdsPeriods(t.s.now) {
		return nil
	}
	served := t.s.served(t.s.now)
	t.noteProgress(func(s *Settings) { s.ServedMS, s.ServedUntil = served, t.s.now })
	replayed := 0
	for _, num := range c.Assignments {
		if replayed >= maxReplayed { // the others are still due at the next beat
			break
		}
		if r := t.s.records.get(num); r.credits() != nil && !t.s.accounts[r.account()].purging {
			b := t.materialized(r, 0)
			replayed += t.endJournal(r, b)
			t.finishPeriods(r, b, func(p *closingPeriod) bool { return p.isDue(served) })
		}
	}
	return nil
}

// PeriodsToClose returns the next ClosePeriods, or nil if none is needed. With more, another should follow at once.
func (v *View) PeriodsToClose(now int64) (next Body, more bool) {
	isListing := v.s.settings != nil && v.s.settings.UnlistedFrom != ""
	isWaiting := len(v.s.closing) > 0 && !v.s.holdsPeriods(now)
	if !isListing && !isWaiting {
		return nil, false
	}
	var due []uint64
	served, read := v.s.served(now), 0
	for num := range v.s.closing { // each search begins at a random place
		if c := v.s.records.get(num).credits(); c != nil && c.awaitsClose(served) {
			due = append(due, num)
		}
		read++
		if len(due) == MaxRenewed || read == maxClosingRead {
			break
		}
	}
	slices.Sort(due)
	return ClosePeriods{Assignments: due}, isListing || len(due) == MaxRenewed
}

// awaitsClose reports whether ClosePeriods has a journal to end or a row to write.
func (c *Credits) awaitsClose(served int64) bool {
	return c.Checkpoint != nil || c.findClosing(func(p *closingPeriod) bool { return p.isDue(served) }) != nil
}

// holdPeriods follows a restore. A cluster without credits has nothing to hold, and so nothing to resume.
func (t *txn) holdPeriods() {
	t.noteProgress(func(s *Settings) {
		s.BackupAt = t.clockBefore
		s.RestoredAt = t.s.now
	})
	for r := range t.s.records.all() {
		if r.credits() != nil {
			t.noteProgress(func(s *Settings) { s.PeriodsHeldUntil = t.s.now + restoreHold })
			return
		}
	}
}

func (s *state) holdsPeriods(now int64) bool {
	return s.settings != nil && now < s.settings.PeriodsHeldUntil
}

// PeriodsHeldUntil returns when a restore's hold on periods ends by itself, or 0 if there is none at a time.
func (v *View) PeriodsHeldUntil(now int64) int64 {
	if !v.s.holdsPeriods(now) {
		return 0
	}
	return v.s.settings.PeriodsHeldUntil
}

// ResumePeriods ends a restore's hold on periods. It may be repeated.
type ResumePeriods struct{}

func (ResumePeriods) kind() kind { return kindResumePeriods }

// Needs implements Versioned.
func (ResumePeriods) Needs() Version { return Version10 }

func (t *txn) applyResumePeriods(ResumePeriods) *Error {
	if t.s.holdsPeriods(t.s.now) {
		t.noteProgress(func(s *Settings) { s.PeriodsHeldUntil = 0 })
		t.audit(actionClusterResumePeriods, "", t.s.settings.ClusterID, nil, nil)
	}
	return nil
}
