package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a name without an entity has no budgets, so a misspelt user would escape the limit that each user has.
//
// So a node counts such a name as a value of a built-in subject, at the call's customer or else at the root. The value
// gets what the defaults would give an entity in that place. Its type is not known, so the lowest limit of any type applies.

// UnknownSubjectFor returns the subject whose values get the defaults for an entity type, or "".
func UnknownSubjectFor(entityType string) string {
	switch entityType {
	case "", schema.TypeKey:
		return ""
	case TypeCustomer:
		return schema.SubjectUnknownCustomer
	}
	return schema.SubjectUnknownEntity
}

// eachDefaultForUnknown visits the defaults for entities that cover a pool of unknown names, the nearest first. It leaves
// out the types of the pool's entity and of those above it: a name within an org is not another org.
func (tn *accountState) eachDefaultForUnknown(k schema.PoolKey, visit func(*schema.Default)) {
	if !schema.IsUnknownSubject(k.Name) {
		return
	}
	var places []*treeNode
	for m := tn.entities[k.Entity]; m != nil; m = tn.entities[m.Parent] {
		places = append(places, m)
	}
	for _, place := range places {
		for _, d := range tn.defaults.under[place.ID] {
			isTypeOfPlace := slices.ContainsFunc(places, func(m *treeNode) bool { return m.Type == d.Type })
			if UnknownSubjectFor(d.Type) == k.Name && !isTypeOfPlace {
				visit(d)
			}
		}
	}
}

// lowestDues returns the lowest due of each meter, for an unknown name. No line has the name as a subject, so its
// budgets have no earlier usage to count.
func lowestDues(all []due) (lowest []due) {
	slices.SortStableFunc(all, func(a, b due) int {
		return cmp.Or(cmp.Compare(a.leniency(), b.leniency()), cmp.Compare(a.Limit, b.Limit))
	})
	for _, x := range all {
		x.backfills = false
		if !slices.ContainsFunc(lowest, func(o due) bool { return o.MeasuresSame(x.Assignment) }) {
			lowest = append(lowest, x)
		}
	}
	return lowest
}

// leniency ranks a hard limit before a soft one, and that before none.
func (x due) leniency() int {
	switch {
	case x.Unlimited:
		return 2
	case x.Enforcement == schema.Soft:
		return 1
	}
	return 0
}

// DefaultTypes returns the entity types that have defaults under an entity.
func (v *View) DefaultTypes(account, entity string) (types []string) {
	for _, d := range v.DefaultsUnder(account, entity) {
		if d.Type != "" && !slices.Contains(types, d.Type) {
			types = append(types, d.Type)
		}
	}
	return types
}

// UnknownNames says how many unknown names have budgets at an entity, and how many may.
type UnknownNames struct {
	schema.PoolKey
	Count, Max int
}

// UnknownNames returns an account's pools of unknown names that a default still covers, ascending by entity.
func (v *View) UnknownNames(account string) (all []UnknownNames) {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return nil
	}
	for k, values := range tn.pools {
		if !schema.IsUnknownSubject(k.Name) {
			continue
		}
		if most, _ := v.s.bounds(tn, k); most > 0 {
			// The value that further names share is admitted beyond the bound.
			all = append(all, UnknownNames{PoolKey: k, Count: min(len(values), most), Max: most})
		}
	}
	slices.SortFunc(all, func(a, b UnknownNames) int {
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Name, b.Name))
	})
	return all
}
