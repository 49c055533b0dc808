package credit

import (
	"math"

	"github.com/bursar-dev/bursar/fsm/period"
)

// A credit grant is an amount that a budget which never resets may spend once. The budget stays one number,
// so checks, leases and ledger lines know nothing of grants:
//
//	Limit   = the assignment's limit + Raised + Net + Covered + the overage that a plan permits
//	Net     = granted − expired − voided − debited = Drawn + Σ Remaining of the live grants − Owed
//	balance = Net − Used                   negative: an overdraft, which the next grant pays
//
// Most events change only Used. Which grants have paid for those events is worked out later: at the next change of the
// grants, or on a copy for a reader. The order of the grants is fixed between two changes, so the result is the same as
// if each event had drawn at once. An event changes the grants at once if the previous payer cannot pay all of it
// (payment.go), if its call has outlived its grants (leftover.go), if it is late for a plan's period, or if it replaces
// a ledger line. payCredits in package fsm decides that.
//
//	INV10  Before an entry changes a budget's Used, it makes the renewals and expiries that are due by the
//	       log's time. So which grant pays does not depend on how long other budgets keep the log busy.
//
// This package has the arithmetic, as pure functions. fsm/credit_command.go applies it.

// CreditMovements are the changes of a balance.
type CreditMovements struct {
	// Granted is what new grants and renewals have added.
	Granted int64 `msgpack:"g,omitempty"`
	// Used is what calls have used. It is negative if corrections have given back more than that.
	Used int64 `msgpack:"d,omitempty"`
	// Expired is what has expired unused. It is negative if calls have drawn on the leftovers of an earlier month.
	Expired int64 `msgpack:"e,omitempty"`
	// Voided is what voids have taken away. It can be negative for the same reason as Expired.
	Voided int64 `msgpack:"v,omitempty"`
	// Debited is what debits have taken back.
	Debited int64 `msgpack:"b,omitempty"`
}

// Sum returns by how much the movements change a balance.
func (m CreditMovements) Sum() int64 { return m.Granted - m.Used - m.Expired - m.Voided - m.Debited }

// Add adds other movements.
func (m *CreditMovements) Add(o CreditMovements) {
	m.Granted += o.Granted
	m.Used += o.Used
	m.Expired += o.Expired
	m.Voided += o.Voided
	m.Debited += o.Debited
}

// CreditMonth has a budget's movements in one month of its account's time zone. A month without any has no
// CreditMonth. After a reset of the log's time a month may have several, which add up.
type CreditMonth struct {
	CreditMovements
	// Seq numbers the assignment's CreditMonths.
	Seq uint64 `msgpack:"n"`
	// Month names the month, such as 2026-12.
	Month string `msgpack:"m"`
	// End is the time at which the month ends.
	End int64 `msgpack:"u"`

	// Grants breaks the movements down by grant, with their money. It is zero in older records.
	Grants []GrantMonth `msgpack:"gr,omitempty"`
}

// Credits is the state of a budget that has had a grant. It is never changed in place.
type Credits struct {
	// Grants lists the live grants in drawOrder.
	Grants []CreditGrant `msgpack:"g,omitempty"`
	// Made counts the grants ever made, so it is the Seq of the latest grant.
	Made uint64 `msgpack:"n"`
	// Net is all that was granted, less what has expired or was voided or debited.
	Net int64 `msgpack:"t"`
	// Drawn is the part of the budget's Used that grants have paid. If a correction takes Used below Drawn, the
	// difference is a refund that has found no grant. Such a refund is spent before any grant, and does not expire.
	Drawn int64 `msgpack:"d,omitempty"`
	// Unrefunded is a refund without a grant that was voided when the budget was deleted. It was subtracted from Drawn.
	Unrefunded int64 `msgpack:"f,omitempty"`

	// Due is the time of the next renewal or expiry, or Forever.
	Due int64 `msgpack:"u"`
	// Expires is the next time at which the limit may fall: a grant ends, or a plan renews with fewer credits. The
	// renewal of an ordinary grant never lowers the limit.
	Expires int64 `msgpack:"x"`

	// Timezone is the account's time zone, in which months begin.
	Timezone string `msgpack:"z"`
	// Month is the latest month. Earlier months are in the store.
	Month CreditMonth `msgpack:"m"`
	// Booked is the part of the budget's Used that has been added to a month.
	Booked int64 `msgpack:"b"`

	// LowBelow is the balance after the latest grant or renewal. Only a lower balance is reported as low.
	LowBelow int64 `msgpack:"l"`

	// Leftovers lists the expired and voided credits that may still pay for earlier calls, in leftoverOrder. Leftovers,
	// payers and debits are zero in older records.
	Leftovers []Leftover `msgpack:"lo,omitempty"`
	// Retired lists the ended grants that a leftover or a waiting period refers to. They are kept here because an event
	// may not read the store.
	Retired []CreditGrant `msgpack:"re,omitempty"`
	// Covered is the part of the budget's Held that leftovers will pay.
	Covered int64 `msgpack:"co,omitempty"`

	// Payer and PayerSince identify the PayerPeriod that the store names as the payer of new ledger lines.
	Payer      int64 `msgpack:"pa,omitempty"`
	PayerSince int64 `msgpack:"ps,omitempty"`
	// Repayments counts the stored Repayment records.
	Repayments uint64 `msgpack:"rp,omitempty"`

	// Debits counts the debits ever made, so it is the Seq of the latest debit.
	Debits uint64 `msgpack:"de,omitempty"`
	// Owed is the part of the debits that no grant has paid yet.
	Owed int64 `msgpack:"ow,omitempty"`
	// RefundDebited is the part of the debits that refunds without a grant have paid. It was subtracted from Drawn.
	RefundDebited int64 `msgpack:"rd,omitempty"`

	// Plan is the customer's plan, or nil. Plans, thresholds and revenue are zero in older records.
	Plan *CustomerPlan `msgpack:"pl,omitempty"`
	// Thresholds is the state of the alerts about the balance.
	Thresholds creditThresholds `msgpack:"th,omitempty"`
	// Unearned is the part of Owed that stands for credits which were used before a debit took their payment back.
	Unearned int64 `msgpack:"un,omitempty"`

	// Closing lists the periods that have ended and still wait for usage, oldest first. It and the next three fields
	// are zero in older records.
	Closing []ClosingPeriod `msgpack:"cl,omitempty"`
	// OpenOverage is what has been booked so far of the open period's overage.
	OpenOverage *GrantMonth `msgpack:"oo,omitempty"`
	// TakenBack is the money that debits have taken of the open period's list price.
	TakenBack int64 `msgpack:"tb,omitempty"`
	// Checkpoint is the state from which a replay after a restore begins, or nil.
	Checkpoint *Checkpoint `msgpack:"ck,omitempty"`

	// OverageReported is the Seq of the latest period whose overage an alert has reported.
	OverageReported uint64 `msgpack:"or,omitempty"`
	// PaceReported is the Seq of the latest period whose pace an alert has reported. It is zero in older records.
	PaceReported uint64 `msgpack:"pr,omitempty"`

	// Waived is the overage that the period with the Seq WaivedIn was not charged; see observed.go. Both are zero in older records.
	Waived   int64  `msgpack:"wv,omitempty"`
	WaivedIn uint64 `msgpack:"wi,omitempty"`
}

