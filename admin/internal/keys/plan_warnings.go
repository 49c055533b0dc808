package keys

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// firstPlanWarnings names what a customer has had so far and its first plan does not carry on. v is from before the write.
func firstPlanWarnings(ctx context.Context, v *fsm.View, account string, given *client.EntityPlan) (warnings []string) {
	terms := access.Of(v).Allowance(account, given.Plan)
	if terms == nil || v.PlanOf(account, given.Entity) != nil {
		return nil
	}
	warn := func(format string, args ...any) {
		warnings = append(warnings, api.WordsIn(ctx, v, account, format, args...))
	}
	start, end := v.Period(terms.Cadence, api.Now())
	for _, a := range v.Assignments(account, given.Entity) {
		countsAll := a.Capability == terms.Capability && len(a.Scope)+len(a.Models) == 0
		if !countsAll || a.Cadence.Every != schema.EveryNever || a.Policy != "" {
			continue
		}
		if a.Enforcement == schema.Soft {
			warn("The prepaid budget of %s has a soft limit, so calls continue without credits. Make it a hard limit to stop them.", message.Entity(a.Entity))
		}
		if a.Limit > 0 && given.OverageLimit == 0 {
			warn("The prepaid budget allowed an overdraft of %s, and now allows none. To keep allowing an overdraft, set an overage limit.", v.Amount(a.Capability, a.Limit))
		}
		for _, g := range cmp.Or(v.Budget(a, 0).Credits, new(credit.Credits)).Grants {
			mayBeOfInvoice := g.Renews == nil && g.Until-api.Now() <= end-start
			switch {
			case g.WillRenew() && !plan.SameLength(*g.Renews, terms.Cadence):
				warn("A grant of %s renews at another interval, and continues in addition to the plan. If the plan replaces that grant, stop the grant's renewals.", v.Amount(a.Capability, g.Amount))
			case mayBeOfInvoice && given.Anchor == nil:
				warn("An earlier grant of %s counts as extra credits, on top of the plan. If that grant was this period's allowance, debit that amount.", v.Amount(a.Capability, g.Amount))
			}
		}
	}
	if a := limitBelow(v, account, given.Entity, terms); a != nil {
		warn("Existing budgets within this customer, such as the budget of %s, keep their own periods. To make a budget reset with the plan, delete the budget and set it again.", message.Entity(a.Entity))
	}
	return warnings
}

