package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// activityReader fills in what has followed a position.
type activityReader struct {
	r    kv.Reader
	a    *schema.Assignment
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
	rows, err := newestRows(s.r, schema.CreditPrefix(s.a.Account, s.a.ID, schema.CreditRefunds), maxActivity, isLater)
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
		if err := ledger.EachValue(s.r,
			schema.JournalPrefix(&credit.Checkpoint{Journal: n + 1}, s.a, schema.RowsOfSteps), count); err != nil {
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
	isLater := func(d *schema.CreditDebit) bool { return d.CreatedAt > s.was.At }
	debits, err := newestRows(s.r, schema.CreditPrefix(s.a.Account, s.a.ID, schema.CreditDebits), maxActivity, isLater)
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
	isRecent := func(g *credit.CreditGrant) bool { return g.CreatedAt >= from }
	grants, err := newestRows(s.r, schema.CreditPrefix(s.a.Account, s.a.ID, schema.CreditGrants), maxActivity, isRecent)
	if err != nil {
		return err
	}
	for _, balance := range s.was.Balances {
		if balance.Until == 0 ||
			slices.ContainsFunc(grants, func(g credit.CreditGrant) bool { return g.ID == balance.ID }) {
			continue
		}
		g, found, err := readGrant(s.r, s.a.Account, s.a.ID, balance.ID)
		if err != nil {
			return err
		}
		if found {
			grants = append(grants, g)
		}
	}
	for _, refund := range s.next.Refunds {
		isPayer := func(g credit.CreditGrant) bool { return int64(g.Seq) == refund.By.Grant }
		if refund.By.Grant <= 0 || slices.ContainsFunc(grants, isPayer) {
			continue
		}
		var g credit.CreditGrant
		found, err := store.Get(s.r, schema.CreditGrantKey(s.a.Account, s.a.ID, uint64(refund.By.Grant)), &g)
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
