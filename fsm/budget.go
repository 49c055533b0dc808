package fsm

import (
	"cmp"
	"math"
)

// NodeNum is the number of a node. It is given at admission and never reused. Zero is no node.
type NodeNum uint16

// BudgetKey identifies a budget: one period of one assignment.
type BudgetKey struct {
	Assignment uint64 `msgpack:"a"` // Assignment.Num
	Start      int64  `msgpack:"s"` // first millisecond of the period
}

// Compare orders keys by assignment, then by start.
func (k BudgetKey) Compare(o BudgetKey) int {
	return cmp.Or(cmp.Compare(k.Assignment, o.Assignment), cmp.Compare(k.Start, o.Start))
}

// Lease is the part of a budget that one node may give out.
type Lease struct {
	Node   NodeNum `msgpack:"n"`
	Amount int64   `msgpack:"a"`
}

// Budget is the replicated account of one period of one assignment. A budget that no log entry has
// touched is not stored; View.Budget derives it (see budget_new_period.go).
//
//	free = Limit − Used − Held − Σ Leases     negative after a limit cut or an overage
//	INV1   Used + Held + Σ Leases ≤ max(Limit, its value before the entry, plus what the entry overdrew)
//
// If the assignment is not Leased(), the budget has no leases and is never tight.
type Budget struct {
	Key       BudgetKey `msgpack:"k"`
	Limit     int64     `msgpack:"l"`           // with Raised and Carried; see ceiling
	Raised    int64     `msgpack:"r,omitempty"` // sum of the raises that count in the period
	Carried   int64     `msgpack:"o,omitempty"` // from the period before; negative: a debt
	Allowed   int64     `msgpack:"a,omitempty"` // what was used within the limit when its raises changed: no debt
	Open      bool      `msgpack:"p,omitempty"` // Carried is still to be fixed; see budget_carry_over.go
	Unlimited bool      `msgpack:"u,omitempty"`
	Leased    bool      `msgpack:"x,omitempty"` // copy of Assignment.Leased
	Used      int64     `msgpack:"d"`
	Forfeited int64     `msgpack:"w,omitempty"` // the part of Used that no ledger line charged: leases of lost nodes that were counted as spent
	Leases    []Lease   `msgpack:"e,omitempty"` // ascending by node, without zeros
	Avg       int64     `msgpack:"v,omitempty"` // running mean of the charges, weight 1/16
	Held      int64     `msgpack:"z,omitempty"` // by rows; see reservation.go
	TightAt   int64     `msgpack:"y,omitempty"` // the log's time when it was last found short of room; 0: it is not tight
	Holder    NodeNum   `msgpack:"h,omitempty"` // these three are from before Version4; see lease_holder.go
	Gen       uint32    `msgpack:"g,omitempty"`
	Acks      []NodeNum `msgpack:"c,omitempty"`
	Heard     *Heard    `msgpack:"t,omitempty"` // what people were told; nil: nothing to remember

	// From Version5 on.
	CarriedOut int64     `msgpack:"n,omitempty"` // into the next period, so no row may hold it here; see budget_carry_over.go
	Awaited    []NodeNum `msgpack:"i,omitempty"` // nodes whose holds are not known yet; see made_hard.go
	Round      uint32    `msgpack:"j,omitempty"` // tells their answers from those to an earlier change
	Asked      bool      `msgpack:"q,omitempty"` // a node was granted more than its birth slice, so there were calls

	// From Version6 on. It has a row of its own, and is part of Limit; see credit.go.
	Credits *Credits `msgpack:"-"` // nil: the budget has had no credit grant
}

// LeaseOf returns node n's lease.
func (b *Budget) LeaseOf(n NodeNum) int64 {
	for _, l := range b.Leases {
		if l.Node == n {
			return l.Amount
		}
	}
	return 0
}

// LeaseSum returns Σ Leases.
func (b *Budget) LeaseSum() int64 {
	var s int64
	for _, l := range b.Leases {
		s = satAdd(s, l.Amount)
	}
	return s
}

// Free returns Limit − Used − Held − Σ Leases. It is negative after a limit cut or an overage.
func (b *Budget) Free() int64 { return satSub(b.Unheld(), b.LeaseSum()) }

// Unheld returns Limit − Used − Held: what is free or on a lease.
func (b *Budget) Unheld() int64 { return satSub(b.Left(), b.Held) }

// Tight reports whether nodes have to give their leases back, so that the log decides every call.
func (b *Budget) Tight() bool { return b.TightAt != 0 || b.Holder != 0 }

// Excess returns max(0, −Free()), which every node holds back of its own lease.
func (b *Budget) Excess() int64 { return max(0, -b.Free()) }

// Left returns Limit − Used: what is left to spend, on whichever lease.
func (b *Budget) Left() int64 { return satSub(b.Limit, b.Used) }

// over reports whether more was used than the limit allows. Nothing is while the limit is still open.
func (b *Budget) over() bool { return !b.Unlimited && !b.Open && b.Used > b.Limit }

// forfeit counts an amount as used that no ledger line charges.
func (b *Budget) forfeit(amount int64) {
	b.Used, b.Forfeited = satAdd(b.Used, amount), satAdd(b.Forfeited, amount)
}

// satAdd and satSub stop at the ends of int64 instead of wrapping. So an absurd sum can only make a
// budget look fuller.
func satAdd(a, b int64) int64 {
	s := a + b
	if a > 0 && b > 0 && s < 0 {
		return math.MaxInt64
	}
	if a < 0 && b < 0 && s >= 0 {
		return math.MinInt64
	}
	return s
}

func satSub(a, b int64) int64 {
	s := a - b
	if a >= 0 && b < 0 && s < 0 {
		return math.MaxInt64
	}
	if a < 0 && b > 0 && s >= 0 {
		return math.MinInt64
	}
	return s
}
