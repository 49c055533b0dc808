package schema

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Raise is one raise of an assignment.
type Raise struct {
	ID        string `msgpack:"i"` // "rse_" and a ULID, unless the caller has chosen it
	Amount    int64  `msgpack:"a"` // negative: it tightens the limit
	Until     int64  `msgpack:"u"`
	Reason    string `msgpack:"r,omitempty"`
	Request   string `msgpack:"q,omitempty"` // the request that it answers
	CreatedAt int64  `msgpack:"c"`

	Unasked bool `msgpack:"n,omitempty"` // an approver has given it without a request
	OfView  bool `msgpack:"v,omitempty"` // an embedded view has made it
}

// Approved reports whether a raise was made by the right to approve requests, and not by the right to set budgets.
func (g *Raise) Approved() bool { return g.Request != "" || g.Unasked }

func (g *Raise) Check(now int64, amounts AmountWriter) *Error {
	var f Faults
	f.ID("id", "raise's ID", g.ID)
	if g.Amount == 0 || g.Amount < -MaxAmount || g.Amount > MaxAmount {
		f.Add("amount", "The amount is 0 or too large. Enter a positive amount to raise the limit, or a negative amount to lower it. The largest change allowed is %[3]s.", g.Amount, MaxAmount, amounts.Text(MaxAmount, ""))
	}
	if g.Until <= now || g.Until > MaxCommandTime {
		f.Add("until", "The raise must end after the current time, which is %[3]s. Choose a later time. For a permanent raise, change the limit itself.", Timestamp(g.Until), Timestamp(now), message.Time(now))
	}
	f.Text("reason", "reason", g.Reason, MaxReasonBytes)
	return f.Err()
}

// RaiseReceipt is what is remembered of a raise.
type RaiseReceipt struct {
	Amount    int64    `msgpack:"a"`
	Until     int64    `msgpack:"u"`
	Reason    [32]byte `msgpack:"r"` // its SHA-256, so that no text outlives the raise
	CreatedAt int64    `msgpack:"c"`
}

const (
	// MaxRaises is how many raises one assignment may have at a time.
	MaxRaises = 16
	// MaxReasonBytes bounds the reason of a raise.
	MaxReasonBytes = 1_000
	// MaxEndsPerEntry bounds how many raises end in one entry. Those that are left end in the next.
	MaxEndsPerEntry = 64
)

// RaisedIn returns the sum of the raises that count in a period that begins at start.
func RaisedIn(raises []Raise, start int64) (sum int64) {
	for i := range raises {
		if start < raises[i].Until {
			sum = saturate.Add(sum, raises[i].Amount)
		}
	}
	return sum
}

// LimitAt returns the assignment's limit with the raises that there are at a time, without what was
// carried over.
func (a *Assignment) LimitAt(at int64) int64 {
	return lease.Ceiling(a.Limit, RaisedIn(a.Raises, at), 0)
}
