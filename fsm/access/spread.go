package access

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// spread plans the budgets that policies bring to the entities they are bound to. These budgets are
// assignments of those entities, made and deleted with the binding.
type spread struct {
	s    *State
	v    fsm.ModuleView
	seed Seed
	plan *fsm.Plan
}

// change plans that next replaces old. Either may be nil: the policy is new, or is deleted.
func (w *spread) change(old, next *Policy) {
	var before, after map[string]bool
	if old != nil {
		before = w.s.targets(old)
	}
	if next != nil {
		after = w.s.targets(next)
	}
	for _, e := range slices.Sorted(maps.Keys(before)) {
		if !after[e] {
			w.clear(old, e)
		}
	}
	for _, e := range slices.Sorted(maps.Keys(after)) {
		w.set(next, e)
	}
}

// set gives an entity exactly the budgets of a policy.
func (w *spread) set(p *Policy, entity string) {
	w.plan.Account, w.plan.List = p.Account, "budgets"
	budgets := p.Budgets
	if p.Observe { // they count, and the data plane says what they would have refused
		budgets = slices.Clone(budgets)
		for i := range budgets {
			budgets[i].Enforcement = fsm.Soft
		}
	}
	present := w.v.Assignments(p.Account, entity)
	for _, a := range present {
		same := func(b fsm.Assignment) bool {
			return b.Capability == a.Capability && b.Cadence == a.Cadence && slices.Equal(b.Models, a.Models)
		}
		if a.Policy == p.ID && !slices.ContainsFunc(budgets, same) {
			w.plan.Unassign = append(w.plan.Unassign, a.Num)
		}
	}
	for _, b := range budgets {
		if slices.ContainsFunc(present, func(a *fsm.Assignment) bool { return a.Policy == p.ID && equal(a, &b) }) {
			continue
		}
		b.Entity, b.Policy, b.ID = entity, p.ID, w.seed.assignment(w.v.Now(), len(w.plan.Assignments))
		w.plan.Assignments = append(w.plan.Assignments, fsm.AssignmentPut{Assignment: b})
	}
}

// equal reports whether an entity that has a needs no b.
func equal(a, b *fsm.Assignment) bool {
	return a.Capability == b.Capability && a.Cadence == b.Cadence && a.Limit == b.Limit && a.Unlimited == b.Unlimited &&
		a.Enforcement == b.Enforcement && a.Mode == b.Mode && slices.Equal(a.Thresholds, b.Thresholds) && slices.Equal(a.Models, b.Models)
}

// clear takes all budgets of a policy from an entity.
func (w *spread) clear(p *Policy, entity string) {
	w.plan.Account = p.Account
	for _, a := range w.v.Assignments(p.Account, entity) {
		if a.Policy == p.ID {
			w.plan.Unassign = append(w.plan.Unassign, a.Num)
		}
	}
}

// err refuses a write that is so large that it would hold the cluster up.
func (w *spread) err() *fsm.Error {
	n := len(w.plan.Assignments) + len(w.plan.Unassign)
	if n <= MaxSpread {
		return nil
	}
	e := conflict("the budgets of the policy, times what it is bound to, are %d assignments, and one write may make or delete %d; bind it to an entity above them, or split it", n, MaxSpread)
	e.Numbers = map[string]int64{"limit": MaxSpread, "requested": int64(n)}
	return e
}
