package credit

import "slices"

// A new refund of a call from before a position counts as if it had come just before that position. So it adds nothing to what
// the customer is owed if its credits had ended by then, and otherwise it expires with them.

// Refund is what a correction has given back of a call. The call's time identifies it through a restore.
type Refund struct {
	At       int64     `msgpack:"t"`
	CalledAt int64     `msgpack:"c"`
	Amount   int64     `msgpack:"a"`
	Undone   []Payment `msgpack:"p,omitempty"`
}

// LaterRefunds has the restored cluster's refunds of calls from before a position.
type LaterRefunds struct {
	Amount   int64
	Repeated int64     // of Amount, and of Lost
	New      []Payment // what the rest of Amount has undone
	Lost     int64     // by the restore

	// PayersMayDiffer: the backup does not say which grants have paid for a call with a new refund.
	PayersMayDiffer bool
}

// Classify tells the repeats of the position's refunds from new ones.
func (s *Position) Classify(later []Refund, backupAt int64) (all LaterRefunds) {
	lost := map[int64]int64{} // by the time of the call
	for _, r := range s.LatestRefunds {
		if r.At >= backupAt {
			lost[r.CalledAt] += r.Amount
			all.Lost += r.Amount
		}
	}
	for _, r := range later {
		if r.CalledAt > s.At {
			continue
		}
		repeated := min(r.Amount, lost[r.CalledAt])
		lost[r.CalledAt] -= repeated
		all.Amount += r.Amount
		all.Repeated += repeated
		for _, p := range LastPayments(r.Undone, r.Amount-repeated) {
			all.New = append(all.New, p)
			if r.CalledAt > backupAt || p.By.Grant == PaidByOverdraft {
				all.PayersMayDiffer = true
			}
		}
	}
	return all
}

// LastPayments returns the payments that a refund of an amount undoes. What no payment covers has no grant.
func LastPayments(paid []Payment, amount int64) (undone []Payment) {
	for _, p := range slices.Backward(paid) {
		p.Amount = min(p.Amount, amount)
		if p.Amount > 0 {
			undone = append(undone, p)
			amount -= p.Amount
		}
	}
	if amount > 0 {
		undone = append(undone, Payment{Amount: amount})
	}
	return undone
}

// withRefunds returns a copy of the position that has had the new refunds.
func (s *Position) withRefunds(next *Activity) *Position {
	refunded := *s
	refunded.Lots = slices.Clone(s.Lots)
	for _, refund := range next.Refunds {
		i := slices.IndexFunc(next.Grants, func(g CreditGrant) bool { return int64(g.Seq) == refund.By.Grant })
		if i >= 0 && s.hadLost(&next.Grants[i], refund.By) {
			continue
		}
		refunded.Balance += refund.Amount
		if i < 0 {
			continue
		}
		if lot := refunded.lot(next.Grants[i].ID); lot != nil && lot.Until != 0 {
			lot.Remaining += refund.Amount
		}
	}
	return &refunded
}

// hadLost reports whether a period of a grant had expired or was void at the position's time. g is the grant now.
func (s *Position) hadLost(g *CreditGrant, p PayerPeriod) bool {
	if lot := s.lot(g.ID); lot != nil && lot.IsVoid {
		return true
	}
	hadRenewed := p.Since < g.Since && g.Since <= s.At
	hadExpired := min(p.Until, g.Until) <= s.At
	wasVoid := g.Ended == CreditVoided && g.VoidedAt <= s.At
	return hadRenewed || hadExpired || wasVoid
}
