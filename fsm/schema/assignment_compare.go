package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// IsLifetime reports whether a budget never resets. One with an unknown zone is left for validation to refuse.
func (a *Assignment) IsLifetime() bool {
	if a.Cadence.Every != EveryNever {
		return false
	}
	_, err := period.Location(a.Cadence.Normal().Timezone)
	return err == nil
}

// DiffersAtMostInZone reports whether a budget that never resets counts what another does.
func (a *Assignment) DiffersAtMostInZone(o *Assignment) bool {
	return o.Cadence.Every == EveryNever && a.Capability == o.Capability && slices.Equal(a.Scope, o.Scope) && slices.Equal(a.Models, o.Models)
}

// takeZone gives a budget the zone of the stored budget that it means, and reports whether there is one. Of stored twins
// it means the one with its own zone, so that each can still be changed.
func (a *Assignment) takeZone(stored []*Assignment) bool {
	stored = slices.DeleteFunc(slices.Clone(stored), func(o *Assignment) bool { return !a.DiffersAtMostInZone(o) })
	if len(stored) > 0 && !slices.ContainsFunc(stored, func(o *Assignment) bool { return o.Cadence == a.Cadence }) {
		a.Cadence.Timezone = stored[0].Cadence.Timezone
	}
	return len(stored) > 0
}

// DropZone is DropZones for one budget.
func (a *Assignment) DropZone(stored ...[]*Assignment) {
	if a.IsLifetime() && !slices.ContainsFunc(stored, a.takeZone) {
		a.Cadence.Timezone = "UTC"
	}
}

// Alike reports whether two budgets count the same usage over the same periods, whichever policies they belong to.
func (a *Assignment) Alike(b *Assignment) bool {
	return a.Capability == b.Capability && a.Cadence.Normal() == b.Cadence.Normal() && slices.Equal(a.Scope, b.Scope) && slices.Equal(a.Models, b.Models)
}

// WithTermsOf returns a copy of an assignment with the policy and the terms of a policy's budget.
func (a Assignment) WithTermsOf(budget *Assignment) *Assignment {
	a.Policy = budget.Policy
	a.Limit, a.Unlimited, a.Enforcement, a.Thresholds = budget.Limit, budget.Unlimited, budget.Enforcement, budget.Thresholds
	a.CarryMax, a.CarryDebt = budget.CarryMax, budget.CarryDebt
	return &a
}

// DiffersAtMostInDay reports whether two budgets count the same usage over periods of one length.
func (a *Assignment) DiffersAtMostInDay(b *Assignment) bool {
	countsSame := a.Capability == b.Capability && slices.Equal(a.Scope, b.Scope) && slices.Equal(a.Models, b.Models)
	return countsSame && plan.SameLength(a.Cadence.Normal(), b.Cadence.Normal())
}

// TakesBillingDay reports whether b, one of all budgets of a default or a policy, leaves its day to the customer. Two
// that differ only in their days do not, or they would become one.
func (b *Assignment) TakesBillingDay(all []Assignment) bool {
	if b.Cadence.Every != EveryMonth || b.Cadence.Anchored {
		return false
	}
	return !slices.ContainsFunc(all, func(o Assignment) bool { return b.DiffersAtMostInDay(&o) && !b.Alike(&o) })
}

// CarriedUsageID is the id of the negative raise that stands for what a member has used before a move.
const CarriedUsageID = "rse_moved"

// CountsLike reports whether two budgets of a member count the same usage.
func (a *Assignment) CountsLike(b *Assignment) bool {
	return a.Capability == b.Capability && slices.Equal(a.Models, b.Models)
}

// HasPeriodsLike reports whether two budgets of a member count the same usage over periods of the same length, in any time zone.
func (a *Assignment) HasPeriodsLike(b *Assignment) bool {
	return a.CountsLike(b) && a.Cadence.Every == b.Cadence.Every && a.Cadence.Count == b.Cadence.Count
}

// MovedUsage returns what earlier moves have brought into a period of a budget.
func (a *Assignment) MovedUsage(start int64) int64 {
	for _, g := range a.Raises {
		if g.ID == CarriedUsageID && start < g.Until {
			return -g.Amount
		}
	}
	return 0
}

// LimitWithoutMoves returns the limit of a period as a member knows it: not lowered by the usage that moves have brought.
func (a *Assignment) LimitWithoutMoves(b *lease.Budget) int64 {
	if moved := a.MovedUsage(b.Key.Start); moved > 0 {
		return lease.Ceiling(a.Limit, saturate.Add(b.Raised, moved), b.Carried)
	}
	return b.Limit
}

// AwaitsCredits reports whether a budget is of no use without credit grants.
func (a *Assignment) AwaitsCredits() bool { return a.IsLifetime() && !a.Unlimited && a.Limit == 0 }

func (g Raise) IsOfView() bool { return g.OfView }

// Exceeds reports whether a budget, with the raises of views, may admit what a ceiling refuses. ceiling may be nil.
func (a *Assignment) Exceeds(ceiling *Assignment) bool {
	if ceiling == nil || !ceiling.Leased() {
		return false
	}
	limit := a.Limit
	for _, g := range a.Raises {
		if g.OfView {
			limit = saturate.Add(limit, max(0, g.Amount)) // a cut may end sooner
		}
	}
	forgetsDebt := ceiling.CarryDebt && !a.CarryDebt
	return !a.Leased() || limit > ceiling.Limit || a.CarryMax > ceiling.CarryMax || forgetsDebt
}
