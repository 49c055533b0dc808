package schema

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

const (
	// MaxRaises is the largest number of temporary raises that one assignment may have at a time.
	MaxRaises = 16
	// MaxReasonBytes limits the length of the reason that is given for a raise.
	MaxReasonBytes = 1_000
	// MaxEndsPerEntry limits how many expired raises one log entry removes, and in how many budgets the entry renews or
	// expires prepaid credits that are due. Later entries do the rest.
	MaxEndsPerEntry = 64
)

// Raise is a temporary change of an assignment's limit, which ends at the time Until.
type Raise struct {
	// ID is "rse_" followed by a ULID, unless the caller chose the ID.
	ID string `msgpack:"i"`
	// Amount is added to the limit. A negative amount lowers the limit.
	Amount int64  `msgpack:"a"`
	Until  int64  `msgpack:"u"`
	Reason string `msgpack:"r,omitempty"`
	// Request is the ID of the budget request whose approval created the raise. It is empty if there was no request.
	Request   string `msgpack:"q,omitempty"`
	CreatedAt int64  `msgpack:"c"`

	// Unasked is true if someone who may approve budget requests granted the raise although nobody had requested it.
	Unasked bool `msgpack:"n,omitempty"`
	// OfView is true if a customer of the account made the raise, through a view embedded in the account's product.
	OfView bool `msgpack:"v,omitempty"`
}

// Approved reports whether the raise was made with the permission to approve requests, rather than with the permission
// to set budgets.
func (r *Raise) Approved() bool { return r.Request != "" || r.Unasked }

// IsOfView reports whether a customer made the raise, through a view embedded in the account's product.
func (r Raise) IsOfView() bool { return r.OfView }

// Check validates a new raise's ID, amount, end time and reason. It returns nil if the raise is valid.
func (r *Raise) Check(now int64, amounts AmountWriter) *Error {
	var f Faults
	f.ID("id", "raise's ID", r.ID)
	if r.Amount == 0 || r.Amount < -MaxAmount || r.Amount > MaxAmount {
		f.Add("amount", "The amount is 0 or too large. Enter a positive amount to raise the limit, or a negative amount to lower it. The largest change allowed is %[3]s.", r.Amount, MaxAmount, amounts.Text(MaxAmount, ""))
	}
	if r.Until <= now || r.Until > MaxCommandTime {
		f.Add("until", "The raise must end after the current time, which is %[3]s. Choose a later time. For a permanent raise, change the limit itself.", Timestamp(r.Until), Timestamp(now), message.Time(now))
	}
	f.Text("reason", "reason", r.Reason, MaxReasonBytes)
	return f.Err()
}

// RaisedIn returns the sum of the raises that count in the period that begins at start. A raise counts in every period
// that begins before the raise ends.
func RaisedIn(raises []Raise, start int64) (sum int64) {
	for i := range raises {
		if start < raises[i].Until {
			sum = saturate.Add(sum, raises[i].Amount)
		}
	}
	return sum
}

// LimitAt returns the assignment's limit plus the raises that have not ended at the given time. The result excludes
// amounts carried over from an earlier period.
func (a *Assignment) LimitAt(at int64) int64 {
	return lease.Ceiling(a.Limit, RaisedIn(a.Raises, at), 0)
}

// RaiseReceipt records the terms of a raise whose ID the caller chose, so that a retry does not raise the limit twice.
type RaiseReceipt struct {
	Amount int64 `msgpack:"a"`
	Until  int64 `msgpack:"u"`
	// Reason is the SHA-256 digest of the raise's reason, so that the text itself does not outlive the raise.
	Reason    [32]byte `msgpack:"r"`
	CreatedAt int64    `msgpack:"c"`
}

// MovedUsageRaiseID is the ID of the negative raise that deducts, from a member's new budget, the amount that the
// member had used before moving to another team.
const MovedUsageRaiseID = "rse_moved"

// MovedUsage returns the usage that a member brought from other teams into the period that begins at start.
func (a *Assignment) MovedUsage(start int64) int64 {
	for _, raise := range a.Raises {
		if raise.ID == MovedUsageRaiseID && start < raise.Until {
			return -raise.Amount
		}
	}
	return 0
}

// LimitWithoutMoves returns the limit of the period b as it is shown to a member. The stored limit is lowered by what
// the member used in other teams before moving to this team; the result adds that amount back.
func (a *Assignment) LimitWithoutMoves(b *lease.Budget) int64 {
	if moved := a.MovedUsage(b.Key.Start); moved > 0 {
		return lease.Ceiling(a.Limit, saturate.Add(b.Raised, moved), b.Carried)
	}
	return b.Limit
}
