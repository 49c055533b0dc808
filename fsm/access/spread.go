package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// spread plans the budgets that policies bring to the entities they are bound to. These budgets are
// assignments of those entities, made and deleted with the binding.
type spread struct {
	s    *State
	v    fsm.ModuleView
	seed Seed
	plan *fsm.Plan
}

// change plans that next replaces old. Either may be nil: the policy is new, or is deleted. It sets next.Deferred.
func (w *spread) change(old, next *Policy) {
	if old != nil && next != nil && w.defers() &&
		len(w.s.bindings[schema.EntityID{Account: old.Account, ID: old.ID}]) > MaxSpread {
		if _, bound := w.s.findBinding(old.Account, Binding{Policy: old.ID, Entity: old.Account}); old.Default && !next.Default && !bound {
			w.clear(old, old.Account)
		}
		next.Deferred = true // even to compare the budgets of so many would take too long
		return
	}
	var before, after map[string]bool
	if old != nil {
		before = w.s.targets(old)
	}
	if next != nil {
		after = w.s.targets(next)
	}
	for _, e := range sorting.Keys(before) {
		if !after[e] {
			w.clear(old, e)
		}
	}
	if next != nil {
		next.Deferred = w.setOrDefer(next, sorting.Keys(after))
	}
}

// defers reports whether the cluster can leave entities behind their policies.
func (w *spread) defers() bool { return !w.v.Old(replay.BindingsAreBounded) }

// size returns how many assignments the plan makes, changes or deletes.
func (w *spread) size() int { return len(w.plan.Assignments) + len(w.plan.Unassign) }

// setOrDefer is set for many entities. If that is too much for one entry, it plans nothing for them, and says so.
func (w *spread) setOrDefer(p *Policy, entities []string) (deferred bool) {
	before := *w.plan
	for _, e := range entities {
		if w.set(p, e); w.defers() && w.size() > MaxSpread {
			*w.plan = before
			return true
		}
	}
	return false
}

// givenBudgets returns the budgets that a policy gives each of its entities.
func (p *Policy) givenBudgets() []schema.Assignment {
	if !p.Observe {
		return p.Budgets
	}
	budgets := slices.Clone(p.Budgets) // they count, and the data plane says what they would have refused
	for i := range budgets {
		budgets[i].Enforcement = schema.Soft
	}
	return budgets
}

// set gives an entity exactly the budgets of a policy.
func (w *spread) set(p *Policy, entity string) {
	w.plan.Account, w.plan.List = p.Account, "budgets"
	budgets := w.v.PolicyBudgets(p.Account, entity, p.ID, p.givenBudgets())
	present := w.v.Assignments(p.Account, entity)
	for _, a := range present {
		same := func(b schema.Assignment) bool {
			return b.Capability == a.Capability && b.Cadence == a.Cadence && slices.Equal(b.Models, a.Models)
		}
		if a.Policy == p.ID && !slices.ContainsFunc(budgets, same) {
			w.plan.Unassign = append(w.plan.Unassign, a.Num)
		}
	}
	for _, b := range budgets {
		if slices.ContainsFunc(present, func(a *schema.Assignment) bool { return a.Policy == p.ID && equal(a, &b) }) {
			continue
		}
		b.Entity, b.Policy, b.ID = entity, p.ID, w.seed.assignment(w.v.Now(), len(w.plan.Assignments))
		w.plan.Assignments = append(w.plan.Assignments, fsm.AssignmentPut{Assignment: b})
	}
}

// equal reports whether two budgets agree in the terms that a policy sets. If so, the entity keeps the
// budget that it has.
func equal(a, b *schema.Assignment) bool {
	return a.Capability == b.Capability && a.Cadence == b.Cadence && a.Limit == b.Limit && a.Unlimited == b.Unlimited &&
		a.Enforcement == b.Enforcement && a.Mode == b.Mode && slices.Equal(a.Thresholds, b.Thresholds) && slices.Equal(a.Models, b.Models) &&
		a.CarryMax == b.CarryMax && a.CarryDebt == b.CarryDebt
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

// keepUsage turns each assignment that the plan deletes, and an alike one that it makes, into one transfer. The plan must
// be that of one entity. Of several alike ones, which count the same calls, the oldest has counted the most.
func (w *spread) keepUsage() {
	slices.Sort(w.plan.Unassign)
	w.plan.Unassign = slices.DeleteFunc(w.plan.Unassign, func(num uint64) bool {
		old := w.v.AssignmentByNum(num)
		present := w.v.Assignments(old.Account, old.Entity)
		i := slices.IndexFunc(w.plan.Assignments, func(put fsm.AssignmentPut) bool {
			b := &put.Assignment
			exists := func(a *schema.Assignment) bool { return a.Policy == b.Policy && a.Alike(b) }
			movesToBillingDay := !old.Cadence.Anchored && old.Cadence.Every == schema.EveryMonth &&
				b.Cadence.Anchored &&
				old.DiffersAtMostInDay(b) && w.v.FollowsPlan(old.Account, old.Entity)
			replacesOld := old.Alike(b) || movesToBillingDay
			return b.Policy != "" && replacesOld && !slices.ContainsFunc(present, exists)
		})
		if i < 0 {
			return false
		}
		b := w.plan.Assignments[i].Assignment
		w.plan.Transfers = append(w.plan.Transfers, fsm.Transfer{Num: num, Policy: b.Policy, Budget: b})
		w.plan.Assignments = slices.Delete(w.plan.Assignments, i, i+1)
		return true
	})
}

// err refuses a write that is so large that it would hold the cluster up.
func (w *spread) err() *schema.Error {
	n := w.size()
	if n <= MaxSpread {
		return nil
	}
	if w.defers() { // all else has been deferred
		e := conflict("This change would delete %d budgets that come from a policy, and at most %d can be deleted at once. Remove the policy from fewer teams, customers or keys at a time.", n, MaxSpread)
		e.Numbers = map[string]int64{"limit": MaxSpread, "requested": int64(n), numberRemoved: int64(n)}
		return e
	}
	e := conflict("This policy change would create or delete %d budgets, and the maximum for one change is %d. Split the policy into several, each for fewer teams or customers. Or apply the policy only to a parent that they share.", n, MaxSpread)
	e.Numbers = map[string]int64{"limit": MaxSpread, "requested": int64(n)}
	return e
}
