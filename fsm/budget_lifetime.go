package fsm

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// A budget that never resets has no time zone. But a zone is part of a budget's identity, and releases up to 0.5.0
// have stored the one that they were given. So before a write is proposed, each such budget gets the zone of the
// stored budget that it means, and otherwise UTC. The log's commands are applied as they always were.

// DropZones takes the zones from those of some budgets that never reset. stored are the budgets that they may replace,
// in groups: the first group that has a budget's kind decides.
func DropZones(budgets []schema.Assignment, stored ...[]*schema.Assignment) {
	for i := range budgets {
		budgets[i].DropZone(stored...)
	}
}

// Pointers returns budgets as a group for DropZones.
func Pointers(budgets []schema.Assignment) []*schema.Assignment {
	all := make([]*schema.Assignment, len(budgets))
	for i := range budgets {
		all[i] = &budgets[i]
	}
	return all
}

// OwnBudgetsOf is BudgetsOf without the budgets of policies.
func (v *View) OwnBudgetsOf(account string, sp schema.Spender) []*schema.Assignment {
	return slices.DeleteFunc(v.BudgetsOf(account, sp), func(a *schema.Assignment) bool { return a.Policy != "" })
}

// BudgetsMeantBy returns the budgets that one of a spender may mean, as groups for DropZone. An allocation has to be of
// its pool's kind.
func (v *View) BudgetsMeantBy(a *schema.Assignment) [][]*schema.Assignment {
	stored := [][]*schema.Assignment{v.OwnBudgetsOf(a.Account, a.Spender())}
	for e := v.Entity(a.Account, a.Entity); a.Mode == schema.Allocated && e != nil &&
		e.Parent != ""; e = v.Entity(a.Account, e.Parent) {
		balance := v.BalanceFor(e.Parent, a)
		if balance != nil && balance.SharesCredits {
			return append(stored, []*schema.Assignment{balance})
		}
		stored = append(stored, v.OwnBudgetsOf(a.Account, schema.Spender{Entity: e.Parent}))
		if balance != nil { // no pool further up is meant
			break
		}
	}
	return stored
}

// DefaultBudgetsFor returns the budgets that an account's defaults give to a type, or to the values of a subject.
// It leaves out those that are in the billing period of a customer to which an entity does not belong.
func (v *View) DefaultBudgetsFor(account, entity, entityType, subject string) (all []*schema.Assignment) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	for _, d := range sortedDefaults(v.defaultsAround(tn, entity, entityType)) {
		if d.Type != entityType || d.Subject != subject {
			continue
		}
		billing, hasPeriod := v.BillingPeriod(account, d.Under, v.s.now)
		isOfOtherCustomer := hasPeriod && !v.Within(account, entity, billing.Customer)
		for _, b := range Pointers(d.Budgets) {
			if !isOfOtherCustomer || !b.Cadence.Anchored {
				all = append(all, b)
			}
		}
	}
	return all
}

// defaultsAround returns the defaults whose cadences a new budget for a type at or below an entity may mean, by id. What
// is set for one customer is none of another's business.
func (v *View) defaultsAround(tn *accountState, entity, entityType string) map[string]*schema.Default {
	around := map[string]*schema.Default{}
	switch {
	case v.meansAnyDefault(tn, entity):
		maps.Copy(around, tn.defaults.ofVendor)
	case entityType != schema.TypeKey && tn.entities[entity] != nil:
		tn.walk(entity, func(e *schema.Entity, _ int) bool {
			for _, d := range tn.defaults.under[e.ID] {
				if !d.CustomerManaged {
					around[d.ID] = d
				}
			}
			return true
		})
	}
	for m := tn.entities[entity]; m != nil; m = tn.entities[m.Parent] {
		for _, d := range tn.defaults.under[m.ID] {
			around[d.ID] = d
		}
	}
	return around
}

// meansAnyDefault reports whether the defaults of other branches count at an entity, as they do in a company's account.
func (v *View) meansAnyDefault(tn *accountState, entity string) bool {
	return len(tn.defaults.ofVendor) <= schema.MaxDefaults && v.CustomerOf(tn.ID, entity) == nil
}

// DefaultBudgetsAbove returns the budgets that defaults give to the children of an entity that have a type.
func (v *View) DefaultBudgetsAbove(account, entity, entityType string) (all []*schema.Assignment) {
	for e := v.Entity(account, entity); e != nil && entityType != ""; e = v.Entity(account, e.Parent) {
		for _, d := range v.s.accounts[account].defaults.under[e.ID] {
			if d.Type == entityType {
				all = append(all, Pointers(d.Budgets)...)
			}
		}
	}
	return all
}

// DropDefaultZones is DropZones for the budgets of a default. If all credits of its spenders are in one zone, a new
// default takes that one, and an old one may be given it: that mends the twins which an earlier release has made.
func (v *View) DropDefaultZones(d *schema.Default) {
	tn := v.s.accounts[d.Account]
	if tn == nil {
		return
	}
	var own []*schema.Assignment
	if old := tn.defaults.byID[d.ID]; old != nil {
		own = Pointers(old.Budgets)
	}
	for i := range d.Budgets {
		b := &d.Budgets[i]
		if !b.IsLifetime() {
			continue
		}
		given, kept := b.Cadence, slices.ContainsFunc(own, func(o *schema.Assignment) bool { return o.MeasuresSame(b) })
		var credited []*schema.Assignment
		if !kept { // so the usual write looks at no spender
			credited = v.creditedIn(tn, d, b)
		}
		if len(credited) == 0 || credited[0].Cadence != given {
			b.DropZone(own, credited, v.DefaultBudgetsFor(d.Account, d.Under, d.Type, d.Subject))
		}
	}
}

// creditedIn returns one of the budgets of b's kind in which d's spenders have a credit balance, if all have one zone.
func (v *View) creditedIn(tn *accountState, d *schema.Default, b *schema.Assignment) (one []*schema.Assignment) {
	for _, r := range tn.prepaidNear(d) {
		kind := schema.Assignment{
			Capability: r.terms.Capability, Cadence: r.terms.Cadence, Scope: r.terms.Scope, Models: r.terms.Models,
		}
		switch known := len(one) > 0; {
		case known && kind.Cadence == one[0].Cadence || !b.DiffersAtMostInZone(&kind):
		case !tn.gives(d, r, v.s.hasCustomersApart(tn)) || !r.hasCreditBalance(v.s.zoneRules(), v.s.now):
		case known:
			return nil
		default:
			one = []*schema.Assignment{new(kind)}
		}
	}
	return one
}
