package members

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// roleWarnings names the teams that get an admin and have no hard budget. A service's key is outside every member's limit.
func roleWarnings(state *fsm.Machine, account string, given []people.Grant) []string {
	var teams []string
	state.View(func(v *fsm.View) {
		for _, g := range given {
			if g.IsOfTeamAdmin(v, account) && !hasHardBudget(v, account, g.Entity) && !slices.Contains(teams, g.Entity) {
				teams = append(teams, g.Entity)
			}
		}
	})
	if len(teams) == 0 {
		return nil
	}
	const unbounded = "Give %s a hard budget, because a team admin can create shared keys whose calls do not count against any member's limit."
	return []string{fmt.Sprintf(unbounded, change.Some(teams))}
}

func hasHardBudget(v *fsm.View, account, entity string) bool {
	return slices.ContainsFunc(v.BudgetsOf(account, schema.Spender{Entity: entity}), (*schema.Assignment).Leased)
}
