package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// domainTeamLimits finds each team limit's budget. A time zone only tells twins apart, so team limits follow a budget
// into another zone. The command refuses one without a budget.
func domainTeamLimits(given []client.TeamLimit, budgets []schema.Assignment) (all []schema.TeamLimit) {
	for _, x := range given {
		want := DomainAssignment("", "", &client.Assignment{Capability: x.Capability, Cadence: x.Cadence, Models: x.Models, Limit: x.Limit})
		i := slices.IndexFunc(fsm.Pointers(budgets), want.Alike)
		if i < 0 {
			i = slices.IndexFunc(fsm.Pointers(budgets), want.HasPeriodsLike)
		}
		all = append(all, schema.TeamLimit{Entity: x.Entity, Budget: i, Limit: want.Limit, Unlimited: want.Unlimited})
	}
	return all
}

func wireTeamLimits(d *schema.Default) (all []client.TeamLimit) {
	for _, l := range d.TeamLimits {
		b := d.BudgetOf(l)
		all = append(all, client.TeamLimit{
			Entity: l.Entity, Limit: wireLimit(b.Limit, b.Unlimited),
			Capability: b.Capability, Cadence: wire.Cadence(b.Cadence), Models: b.Models,
		})
	}
	return all
}

// teamLimitsSeen returns the team limits that count for the caller's part of the account.
func teamLimitsSeen(ctx context.Context, v *fsm.View, account string, all []client.TeamLimit) []client.TeamLimit {
	rights := api.Caller(ctx).In(account)
	return slices.DeleteFunc(all, func(l client.TeamLimit) bool { return !people.Of(v).Meets(v, rights, "assignment:read", l.Entity) })
}
