package fsm

import (
	"cmp"
	"slices"
)

// pending collects the Changes of an Apply call.
type pending struct {
	c       Changes
	entries int             // applied by the call so far
	budgets []*cachedBudget // in the order of their first change
	// reloaded says that a budget may have left memory and come back during the call, so that it is listed twice.
	reloaded bool
	lines    slab[Charge] // memory for the charges of events
}

// account notes that an account changed.
func (p *pending) account(id string) { p.c.Config = append(p.c.Config, id) }

// tree notes that an entity or its assignments changed.
func (p *pending) tree(account, entity string) {
	p.c.Tree = append(p.c.Tree, EntityID{account, entity})
}

// spender notes that a spender's assignments may have changed.
func (p *pending) spender(account string, sp Spender) {
	if sp.Subject == "" {
		p.tree(account, sp.Entity)
		return
	}
	p.c.Values = append(p.c.Values, SpenderID{account, sp})
}

// budget notes that b changed in an Apply call.
func (p *pending) budget(b *cachedBudget, call uint64) {
	if b.listed != call {
		b.listed, p.budgets = call, append(p.budgets, b)
	}
}

// deleted notes that an assignment is gone, with its budgets.
func (p *pending) deleted(num uint64) {
	p.c.Deleted = append(p.c.Deleted, num)
	p.budgets = slices.DeleteFunc(p.budgets, func(b *cachedBudget) bool { return b.Key.Assignment == num })
}

// dropOutdated keeps the latest copy of each budget, in the place of the first.
func (p *pending) dropOutdated() {
	places, kept := make(map[BudgetKey]int, len(p.budgets)), p.budgets[:0]
	for _, b := range p.budgets {
		if i, twice := places[b.Key]; twice {
			kept[i] = b
			continue
		}
		places[b.Key], kept = len(kept), append(kept, b)
	}
	p.budgets = kept
}

// finish returns the changes of the entries up to index. Budgets are as they are now.
func (p *pending) finish(index uint64) *Changes {
	c := &p.c
	c.Index = index
	slices.Sort(c.Config)
	c.Config = slices.Compact(c.Config)
	slices.SortFunc(c.Tree, func(a, b EntityID) int { return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID)) })
	c.Tree = slices.Compact(c.Tree)
	if p.reloaded {
		p.dropOutdated()
	}
	c.Budgets = make([]Budget, len(p.budgets))
	for i, b := range p.budgets {
		c.Budgets[i] = b.Budget
	}
	return c
}
