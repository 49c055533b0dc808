package fsm

import (
	"cmp"
	"slices"
)

// The hazard: a batch reserves 800 of this month's 1,000 credits, and ends after the renewal. If all 1,000 were gone
// then, the next month would pay for it.
//
// So what expires or is voided stays as a leftover. It is no part of the balance, and the books have it as expired or
// voided. A call that was admitted while it was live can still draw on it, which takes that amount back from the
// expiry or the void. credit_plan_late.go has the rule for a plan's events without a reservation.
//
// Until such a call settles, its row must not stand in the way of the next month's calls:
//
//	INV11  A budget's limit includes, as Covered, at most what leftovers pay if all rows settle as they are, in any order.
//
// A reservation on a lease is not covered, because the log does not know it. It becomes a row before it can cause a refusal.

// Bounds of a budget's leftovers. One that a row waits for stays beyond leftoverLife.
const (
	leftoverLife = 48 * hourMS
	maxLeftovers = MaxCreditGrants
)

// creditPeriod is the time in which one amount of a grant can be spent: from the grant or a renewal to the next boundary.
type creditPeriod struct {
	Grant int64 `msgpack:"g,omitempty"` // its Seq, or one of the payers that are no grant
	Since int64 `msgpack:"f,omitempty"` // tells the grant's periods apart
	Until int64 `msgpack:"u,omitempty"`
}

func (g *CreditGrant) period() creditPeriod { return creditPeriod{int64(g.Seq), g.Since, g.Until} }

// is reports whether both are the same period. Their Until differs once a void has cut one short.
func (p creditPeriod) is(o creditPeriod) bool { return p.Grant == o.Grant && p.Since == o.Since }

func (p creditPeriod) contains(at int64) bool { return p.Since <= at && at < p.Until }

// creditLeftover is what was not spent in a period that has ended.
type creditLeftover struct {
	Period   creditPeriod `msgpack:"p"`
	Priority int          `msgpack:"o,omitempty"`
	Amount   int64        `msgpack:"a"`
	Held     int64        `msgpack:"h,omitempty"` // by the rows that were admitted in the period, or less
	Voided   bool         `msgpack:"v,omitempty"` // otherwise it has expired
	Withheld bool         `msgpack:"w,omitempty"` // by a plan's pause, whose end brings it back. It is never dropped
}

// isAwaited reports whether a row or a paused plan needs the leftover.
func (l creditLeftover) isAwaited() bool { return l.Held != 0 || l.Withheld }

// unclaimed returns what has expired and is covered for no row (INV11).
func (l creditLeftover) unclaimed() int64 {
	if l.Voided {
		return 0
	}
	return max(0, l.Amount-l.Held)
}

// leftoverOrder is the order in which leftovers pay.
func leftoverOrder(a, b creditLeftover) int {
	return cmp.Or(cmp.Compare(a.Period.Until, b.Period.Until), cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Period.Grant, b.Period.Grant))
}

// leftoverOf returns an empty leftover of one of a grant's periods.
func (g *CreditGrant) leftoverOf(p creditPeriod) creditLeftover {
	l := creditLeftover{Period: p, Priority: g.Priority, Voided: g.Ended == CreditVoided && g.VoidedAt < p.Until}
	if l.Voided {
		l.Period.Until = g.VoidedAt + 1 // a call of the same millisecond may hold its credits already
	}
	if g.PausedAt != 0 && p.is(g.period()) {
		l.Voided, l.Withheld, l.Period.Until = true, true, g.PausedAt+1
	}
	return l
}

// endPeriod takes what remains of a grant out of the balance, as voided if the grant is, and otherwise as expired.
func (x *creditChange) endPeriod(g *CreditGrant) {
	l := g.leftoverOf(g.period())
	l.Amount, l.Held = g.Remaining, max(0, x.held-g.Older)
	x.lose(g, &l, g.Remaining)
	if g.Remaining = 0; x.tracks && l.Amount > 0 {
		x.addLeftover(l)
	}
}

// lose books an amount of a leftover's grant as expired or voided. A negative amount takes that back.
func (x *creditChange) lose(g *CreditGrant, l *creditLeftover, amount int64) {
	if l.Voided {
		g.Voided, x.Month.Voided = g.Voided+amount, x.Month.Voided+amount
	} else {
		g.Expired, x.Month.Expired = g.Expired+amount, x.Month.Expired+amount
	}
	x.Net -= amount
}

