package hold

import (
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Placed is an amount of one budget that is set aside for a reservation, unless that is a
// row, on the lease of one node. Only a journal of release 0.2.0 or earlier names another node than the one that made it.
type Placed struct {
	Budget lease.BudgetKey
	Amount int64
	On     lease.NodeNum
}

// Tie is what a reservation has taken from a rate limit. It is a permit, which comes back when the
// reservation ends, or an estimate, which is corrected by what was used. Ties are in the journal
// with the reservation, so a crash loses no permit.
type Tie struct {
	Key      rate.Key
	Amount   int64
	Permit   bool
	Returned bool       // the permit has gone back ahead of its event; not journaled
	Pool     *rate.Pool // nil: an estimate from before a restart; the event's own cost names the pool
}
