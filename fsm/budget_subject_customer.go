package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: two customers each have a user 1. If both had one budget, either could use up the other's.
//
// So a customer inherits the defaults for tags that are above it, and a value has those budgets at the call's nearest
// customer. A member is one person everywhere. So a default for members is inherited only for the names that a
// customer's key may not spend, which would otherwise have no limit; see budget_subject_caller.go.
//
// All defaults of a tag apply. Where two have one meter, the farther default's budget has that default's entity as its
// scope. Every call within the customer is in that scope, and the two budgets stay apart.

// hasCustomersApart reports whether an account has customers that count tags for themselves.
func (s *state) hasCustomersApart(tn *accountState) bool {
	return tn.customers > 0 && !s.old(replay.CustomersShareTags)
}

// nearestCustomer returns the lowest entity of the type customer at or above an entity, or nil.
func (tn *accountState) nearestCustomer(entity string) *treeNode {
	m := tn.entities[entity]
	for m != nil && m.Type != TypeCustomer {
		m = tn.entities[m.Parent]
	}
	return m
}

func (tn *accountState) isAbove(entity string, m *treeNode) bool {
	return entity != m.ID && tn.within(m.ID, entity)
}

// isInheritable reports whether customers inherit the defaults of a tag.
func isInheritable(name string) bool {
	return name == schema.SubjectMember || schema.IsCallersSubject(name)
}

// entitiesInheritedFrom returns the entities whose defaults for tags an entity inherits, the nearest first.
func (s *state) entitiesInheritedFrom(tn *accountState, entity string) (above []string) {
	m := tn.entities[entity]
	if m == nil || m.Type != TypeCustomer || !s.hasCustomersApart(tn) {
		return nil
	}
	for up := tn.entities[m.Parent]; up != nil; up = tn.entities[up.Parent] {
		if len(tn.defaults.under[up.ID]) > 0 {
			above = append(above, up.ID)
		}
	}
	return above
}

// inheritedDefaults returns the defaults for tags that an entity inherits.
func (s *state) inheritedDefaults(tn *accountState, entity string) (all []*schema.Default) {
	for _, above := range s.entitiesInheritedFrom(tn, entity) {
		for _, d := range tn.defaults.under[above] {
			if isInheritable(d.Subject) {
				all = append(all, d)
			}
		}
	}
	return all
}

// withInheritedDues adds what a value at a customer gets from the defaults above to what it gets from the customer's.
func (s *state) withInheritedDues(tn *accountState, sp schema.Spender, all []due) []due {
	if !isInheritable(sp.SubjectName()) {
		return all
	}
	places := s.entitiesInheritedFrom(tn, sp.Entity)
	if email, isMember := sp.MemberEmail(); isMember && len(places) > 0 && s.belongsTo(tn, email, sp.Entity) {
		return all
	}
	for _, place := range places {
		above := schema.Spender{Entity: place, Subject: sp.Subject}
		for _, x := range s.ownDues(tn, above, "") {
			nearer := slices.IndexFunc(all, func(o due) bool { return o.MeasuresSame(x.Assignment) })
			if nearer >= 0 && all[nearer].AwaitsCredits() && x.AwaitsCredits() {
				continue // a second, empty balance would refuse every call
			}
			isSecond := nearer >= 0 || s.hasOlderBudgetLike(tn, sp, x.Assignment)
			if isSecond {
				scoped := *x.Assignment
				scoped.Scope = []string{place}
				x.Assignment = &scoped
			}
			x.ceiling = x.Assignment // the default is outside the customer's view
			isKnownAbove := tn.value(above) != nil
			isKnownHere := isSecond && tn.value(sp) != nil
			mayHaveUsage := isKnownAbove || isKnownHere
			if mayHaveUsage && s.countsWholePeriod(x.from, x.Cadence, s.now) {
				x.backfills = true
			}
			all = append(all, x)
		}
	}
	return all
}

// countsWholePeriod reports whether a default's budgets count all of the ledger's usage in the period of a time.
func (s *state) countsWholePeriod(d *schema.Default, cadence schema.Cadence, at int64) bool {
	if cadence.Every == schema.EveryNever {
		return false
	}
	start, _ := s.period(cadence, at)
	return d.Backfill || d.CreatedAt <= start
}

