package credit

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// Bounds of credit grants.
const (
	MaxCreditGrants       = 64 // live ones of one budget
	MaxCreditPriority     = 100
	DefaultCreditPriority = 50
)

// CreditTerms are what the caller says of a grant. They never change, but for those of a plan's grant.
type CreditTerms struct {
	ID        string          `msgpack:"i"` // the caller's; unique within the assignment, for good
	Amount    int64           `msgpack:"a"`
	Priority  int             `msgpack:"p"`           // the lowest is drawn first
	ExpiresAt int64           `msgpack:"x,omitempty"` // 0: never
	Renews    *period.Cadence `msgpack:"c,omitempty"` // at each boundary the rest expires, and Amount is granted again
	Reason    string          `msgpack:"r,omitempty"`

	Price plan.Price `msgpack:"m,omitempty"` // of Amount; from Version9 on
}

// CreditStatus says whether a grant can still be spent, or why not.
type CreditStatus string

// The statuses of a grant.
const (
	CreditActive   CreditStatus = "active"
	CreditDepleted CreditStatus = "depleted" // a grant that renews is active again at its next boundary
	CreditExpired  CreditStatus = "expired"
	CreditVoided   CreditStatus = "voided"
)

// CreditGrant is a grant with what has become of it. The amounts are sums over all its renewals:
//
//	Granted = Used + Expired + Voided + Debited + Remaining
type CreditGrant struct {
	CreditTerms
	Seq       uint64       `msgpack:"n"` // counts the assignment's grants
	CreatedAt int64        `msgpack:"t"`
	Until     int64        `msgpack:"u"` // when Remaining expires; Forever: never
	Ended     CreditStatus `msgpack:"s,omitempty"`

	Granted   int64 `msgpack:"g"`
	Used      int64 `msgpack:"d,omitempty"`
	Expired   int64 `msgpack:"e,omitempty"`
	Voided    int64 `msgpack:"v,omitempty"`
	Remaining int64 `msgpack:"l,omitempty"`

	// From Version7 on.
	Debited  int64 `msgpack:"b,omitempty"`
	Since    int64 `msgpack:"f,omitempty"` // when Remaining was granted
	Older    int64 `msgpack:"h,omitempty"` // what the rows hold that were admitted before Since, or more
	VoidedAt int64 `msgpack:"w,omitempty"`
	Stopped  bool  `msgpack:"z,omitempty"` // it was told to end at Until

	// From Version9 on; see plan.go.
	OfPlan   bool  `msgpack:"op,omitempty"` // the plan renews or ends it. Amount is what it has had in the present period
	Rolled   int64 `msgpack:"ro,omitempty"` // what calls of earlier periods may draw, because it has rolled over from those
	PausedAt int64 `msgpack:"pa,omitempty"`

	Books *grantBooks `msgpack:"bo,omitempty"` // nil: it was made before Version9; see revenue.go
}

// Status returns the grant's status.
func (g *CreditGrant) Status() CreditStatus {
	switch {
	case g.Ended != "":
		return g.Ended
	case g.Remaining == 0:
		return CreditDepleted
	}
	return CreditActive
}

// WillRenew reports whether the grant is granted again at Until.
func (g *CreditGrant) WillRenew() bool {
	return g.Ended == "" && g.Renews != nil && g.Until < g.EndsAt()
}

// EndsAt returns when the grant ends for good.
func (g *CreditGrant) EndsAt() int64 {
	if g.Stopped {
		return g.Until
	}
	return g.lastUntil()
}

// lastUntil returns when the grant ends by its terms.
func (g *CreditTerms) lastUntil() int64 { return cmp.Or(g.ExpiresAt, period.Forever) }

// UntilFrom returns when an amount that is granted at a time expires.
func (g *CreditTerms) UntilFrom(zones period.Rules, at int64) int64 {
	if g.Renews == nil {
		return g.lastUntil()
	}
	_, boundary := zones.Period(*g.Renews, at)
	return min(boundary, g.lastUntil())
}

// drawOrder is the order in which grants pay: by priority, then by expiry, then by age.
func drawOrder(a, b CreditGrant) int {
	return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Until, b.Until), cmp.Compare(a.Seq, b.Seq))
}
