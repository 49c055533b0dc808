package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/period"
)

// What users call a budget is an Assignment, which has the fields that they set. A Budget is one period
// of an Assignment, with what has been used and leased in it. lease/budget.go has that type, and the formula of its limit.

// Enforcement says what an assignment does at its limit.
type Enforcement string

// The enforcements.
const (
	// Hard refuses calls at the limit.
	Hard Enforcement = "hard"
	// Soft allows calls beyond the limit, and marks their ledger lines as overage.
	Soft Enforcement = "soft"
)

// Mode says where an assignment's limit comes from.
type Mode string

// The modes.
const (
	// Cap is a limit of its own, whatever the ancestors' limits are.
	Cap Mode = "cap"
	// Allocated is a share of the nearest ancestor's assignment with the same capability, scope and cadence, or of
	// a nearer balance of credits.
	Allocated Mode = "allocated"
)

// Assignment gives an entity a budget for each period. Its identity is (account, entity, subject,
// capability, scope, models, cadence, policy). A PUT with the same identity keeps ID and Num.
type Assignment struct {
	// ID is the public identifier: "asg_" and a ULID.
	ID string `msgpack:"id"`
	// Num identifies the assignment in budget keys. The state machine gives it out, and never reuses a number.
	Num uint64 `msgpack:"num"`
	// Account is the tenant that owns the assignment.
	Account string `msgpack:"account"`
	// Entity is the entity whose calls count, including the calls of its descendants.
	Entity string `msgpack:"entity"`
	// Capability is the metric that is counted, such as usd.
	Capability string `msgpack:"capability"`
	// Scope restricts the assignment to calls that are also charged to all of these entities. It is sorted, and has no
	// repeats.
	Scope []string `msgpack:"scope,omitempty"`
	// Cadence says when a new period begins.
	Cadence Cadence `msgpack:"cadence"`
	// Limit is the limit as it was written, without Raises. It means nothing if Unlimited is true.
	Limit int64 `msgpack:"limit"`
	// Unlimited is true if the assignment only counts usage.
	Unlimited bool `msgpack:"unlimited,omitempty"`
	// Enforcement says what happens at the limit.
	Enforcement Enforcement `msgpack:"enforcement"`
	// Mode says whether the limit is a share of an ancestor's limit.
	Mode Mode `msgpack:"mode"`
	// Thresholds lists the percentages of the limit at which alerts are sent, ascending.
	Thresholds []int `msgpack:"thresholds,omitempty"`
	// Backfill is true if the first period has also counted the usage from before the assignment was made.
	Backfill bool `msgpack:"backfill,omitempty"`
	// CarryMax is the most that a period carries over to the next; see budget_carry_over.go.
	CarryMax int64 `msgpack:"carry_max,omitempty"`
	// CarryDebt is true if usage beyond the limit is taken off the next period.
	CarryDebt bool `msgpack:"carry_debt,omitempty"`
	// Raises lists the temporary changes of the limit that have not ended, oldest first.
	Raises []Raise `msgpack:"raises,omitempty"`
	// Policy is the policy that the assignment belongs to, or empty.
	Policy string `msgpack:"policy,omitempty"`
	// Models restricts the assignment to calls of some models. If it is empty, all models count.
	Models Models `msgpack:"models,omitempty"`
	// Subject restricts the assignment to the entity's calls with one value of a subject, such as one end user; see
	// Spender.
	Subject string `msgpack:"subject,omitempty"`
	// Default is the default that the assignment follows. It is empty if the assignment was set for this spender alone.
	Default string `msgpack:"default,omitempty"`
	// Guarantee is true if the amounts that are allocated from the assignment are kept for those allocations.
	Guarantee bool `msgpack:"guarantee,omitempty"`
	// NoGuarantee is true if the guarantee is turned off. With neither, the first allocation decides, and a write keeps
	// what is stored. It is zero in older records.
	NoGuarantee bool `msgpack:"no_guarantee,omitempty"`
	// SharesCredits is true of a balance that has had an allocation, and of its rest; see budget_allocation_balance.go.
	// It is zero in older records.
	SharesCredits bool `msgpack:"shares_credits,omitempty"`
	// RestOf is set in the hidden assignment for the unallocated rest of a pool. It is the pool's Num; see
	// budget_allocation_guarantee.go.
	RestOf uint64 `msgpack:"rest_of,omitempty"`
	// LowBalance is the balance of credits at which the alert credit.low is sent. 0 turns that alert off.
	LowBalance int64 `msgpack:"low_balance,omitempty"`
	// OfView is true if an embedded view wrote the assignment last. It is zero in older records.
	OfView bool `msgpack:"of_view,omitempty"`
	// OfOperator is true of a cap that an operator has set at a shared provider; see budget_provider.go.
	OfOperator bool `msgpack:"of_operator,omitempty"`
	// BirthFrom is the time after which each new period begins with a slice for every node, without a log entry. At
	// first it is the time of creation. It moves forward when a change makes the assignment leased: from soft to hard,
	// or from unlimited to limited.
	BirthFrom int64 `msgpack:"birth_from"`
	// CreatedAt and UpdatedAt are times in Unix milliseconds.
	CreatedAt int64 `msgpack:"created_at"`
	UpdatedAt int64 `msgpack:"updated_at"`

	// BackfillWithin is the customer to whose ledger lines the backfill is restricted. If it is empty, all
	// lines have counted. It is zero in older records.
	BackfillWithin string `msgpack:"backfill_within,omitempty"`
	// Count says how far the backfill has come; see budget_count.go. It is zero in older records.
	Count BackfillState `msgpack:"count,omitempty"`
	// CountsFrom is the time from which the backfill is complete, if it has needed earlier lines that were gone.
	CountsFrom int64 `msgpack:"counts_from,omitempty"`
}

