package oracle

import (
	"maps"
	"slices"
	"time"
)

// Which grant pays for a call depends on the order of events, grants and expiries, and only the product's log knows
// that order. So the oracle takes from the product when each line was settled and each write took effect. When a call was
// admitted it knows only as a span, so it replays a wallet for each admission that makes a difference. All amounts are its own.

// CreditGrant is a credit grant as an administrator wrote it.
type CreditGrant struct {
	ID       string
	Amount   int64
	Priority int64
	Expires  Time // Never: it does not
	Renews   bool // every minute
	Anchor   Time // of the renewals, within their first period

	Written, Voided, Ended Span // the last two are zero if it was not
}

// PlanGrant is the id of the grant that holds a plan's allowance, if that is a wallet's first.
const PlanGrant = "plan~1"

// PlanPeriod is that of no budget, so none takes the plan's anchor.
const PlanPeriod = 3 * time.Minute

// PlanMove is a write that has put a customer on a plan.
type PlanMove struct {
	ID      string // of the plan
	Amount  int64
	Written Span
}

// CreditDebit is a debit as an administrator wrote it.
type CreditDebit struct {
	ID, Grant string // Grant may be empty
	Amount    int64
	Written   Span
}

// CreditFigures say what has become of a grant.
type CreditFigures struct{ Used, Expired, Voided, Debited, Remaining int64 }

// CreditStep is one entry of the product's log that concerns a wallet: a write, or a ledger line.
type CreditStep struct {
	Index  uint64
	At     Time
	Action string // in the audit trail; empty: it is a line
	ID     string // of the grant, the debit or the event

	Used     int64  // negative: a correction
	Bill     string // that the line is for
	Reserved bool   // its event names a reservation
	Dated    Time   // its event's time
}

// Wallet is a budget that has had credit grants.
type Wallet struct {
	ID     string // of the budget in the product
	Number uint64 // by which ledger lines name it, also after it is deleted
	Grants []*CreditGrant
	Debits []*CreditDebit
	Moves  []*PlanMove

	// As the product reports them at the end:
	Steps   []CreditStep
	ReadAt  Span
	Figures map[string]CreditFigures // nil: the budget is gone
	Books   CreditFigures            // of the month; Remaining is the closing balance
}

// unreserved stands for the admission of a call whose reservation has not decided who pays.
const unreserved Time = -1

// maxReplays bounds the histories that are tried for one wallet. Beyond it the wallet is not judged.
const maxReplays = 2_000

// admissions returns the times at which a line's call may have been admitted, as far as the wallet's history tells them apart.
func (j *judge) admissions(b Budget, step CreditStep, r *replay) []Time {
	i := slices.IndexFunc(j.Calls, func(c *Call) bool { _, billed := c.Bills[step.Bill]; return billed })
	if !step.Reserved {
		return []Time{unreserved}
	}
	if i < 0 { // a lost check's line on expiry, which has the time of that check, and which a report replaces
		return []Time{step.Dated}
	}
	c := j.Calls[i]
	first := c.Admitted.From.Truncate(time.Millisecond)
	times := []Time{first}
	for _, p := range r.pots {
		for _, t := range []Time{p.since, p.until} {
			if first < t && t <= c.Admitted.To {
				times = append(times, t)
			}
		}
	}
	surelyReserved := c.foresees(b) && j.always(c.Admitted, func(v version) bool { return v.surelyHas(b) && c.concerns(b)(v) })
	if !surelyReserved || c.Unbound || len(c.Grants) == 0 || j.faults.During(c.life()) {
		times = append(times, unreserved)
	}
	return times
}

// mayBeCovered reports whether other calls may have held credits of a pot that a late event would have drawn. Only the log
// knows how many, since a reservation on a lease holds none.
func (j *judge) mayBeCovered(b Budget, d lateDraw) bool {
	var held int64
	for _, c := range j.Calls {
		_, isOwn := c.Bills[d.step.Bill]
		if isOwn || len(c.Grants) == 0 || c.Admitted.From >= d.pot.until || d.step.At > c.life().To {
			continue
		}
		var most int64
		for _, h := range c.Holds {
			most = max(most, c.amount(b.Metric, h.Total))
		}
		held += most
		if c.Orphan != nil {
			held += c.amount(b.Metric, c.Orphan.Total)
		}
	}
	return held > d.spare
}

