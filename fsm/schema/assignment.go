package schema

import (
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/period"
)

// AssignmentIDPrefix begins every assignment ID that the control plane generates.
const AssignmentIDPrefix = "asg_"

// Assignment is a limit as users configure it, such as $20 a day for one entity. Users call an assignment a budget. In
// the code, a lease.Budget is one period of an assignment, with the amounts used and leased in that period.
//
// An assignment is identified by its account, entity, subject, capability, scope, models, cadence and policy. A write
// with the same identity replaces the stored assignment, and keeps the ID and Num.
type Assignment struct {
	// ID is the assignment's public identifier: "asg_" followed by a ULID.
	ID string `msgpack:"id"`
	// Num is the number that identifies the assignment internally, as in lease.BudgetKey. The state machine assigns the
	// number and never reuses it.
	Num     uint64 `msgpack:"num"`
	Account string `msgpack:"account"`
	// Entity is the entity whose calls count against the limit. Calls of the entity's descendants count too.
	Entity string `msgpack:"entity"`
	// Capability is the metric that the assignment limits, such as usd.
	Capability string `msgpack:"capability"`
	// Scope lists entity IDs, sorted and unique. Only calls that are also charged to all of these entities count.
	Scope   []string `msgpack:"scope,omitempty"`
	Cadence Cadence  `msgpack:"cadence"`
	// Limit is the configured limit for each period, without temporary raises. It is ignored if Unlimited is true.
	Limit int64 `msgpack:"limit"`
	// Unlimited is true if the assignment only counts usage and has no limit.
	Unlimited   bool        `msgpack:"unlimited,omitempty"`
	Enforcement Enforcement `msgpack:"enforcement"`
	Mode        Mode        `msgpack:"mode"`
	// Thresholds lists the percentages of the limit at which alerts are sent, in ascending order.
	Thresholds []int `msgpack:"thresholds,omitempty"`
	// Backfill is true if the first period also counts usage from before the assignment was created.
	Backfill bool `msgpack:"backfill,omitempty"`
	// CarryMax is the largest unused amount that a period carries over to the next; see fsm/budget_carry_over.go.
	CarryMax int64 `msgpack:"carry_max,omitempty"`
	// CarryDebt is true if usage beyond the limit is deducted from the next period's limit.
	CarryDebt bool `msgpack:"carry_debt,omitempty"`
	// Raises lists the temporary changes of the limit that have not ended, oldest first.
	Raises []Raise `msgpack:"raises,omitempty"`
	// Policy is the ID of the policy that created the assignment. It is empty if the assignment belongs to no policy.
	Policy string `msgpack:"policy,omitempty"`
	// Models restricts the assignment to calls of the listed models. An empty list means that all models count.
	Models Models `msgpack:"models,omitempty"`
	// Subject restricts the assignment to the entity's calls that carry one tag value. The format is "name:value", as
	// in "end_user:ada". Empty means no restriction.
	Subject string `msgpack:"subject,omitempty"`
	// Default is the ID of the default budget, a template, from which the assignment takes its limit and other
	// settings. It is empty if the assignment was set individually.
	Default string `msgpack:"default,omitempty"`
	// Guarantee is true if each share of this budget that is allocated to a descendant entity is reserved for that
	// entity, so that other calls cannot spend the share.
	Guarantee bool `msgpack:"guarantee,omitempty"`
	// NoGuarantee is true if Guarantee, which reserves the shares allocated from this budget, was explicitly turned
	// off. While both fields are false, the first allocation decides. A write that sets neither keeps the stored
	// values.
	NoGuarantee bool `msgpack:"no_guarantee,omitempty"`
	// SharesCredits is true for a prepaid balance from which a share was ever allocated to a descendant entity, and for
	// the hidden assignment that limits the balance's unallocated part. It is false in older records. See
	// fsm/budget_allocation_balance.go.
	SharesCredits bool `msgpack:"shares_credits,omitempty"`
	// RestOf is nonzero only in the hidden assignment that limits the unallocated rest of a pool, which is a budget
	// that is divided into allocations. The value is the pool's Num. See fsm/budget_allocation_guarantee.go.
	RestOf uint64 `msgpack:"rest_of,omitempty"`
	// LowBalance is the credit balance at which the alert credit.low is sent. Zero turns the alert off.
	LowBalance int64 `msgpack:"low_balance,omitempty"`
	// OfView is true if the assignment was last written by a customer of the account, through a view of Bursar that is
	// embedded in the account's own product. It is false in older records.
	OfView bool `msgpack:"of_view,omitempty"`
	// OfOperator is true if the cluster's operator set the assignment to cap an account's calls to a shared provider.
	// See fsm/budget_provider.go.
	OfOperator bool `msgpack:"of_operator,omitempty"`
	// BirthFrom is the time after which each new period of a hard limit starts with leases already given to eligible
	// nodes (see Node.BornWith), without a log entry. It is at first the time of the assignment's creation. When a soft
	// or unlimited budget gets a hard limit, BirthFrom moves to shortly after that change.
	BirthFrom int64 `msgpack:"birth_from"`
	CreatedAt int64 `msgpack:"created_at"`
	UpdatedAt int64 `msgpack:"updated_at"`

	// BackfillWithin is the ID of a customer, if only that customer's ledger lines count toward the usage from before
	// the assignment's creation. It is empty if lines are not filtered by customer, and in older records.
	BackfillWithin string `msgpack:"backfill_within,omitempty"`
	// Count says how far the summing of usage from before the assignment's creation has progressed; see
	// fsm/budget_count.go. It is zero in older records.
	Count BackfillState `msgpack:"count,omitempty"`
	// CountsFrom is nonzero if some usage from before the assignment's creation could not be counted, because the
	// ledger lines no longer existed. The counted usage is then complete only from the time CountsFrom on.
	CountsFrom int64 `msgpack:"counts_from,omitempty"`
}

