package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Every budget of a call applies, so a limit of 50 beside a plan's 20 allows nothing more. The write succeeds, because the
// lower limit may go later, and its response says so.

// overruledWarnings names the nearest hard limit that refuses a budget's calls before the budget's own limit does. It names
// only what the caller may read. The budget may be a default's, with the default's place as its entity.
func overruledWarnings(ctx context.Context, budgets *budgetIndex, a *schema.Assignment, limit int64) []string {
	v := budgets.v
	for e := v.Entity(a.Account, a.Entity); e != nil; e = v.Entity(a.Account, e.Parent) {
		isExemption := a.Unlimited && e.ID != a.Entity // its writer means the limits above to hold
		if isExemption || !mayRead(ctx, v, a.Account, "assignment:read", e.ID) {
			return nil
		}
		others := budgets.upcomingOf(schema.Spender{Entity: e.ID})
		if a.Subject != "" {
			others = slices.Concat(others, budgets.upcomingOf(schema.Spender{Entity: e.ID, Subject: a.Subject}))
		}
		for _, o := range others {
			isItself := o.ID == a.ID && o.Default == a.Default
			if isItself || !o.Leased() || o.Capability != a.Capability || !o.CountsCallsOf(a) || v.StandsInFor(a, o) {
				continue
			}
			lower, cadence, origin := periodLimit(v, o)
			isLower := a.Unlimited || lower < limit
			isComparable := o.StopsAllByDefault(lower) || plan.SameLength(cadence, a.Cadence)
			if isLower && isComparable {
				const format = "%s has a lower limit of %s%s, which still applies. To allow more, change or raise that limit."
				return []string{api.WordsIn(ctx, v, a.Account, format, message.Entity(e.ID), v.Amount(a.Capability, lower), origin)}
			}
		}
	}
	return nil
}

// periodLimit returns what a budget allows in its present period, how long its periods are, and words for who has made it.
func periodLimit(v *fsm.View, a *schema.Assignment) (limit int64, cadence schema.Cadence, origin *message.Text) {
	start, _ := v.Period(a.Cadence, api.Now())
	b := v.UpcomingBudget(a, start).WithCreditsAt(v.ZoneRules(), api.Now())
	if s, isOpen := b.Credits.PlanStanding(b.Used); isOpen {
		return s.Used + b.Left(), s.Cadence, message.New(" from its plan's credits")
	}
	switch {
	case a.Policy != "":
		origin = message.New(" from the plan or policy %s", message.Policy(a.Policy))
	case a.Default != "":
		origin = message.New(" from the default budget %q", a.Default)
	default:
		origin = message.New("")
	}
	return b.Limit, a.Cadence, origin
}

// overruledDefaultWarnings is overruledWarnings for each budget of a default.
func overruledDefaultWarnings(ctx context.Context, v *fsm.View, d *schema.Default) (all []string) {
	for _, b := range d.Budgets {
		b.Account = d.Account
		b.Entity = d.Under
		b.Default = d.ID
		if d.Subject != "" { // a value that has no exception meets the other defaults for the subject
			b.Subject = d.Subject + ":"
		}
		if !b.Unlimited {
			all = append(all, overruledWarnings(ctx, newBudgetIndex(v, b.Account), &b, b.Limit)...)
		}
	}
	return all
}