// replays returns the histories that a wallet may have had up to a time, or nil if there are too many to tell.
func (j *judge) replays(b Budget, to Time) (all []*replay) {
	for choices := []int{}; len(all) < maxReplays; {
		r := &replay{choices: choices, paid: map[string][]*payment{}, hasPlan: len(j.Wallets[b].Moves) > 0}
		r.run(j.Wallets[b], to, func(step CreditStep) []Time { return j.admissions(b, step, r) })
		if slices.ContainsFunc(r.lateDraws, func(d lateDraw) bool { return j.mayBeCovered(b, d) }) {
			return nil
		}
		all = append(all, r)
		last := len(r.options) - 1
		for last >= 0 && r.choices[last] == r.options[last]-1 {
			last--
		}
		if last < 0 {
			return all
		}
		choices = append(slices.Clone(r.choices[:last]), r.choices[last]+1)
	}
	return nil
}

// credited returns the least and the most that credit grants added to a budget's limit in s.
func (j *judge) credited(b Budget, s Span) (least, most int64) {
	w := j.Wallets[b]
	switch {
	case w == nil:
		return 0, 0
	case j.forfeitPrecedesCredits(b) && j.Forfeit.From <= s.To || j.wallets[b] == nil:
		for _, d := range w.Debits {
			least -= d.Amount
		}
		return least, unlimited
	}
	least, most = unlimited, -unlimited
	for _, r := range j.wallets[b] {
		var low, high int64
		for _, c := range r.changes {
			switch {
			case c.To <= s.From:
				low, high = low+c.amount, high+c.amount
			case c.From <= s.To:
				low, high = low+min(0, c.amount), high+max(0, c.amount)
			}
		}
		least, most = min(least, low), max(most, high)
	}
	return least, most
}

// forfeitPrecedesCredits reports whether a forfeit may have charged a budget, which it does not once that has credits.
func (j *judge) forfeitPrecedesCredits(b Budget) bool {
	w := j.Wallets[b]
	return j.Forfeit != nil && (w == nil || !slices.ContainsFunc(w.Grants, func(g *CreditGrant) bool { return g.Written.To <= j.Forfeit.From }))
}

// checkCredits looks for a history that explains what has become of each grant, and the month's books.
func (j *judge) checkCredits() {
	for _, b := range j.budgets {
		w := j.Wallets[b]
		if w == nil {
			continue
		}
		all := j.replays(b, w.ReadAt.To)
		if j.wallets[b] = all; all == nil || j.forfeitPrecedesCredits(b) {
			continue
		}
		j.checkWrites(b, w)
		if changedWhileRead := all[0].passed > w.ReadAt.From; w.Figures == nil || changedWhileRead {
			continue
		}
		explaining := slices.DeleteFunc(slices.Clone(all), func(r *replay) bool {
			want, books := r.figures()
			return !maps.Equal(want, w.Figures) || books != w.Books
		})
		if len(explaining) > 0 {
			j.wallets[b] = explaining
			continue
		}
		want, books := all[0].figures()
		j.report(WrongBalance, "%v has the credit grants %+v and the books %+v, want %+v and %+v, or one of %d other outcomes", b, w.Figures, w.Books, want, books, len(all)-1)
	}
}

// checkWrites reports a grant, a void or a debit that has not taken effect exactly once.
func (j *judge) checkWrites(b Budget, w *Wallet) {
	once := func(action, id string) {
		found := slices.DeleteFunc(slices.Clone(w.Steps), func(s CreditStep) bool { return s.Action != action || s.ID != id })
		if len(found) != 1 {
			j.report(WrongBalance, "%v has %d audit entries %s of %s", b, len(found), action, id)
		}
	}
	for _, m := range w.Moves {
		once(moved, m.ID)
	}
	for _, g := range w.Grants {
		if g.ID == PlanGrant {
			continue
		}
		if once(granted, g.ID); g.Voided != (Span{}) && w.Figures != nil {
			once(voided, g.ID)
		}
	}
	for _, d := range w.Debits {
		once(debited, d.ID)
	}
}
