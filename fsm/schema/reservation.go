package schema

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// Hold is a node's request to make a reservation's row, or to raise the row's amounts and expiry. A Hold may arrive
// twice, or after a later Hold.
type Hold struct {
	// Reservation is the reservation's ID.
	Reservation string `msgpack:"r"`
	// Account is the tenant that owns the reservation.
	Account string `msgpack:"a"`
	// Expires is when the reservation expires, in Unix milliseconds by the sender's clock.
	Expires int64 `msgpack:"x"`
	// Amounts lists what the row should hold of each budget, ascending by budget.
	Amounts []HoldAmount `msgpack:"m"`

	// Caller and Step become the row's fields of the same names.
	Caller string `msgpack:"c,omitempty"`
	Step   uint32 `msgpack:"s,omitempty"`
	// Change is a random ID of this change. If it is 0, the Hold only makes the row.
	Change uint64 `msgpack:"h,omitempty"`
	// After is the Change that the row had when the sender computed this Hold (INV8).
	After uint64 `msgpack:"f,omitempty"`
	// Undoes is the ID of a change to take back, because its caller was told that the change had failed. That change
	// has followed After, or may still do so. Amounts are then the amounts from before that change, and may be lower
	// than the row's. A Hold that only gives back what its call will not use names its own Change here.
	Undoes uint64 `msgpack:"u,omitempty"`
}

// AdmittedBy returns when the Hold's call was admitted, which the first eight bytes of Caller give in little endian.
// The result is no later than now, because the node's clock may be ahead of the log's time.
func (hold *Hold) AdmittedBy(now int64) int64 {
	if len(hold.Caller) < 8 {
		return now
	}
	return max(1, min(now, int64(binary.LittleEndian.Uint64([]byte(hold.Caller[:8])))))
}

// IsWellFormed reports whether the Hold keeps to its bounds, and names each budget once and in order.
func (hold *Hold) IsWellFormed() bool {
	for i, wanted := range hold.Amounts {
		if wanted.Own < 0 || wanted.Own > wanted.Total {
			return false
		}
		if i > 0 && hold.Amounts[i-1].Budget.Compare(wanted.Budget) >= 0 {
			return false
		}
	}
	return hold.Reservation != "" && len(hold.Reservation) <= MaxIDBytes && len(hold.Amounts) <= MaxHoldBudgets
}

// HoldAmount is what a reservation is to hold of one budget.
type HoldAmount struct {
	Budget lease.BudgetKey `msgpack:"b"`
	// Total is the whole amount that the row should hold, and not an increase.
	Total int64 `msgpack:"t"`
	// Own is the part of Total that the sender has reserved on its lease. That part leaves the lease when the row is
	// made. Own is ignored once the row exists.
	Own int64 `msgpack:"o,omitempty"`
}

// Reservation is a reservation's row. It is replaced and never changed in place, because readers keep pointers to rows.
type Reservation struct {
	// ID and Account identify the reservation.
	ID      string `msgpack:"i"`
	Account string `msgpack:"a"`
	// Node is the node that made the row.
	Node lease.NodeNum `msgpack:"n"`
	// Expires is when the reservation expires, in Unix milliseconds.
	Expires int64 `msgpack:"x"`
	// Holds lists what the row holds of each budget, ascending by budget.
	Holds []Keep `msgpack:"h,omitempty"`

	// Caller describes the call, and the event to charge if the reservation expires. Package enforcer encodes it, and
	// this package reads only its time; see AdmittedBy.
	Caller string `msgpack:"c,omitempty"`
	// Step is the highest number that the client has given to a growth of the reservation.
	Step uint32 `msgpack:"s,omitempty"`
	// Change is the Change of the latest Hold that was applied.
	Change uint64 `msgpack:"g,omitempty"`
	// Lapsed is true if the reservation has expired, and keeps its amounts until its event on expiry is settled.
	Lapsed bool `msgpack:"l,omitempty"`

	// Admitted is when the call was admitted, which decides the credits that pay; see credit/leftover.go. It is zero
	// in older records.
	Admitted int64 `msgpack:"t,omitempty"`

	// Permits is set once the row's node has stopped; see RowPermits.
	Permits string `msgpack:"p,omitempty"`
}

// Of returns what the row holds of a budget. It returns 0 for nil.
func (row *Reservation) Of(key lease.BudgetKey) int64 {
	if row != nil {
		if i, found := row.Place(key); found {
			return row.Holds[i].Amount
		}
	}
	return 0
}

// Place returns the index in Holds at which a budget is, or would be inserted.
func (row *Reservation) Place(key lease.BudgetKey) (int, bool) {
	return slices.BinarySearchFunc(row.Holds, key,
		func(kept Keep, key lease.BudgetKey) int { return kept.Budget.Compare(key) })
}