// limitBelow returns a budget below a customer that would have its period if it were new, or nil. A large customer is not searched.
func limitBelow(v *fsm.View, account, customer string, terms *plan.Allowance) *schema.Assignment {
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
func planWarnings(ctx context.Context, v *fsm.View, account string, given, stored *client.EntityPlan) (warnings []string) {
	warn := func(format string, args ...any) {
		warnings = append(warnings, api.WordsIn(ctx, v, account, format, args...))
	}
	if given.Used != nil && *given.Used != *cmp.Or(stored.Used, new(int64)) {
		warn("The earlier usage was not counted, because it can be entered only with a customer's first plan. Record it as a usage event instead.")
	}
	if then := given.Then; then != nil && then.Plan != "" && then.Quantity == 0 && given.Quantity > 1 {
		warn("The scheduled change has no number of seats, so the seats will drop from %d to 1. Enter a number to keep more.", given.Quantity)
	}
	if then := stored.Then; then != nil && then.OverageLimit == nil && stored.OverageLimit > 0 {
		swaps := stored.Plan != "" && then.Plan != "" && then.Plan != stored.Plan
		if swaps && !access.LosesOveragePrice(v, account, given.Entity, then.Plan) {
			warn("The scheduled change names no overage limit, so the plan %s will allow the same overage. To end the overage, set the overage limit to 0.", message.Policy(then.Plan))
		}
	}
	if then := stored.Then; then != nil && stored.Period != nil && then.At.After(stored.Period.End) {
		if start, end := v.Period(api.DomainCadence(*stored.Cadence), then.At.UnixMilli()); start != then.At.UnixMilli() {
			warn("The scheduled change is not at the end of a period, so the plan %s renews before it, with credits until %s. "+
				"To end those credits with the change, set the billing day to the date of the change.",
				message.Policy(stored.Plan), message.Time(end))
		}
	}
	if given.Anchor != nil && stored.Cadence != nil {
		zone, err := period.Location(cmp.Or(stored.Cadence.Timezone, "UTC"))
		if err == nil && given.Anchor.In(zone).Day() != given.Anchor.Day() {
			warn("The plan's periods follow the time zone %s, where this billing day is %s. To bill by your local date, set a time zone in the plan's allowance.",
				zone, given.Anchor.In(zone).Format("2 January at 15:04"))
		}
	}
	if stored.Plan == "" {
		return warnings
	}
	for _, id := range access.Of(v).BoundPolicies(account, given.Entity) {
		if id != stored.Plan && access.Of(v).Allowance(account, id) != nil {
			warn("The rules of the plan %s still apply, because it is also applied as a policy. Remove it from the policies of %s.", message.Policy(id), message.Entity(given.Entity))
		}
	}
	return append(warnings, budgets.CreditCapWarnings(ctx, v, account, given.Entity, stored.Capability)...)
}

// periodWarnings says that a write has refilled a running period, or that its change of plans waits for the period's end.
func periodWarnings(ctx context.Context, v *fsm.View, account string, before, after *client.EntityPlan) []string {
	if before.Period == nil || after.Period == nil || after.Plan == "" {
		return nil
	}
	const refills = "A new billing day closes the period early, and grants the whole allowance of the plan %s again. " +
		"For more days without more credits, extend the current period instead."
	const waits = "The credits of the plan %s begin only on %s, when the current period of the plan %s ends. To start them at once, set the billing day to now."
	const usualExtension = 90 * 24 * time.Hour // a longer one may have a mistyped year
	isNewPeriod := after.Period.ID != before.Period.ID
	closesEarly := isNewPeriod && after.Period.Start.Before(before.Period.End)
	changesPlan := after.Plan != before.Plan
	end := message.Time(after.Period.End.UnixMilli())
	switch {
	case closesEarly && !changesPlan:
		return []string{api.WordsIn(ctx, v, account, refills, message.Policy(after.Plan))}
	case !isNewPeriod && after.Period.End.Sub(before.Period.End) > usualExtension:
		return []string{api.WordsIn(ctx, v, account, "No credits are granted or sold until %s. Check that this date is right.", end)}
	case changesPlan && !after.Paused && after.Period.Plan != after.Plan:
		return []string{api.WordsIn(ctx, v, account, waits, message.Policy(after.Plan), end, message.Policy(after.Period.Plan))}
	}
	return nil
}

// bindingWarnings says which of some policies have an allowance that an ordinary binding does not give to the entities.
func (h *Handlers) bindingWarnings(ctx context.Context, account string, policies, entities []string) (warnings []string) {
	const noCredits = "%s gets the rules of the plan %s but not its credits, so the allowance neither pays for calls nor limits them. " +
		"To give the credits, set it as the customer's plan."
	h.Machine().View(func(v *fsm.View) {
		for _, policy := range policies {
			if access.Of(v).Allowance(account, policy) == nil {
				continue
			}
			isOrdinary := func(entity string) bool { return !access.IsPlanOf(v, account, policy, entity) }
			if i := slices.IndexFunc(entities, isOrdinary); i >= 0 {
				warnings = append(warnings, api.WordsIn(ctx, v, account, noCredits, message.Entity(entities[i]), message.Policy(policy)))
			}
		}
	})
	return warnings
}

// repeatWarnings says so if a plan that is repeated after a restore does not count as it first did.
func (h *Handlers) repeatWarnings(ctx context.Context, account string, put *fsm.PlanPut, isIgnored bool) (warnings []string) {
	h.Machine().View(func(v *fsm.View) {
		switch {
		case !isIgnored:
			warnings = budgets.RepeatWarnings(ctx, v, account, v.PlanRepeatGap(account, put))
		case v.WasLost(put.AsOf):
			warnings = []string{"This change was ignored, although the restore lost it. That is harmless only if you have already sent it again since the restore. " + budgets.RepeatRemedy}
		}
	})
	return warnings
}
