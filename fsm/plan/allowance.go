package plan

import (
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// MaxQuantity bounds a customer's seats.
const MaxQuantity = 1_000_000

// Allowance is what a plan gives for one seat in each period. Amounts are in the capability's smallest unit.
type Allowance struct {
	Capability string         `msgpack:"c,omitempty"`
	Amount     int64          `msgpack:"a,omitempty"`
	Cadence    period.Cadence `msgpack:"e"`           // without an anchor: each customer has its own
	RollOver   int64          `msgpack:"r,omitempty"` // the most that stays at the end of a period
	Price      Price          `msgpack:"p,omitempty"`
	EditedAt   int64          `msgpack:"t,omitempty"` // periods that begin after this time get these terms

	OveragePrice UnitPrice `msgpack:"o,omitempty"`
}

// Equal reports whether two allowances have the same terms. Either may be nil.
func (a *Allowance) Equal(b *Allowance) bool {
	if a == nil || b == nil {
		return a == b
	}
	undated := *a
	undated.EditedAt, undated.OveragePrice.Decimals = b.EditedAt, b.OveragePrice.Decimals // no request has these
	return undated == *b
}

// LosesOveragePrice reports whether a change to another plan would give overage away. Either may be nil.
func (a *Allowance) LosesOveragePrice(next *Allowance) bool {
	return a != nil && next != nil && a.OveragePrice.Known && !next.OveragePrice.Known
}

// Choice is a plan with a number of seats. Without a Plan it has no Terms, and gives nothing.
type Choice struct {
	Plan     string    `msgpack:"i,omitempty"` // a policy's id
	Quantity int64     `msgpack:"q,omitempty"`
	Price    Price     `msgpack:"p,omitempty"` // the customer's own, in place of the plan's
	Terms    Allowance `msgpack:"t"`           // a copy of the policy's
}

// Amount returns the allowance of all seats.
func (c *Choice) Amount() int64 { return saturate.Mul(c.Terms.Amount, c.Quantity) }

// RollOver returns the most that all seats keep at the end of a period.
func (c *Choice) RollOver() int64 { return saturate.Mul(c.Terms.RollOver, c.Quantity) }

// SeatPrice returns what one seat costs this customer in a period.
func (c *Choice) SeatPrice() Price {
	if c.Price.Known {
		return c.Price
	}
	return c.Terms.Price
}

func (c *Choice) is(plan string, quantity int64) bool {
	return c.Plan == plan && c.Quantity == quantity
}

// Change is a choice that takes effect at a time.
type Change struct {
	At     int64  `msgpack:"t"`
	Choice Choice `msgpack:"c"`

	OverageLimit *int64 `msgpack:"o,omitempty"` // nil: it stays, unless EndsOverage is set

	// EndsOverage says that the change takes overage's price away. The state machine sets it.
	EndsOverage bool `msgpack:"e,omitempty"`
}
