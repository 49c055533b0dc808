package credit

import "slices"

// After a restore, a call from before a position may get a new refund. That refund counts as if it had come just before
// the position. If the credits that paid for the call had ended by then, the customer is owed nothing more. Otherwise
// the refund expires when those credits do.

// Refund is what a correction has given back of a call.
type Refund struct {
	// At is when the correction was made.
	At int64 `msgpack:"t"`
	// CalledAt is the time of the call, which identifies the call across a restore.
	CalledAt int64 `msgpack:"c"`
	// Amount is what was given back.
	Amount int64 `msgpack:"a"`
	// Undone lists the payments that the refund has reversed.
	Undone []Payment `msgpack:"p,omitempty"`
}

// LaterRefunds sums up the refunds that the restored cluster has made of calls from before a position.
type LaterRefunds struct {
	// Amount is the sum of these refunds.
	Amount int64
	// Repeated is the part of Amount that repeats lost refunds.
	Repeated int64
	// New lists the payments that the rest of Amount has reversed.
	New []Payment
	// Lost is the sum of the position's refunds that the backup did not have.
	Lost int64

	// PayersMayDiffer is true if the backup does not say which grants have paid for a call with a new refund.
	PayersMayDiffer bool
}

// Classify divides the restored cluster's refunds into repeats of refunds that the restore has lost, and new refunds.
func (position *Position) Classify(later []Refund, backupAt int64) (all LaterRefunds) {
	// lost has the amounts of the lost refunds, by the time of their calls.
	lost := map[int64]int64{}
	for _, refund := range position.LatestRefunds {
		if refund.At >= backupAt {
			lost[refund.CalledAt] += refund.Amount
			all.Lost += refund.Amount
		}
	}
	for _, refund := range later {
		if refund.CalledAt > position.At {
			continue
		}
		repeated := min(refund.Amount, lost[refund.CalledAt])
		lost[refund.CalledAt] -= repeated
		all.Amount += refund.Amount
		all.Repeated += repeated
		for _, payment := range LastPayments(refund.Undone, refund.Amount-repeated) {
			all.New = append(all.New, payment)
			if refund.CalledAt > backupAt || payment.By.Grant == PaidByOverdraft {
				all.PayersMayDiffer = true
			}
		}
	}
	return all
}

// LastPayments returns the payments that a refund of an amount reverses, the latest first. Any amount beyond the
// payments is returned as a payment by the overdraft.
func LastPayments(paid []Payment, amount int64) (undone []Payment) {
	for _, payment := range slices.Backward(paid) {
		payment.Amount = min(payment.Amount, amount)
		if payment.Amount > 0 {
			undone = append(undone, payment)
			amount -= payment.Amount
		}
	}
	if amount > 0 {
		undone = append(undone, Payment{Amount: amount})
	}
	return undone
}

// withRefunds returns a copy of the position to which the new refunds have been added.
func (position *Position) withRefunds(since *Activity) *Position {
	refunded := *position
	refunded.Balances = slices.Clone(position.Balances)
	for _, refund := range since.Refunds {
		i := slices.IndexFunc(since.Grants, func(grant CreditGrant) bool { return int64(grant.Seq) == refund.By.Grant })
		if i >= 0 && position.hadLost(&since.Grants[i], refund.By) {
			continue
		}
		refunded.Balance += refund.Amount
		if i < 0 {
			continue
		}
		if balance := refunded.balanceOf(since.Grants[i].ID); balance != nil && balance.Until != 0 {
			balance.Remaining += refund.Amount
		}
	}
	return &refunded
}

// hadLost reports whether a period of a grant had expired or was void at the position's time. grant is the present
// state.
func (position *Position) hadLost(grant *CreditGrant, payer PayerPeriod) bool {
	if balance := position.balanceOf(grant.ID); balance != nil && balance.IsVoid {
		return true
	}
	hadRenewed := payer.Since < grant.Since && grant.Since <= position.At
	hadExpired := min(payer.Until, grant.Until) <= position.At
	wasVoid := grant.Ended == CreditVoided && grant.VoidedAt <= position.At
	return hadRenewed || hadExpired || wasVoid
}
