package fsm

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
)

// A budget that never resets has no time zone. But a zone is part of a budget's identity, and releases up to 0.5.0
// have stored the one that they were given. So before a write is proposed, each such budget gets the zone of the
// stored budget that it means, and otherwise UTC. The log's commands are applied as they always were.

// isLifetime reports whether a budget never resets. One with an unknown zone is left for validation to refuse.
func (a *Assignment) isLifetime() bool {
	if a.Cadence.Every != EveryNever {
		return false
	}
	_, err := period.Location(a.Cadence.Normal().Timezone)
	return err == nil
}

// differsAtMostInZone reports whether a budget that never resets counts what another does.
func (a *Assignment) differsAtMostInZone(o *Assignment) bool {
	return o.Cadence.Every == EveryNever && a.Capability == o.Capability && slices.Equal(a.Scope, o.Scope) && slices.Equal(a.Models, o.Models)
}

// takeZone gives a budget the zone of the stored budget that it means, and reports whether there is one. Of stored twins
// it means the one with its own zone, so that each can still be changed.
func (a *Assignment) takeZone(stored []*Assignment) bool {
	stored = slices.DeleteFunc(slices.Clone(stored), func(o *Assignment) bool { return !a.differsAtMostInZone(o) })
	if len(stored) > 0 && !slices.ContainsFunc(stored, func(o *Assignment) bool { return o.Cadence == a.Cadence }) {
		a.Cadence.Timezone = stored[0].Cadence.Timezone
	}
	return len(stored) > 0
}

// DropZones takes the zones from those of some budgets that never reset. stored are the budgets that they may replace,
// in groups: the first group that has a budget's kind decides.
func DropZones(budgets []Assignment, stored ...[]*Assignment) {
	for i := range budgets {
		budgets[i].DropZone(stored...)
	}
}

// DropZone is DropZones for one budget.
func (a *Assignment) DropZone(stored ...[]*Assignment) {
	if a.isLifetime() && !slices.ContainsFunc(stored, a.takeZone) {
		a.Cadence.Timezone = "UTC"
	}
}

// Pointers returns budgets as a group for DropZones.
func Pointers(budgets []Assignment) []*Assignment {
	all := make([]*Assignment, len(budgets))
	for i := range budgets {
		all[i] = &budgets[i]
	}
	return all
}

// OwnBudgetsOf is BudgetsOf without the budgets of policies.
func (v *View) OwnBudgetsOf(account string, sp Spender) []*Assignment {
	return slices.DeleteFunc(v.BudgetsOf(account, sp), func(a *Assignment) bool { return a.Policy != "" })
}

// BudgetsMeantBy returns the budgets that one of a spender may mean, as groups for DropZone. An allocation has to be of
// its pool's kind.
func (v *View) BudgetsMeantBy(a *Assignment) [][]*Assignment {
	stored := [][]*Assignment{v.OwnBudgetsOf(a.Account, a.Spender())}
	for e := v.Entity(a.Account, a.Entity); a.Mode == Allocated && e != nil && e.Parent != ""; e = v.Entity(a.Account, e.Parent) {
		balance := v.BalanceFor(e.Parent, a)
		if balance != nil && balance.SharesCredits {
			return append(stored, []*Assignment{balance})
		}
		stored = append(stored, v.OwnBudgetsOf(a.Account, Spender{Entity: e.Parent}))
		if balance != nil { // no pool further up is meant
			break
		}
	}
	return stored
}

// DefaultBudgetsFor returns the budgets that an account's defaults give to a type, or to the values of a subject.
// It leaves out those that are in the billing period of a customer to which an entity does not belong.
func (v *View) DefaultBudgetsFor(account, entity, entityType, subject string) (all []*Assignment) {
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
func (v *View) defaultsAround(tn *accountState, entity, entityType string) map[string]*Default {
	around := map[string]*Default{}
	switch {
	case v.meansAnyDefault(tn, entity):
		maps.Copy(around, tn.defaults.ofVendor)
	case entityType != TypeKey && tn.entities[entity] != nil:
		tn.walk(entity, func(e *Entity, _ int) bool {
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
	return len(tn.defaults.ofVendor) <= MaxDefaults && v.CustomerOf(tn.ID, entity) == nil
}

// DefaultBudgetsAbove returns the budgets that defaults give to the children of an entity that have a type.
func (v *View) DefaultBudgetsAbove(account, entity, entityType string) (all []*Assignment) {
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
func (v *View) DropDefaultZones(d *Default) {
	tn := v.s.accounts[d.Account]
	if tn == nil {
		return
	}
	var own []*Assignment
	if old := tn.defaults.byID[d.ID]; old != nil {
		own = Pointers(old.Budgets)
	}
	for i := range d.Budgets {
		b := &d.Budgets[i]
		if !b.isLifetime() {
			continue
		}
		given, kept := b.Cadence, slices.ContainsFunc(own, func(o *Assignment) bool { return o.measuresSame(b) })
		var credited []*Assignment
		if !kept { // so the usual write looks at no spender
			credited = v.creditedIn(tn, d, b)
		}
		if len(credited) == 0 || credited[0].Cadence != given {
			b.DropZone(own, credited, v.DefaultBudgetsFor(d.Account, d.Under, d.Type, d.Subject))
		}
	}
}

// creditedIn returns one of the budgets of b's kind in which d's spenders have a credit balance, if all have one zone.
func (v *View) creditedIn(tn *accountState, d *Default, b *Assignment) (one []*Assignment) {
	for _, r := range tn.prepaidNear(d) {
		kind := Assignment{Capability: r.terms.Capability, Cadence: r.terms.Cadence, Scope: r.terms.Scope, Models: r.terms.Models}
		switch known := len(one) > 0; {
		case known && kind.Cadence == one[0].Cadence || !b.differsAtMostInZone(&kind):
		case !tn.gives(d, r) || !r.hasCreditBalance(v.s.zoneRules(), v.s.now):
		case known:
			return nil
		default:
			one = []*Assignment{new(kind)}
		}
	}
	return one
}
