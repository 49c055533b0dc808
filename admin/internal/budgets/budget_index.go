package budgets

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
)

// budgetIndex finds the budgets that the items of a bulk write concern, and reads those of each spender once. It is good
// for one view.
type budgetIndex struct {
	v        *fsm.View
	account  string
	stored   map[fsm.Spender]map[countedUsage][]*fsm.Assignment
	upcoming map[fsm.Spender][]*fsm.Assignment
}

// countedUsage is what a budget counts, whatever its period.
type countedUsage struct{ capability, scope, models string }

func usageCountedBy(a *fsm.Assignment) countedUsage {
	return countedUsage{a.Capability, strings.Join(a.Scope, "\x00"), strings.Join(a.Models, "\x00")}
}

func newBudgetIndex(v *fsm.View, account string) *budgetIndex {
	return &budgetIndex{
		v:        v,
		account:  account,
		stored:   map[fsm.Spender]map[countedUsage][]*fsm.Assignment{},
		upcoming: map[fsm.Spender][]*fsm.Assignment{},
	}
}

// ownLike returns the budgets of a's spender that count what a counts, without those of policies.
func (x *budgetIndex) ownLike(a *fsm.Assignment) []*fsm.Assignment {
	byUsage := x.stored[a.Spender()]
	if byUsage == nil {
		byUsage = map[countedUsage][]*fsm.Assignment{}
		for _, stored := range x.v.OwnBudgetsOf(x.account, a.Spender()) {
			usage := usageCountedBy(stored)
			byUsage[usage] = append(byUsage[usage], stored)
		}
		x.stored[a.Spender()] = byUsage
	}
	return byUsage[usageCountedBy(a)]
}

// find returns the stored budget with the identity of want, which is no policy's, or nil.
func (x *budgetIndex) find(want *fsm.Assignment) *fsm.Assignment {
	like := x.ownLike(want)
	i := slices.IndexFunc(like, func(a *fsm.Assignment) bool { return a.Cadence == want.Cadence })
	if i < 0 {
		return nil
	}
	return like[i]
}

// meantBy is fsm.View.BudgetsMeantBy, and may leave out the budgets that count something else.
func (x *budgetIndex) meantBy(a *fsm.Assignment) [][]*fsm.Assignment {
	if a.Mode == fsm.Allocated {
		return x.v.BudgetsMeantBy(a)
	}
	return [][]*fsm.Assignment{x.ownLike(a)}
}

// upcomingOf is fsm.View.UpcomingBudgets. The result must not be changed.
func (x *budgetIndex) upcomingOf(sp fsm.Spender) []*fsm.Assignment {
	all, isRead := x.upcoming[sp]
	if !isRead {
		all = x.v.UpcomingBudgets(x.account, sp)
		x.upcoming[sp] = all
	}
	return all
}
