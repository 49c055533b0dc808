package schema

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// Hold is a node's request to put a reservation into the replicated state, or to raise the amounts and the expiry of a
// reservation that is already there. A Hold may arrive twice, or after a later Hold.
type Hold struct {
	// Reservation is the reservation's ID.
	Reservation string `msgpack:"r"`
	// Account is the account that owns the reservation.
	Account string `msgpack:"a"`
	// Expires is when the reservation expires, in Unix milliseconds by the sender's clock.
	Expires int64 `msgpack:"x"`
	// Amounts lists how much the reservation should set aside of each budget, sorted by budget.
	Amounts []HoldAmount `msgpack:"m"`

	// Caller is an encoded description of the call, and Step is the client's sequence number for its latest request to
	// grow the reservation. Both are copied to the stored Reservation.
	Caller string `msgpack:"c,omitempty"`
	Step   uint32 `msgpack:"s,omitempty"`
	// Change is a random ID of the change that this request makes to the reservation. A request whose Change is 0 can
	// create the stored reservation, but cannot change it.
	Change uint64 `msgpack:"h,omitempty"`
	// After is the ID of the reservation's latest change that the sender knew of when it built this request. The ID
	// keeps concurrent changes from overwriting each other (invariant INV8 in docs/contributing/glossary.md).
	After uint64 `msgpack:"f,omitempty"`
	// Undoes is the ID of an earlier change to the reservation that this request takes back, because the client was
	// told that the change had failed. That change may not have been applied yet. After then names the state before
	// that change, and Amounts lists that state's amounts, which may be lower than the stored amounts. A request that
	// only lowers the amounts, because its call needs less, sets Undoes to its own Change.
	Undoes uint64 `msgpack:"u,omitempty"`
}

// AdmittedBy returns when the reservation's call was admitted, in Unix milliseconds. The first eight bytes of Caller
// give that time in little endian. The result is capped at now, because the node's clock may be ahead of the log's.
func (hold *Hold) AdmittedBy(now int64) int64 {
	if len(hold.Caller) < 8 {
		return now
	}
	return max(1, min(now, int64(binary.LittleEndian.Uint64([]byte(hold.Caller[:8])))))
}

// IsWellFormed reports whether the Hold's ID and amounts are within their limits, and its budgets are sorted and
// unique.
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

// HoldAmount is the amount of one budget that a Hold asks to set aside for a reservation.
type HoldAmount struct {
	Budget lease.BudgetKey `msgpack:"b"`
	// Total is the whole amount that the reservation should set aside, and not an increase.
	Total int64 `msgpack:"t"`
	// Own is the part of Total that the sending node has already set aside from its own lease. The amount moves from
	// the lease to the reservation when the reservation is first stored. Own is ignored in later requests.
	Own int64 `msgpack:"o,omitempty"`
}

// Reservation is a reservation in the replicated state, also called a row. A change replaces the whole struct and never
// modifies it in place, because readers keep pointers to it.
type Reservation struct {
	// ID and Account identify the reservation.
	ID      string `msgpack:"i"`
	Account string `msgpack:"a"`
	// Node is the node that first asked, with a Hold, to put the reservation into the replicated state.
	Node lease.NodeNum `msgpack:"n"`
	// Expires is when the reservation expires, in Unix milliseconds.
	Expires int64 `msgpack:"x"`
	// Holds lists how much the reservation sets aside of each budget, sorted by budget.
	Holds []Keep `msgpack:"h,omitempty"`

	// Caller describes the call, and the event to charge if the reservation expires. Package enforcer encodes Caller.
	// The state machine reads only the time of admission from it; see Hold.AdmittedBy.
	Caller string `msgpack:"c,omitempty"`
	// Step is the highest sequence number that the client has given to a request to grow the reservation. A retried
	// request repeats its number, and so adds nothing.
	Step uint32 `msgpack:"s,omitempty"`
	// Change is the ID of the latest change that a Hold has applied to the reservation.
	Change uint64 `msgpack:"g,omitempty"`
	// Lapsed is true if the reservation has expired and is to be charged. It keeps its amounts until it is settled.
	Lapsed bool `msgpack:"l,omitempty"`

	// Admitted is when the call was admitted, in Unix milliseconds. That time decides which credit grants pay for the
	// call; see fsm/credit/leftover.go. Admitted is zero in older records.
	Admitted int64 `msgpack:"t,omitempty"`

	// Permits lists the concurrency limits that the call counts against. Permits is set only once the node that made
	// the reservation has stopped; see fsm.RowPermits.
	Permits string `msgpack:"p,omitempty"`
}

// Of returns how much the reservation sets aside of a budget. It returns 0 for a nil reservation.
func (row *Reservation) Of(key lease.BudgetKey) int64 {
	if row != nil {
		if i, found := row.Place(key); found {
			return row.Holds[i].Amount
		}
	}
	return 0
}

// Place returns the index in Holds at which a budget is or would be inserted, and reports whether the budget is there.
func (row *Reservation) Place(key lease.BudgetKey) (int, bool) {
	return slices.BinarySearchFunc(row.Holds, key,
		func(kept Keep, key lease.BudgetKey) int { return kept.Budget.Compare(key) })
}