// placeOfLimit returns the entity of the default from which a budget is inherited, or else the budget's own entity.
func (s *state) placeOfLimit(tn *accountState, r *assignmentRecord) *treeNode {
	if r.value == nil || r.of.Type != TypeCustomer || !s.hasCustomersApart(tn) {
		return r.of
	}
	d := tn.defaults.byID[r.terms.Default]
	if d == nil || !tn.isAbove(d.Under, r.of) || !isInheritable(d.Subject) {
		return r.of
	}
	return tn.entities[d.Under]
}

// isInherited reports whether a budget, which need not be stored, follows a default for tags above its customer.
func (s *state) isInherited(a *schema.Assignment) bool {
	tn := s.accounts[a.Account]
	d := tn.defaults.byID[a.Default]
	return d != nil && isInheritable(d.Subject) && d.Under != a.Entity && s.hasCustomersApart(tn)
}

// InheritedDues returns the budgets that a tag's value inherits at an entity. A Subject without a value stands for any
// value. hasOwn reports whether the entity has a default for the tag itself.
func (v *View) InheritedDues(account string, sp schema.Spender) (inherited []DueID, hasOwn bool) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil, false
	}
	for _, x := range v.s.dues(tn, sp) {
		if x.from.Under == sp.Entity {
			hasOwn = true
		} else {
			inherited = append(inherited, x.id())
		}
	}
	return inherited, hasOwn
}

// StandsInFor reports whether a value's budget within a customer takes the place of the value's budget from a default above.
func (v *View) StandsInFor(within, above *schema.Assignment) bool {
	tn := v.s.accounts[within.Account]
	if tn == nil || above.Subject == "" || above.Entity == within.Entity {
		return false
	}
	x, found := v.s.dueLike(tn, within)
	return found && x.from.ID == above.Default && x.MeasuresSame(above)
}

// isInheritedBelow reports whether some customer inherits a default.
func (s *state) isInheritedBelow(tn *accountState, d *schema.Default) (found bool) {
	if !s.hasCustomersApart(tn) || !isInheritable(d.Subject) {
		return false
	}
	tn.walk(d.Under, func(e *schema.Entity, level int) bool {
		found = level > 0 && e.Type == TypeCustomer
		return !found
	})
	return found
}

// IsInheritedBelow reports whether a default, which need not be stored, counts its tag within some customer.
func (v *View) IsInheritedBelow(d *schema.Default) bool {
	return v.s.isInheritedBelow(v.s.accounts[d.Account], d)
}

// Inherits reports whether an entity is a customer that inherits a stored default.
func (v *View) Inherits(entity string, d *schema.Default) bool {
	isIt := func(o *schema.Default) bool { return o.ID == d.ID }
	tn := v.s.accounts[d.Account]
	return tn != nil && slices.ContainsFunc(v.s.inheritedDefaults(tn, entity), isIt)
}

// CustomersWithValues returns the customers that inherit a default and have values of its tag, ascending.
func (v *View) CustomersWithValues(d *schema.Default) []string {
	return v.CustomersWithValuesIn(d, d.Under)
}

// CustomersWithValuesIn is CustomersWithValues for one subtree, and reads no other customer. "" is the whole account.
func (v *View) CustomersWithValuesIn(d *schema.Default, subtree string) (customers []string) {
	tn := v.s.accounts[d.Account]
	if tn == nil || !v.s.hasCustomersApart(tn) || !isInheritable(d.Subject) {
		return nil
	}
	if subtree == "" || tn.within(d.Under, subtree) {
		subtree = d.Under
	}
	add := func(m *treeNode) {
		hasValues := m.Type == TypeCustomer && slices.Contains(tn.poolNames[m.ID], d.Subject)
		if hasValues && tn.isAbove(d.Under, m) && tn.within(m.ID, subtree) {
			customers = append(customers, m.ID)
		}
	}
	if part, isSmall := v.smallPart(tn, PartAt(subtree)); isSmall {
		for _, m := range part {
			add(m)
		}
	} else {
		for id := range tn.poolNames {
			add(tn.entities[id])
		}
	}
	sorting.Strings(customers)
	return customers
}