// Carries reports whether a period carries anything over to the next.
func (a *Assignment) Carries() bool { return a.CarryMax > 0 || a.CarryDebt }

// CarriesAs reports whether both assignments have the same rules for carry-over.
func (a *Assignment) CarriesAs(other *Assignment) bool {
	return a.CarryMax == other.CarryMax && a.CarryDebt == other.CarryDebt
}

// Leased reports whether the assignment's budgets are handed out as leases, which only hard limits are. Soft and
// unlimited budgets never refuse a call, so a node needs no lease to allow one.
func (a *Assignment) Leased() bool { return a.Enforcement == Hard && !a.Unlimited }

// Spender returns the entity, or the subject's value, that the assignment limits.
func (a *Assignment) Spender() Spender { return Spender{a.Entity, a.Subject} }

// CountsCallsOf reports whether the assignment's models and scope include every call that other counts.
func (a *Assignment) CountsCallsOf(other *Assignment) bool {
	hasModels := len(a.Models) == 0 || slices.Equal(a.Models, other.Models)
	hasScope := len(a.Scope) == 0 || slices.Equal(a.Scope, other.Scope)
	return hasModels && hasScope
}

// StopsAllByDefault reports whether the assignment comes from a default, allows nothing and never resets. Such an
// assignment blocks the customers who have no plan. limit is the present limit, with any credits.
func (a *Assignment) StopsAllByDefault(limit int64) bool {
	return a.Default != "" && limit == 0 && a.Cadence.Every == EveryNever
}

// LimitsAs reports whether both assignments agree in all the terms that a default can set.
func (a *Assignment) LimitsAs(other *Assignment) bool {
	sameLimit := a.Limit == other.Limit && a.Unlimited == other.Unlimited && a.Enforcement == other.Enforcement
	sameAlerts := slices.Equal(a.Thresholds, other.Thresholds) && a.LowBalance == other.LowBalance
	return sameLimit && sameAlerts && a.CarriesAs(other)
}

// Cadence says when a budget resets.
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
	HourMS = period.HourMS
	DayMS  = period.DayMS
)

// Forever is the end of a period that never ends.
const Forever = period.Forever

// ValidateCadence returns an *Error if a cadence's periods cannot be computed. The error's field names begin with
// prefix.
func ValidateCadence(prefix string, c Cadence) error {
	var f Faults
	f.Cadence(prefix, c)
	if err := f.Err(); err != nil {
		return err
	}
	return nil
}

// Cadence checks when budgets reset.
func (f *Faults) Cadence(prefix string, c Cadence) {
	c.Check(func(field, format string, args ...any) { f.Add(FieldBelow(prefix, field), format, args...) })
}

// CarryOver checks what a budget carries over to its next period.
func (f *Faults) CarryOver(field string, a *Assignment) {
	if a.CarryMax < 0 || a.CarryMax > MaxAmount {
		f.Add(field+".max", "The maximum carry-over is negative or too large. Enter 0 or more, up to %[2]d of the metric's smallest unit.", a.CarryMax, MaxAmount)
	}
	switch {
	case !a.Carries():
	case a.Mode == Allocated:
		f.Add(field, "This budget is an allocation from a parent budget, so it cannot carry unused amounts over to the next period. Turn off carry-over, or change the allocation to a cap (an independent limit).")
	case a.Unlimited:
		f.Add(field, "A budget without a limit has nothing to carry over. Enter a limit, or turn off carry-over.")
	case a.Cadence.Every == EveryNever:
		f.Add(field, "A budget that never resets has no next period to carry over to. Choose another period, or turn off carry-over.")
	}
}

// Thresholds checks at which percentages of a budget there are alerts.
func (f *Faults) Thresholds(field string, percents []int) {
	if len(percents) > MaxThresholds {
		f.Add(field, "There are %d alert thresholds. Keep at most %d.", len(percents), MaxThresholds)
		return
	}
	for i, percent := range percents {
		if percent < 1 || percent > credit.MaxThreshold {
			f.Add(field, "An alert threshold must be between 1 and %[2]d percent, not %[1]d.", percent,
				credit.MaxThreshold)
		}
		if i > 0 && percent <= percents[i-1] {
			f.Add(field, "The alert threshold %d comes after %d. List the thresholds in ascending order, each once.",
				percent, percents[i-1])
		}
	}
}

// AssignmentIDPrefix is the start of every assignment id that the control plane makes.
const AssignmentIDPrefix = "asg_"