// addLeftover makes room, if it has to, by dropping the oldest leftover that no row waits for, or else the oldest.
func (x *creditChange) addLeftover(l creditLeftover) {
	if len(x.Leftovers) >= maxLeftovers {
		i := slices.IndexFunc(x.Leftovers, func(l creditLeftover) bool { return !l.isAwaited() })
		if i < 0 {
			i = slices.IndexFunc(x.Leftovers, func(l creditLeftover) bool { return !l.Withheld })
		}
		if i >= 0 {
			x.Leftovers = slices.Delete(x.Leftovers, i, i+1)
		}
	}
	i, _ := slices.BinarySearchFunc(x.Leftovers, l, leftoverOrder)
	x.Leftovers = slices.Insert(x.Leftovers, i, l)
}

// forgetLeftovers drops the leftovers that no call can need any more at a time.
func (x *creditChange) forgetLeftovers(now int64) {
	if x.isRestoring || len(x.Closing) > 0 { // usage is still expected, however long the cluster was down
		return
	}
	x.Leftovers = slices.DeleteFunc(x.Leftovers, func(l creditLeftover) bool { return !l.isAwaited() && l.Period.Until <= now-leftoverLife })
}

// closeLeftovers works out what follows from the leftovers, once a change is complete.
func (x *creditChange) closeLeftovers() {
	x.Leftovers = slices.DeleteFunc(x.Leftovers, func(l creditLeftover) bool { return l.Amount == 0 })
	x.Covered, x.Retired = covered(x.Leftovers), nil
	for _, g := range x.ended {
		hasLeftover := slices.ContainsFunc(x.Leftovers, func(l creditLeftover) bool { return l.Period.Grant == int64(g.Seq) })
		if hasLeftover || x.closingWithOverage(g.Seq) != nil {
			x.Retired = append(x.Retired, g)
		}
	}
}

// covered keeps INV11. Each leftover is sure to pay what its rows hold beyond what earlier leftovers may pay of them.
//
//	a leftover of 1,000, whose rows hold 800                   800
//	two of 500 that ended together, whose rows hold 800        500 + 300
//	two of 500 of different months, each with a row of 400     400 + 400
func covered(leftovers []creditLeftover) (sum int64) {
	for i, l := range leftovers {
		unpaid := l.Held
		for _, earlier := range leftovers[:i] {
			if earlier.Period.Until > l.Period.Since {
				unpaid = max(0, unpaid-min(earlier.Amount, earlier.Held))
			}
		}
		sum += min(l.Amount, unpaid)
	}
	return sum
}

// counts reports whether a row may be part of a Held or a grant's Older, or an Older is more than all rows hold.
func (c *Credits) counts(row *Reservation, held int64) bool {
	return len(c.Closing) > 0 || c.hasLeftoverFor(row.Admitted) ||
		slices.ContainsFunc(c.Grants, func(g CreditGrant) bool { return row.Admitted < g.Since || g.Older > held })
}

func (c *Credits) hasLeftoverFor(admitted int64) bool {
	return slices.ContainsFunc(c.Leftovers, func(l creditLeftover) bool { return l.Period.contains(admitted) })
}

// holdCredits follows a change of b's Held by a row. It looks at no other row, so it takes the same time for thousands.
func (t *txn) holdCredits(b *cachedBudget, row *Reservation, more int64) {
	if b.Credits == nil || more == 0 || !b.Credits.counts(row, b.Held) {
		return
	}
	r := t.s.records.get(b.Key.Assignment)
	if t.s.accounts[r.account()].purging { // nothing may write its rows again
		return
	}
	x := t.beginCredits(r, b)
	for i := range x.Grants {
		g := &x.Grants[i]
		if row.Admitted < g.Since {
			g.Older += more
		}
		g.Older = max(0, min(g.Older, b.Held))
	}
	for i := range x.Leftovers {
		if l := &x.Leftovers[i]; l.Period.contains(row.Admitted) {
			l.Held = max(0, min(l.Held+more, b.Held))
		}
	}
	for i := range x.Closing {
		if c := &x.Closing[i]; row.Admitted < c.End {
			c.Held = max(0, min(c.Held+more, b.Held))
		}
	}
	t.keepCredits(r, b, x)
}
