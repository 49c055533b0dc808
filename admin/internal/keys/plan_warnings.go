package keys

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// firstPlanWarnings names what a customer has had so far and its first plan does not carry on. v is from before the write.
func firstPlanWarnings(v *fsm.View, account string, given *client.EntityPlan) (warnings []string) {
	terms := access.Of(v).Allowance(account, given.Plan)
	if terms == nil || v.PlanOf(account, given.Entity) != nil {
		return nil
	}
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	start, end := v.Period(terms.Cadence, api.Now())
	for _, a := range v.Assignments(account, given.Entity) {
		countsAll := a.Capability == terms.Capability && len(a.Scope)+len(a.Models) == 0
		if !countsAll || a.Cadence.Every != fsm.EveryNever || a.Policy != "" {
			continue
		}
		if a.Enforcement == fsm.Soft {
			warn("plan: the prepaid budget %q is soft, so calls go on without credits; make it hard to stop them", a.ID)
		}
		if a.Limit > 0 && given.OverageLimit == 0 {
			warn("overage_limit: the prepaid budget permitted an overdraft of %s, and now permits none", v.Amount(a.Capability, a.Limit))
		}
		for _, g := range cmp.Or(v.Budget(a, 0).Credits, new(fsm.Credits)).Grants {
			mayBeOfInvoice := g.Renews == nil && g.Until-api.Now() <= end-start
			switch {
			case g.WillRenew() && !plan.SameLength(*g.Renews, terms.Cadence):
				warn("plan: grant %q renews at another interval, and goes on beside the plan; `bursar credit end` stops it", g.ID)
			case mayBeOfInvoice && given.Anchor == nil:
				warn("anchor: grant %q counts as a pack. If it was this period's allowance, debit %s", g.ID, v.Amount(a.Capability, g.Amount))
			}
		}
	}
	if a := limitBelow(v, account, given.Entity, terms); a != nil {
		warn("anchor: stored limits, such as %q of %q, keep their own periods; to have one follow the plan, delete it and set it again", a.ID, a.Entity)
	}
	return warnings
}

// limitBelow returns a budget below a customer that would have its period if it were new, or nil. A large customer is not searched.
func limitBelow(v *fsm.View, account, customer string, terms *plan.Allowance) *fsm.Assignment {
	below, _ := v.SmallPart(account, fsm.PartAt(customer))
	for _, id := range below {
		for _, a := range v.Assignments(account, id) {
			isOwn := a.Policy == "" && a.Default == ""
			if id != customer && isOwn && !a.Cadence.Anchored && plan.SameLength(a.Cadence, terms.Cadence) {
				return a
			}
		}
	}
	return nil
}

// planWarnings names what a write has done otherwise than its author may expect.
func planWarnings(v *fsm.View, account string, given, stored *client.EntityPlan) (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if given.Used != nil && *given.Used != *cmp.Or(stored.Used, new(int64)) {
		warn("used: it was not counted, since only the write that opens a customer's first period takes it; record an event instead")
	}
	if then := given.Then; then != nil && then.Plan != "" && then.Quantity == 0 && given.Quantity > 1 {
		warn("then.quantity: it is left out, so the change leaves 1 of %d seats", given.Quantity)
	}
	if then := stored.Then; then != nil && then.OverageLimit == nil && stored.OverageLimit > 0 {
		swaps := stored.Plan != "" && then.Plan != "" && then.Plan != stored.Plan
		if swaps && !access.LosesOveragePrice(v, account, given.Entity, then.Plan) {
			warn("then.overage_limit: it is left out, so plan %q will permit the same overage; give 0 to end it", then.Plan)
		}
	}
	if then := stored.Then; then != nil && stored.Period != nil && then.At.After(stored.Period.End) {
		if start, end := v.Period(api.DomainCadence(*stored.Cadence), then.At.UnixMilli()); start != then.At.UnixMilli() {
			warn("then.at: it is no boundary of the periods, so plan %q renews before it, with credits until %s; to end them then, make it the anchor",
				stored.Plan, api.Moment(end).Format(time.RFC3339))
		}
	}
	if given.Anchor != nil && stored.Cadence != nil {
		zone, err := period.Location(cmp.Or(stored.Cadence.Timezone, "UTC"))
		if err == nil && given.Anchor.In(zone).Day() != given.Anchor.Day() {
			warn("anchor: the plan's periods follow %s, where that is %s; for local billing days, give the allowance a time zone",
				zone, given.Anchor.In(zone).Format("2 January at 15:04"))
		}
	}
	if stored.Plan == "" {
		return warnings
	}
	for _, id := range access.Of(v).BoundPolicies(account, given.Entity) {
		if id != stored.Plan && access.Of(v).Allowance(account, id) != nil {
			warn("plan: the rules of plan %q still apply, because it is bound as a policy; unbind it with `bursar entity policies`", id)
		}
	}
	return append(warnings, budgets.CreditCapWarnings(v, account, given.Entity, stored.Capability)...)
}