// LowReported is the LowBelow of a balance that was reported as low, and has had no grant since.
const LowReported = math.MinInt64

// Added returns what the credits add to the budget's limit. It returns 0 for nil.
func (credits *Credits) Added() int64 {
	if credits == nil {
		return 0
	}
	return credits.Net + credits.Covered + credits.Plan.overage()
}

// NetAmount returns Net, or 0 for nil.
func (credits *Credits) NetAmount() int64 {
	if credits == nil {
		return 0
	}
	return credits.Net
}

// DrawnAmount returns Drawn, or 0 for nil.
func (credits *Credits) DrawnAmount() int64 {
	if credits == nil {
		return 0
	}
	return credits.Drawn
}

// DueBy reports whether a renewal or an expiry is due by the given time. It returns false for nil.
func (credits *Credits) DueBy(at int64) bool { return credits != nil && credits.Due <= at }

// NextExpiry returns when credits expire next, and how many do unless they are spent first. at is Forever if
// none do. Usage must have been drawn: see lease.Budget.WithCreditsAt.
func (credits *Credits) NextExpiry() (at, amount int64) {
	at = period.Forever
	if credits.Plan != nil && credits.expiringOfPlan() > 0 {
		at = credits.Plan.Period.End
		amount = credits.expiringOfPlan()
	}
	return credits.next(at, amount, func(grant *CreditGrant) int64 { return grant.Remaining })
}

// NextRenewal returns when credits are granted next, and how many. at is Forever if none are.
func (credits *Credits) NextRenewal() (at, amount int64) {
	at = period.Forever
	if credits.Plan != nil && credits.Plan.Next.Grant > 0 {
		at = credits.Plan.Next.GrantAt
		amount = credits.Plan.Next.Grant
	}
	return credits.next(at, amount, func(grant *CreditGrant) int64 {
		if grant.WillRenew() {
			return grant.Amount
		}
		return 0
	})
}

// ZoneAt returns the time zone in which to show a renewal or an expiry. That is the zone of the grant that renews at
// that time, or else the account's zone. The result is empty for UTC.
func (credits *Credits) ZoneAt(at int64) string {
	zone := credits.Timezone
	for i := range credits.Grants {
		// A plan's zone is not shown, because a plan follows UTC only to match payment providers.
		grant := &credits.Grants[i]
		if grant.Until == at && grant.Renews != nil && !grant.OfPlan {
			zone = grant.Renews.Timezone
		}
	}
	if zone == "UTC" {
		return ""
	}
	return zone
}

// next returns the earliest Until among the grants for which amountOf is not 0, and the sum of amountOf at that time.
// The caller passes in the plan's time and amount, which compete with those of the grants.
func (credits *Credits) next(at, amount int64, amountOf func(*CreditGrant) int64) (int64, int64) {
	for i := range credits.Grants {
		switch grant := &credits.Grants[i]; {
		case grant.OfPlan || amountOf(grant) == 0 || grant.Until == period.Forever:
		case grant.Until < at:
			at = grant.Until
			amount = amountOf(grant)
		case grant.Until == at:
			amount += amountOf(grant)
		}
	}
	return at, amount
}
