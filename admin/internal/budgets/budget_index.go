package budgets

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// budgetIndex finds the budgets that the items of a bulk write concern, and reads those of each spender once. It is good
// for one view.
type budgetIndex struct {
	v        *fsm.View
	account  string
	stored   map[schema.Spender]map[countedUsage][]*schema.Assignment
	upcoming map[schema.Spender][]*schema.Assignment
}

// countedUsage is what a budget counts, whatever its period.
type countedUsage struct{ capability, scope, models string }

func usageCountedBy(a *schema.Assignment) countedUsage {
	return countedUsage{a.Capability, strings.Join(a.Scope, "\x00"), strings.Join(a.Models, "\x00")}
}

func newBudgetIndex(v *fsm.View, account string) *budgetIndex {
	return &budgetIndex{
		v:        v,
		account:  account,
		stored:   map[schema.Spender]map[countedUsage][]*schema.Assignment{},
		upcoming: map[schema.Spender][]*schema.Assignment{},
	}
}

// ownLike returns the budgets of a's spender that count what a counts, without those of policies.
func (x *budgetIndex) ownLike(a *schema.Assignment) []*schema.Assignment {
	byUsage := x.stored[a.Spender()]
	if byUsage == nil {
		byUsage = map[countedUsage][]*schema.Assignment{}
		for _, stored := range x.v.OwnBudgetsOf(x.account, a.Spender()) {
			usage := usageCountedBy(stored)
			byUsage[usage] = append(byUsage[usage], stored)
		}
		x.stored[a.Spender()] = byUsage
	}
	return byUsage[usageCountedBy(a)]
}

// find returns the stored budget with the identity of want, which is no policy's, or nil.
func (x *budgetIndex) find(want *schema.Assignment) *schema.Assignment {
	like := x.ownLike(want)
	i := slices.IndexFunc(like, func(a *schema.Assignment) bool { return a.Cadence == want.Cadence })
	if i < 0 {
		return nil
	}
	return like[i]
}

// meantBy is fsm.View.BudgetsMeantBy, and may leave out the budgets that count something else.
func (x *budgetIndex) meantBy(a *schema.Assignment) [][]*schema.Assignment {
	if a.Mode == schema.Allocated {
		return x.v.BudgetsMeantBy(a)
	}
	return [][]*schema.Assignment{x.ownLike(a)}
}

// upcomingOf is fsm.View.UpcomingBudgets. The result must not be changed.
func (x *budgetIndex) upcomingOf(sp schema.Spender) []*schema.Assignment {
	all, isRead := x.upcoming[sp]
	if !isRead {
		all = x.v.UpcomingBudgets(x.account, sp)
		x.upcoming[sp] = all
	}
	return all
}
