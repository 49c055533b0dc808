package schema

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Meter identifies what an assignment measures, regardless of the entity. Meters are comparable with ==.
type Meter struct {
	capability string
	// scope holds the entity IDs of Assignment.Scope, each followed by a NUL byte.
	scope   string
	cadence Cadence
	policy  string
	models  string
}

// NewMeter returns the Meter of an assignment that has the given capability, scope, cadence, policy and models.
func NewMeter(capability string, scope []string, c Cadence, policy string, models Models) Meter {
	m := Meter{capability: capability, cadence: c, policy: policy, models: models.Key()}
	if len(scope) > 0 {
		m.scope = strings.Join(scope, "\x00") + "\x00"
	}
	return m
}

// Meter returns the assignment's capability, scope, cadence, policy and models as one comparable value.
func (a *Assignment) Meter() Meter {
	return NewMeter(a.Capability, a.Scope, a.Cadence, a.Policy, a.Models)
}

// MeasuresSame reports whether two assignments have the same capability, scope, cadence, policy and models.
func (a *Assignment) MeasuresSame(b *Assignment) bool {
	return a.Capability == b.Capability && a.Cadence == b.Cadence && slices.Equal(a.Scope, b.Scope) && a.Policy == b.Policy &&
		slices.Equal(a.Models, b.Models)
}

// Alike reports whether two assignments have the same capability, scope, models and periods. Policies are ignored.
func (a *Assignment) Alike(b *Assignment) bool {
	return a.Capability == b.Capability && a.Cadence.Normal() == b.Cadence.Normal() && slices.Equal(a.Scope, b.Scope) && slices.Equal(a.Models, b.Models)
}

// CountsCallsOf reports whether this assignment's models and scope cover every call that the other assignment counts.
func (a *Assignment) CountsCallsOf(other *Assignment) bool {
	hasModels := len(a.Models) == 0 || slices.Equal(a.Models, other.Models)
	hasScope := len(a.Scope) == 0 || slices.Equal(a.Scope, other.Scope)
	return hasModels && hasScope
}

// CountsLike reports whether two budgets of a member count the same capability and the same models.
func (a *Assignment) CountsLike(b *Assignment) bool {
	return a.Capability == b.Capability && slices.Equal(a.Models, b.Models)
}

// HasPeriodsLike reports whether two budgets of a member count the same capability and models over periods of the same
// length, in any time zone.
func (a *Assignment) HasPeriodsLike(b *Assignment) bool {
	return a.CountsLike(b) && a.Cadence.Every == b.Cadence.Every && a.Cadence.Count == b.Cadence.Count
}

// HasSameTerms reports whether two assignments have the same limit, enforcement, alerts and carry-over. These are all
// the terms that a default budget can set.
func (a *Assignment) HasSameTerms(other *Assignment) bool {
	sameLimit := a.Limit == other.Limit && a.Unlimited == other.Unlimited && a.Enforcement == other.Enforcement
	sameAlerts := slices.Equal(a.Thresholds, other.Thresholds) && a.LowBalance == other.LowBalance
	return sameLimit && sameAlerts && a.HasSameCarryOver(other)
}

// HasSameCarryOver reports whether both assignments have the same rules for carry-over.
func (a *Assignment) HasSameCarryOver(other *Assignment) bool {
	return a.CarryMax == other.CarryMax && a.CarryDebt == other.CarryDebt
}

// WithTermsOf returns a copy of the assignment that takes its policy, limit, enforcement, alert thresholds and
// carry-over from one of a policy's budgets.
func (a Assignment) WithTermsOf(budget *Assignment) *Assignment {
	a.Policy = budget.Policy
	a.Limit, a.Unlimited, a.Enforcement, a.Thresholds = budget.Limit, budget.Unlimited, budget.Enforcement, budget.Thresholds
	a.CarryMax, a.CarryDebt = budget.CarryMax, budget.CarryDebt
	return &a
}

// Exceeds reports whether a budget that a customer set may allow calls that ceiling, the budget set by the customer's
// vendor, would refuse. The customer's own temporary raises count toward the limit. A nil ceiling is never exceeded.
func (a *Assignment) Exceeds(ceiling *Assignment) bool {
	if ceiling == nil || !ceiling.Leased() {
		return false
	}
	limit := a.Limit
	for _, raise := range a.Raises {
		if raise.OfView {
			// A negative raise is ignored, because it may end before the positive raises do.
			limit = saturate.Add(limit, max(0, raise.Amount))
		}
	}
	forgetsDebt := ceiling.CarryDebt && !a.CarryDebt
	return !a.Leased() || limit > ceiling.Limit || a.CarryMax > ceiling.CarryMax || forgetsDebt
}

// IsLifetime reports whether the budget never resets and has a valid time zone. An invalid zone gives false, so that
// DropZone does not replace the zone before validation can refuse it.
func (a *Assignment) IsLifetime() bool {
	if a.Cadence.Every != EveryNever {
		return false
	}
	_, err := period.Location(a.Cadence.Normal().Timezone)
	return err == nil
}

// DiffersAtMostInZone reports whether two budgets that never reset have the same capability, scope and models. It
// returns false if other resets. It does not check whether a resets; the caller must do that.
func (a *Assignment) DiffersAtMostInZone(other *Assignment) bool {
	return other.Cadence.Every == EveryNever && a.Capability == other.Capability && slices.Equal(a.Scope, other.Scope) && slices.Equal(a.Models, other.Models)
}

// DropZone sets the time zone of a budget that never resets to that of the stored budget that it will replace, or else
// to UTC. The zone does not affect such a budget, but is part of its identity, so a different zone would create a
// duplicate. The lists in stored are searched in order. fsm.DropZones applies this rule to a list of budgets.
func (a *Assignment) DropZone(stored ...[]*Assignment) {
	if a.IsLifetime() && !slices.ContainsFunc(stored, a.takeZone) {
		a.Cadence.Timezone = "UTC"
	}
}

// takeZone reports whether a stored budget matches a in everything but perhaps the time zone (DiffersAtMostInZone). If
// so, a takes the first match's zone, so that writing a replaces that match. If a match already has a's reset schedule
// and zone, a is left unchanged.
func (a *Assignment) takeZone(stored []*Assignment) bool {
	stored = slices.DeleteFunc(slices.Clone(stored), func(o *Assignment) bool { return !a.DiffersAtMostInZone(o) })
	if len(stored) > 0 && !slices.ContainsFunc(stored, func(o *Assignment) bool { return o.Cadence == a.Cadence }) {
		a.Cadence.Timezone = stored[0].Cadence.Timezone
	}
	return len(stored) > 0
}

// DiffersAtMostInDay reports whether two budgets count the same usage over periods of the same length, even if the
// periods start on different days.
func (a *Assignment) DiffersAtMostInDay(b *Assignment) bool {
	countsSame := a.Capability == b.Capability && slices.Equal(a.Scope, b.Scope) && slices.Equal(a.Models, b.Models)
	return countsSame && plan.SameLength(a.Cadence.Normal(), b.Cadence.Normal())
}

// TakesBillingDay reports whether the budget should reset on the customer's billing day. That holds for a monthly
// budget without a fixed start, unless a budget in all differs from it only in when the periods start: one billing day
// would make the two identical. all lists the budgets of the default or policy that the budget belongs to.
func (a *Assignment) TakesBillingDay(all []Assignment) bool {
	if a.Cadence.Every != EveryMonth || a.Cadence.Anchored {
		return false
	}
	return !slices.ContainsFunc(all, func(o Assignment) bool { return a.DiffersAtMostInDay(&o) && !a.Alike(&o) })
}
