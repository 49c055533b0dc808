package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
)

// What users call a budget is an Assignment, which has the fields that they set. A Budget is one period
// of an Assignment, with what has been used and leased in it. lease/budget.go has that type, and the formula of its limit.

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

	// BackfillWithin is the customer to whose lines a default has kept the backfill; empty: all lines. From Version12 on.
	BackfillWithin string `msgpack:"backfill_within,omitempty"`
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

// CountsCallsOf reports whether a's models and scope leave out no call that b counts.
func (a *Assignment) CountsCallsOf(b *Assignment) bool {
	hasModels := len(a.Models) == 0 || slices.Equal(a.Models, b.Models)
	hasScope := len(a.Scope) == 0 || slices.Equal(a.Scope, b.Scope)
	return hasModels && hasScope
}

// StopsAllByDefault reports whether a is a default's budget that allows nothing and never resets, as one for the customers
// without a plan is. limit is what it allows now.
func (a *Assignment) StopsAllByDefault(limit int64) bool {
	return a.Default != "" && limit == 0 && a.Cadence.Every == EveryNever
}

// limitsAs reports whether a has the terms of b that a default can give.
func (a *Assignment) limitsAs(b *Assignment) bool {
	return a.Limit == b.Limit && a.Unlimited == b.Unlimited && a.Enforcement == b.Enforcement && slices.Equal(a.Thresholds, b.Thresholds) &&
		a.LowBalance == b.LowBalance && a.carriesAs(b)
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
