package portal

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// limitsOf returns each of a member's own budgets once, with its terms and its place.
func limitsOf(v *fsm.View, h *home) (all []client.MemberLimit) {
	for _, held := range slices.Concat(h.lists...) {
		listed := slices.ContainsFunc(all, func(x client.MemberLimit) bool { return x.Budget.Assignment == held.Reference() })
		if held.Whose() != client.OfMember || listed {
			continue
		}
		x := client.MemberLimit{Entity: held.Entity, Subject: held.Subject, Policy: held.Policy, Budget: budgets.WireBudget(held.Assignment)}
		start, _ := v.Period(held.Cadence, api.Now())
		x.Budget.Assignment, x.Moved = held.Reference(), held.MovedUsage(start)
		x.Team = v.LimitingTeam(held.Assignment)
		all = append(all, x)
	}
	return all
}