// periodWarnings says that a write has refilled a running period, or that its change of plans waits for the period's end.
func periodWarnings(before, after *client.EntityPlan) []string {
	if before.Period == nil || after.Period == nil || after.Plan == "" {
		return nil
	}
	const refills = "anchor: a new billing day closes the period early, and the whole allowance of plan %q is granted again; " +
		"for more days without more credits, extend the present period (--extend-to)"
	const waits = "plan: the credits of %q begin only on %s, when the period of %q ends; to begin at once, make the present time the billing day (anchor)"
	const usualExtension = 90 * 24 * time.Hour // a longer one may have a mistyped year
	isNewPeriod := after.Period.ID != before.Period.ID
	closesEarly := isNewPeriod && after.Period.Start.Before(before.Period.End)
	changesPlan := after.Plan != before.Plan
	switch {
	case closesEarly && !changesPlan:
		return []string{fmt.Sprintf(refills, after.Plan)}
	case !isNewPeriod && after.Period.End.Sub(before.Period.End) > usualExtension:
		return []string{"extend_to: no credits are granted or sold until " + after.Period.End.Format(time.RFC3339)}
	case changesPlan && !after.Paused && after.Period.Plan != after.Plan:
		return []string{fmt.Sprintf(waits, after.Plan, after.Period.End.Format(time.RFC3339), after.Period.Plan)}
	}
	return nil
}

// bindingWarnings says which of some policies have an allowance that an ordinary binding does not give to the entities.
func (h *Handlers) bindingWarnings(account string, policies, entities []string) (warnings []string) {
	const noCredits = "allowance: a binding gives %q the rules of plan %q, but its allowance neither pays for calls nor limits them; use `bursar entity plan`"
	h.Machine().View(func(v *fsm.View) {
		for _, policy := range policies {
			if access.Of(v).Allowance(account, policy) == nil {
				continue
			}
			isOrdinary := func(entity string) bool { return !access.IsPlanOf(v, account, policy, entity) }
			if i := slices.IndexFunc(entities, isOrdinary); i >= 0 {
				warnings = append(warnings, fmt.Sprintf(noCredits, entities[i], policy))
			}
		}
	})
	return warnings
}

// repeatWarnings says so if a plan that is repeated after a restore does not count as it first did.
func (h *Handlers) repeatWarnings(account string, put *fsm.PlanPut, isIgnored bool) (warnings []string) {
	h.Machine().View(func(v *fsm.View) {
		switch {
		case !isIgnored:
			warnings = budgets.RepeatWarnings(v.PlanRepeatGap(account, put))
		case v.WasLost(put.AsOf):
			warnings = []string{"as_of: unless you have sent it once since the restore, this write does not count at all. " + budgets.RepeatRemedy}
		}
	})
	return warnings
}
