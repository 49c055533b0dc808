package doctor

import (
	"cmp"
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
)

// maxOffDayNamed bounds the findings of one account. Each has its own command.
const maxOffDayNamed = 100

// isOfCalendarMonth reports whether a budget is monthly and has no anchor.
func isOfCalendarMonth(b *client.Balance) bool {
	return b.Cadence.Every == "month" && b.Cadence.Anchor == nil
}

// checkBillingDays lists the monthly limits that are older than their customer's plan, or than the rule that they follow it.
func checkBillingDays(ctx context.Context, c Check, admin *client.Admin, account string, lifetime, monthly []*client.Balance) {
	if len(monthly) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, budgetsTimeout)
	defer cancel()
	planOf, err := planFinder(ctx, admin, account, lifetime)
	if err != nil {
		c.unread(err)
		return
	}
	named := 0
	for _, b := range monthly {
		p, err := planOf(b.Entity)
		if err != nil {
			c.unread(err)
			return
		}
		if p.Period == nil || resetsWith(b, p) {
			continue
		}
		named++
		if named > maxOffDayNamed {
			c.Warn("There are more monthly budgets that do not reset on their customer's billing day, but too many to list.", "Fix the budgets listed above, and run `bursar doctor` again.")
			return
		}
		c.Warn(fmt.Sprintf("The monthly budget %s (%s) of %s resets on the 1st, although %s is billed on a different day.",
			b.Assignment, b.Capability, cmp.Or(b.Subject, b.Entity), p.Entity), alignment(account, b))
	}
}

// resetsWith reports whether a plan's periods end when a calendar month does.
func resetsWith(b *client.Balance, p client.EntityPlan) bool {
	return b.ResetsAt != nil && b.ResetsAt.Equal(p.Period.End)
}

// planFinder returns a function that finds the nearest plan at or above an entity. Without one, it has no period.
func planFinder(ctx context.Context, admin *client.Admin, account string, lifetime []*client.Balance) (func(string) (client.EntityPlan, error), error) {
	parents, isPrepaid, plans := map[string]string{}, map[string]bool{}, map[string]client.EntityPlan{}
	for e, err := range admin.Entities(ctx, account) {
		if err != nil {
			return nil, err
		}
		parents[e.ID] = *cmp.Or(e.Parent, new(string))
	}
	for _, b := range lifetime {
		isPrepaid[b.Entity] = isPrepaid[b.Entity] || b.CreditRemaining != nil
	}
	return func(entity string) (p client.EntityPlan, err error) {
		for id := entity; id != "" && p.Cadence == nil && err == nil; id = parents[id] {
			var isKnown bool
			p, isKnown = plans[id]
			if !isKnown && isPrepaid[id] {
				p, err = admin.EntityPlan(ctx, account, id)
				plans[id] = p
			}
		}
		return p, err
	}, nil
}

func alignment(account string, b *client.Balance) string {
	remove := fmt.Sprintf("To make the budget reset on the billing day, run `%s`", input.Command("budget delete %s %s", account, b.Assignment))
	switch {
	case b.Default != "" || b.Policy != "":
		return remove + ". Bursar then recreates the budget automatically, and keeps its usage so far."
	case b.Subject != "" || len(b.Scope)+len(b.Models) > 0:
		return remove + " on that day. Then create the budget again."
	}
	return remove + ". Then create the budget again."
}
