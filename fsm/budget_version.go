package fsm

import "slices"

// VersionFor returns the lowest cluster version that can hold budgets.
func VersionFor(budgets ...Assignment) Version {
	if slices.ContainsFunc(budgets, func(b Assignment) bool { return b.Cadence.Count != 0 || b.LowBalance != 0 }) {
		return Version6
	}
	if slices.ContainsFunc(budgets, func(b Assignment) bool { return b.Guarantee }) {
		return Version5
	}
	for i := range budgets {
		if b := &budgets[i]; len(b.Models) > 0 || b.Subject != "" || b.Default != "" {
			return Version3
		}
	}
	return Version1
}

// AnyCarries reports whether one of some budgets carries over. Those of a default or a policy need Version8 for that.
func AnyCarries(budgets []Assignment) bool {
	return slices.ContainsFunc(budgets, func(b Assignment) bool { return b.Carries() })
}

// Needs implements Versioned.
func (c PutAssignments) Needs() (v Version) {
	for i := range c.Items {
		v = max(v, VersionFor(c.Items[i].Assignment))
	}
	return c.History.needs(v)
}
