package credit

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// Bounds of credit grants. MaxCreditGrants counts the live grants of one budget.
const (
	MaxCreditGrants       = 64
	MaxCreditPriority     = 100
	DefaultCreditPriority = 50
)

// CreditTerms are what the caller says of a grant. They never change, except in a plan's grant.
type CreditTerms struct {
	// ID is chosen by the caller. No two grants of an assignment ever have the same ID.
	ID string `msgpack:"i"`
	// Amount is the number of credits that are granted, at first and at each renewal.
	Amount int64 `msgpack:"a"`
	// Priority orders the grants: the lowest number pays first.
	Priority int `msgpack:"p"`
	// ExpiresAt is when the grant ends for good. 0 means never.
	ExpiresAt int64 `msgpack:"x,omitempty"`
	// Renews is the cadence of a renewing grant. At each boundary the rest expires, and Amount is granted again.
	Renews *period.Cadence `msgpack:"c,omitempty"`
	// Reason is the caller's note.
	Reason string `msgpack:"r,omitempty"`

	// Price is what the customer pays for Amount. It is zero in older records.
	Price plan.Price `msgpack:"m,omitempty"`
}

// CreditStatus says whether a grant can still be spent, or why not.
type CreditStatus string

// The statuses of a grant. A depleted grant that renews is active again at its next boundary.
const (
	CreditActive   CreditStatus = "active"
	CreditDepleted CreditStatus = "depleted"
	CreditExpired  CreditStatus = "expired"
	CreditVoided   CreditStatus = "voided"
)

// CreditGrant is a grant with what has become of it. The amounts are sums over all its renewals:
//
//	Granted = Used + Expired + Voided + Debited + Remaining
type CreditGrant struct {
	CreditTerms
	// Seq numbers the assignment's grants.
	Seq uint64 `msgpack:"n"`
	// CreatedAt is when the grant was made.
	CreatedAt int64 `msgpack:"t"`
	// Until is when Remaining expires, or Forever.
	Until int64 `msgpack:"u"`
	// Ended says why the grant has ended. It is empty while the grant is live.
	Ended CreditStatus `msgpack:"s,omitempty"`

	// Granted is all that the grant has ever received.
	Granted int64 `msgpack:"g"`
	// Used is what the grant has paid for calls.
	Used int64 `msgpack:"d,omitempty"`
	// Expired is what has expired unused.
	Expired int64 `msgpack:"e,omitempty"`
	// Voided is what a void has taken away, or a pause withholds.
	Voided int64 `msgpack:"v,omitempty"`
	// Remaining is what can still be spent.
	Remaining int64 `msgpack:"l,omitempty"`

	// Debited is what debits have taken. It and the next four fields are zero in older records.
	Debited int64 `msgpack:"b,omitempty"`
	// Since is when Remaining was granted.
	Since int64 `msgpack:"f,omitempty"`
	// Older is what the rows of calls that were admitted before Since hold. It may be too high, but is never too low.
	Older int64 `msgpack:"h,omitempty"`
	// VoidedAt is when the grant was voided, or 0.
	VoidedAt int64 `msgpack:"w,omitempty"`
	// Stopped is true if the grant ends at Until instead of renewing.
	Stopped bool `msgpack:"z,omitempty"`

	// OfPlan is true if the customer's plan renews or ends the grant. Amount is then what the grant has had in the
	// present period. See plan.go.
	OfPlan bool `msgpack:"op,omitempty"`
	// Rolled is how much has rolled over from earlier periods, and so may still pay for calls of those periods.
	Rolled int64 `msgpack:"ro,omitempty"`
	// PausedAt is when a pause of the plan withheld the grant's credits, or 0.
	PausedAt int64 `msgpack:"pa,omitempty"`

	// Uncovered is what the debits that name the grant have taken beyond its own credits. It and the next field are zero
	// in older records.
	Uncovered int64 `msgpack:"uc,omitempty"`
	// PeriodDebited is the part of Debited that is of the present period of a grant that renews.
	PeriodDebited int64 `msgpack:"pd,omitempty"`

	// Books is the grant's money; see revenue.go. It is nil in older records.
	Books *grantBooks `msgpack:"bo,omitempty"`
}

// Status returns the grant's status.
func (grant *CreditGrant) Status() CreditStatus {
	switch {
	case grant.Ended != "":
		return grant.Ended
	case grant.Remaining == 0:
		return CreditDepleted
	}
	return CreditActive
}

// WillRenew reports whether the grant is granted again at Until.
func (grant *CreditGrant) WillRenew() bool {
	return grant.Ended == "" && grant.Renews != nil && grant.Until < grant.EndsAt()
}

// EndsAt returns when the grant ends for good.
func (grant *CreditGrant) EndsAt() int64 {
	if grant.Stopped {
		return grant.Until
	}
	return grant.lastUntil()
}

// lastUntil returns when the grant ends by its terms.
func (terms *CreditTerms) lastUntil() int64 { return cmp.Or(terms.ExpiresAt, period.Forever) }

// UntilFrom returns when an amount that is granted at a time expires.
func (terms *CreditTerms) UntilFrom(zones period.Rules, at int64) int64 {
	if terms.Renews == nil {
		return terms.lastUntil()
	}
	_, boundary := zones.Period(*terms.Renews, at)
	return min(boundary, terms.lastUntil())
}

// drawOrder is the order in which grants pay: by priority, then by expiry, then by age.
func drawOrder(a, b CreditGrant) int {
	return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Until, b.Until), cmp.Compare(a.Seq, b.Seq))
}