// Spender returns the entity, or the tag value at an entity, whose usage the assignment limits.
func (a *Assignment) Spender() Spender { return Spender{a.Entity, a.Subject} }

// Leased reports whether nodes need a lease to spend from the assignment, which is the case only for a hard limit. Soft
// and unlimited budgets never refuse a call, so a node needs no lease to allow a call.
func (a *Assignment) Leased() bool { return a.Enforcement == Hard && !a.Unlimited }

// Carries reports whether the assignment carries unused amounts or debt over from one period to the next.
func (a *Assignment) Carries() bool { return a.CarryMax > 0 || a.CarryDebt }

// StopsAllByDefault reports whether the assignment comes from a default budget, allows nothing and never resets. This
// is how an account blocks customers that have no plan. limit is the assignment's present limit, including credits.
func (a *Assignment) StopsAllByDefault(limit int64) bool {
	return a.Default != "" && limit == 0 && a.Cadence.Every == EveryNever
}

// AwaitsCredits reports whether the assignment has a limit of zero and never resets, so that only credit grants can
// give the assignment anything to spend.
func (a *Assignment) AwaitsCredits() bool { return a.IsLifetime() && !a.Unlimited && a.Limit == 0 }

// Enforcement says whether an assignment refuses calls once the usage reaches the limit.
type Enforcement string

const (
	// Hard refuses calls at the limit.
	Hard Enforcement = "hard"
	// Soft allows calls beyond the limit, and marks their ledger lines as overage.
	Soft Enforcement = "soft"
)

// Mode says whether an assignment's limit is independent, or is allocated from the limit of an ancestor entity.
type Mode string

const (
	// Cap is an independent limit, which may be larger or smaller than the limits of ancestor entities.
	Cap Mode = "cap"
	// Allocated means that the limit is a share of the nearest ancestor's budget with the same capability, scope and
	// cadence, or of an ancestor's prepaid balance if that balance is nearer.
	Allocated Mode = "allocated"
)

// Cadence says when a budget resets.
type Cadence = period.Cadence

// Every is the unit of time after which a budget resets, such as a day or a month.
type Every = period.Every

// These constants are the units of time after which a budget can reset.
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

// HourMS and DayMS are the lengths of an hour and a day, in milliseconds.
const (
	HourMS = period.HourMS
	DayMS  = period.DayMS
)

// Forever is the end time of a period that never ends.
const Forever = period.Forever

// ValidateCadence returns an *Error if the periods of a cadence cannot be computed. The field names in the error begin
// with prefix.
func ValidateCadence(prefix string, c Cadence) error {
	var f Faults
	f.Cadence(prefix, c)
	if err := f.Err(); err != nil {
		return err
	}
	return nil
}

// Cadence records a validation fault for each invalid field of a budget's reset schedule.
func (f *Faults) Cadence(prefix string, c Cadence) {
	c.Check(func(field, format string, args ...any) { f.Add(FieldBelow(prefix, field), format, args...) })
}

// CarryOver records a validation fault if an assignment's carry-over is out of range, or cannot apply to the
// assignment.
func (f *Faults) CarryOver(field string, a *Assignment) {
	if a.CarryMax < 0 || a.CarryMax > MaxAmount {
		f.Add(field+".max", "The maximum carry-over is negative or too large. Enter 0 or more, up to %[2]d of the metric's smallest unit.", a.CarryMax, MaxAmount)
	}
	switch {
	case !a.Carries():
	case a.Mode == Allocated:
		f.Add(field, "This budget is set aside from a parent budget, so it cannot carry unused amounts over to the next period. Turn off carry-over, or make it a cap (an independent limit).")
	case a.Unlimited:
		f.Add(field, "A budget without a limit has nothing to carry over. Enter a limit, or turn off carry-over.")
	case a.Cadence.Every == EveryNever:
		f.Add(field, "A budget that never resets has no next period to carry over to. Choose another period, or turn off carry-over.")
	}
}

// Thresholds records a validation fault if a budget's alert thresholds are too many, out of range or not ascending.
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
