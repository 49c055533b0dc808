package fsm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
)

// This file reads what credit/shortfall.go compares.

const (
	latestRows  = 20    // grants, debits, refunds and periods that a position names, beside the live grants
	maxActivity = 1_000 // grants, debits or periods of one customer that a comparison reads
)

// noteRefund keeps a refund under the ledger line of its correction, so that a position can name it. Before Version11, line is 0.
func (t *txn) noteRefund(a *Assignment, line uint64, x credit.Refund) {
	if line != 0 {
		t.put(binary.BigEndian.AppendUint64(creditPrefix(a.Account, a.ID, creditRefunds), line), &x)
	}
}

// CreditPosition returns what a budget has of its credits at a time. ok is false if it has had none.
func (m *Machine) CreditPosition(a *Assignment, now int64) (s credit.Position, ok bool, err error) {
	err = m.readCredits(a.Account, a.ID, now, func(r kv.Reader, x *credit.Change) error {
		grants, errGrants := newestRows(r, creditPrefix(a.Account, a.ID, creditGrants), latestRows, func(*CreditGrant) bool { return true })
		debits, errDebits := newestRows(r, creditPrefix(a.Account, a.ID, creditDebits), latestRows, func(*CreditDebit) bool { return true })
		refunds, errRefunds := newestRows(r, creditPrefix(a.Account, a.ID, creditRefunds), latestRows, func(*credit.Refund) bool { return true })
		periods, errPeriods := periodsAfter(r, a, x, 0, latestRows)
		s, ok = x.Position(now, grants), true
		s.LatestRefunds = refunds
		for _, d := range debits {
			s.LatestDebits = append(s.LatestDebits, credit.PositionDebit{ID: d.ID, Amount: d.Amount})
		}
		s.Overages = map[int64]int64{}
		for _, p := range periods {
			if p.Overage > 0 {
				s.Overages[p.Start] += p.Overage
			}
		}
		return cmp.Or(errGrants, errDebits, errRefunds, errPeriods)
	})
	m.View(func(v *View) { s.Limit, s.IsArchived = v.termsOf(a) })
	return s, ok, err
}

// periodsAfter returns a budget's periods that have ended after a time: those that wait, and at most limit with a row.
func periodsAfter(r kv.Reader, a *Assignment, x *credit.Change, after int64, limit int) ([]ClosedPeriod, error) {
	if x.Plan == nil {
		return nil, nil
	}
	isLater := func(p *ClosedPeriod) bool { return p.Num == a.Num && p.End > after }
	periods, err := newestRows(r, closedPeriodPrefix(a.Account, a.Entity), limit, isLater)
	for _, c := range x.Closing {
		periods = append(periods, c.ClosedPeriod)
	}
	return slices.DeleteFunc(append(periods, x.Periods...), func(p ClosedPeriod) bool { return p.End <= after }), err
}

// termsOf returns what decides a customer's calls beside its credits.
func (v *View) termsOf(a *Assignment) (limit int64, isArchived bool) {
	e := v.Entity(a.Account, a.Entity)
	isArchived = e != nil && e.Archived
	return a.Limit + raisedIn(a.Raises, 0), isArchived
}

// newestRows reads at most limit rows below a prefix, from the last one back, while they match.
func newestRows[T any](r kv.Reader, prefix []byte, limit int, matches func(*T) bool) (rows []T, err error) {
	lower, upper := prefixRange(prefix)
	err = scan(r, lower, upper, true, func(_, value []byte) (bool, error) {
		row, _, err := all[T](value)
		if err != nil || !matches(&row) {
			return false, err
		}
		rows = append(rows, row)
		return len(rows) < limit, nil
	})
	return rows, err
}

// PrepaidBudget returns the budget that holds a spender's credits of a capability, or could; or nil. After a restore it may
// have another id.
func (v *View) PrepaidBudget(account string, sp Spender, capability string, scope []string, models Models) (found *Assignment) {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return nil
	}
	for r := range tn.records(sp) {
		countsSame := r.terms.Capability == capability && slices.Equal(r.terms.Scope, scope) && slices.Equal(r.terms.Models, models)
		isPrepaid := r.terms.Cadence.Every == EveryNever && r.terms.Policy == ""
		if countsSame && isPrepaid && (found == nil || r.credits() != nil) {
			found = v.s.assignment(r)
		}
	}
	return found
}

