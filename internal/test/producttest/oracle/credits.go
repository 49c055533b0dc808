package oracle

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Which grant pays for a call depends on the order of events, grants and expiries, and only the product's log knows
// that order. So the oracle takes from the product when each line was settled and each write took effect. All amounts
// are its own: unlike the product, it draws at every event.

// CreditGrant is a credit grant as an administrator wrote it.
type CreditGrant struct {
	ID       string
	Amount   int64
	Priority int64
	Expires  Time // Never: it does not
	Renews   bool // every minute
	Anchor   Time // of the renewals, less than a minute

	Written, Voided Span // Voided is zero if it was not
}

// CreditFigures say what has become of a grant.
type CreditFigures struct{ Used, Expired, Voided, Remaining int64 }

// CreditStep is one entry of the product's log that concerns a wallet: a grant, a void, or a ledger line.
type CreditStep struct {
	Index         uint64
	At            Time
	Grants, Voids string // the id of a grant
	Used          int64  // negative: a correction
}

// Wallet is a budget that has had credit grants.
type Wallet struct {
	ID     string // of the budget in the product
	Grants []*CreditGrant

	// As the product reports them at the end:
	Steps   []CreditStep
	ReadAt  Span
	Figures map[string]CreditFigures // nil: the budget is gone
	Books   CreditFigures            // of the month; Remaining is the closing balance
}

// creditChange is a change of a limit at some instant of a span.
type creditChange struct {
	Span
	amount int64
}

// openGrant is a grant during a replay.
type openGrant struct {
	*CreditGrant
	CreditFigures
	until Time
}

// payment is a part of a call's usage, and the grant that paid it.
type payment struct {
	by     *openGrant
	amount int64
}

// replay is a wallet at one point of the log.
type replay struct {
	grants  []*openGrant
	owed    int64     // an overdraft; negative: a refund, which is spent first
	recent  []payment // since the grants last changed; a correction undoes these first
	changes []creditChange
}

func (r *replay) draw() {
	order := slices.Clone(r.grants)
	slices.SortStableFunc(order, func(a, b *openGrant) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.until, b.until))
	})
	for _, g := range order {
		if paid := min(r.owed, g.Remaining); paid > 0 {
			g.Used, g.Remaining, r.owed = g.Used+paid, g.Remaining-paid, r.owed-paid
			r.recent = append(r.recent, payment{g, paid})
		}
	}
}

func (r *replay) use(amount int64) {
	r.owed += amount
	for i := len(r.recent) - 1; i >= 0 && r.owed < 0; i-- {
		p := &r.recent[i]
		back := min(p.amount, -r.owed)
		p.amount, p.by.Used, p.by.Remaining, r.owed = p.amount-back, p.by.Used-back, p.by.Remaining+back, r.owed+back
	}
	r.draw()
}

// changed follows a change of the grants. What they have paid is final from then on.
func (r *replay) changed(s Span, amount int64) {
	r.draw()
	r.changes, r.recent = append(r.changes, creditChange{s, amount}), nil
	for _, g := range r.grants {
		if g.Remaining == 0 && !g.renewsAt(g.until) {
			g.until = Never
		}
	}
}

func (g *openGrant) renewsAt(t Time) bool { return g.Renews && t < g.Expires }

func (g *openGrant) fill(t Time) {
	if g.Remaining, g.until = g.Amount, g.Expires; g.Renews {
		g.until = min(g.Expires, (t+time.Minute-g.Anchor).Truncate(time.Minute)+g.Anchor)
	}
}

// pass renews and expires grants up to a time.
func (r *replay) pass(to Time) {
	for {
		at, amount := Never, int64(0)
		for _, g := range r.grants {
			at = min(at, g.until)
		}
		if at > to {
			return
		}
		for _, g := range r.grants {
			if g.until != at {
				continue
			}
			amount -= g.Remaining
			if g.Expired, g.Remaining, g.until = g.Expired+g.Remaining, 0, Never; g.renewsAt(at) {
				g.fill(at)
				amount += g.Amount
			}
		}
		r.changed(Span{at, at}, amount)
	}
}

// replay goes through a wallet's steps, up to a time.
func (w *Wallet) replay(to Time) *replay {
	r := &replay{}
	for _, step := range w.Steps {
		r.pass(step.At)
		for _, g := range w.Grants {
			if g.ID == step.Grants {
				open := &openGrant{CreditGrant: g}
				open.fill(step.At)
				r.grants = append(r.grants, open)
				r.changed(g.Written, g.Amount)
			}
		}
		for _, g := range r.grants {
			if g.ID == step.Voids {
				g.CreditFigures.Voided, g.Remaining, g.until = g.Remaining, 0, Never
				r.changed(g.CreditGrant.Voided, -g.CreditFigures.Voided)
			}
		}
		r.use(step.Used)
	}
	r.pass(to)
	return r
}

// credited returns the least and the most that credit grants added to a budget's limit in s.
func (j *judge) credited(b Budget, s Span) (least, most int64) {
	w := j.Wallets[b]
	switch {
	case w == nil:
		return 0, 0
	case j.Forfeit != nil && j.Forfeit.From <= s.To: // it has spent credits without a line
		return 0, unlimited
	}
	for _, c := range w.replay(min(s.To, w.ReadAt.To)).changes {
		switch {
		case c.To <= s.From:
			least, most = least+c.amount, most+c.amount
		case c.From <= s.To:
			least, most = least+min(0, c.amount), most+max(0, c.amount)
		}
	}
	return max(0, least), most
}

// checkCredits compares what has become of each grant, and the month's books, with a replay.
func (j *judge) checkCredits() {
	for _, b := range j.budgets {
		w := j.Wallets[b]
		if w == nil || j.Forfeit != nil {
			continue
		}
		r := w.replay(w.ReadAt.From)
		if len(r.grants) != len(w.Grants) {
			j.report(WrongBalance, "%v got %d credit grants, and %d have taken effect", b, len(w.Grants), len(r.grants))
		}
		if w.Figures == nil || len(r.changes) != len(w.replay(w.ReadAt.To).changes) {
			continue
		}
		want, books := map[string]CreditFigures{}, CreditFigures{Used: r.owed, Remaining: -r.owed}
		for _, g := range r.grants {
			f := g.CreditFigures
			want[g.ID], books = f, CreditFigures{books.Used + f.Used, books.Expired + f.Expired, books.Voided + f.Voided, books.Remaining + f.Remaining}
		}
		if !maps.Equal(want, w.Figures) || books != w.Books {
			j.report(WrongBalance, "%v has the credit grants %+v and the books %+v, want %+v and %+v", b, w.Figures, w.Books, want, books)
		}
	}
}
