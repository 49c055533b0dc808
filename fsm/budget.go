package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// What users call a budget is an Assignment, which has the fields that they set. A Budget is one period
// of an Assignment, with what has been used and leased in it.

// Enforcement says what an assignment does at its limit.
type Enforcement string

// The enforcements.
const (
	Hard Enforcement = "hard" // blocks at the limit
	Soft Enforcement = "soft" // grants past it and marks the overage
)

// Mode says where an assignment's limit comes from.
type Mode string

// The modes.
const (
	Cap       Mode = "cap"       // an independent gate
	Allocated Mode = "allocated" // carved out of the nearest ancestor's assignment of the same capability, scope and cadence
)

// Assignment gives an entity a budget for each period. Its identity is (account, entity, subject,
// capability, scope, models, cadence, policy). A PUT with the same identity keeps ID and Num.
type Assignment struct {
	ID          string      `msgpack:"id"`  // "asg_" and a ULID
	Num         uint64      `msgpack:"num"` // given by the state machine and never reused; identifies budgets
	Account     string      `msgpack:"account"`
	Entity      string      `msgpack:"entity"`
	Capability  string      `msgpack:"capability"`
	Scope       []string    `msgpack:"scope,omitempty"` // sorted, without repeats
	Cadence     Cadence     `msgpack:"cadence"`
	Limit       int64       `msgpack:"limit"` // as written, without Raises; meaningless when Unlimited
	Unlimited   bool        `msgpack:"unlimited,omitempty"`
	Enforcement Enforcement `msgpack:"enforcement"`
	Mode        Mode        `msgpack:"mode"`
	Thresholds  []int       `msgpack:"thresholds,omitempty"` // alert thresholds in percent, ascending
	Backfill    bool        `msgpack:"backfill,omitempty"`   // when it was made, it counted what its first period had used before
	CarryMax    int64       `msgpack:"carry_max,omitempty"`  // what a period carries over to the next at most; see budget_carry_over.go
	CarryDebt   bool        `msgpack:"carry_debt,omitempty"` // what was used beyond the limit is taken off the next period
	Raises      []Raise     `msgpack:"raises,omitempty"`     // oldest first; those that have ended are gone
	Policy      string      `msgpack:"policy,omitempty"`     // the policy that it belongs to, part of its identity; empty: none
	Models      Models      `msgpack:"models,omitempty"`
	Subject     string      `msgpack:"subject,omitempty"`     // it is for this value of a subject in calls of the entity; see Spender
	Default     string      `msgpack:"default,omitempty"`     // the default that it follows; empty: it is the spender's own
	Guarantee   bool        `msgpack:"guarantee,omitempty"`   // what is allocated from it is kept for those allocations
	RestOf      uint64      `msgpack:"rest_of,omitempty"`     // it is the unallocated rest of the assignment with this number; see budget_allocation_guarantee.go
	LowBalance  int64       `msgpack:"low_balance,omitempty"` // credits at which credit.low is raised; 0: it is not
	OfView      bool        `msgpack:"of_view,omitempty"`     // an embedded view has written it last; from Version9 on
	// BirthFrom is a time. Nodes are born with slices of each period that starts after it, without
	// a log entry. It is the time of creation. It moves forward when a change gives the assignment
	// leases that it did not have before (soft to hard, unlimited to limited).
	BirthFrom int64 `msgpack:"birth_from"`
	CreatedAt int64 `msgpack:"created_at"`
	UpdatedAt int64 `msgpack:"updated_at"`
}

// Carries reports whether a period carries anything over to the next.
func (a *Assignment) Carries() bool { return a.CarryMax > 0 || a.CarryDebt }

func (a *Assignment) carriesAs(b *Assignment) bool {
	return a.CarryMax == b.CarryMax && a.CarryDebt == b.CarryDebt
}

// Leased reports whether the assignment's budgets are handed out as leases. Only hard limits are.
// The others never refuse a call, so they need no proof of room.
func (a *Assignment) Leased() bool { return a.Enforcement == Hard && !a.Unlimited }

// Spender returns whose assignment it is.
func (a *Assignment) Spender() Spender { return Spender{a.Entity, a.Subject} }

// limitsAs reports whether a has the terms of b that a default can give.
func (a *Assignment) limitsAs(b *Assignment) bool {
	return a.Limit == b.Limit && a.Unlimited == b.Unlimited && a.Enforcement == b.Enforcement && slices.Equal(a.Thresholds, b.Thresholds) &&
		a.LowBalance == b.LowBalance && a.carriesAs(b)
}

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
	Awaited    []NodeNum `msgpack:"i,omitempty"` // nodes whose holds are not known yet; see budget_change.go
	Round      uint32    `msgpack:"j,omitempty"` // tells their answers from those to an earlier change
	Asked      bool      `msgpack:"q,omitempty"` // a node was granted more than its birth slice, so there were calls

	// From Version9 on.
	Unrelieved int64 `msgpack:"b,omitempty"`  // what bookings have taken off beyond Used; see ledger_booking.go
	Booked     int64 `msgpack:"bk,omitempty"` // what bookings have added to Used, from Version10 on and without a backfill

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
		s = saturate.Add(s, l.Amount)
	}
	return s
}

// Free returns Limit − Used − Held − Σ Leases. It is negative after a limit cut or an overage.
func (b *Budget) Free() int64 { return saturate.Sub(b.Unheld(), b.LeaseSum()) }

// Unheld returns Limit − Used − Held: what is free or on a lease.
func (b *Budget) Unheld() int64 { return saturate.Sub(b.Left(), b.Held) }

// Tight reports whether nodes have to give their leases back, so that the log decides every call.
func (b *Budget) Tight() bool { return b.TightAt != 0 || b.Holder != 0 }

// Left returns Limit − Used: what is left to spend, on whichever lease.
func (b *Budget) Left() int64 { return saturate.Sub(b.Limit, b.Used) }

// over reports whether more was used than the limit allows. Nothing is while the limit is still open.
func (b *Budget) over() bool { return !b.Unlimited && !b.Open && b.Used > b.Limit }

// forfeit counts an amount as used that no ledger line charges.
func (b *Budget) forfeit(amount int64) {
	b.Used, b.Forfeited = saturate.Add(b.Used, amount), saturate.Add(b.Forfeited, amount)
}

// Cadence says when a budget starts anew.
type Cadence = period.Cadence

// Every is the length of a cadence's periods.
type Every = period.Every

// The cadences.
const (
	EveryMinute  = period.EveryMinute
	EveryHour    = period.EveryHour
	EveryDay     = period.EveryDay
	EveryWeek    = period.EveryWeek
	EveryMonth   = period.EveryMonth
	EveryQuarter = period.EveryQuarter
	EveryYear    = period.EveryYear
	EveryNever   = period.EveryNever
)

// The lengths of an hour and a day, in milliseconds.
const (
	hourMS = period.HourMS
	dayMS  = period.DayMS
)

// Forever is the end of a period that never ends.
const Forever = period.Forever

// ValidateCadence returns an *Error if a cadence cannot be computed. It names the fields below
// prefix.
func ValidateCadence(prefix string, c Cadence) error {
	var f faults
	f.cadence(prefix, c)
	if err := f.err(); err != nil {
		return err
	}
	return nil
}

func (f *faults) cadence(prefix string, c Cadence) {
	c.Check(func(field, format string, args ...any) { f.add(below(prefix, field), format, args...) })
}