// Shortfall compares a budget with its position from before the latest restore. Call ReplaysOf first.
func (m *Machine) Shortfall(a *Assignment, was *credit.Position, now int64) (s credit.Shortfall, err error) {
	var settings Settings
	next := credit.Activity{Now: now}
	m.View(func(v *View) {
		settings, _ = v.Settings()
		next.Limit, next.IsArchived = v.termsOf(a)
	})
	err = m.readConsistent(func(r kv.Reader) error {
		row := creditRow{Num: a.Num, Credits: Credits{Due: Forever, Expires: Forever}}
		hasCredits, err := getFrom(r, creditsKey(a.Account, a.ID), &row)
		x := row.Credits.Change(m.ZoneRules(), 0, 0)
		if err == nil && hasCredits {
			x, err = row.at(r, m.ZoneRules(), now)
		} else if err == nil {
			x.Used, err = row.used(r)
		}
		if err != nil {
			return err
		}
		read := activityReader{r, a, x, was, &next}
		isHeld, backupAt := now < settings.PeriodsHeldUntil, settings.BackupAt
		if err := cmp.Or(read.calls(isHeld, backupAt), read.debits(), read.periods(backupAt), read.grants(backupAt)); err != nil {
			return err
		}
		s = x.Shortfall(was, &next)
		return nil
	})
	return s, err
}

// activityReader fills in what has followed a position.
type activityReader struct {
	r    kv.Reader
	a    *Assignment
	x    *credit.Change
	was  *credit.Position
	next *credit.Activity
}

// calls reads the journals. Where none has a time for them, all usage beyond the position's counts as later.
func (s activityReader) calls(isHeld bool, backupAt int64) error {
	refunds, err := s.refunds(backupAt)
	if err != nil {
		return err
	}
	switch isUntouched := isHeld && s.x.Made > 0; {
	case s.x.Checkpoint != nil:
		refunds.Amount, err = s.journals(s.x.Checkpoint)
	case !isUntouched:
		s.next.Calls = max(0, s.x.Used-s.was.Used+refunds.Amount-refunds.Repeated)
		s.next.CallsAreGuessed = true
	}
	belowPosition := s.was.Used - (s.x.Used - s.next.Calls) // a repeated refund only brings the usage down to the position's
	s.next.Refunds = credit.LastPayments(refunds.New, min(refunds.Amount-refunds.Repeated, belowPosition))
	s.next.PayersMayDiffer = refunds.PayersMayDiffer
	s.next.HiddenRefunds = min(refunds.Amount, refunds.Lost) - refunds.Repeated
	return err
}

// refunds reads those that were made after the position.
func (s activityReader) refunds(backupAt int64) (credit.LaterRefunds, error) {
	isLater := func(r *credit.Refund) bool { return r.At > s.was.At }
	rows, err := newestRows(s.r, creditPrefix(s.a.Account, s.a.ID, creditRefunds), maxActivity, isLater)
	return s.was.Classify(rows, backupAt), err
}

// journals counts the calls after the position, and returns what has been refunded of earlier ones.
func (s activityReader) journals(c *credit.Checkpoint) (refunded int64, err error) {
	if hadNoCredits := c.Journal == 1 && c.UndatedUntil != 0; hadNoCredits {
		s.next.Calls = max(0, c.Used-s.was.Used)
	}
	count := func(step *creditStep) {
		switch line := cmp.Or(step.Call, step.Correction); {
		case line == nil:
		case line.CalledAt > s.was.At:
			s.next.Calls += line.Amount
			s.noteTaken(line.CalledAt, line.Amount)
		case line.Amount < 0:
			refunded -= line.Amount
		}
	}
	for n := range c.Journal {
		if err := eachValue(s.r, journalPrefix(&credit.Checkpoint{Journal: n + 1}, s.a, rowsOfSteps), count); err != nil {
			return 0, err
		}
	}
	return refunded, nil
}

// noteTaken keeps apart what cannot have lowered the roll-over of the position's period.
func (s activityReader) noteTaken(at, amount int64) {
	if s.was.Plan != nil && at >= s.was.Plan.End {
		s.next.AfterRenewal += amount
	}
}

// debits reads those that were made after the position. A repeated one has no earlier time.
func (s activityReader) debits() error {
	isLater := func(d *CreditDebit) bool { return d.CreatedAt > s.was.At }
	debits, err := newestRows(s.r, creditPrefix(s.a.Account, s.a.ID, creditDebits), maxActivity, isLater)
	for _, d := range debits {
		if s.was.HasHad(credit.PositionDebit{ID: d.ID, Amount: d.Amount}, d.Seq) {
			s.next.Repeat = max(s.next.Repeat, d.CreatedAt)
		} else {
			s.next.Debited += d.Amount
			s.noteTaken(d.CreatedAt, d.Amount)
		}
	}
	return err
}

// periods reads those that have ended after a time.
func (s activityReader) periods(after int64) error {
	periods, err := periodsAfter(s.r, s.a, s.x, after, maxActivity)
	for _, p := range periods {
		if p.End > s.was.At {
			s.next.Periods = append(s.next.Periods, p)
		} else {
			s.next.Earlier = append(s.next.Earlier, p)
		}
	}
	return err
}

// grants reads those from a time on, the position's live ones, and those that new refunds have returned to.
func (s activityReader) grants(from int64) error {
	isRecent := func(g *CreditGrant) bool { return g.CreatedAt >= from }
	grants, err := newestRows(s.r, creditPrefix(s.a.Account, s.a.ID, creditGrants), maxActivity, isRecent)
	if err != nil {
		return err
	}
	for _, lot := range s.was.Lots {
		if lot.Until == 0 || slices.ContainsFunc(grants, func(g CreditGrant) bool { return g.ID == lot.ID }) {
			continue
		}
		g, found, err := readGrant(s.r, s.a.Account, s.a.ID, lot.ID)
		if err != nil {
			return err
		}
		if found {
			grants = append(grants, g)
		}
	}
	for _, refund := range s.next.Refunds {
		isPayer := func(g CreditGrant) bool { return int64(g.Seq) == refund.By.Grant }
		if refund.By.Grant <= 0 || slices.ContainsFunc(grants, isPayer) {
			continue
		}
		var g CreditGrant
		found, err := getFrom(s.r, creditGrantKey(s.a.Account, s.a.ID, uint64(refund.By.Grant)), &g)
		if err != nil {
			return err
		}
		if found {
			grants = append(grants, g)
		}
	}
	for _, g := range grants {
		s.next.Grants = append(s.next.Grants, s.x.Present(g))
	}
	return nil
}

// ReplaysOf returns the commands that put the calls of some budgets in the order of their times, while a restore holds
// periods. seriesSince is that of the old cluster's settings.
func (m *Machine) ReplaysOf(budgets []*Assignment, seriesSince int64) (all []ClosePeriods, err error) {
	inEntry := maxReplayed
	err = m.readConsistent(func(r kv.Reader) error {
		for _, a := range budgets {
			var row creditRow
			if _, err := getFrom(r, creditsKey(a.Account, a.ID), &row); err != nil {
				return err
			}
			steps, err := countSteps(r, row.Credits.Checkpoint, a)
			if err != nil {
				return err
			}
			if steps == 0 {
				continue
			}
			if inEntry+steps > maxReplayed || len(all[len(all)-1].Assignments) == MaxRenewed {
				all, inEntry = append(all, ClosePeriods{OnlyReplays: true, SeriesSince: seriesSince}), 0
			}
			last := &all[len(all)-1]
			last.Assignments, inEntry = append(last.Assignments, a.Num), inEntry+steps
		}
		return nil
	})
	return all, err
}

// maxReturnRounds bounds the comparisons of one customer. A grant changes which credits a repeated void has found, so one
// may not be enough.
const maxReturnRounds = 32

// MakeWhole has a budget granted what it is short of, and returns its last comparison. Call ReplaysOf first.
func (m *Machine) MakeWhole(a *Assignment, was *credit.Position, now func() int64, propose func(Body) error) (s credit.Shortfall, err error) {
	for round := 0; ; round++ {
		if s, err = m.Shortfall(a, was, now()); err != nil || len(s.Lots) == 0 || round == maxReturnRounds {
			return s, err
		}
		for len(s.Lots) > 0 {
			if err := propose(returnOf(a, s.Lots[0], was.At, s.Returned)); err != nil {
				return s, err
			}
			s.Returned, s.Lots = s.Returned+s.Lots[0].Remaining, s.Lots[1:]
		}
	}
}

// returnOf returns the grant that gives a budget back one lot of a shortfall, as of a position's time. returned is what it
// has got so far. That is in the id, so of two comparisons at once, only one grants.
func returnOf(a *Assignment, lot credit.Lot, at, returned int64) GrantCredits {
	terms := CreditTerms{Amount: lot.Remaining, Priority: lot.Priority, Reason: "Restored credits"}
	if lot.Until != Forever {
		terms.ExpiresAt = lot.Until
	}
	terms.ID = fmt.Sprintf("%s%d-%d", credit.ReturnedPrefix, at, returned)
	return GrantCredits{Account: a.Account, Assignment: a.ID, Terms: terms, AsOf: at}
}
