package preview

import (
	"context"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// compareLimits notes the hard limits that callers lose.
func (p *run) compareLimits(ctx context.Context, before, after *rulesInEffect) {
	had, has := p.readable(ctx, before.budgets), p.readable(ctx, after.budgets)
	gave, gives := p.defaultLimits(ctx, before), p.defaultLimits(ctx, after)
	for spender, states := range had {
		if ctx.Err() != nil {
			return
		}
		isOfMovedMember := p.movesMember() && spender.Subject != "" // describeMove has these
		if isOfMovedMember || !after.callers[spender.Entity].canCall() {
			continue
		}
		var successors []*schema.Assignment // also of a value that the write has forgotten
		p.box.Machine.View(func(v *fsm.View) { successors = v.BudgetsOf(p.account, spender) })
		for _, old := range states {
			f, isLoosened := p.loosening(&old.Assignment, assignmentsOf(states), successors)
			startsAnew := exhausted(old) && has.same(old) == nil && !slices.ContainsFunc(has[spender], exhausted)
			if isLoosened {
				p.note(f, spender)
			} else if startsAnew {
				p.note(found("frees_callers", "The "+p.shortName(old)+" no longer refuses the calls of "+whoMark+".").expected(), spender)
			}
		}
	}
	for spender, states := range has { // an exception for somebody who has not called yet
		if had[spender] == nil && spender.Subject != "" && !p.movesMember() {
			for _, f := range p.loosenings(gave[defaultGroup{spender.Entity, spender.SubjectName(), true}], assignmentsOf(states)) {
				p.note(f, spender)
			}
		}
	}
	p.compareDefaults(gave, gives)
	for _, id := range p.visible(ctx, after, "entity:read") {
		was, is := before.callers[id], after.callers[id]
		if was.canCall() && is.canCall() && was.Parent != is.Parent {
			p.compareLimitsAbove(id, before.above(was), after.above(is), has, gives)
		}
	}
}

func assignmentsOf(states []*fsm.BudgetState) (all []*schema.Assignment) {
	for _, b := range states {
		all = append(all, &b.Assignment)
	}
	return all
}

// countsAllOf reports whether a budget counts every call that another does, in periods of the same length.
func countsAllOf(a, b *schema.Assignment) bool {
	hasModels := len(a.Models) == 0 || slices.Equal(a.Models, b.Models)
	hasScope := len(a.Scope) == 0 || slices.Equal(a.Scope, b.Scope)
	hasPeriods := a.Cadence.Every == b.Cadence.Every && a.Cadence.Count == b.Cadence.Count
	return a.Capability == b.Capability && hasModels && hasScope && hasPeriods
}

// tightest returns the lowest hard limit on the calls of a budget, or nil.
func tightest(all []*schema.Assignment, of *schema.Assignment) (lowest *schema.Assignment) {
	for _, a := range all {
		isLower := lowest == nil || a.Limit < lowest.Limit
		if a.Leased() && countsAllOf(a, of) && isLower {
			lowest = a
		}
	}
	return lowest
}

func (p *run) loosenings(before, after []*schema.Assignment) (all []finding) {
	for _, old := range before {
		if f, isLoosened := p.loosening(old, before, after); isLoosened {
			all = append(all, f)
		}
	}
	return all
}

// loosening says how one of a spender's limits has gone, or has risen to a number that the write does not state.
func (p *run) loosening(old *schema.Assignment, before, after []*schema.Assignment) (f finding, isLoosened bool) {
	if !old.Leased() || tightest(before, old).Limit < old.Limit {
		return f, false
	}
	isOwn := func(a *schema.Assignment) bool { return a.Default == "" && a.Policy == "" }
	isStated := func(next *schema.Assignment) bool {
		limit := strconv.FormatInt(next.Limit, 10)
		if next.Unlimited {
			limit = "null"
		}
		fallsBack := isOwn(old) && !isOwn(next)
		return p.statedLimits[limit] && !fallsBack
	}
	switch next := tightest(after, old); {
	case slices.ContainsFunc(after, func(a *schema.Assignment) bool { return p.isStricter(a, old) }):
	case next == nil:
		exempts := func(a *schema.Assignment) bool { return a.Unlimited && countsAllOf(a, old) && isStated(a) }
		isMadeUnlimited := slices.ContainsFunc(after, exempts)
		return found("lifts_limit", "The "+p.withLimit(old)+" no longer limits "+whoMark+".").expectedIf(isMadeUnlimited || p.swapsPlan()), true
	case next.Limit > old.Limit && !isStated(next):
		detail := "The " + p.withLimit(next) + " replaces the " + p.withLimit(old) + " for " + whoMark + "."
		return found("lifts_limit", detail).expectedIf(p.swapsPlan() || p.kind == kindPlans), true
	}
	return f, false
}

// isStricter reports whether a budget allows no more in a longer period than another does in its own.
func (p *run) isStricter(a, other *schema.Assignment) bool {
	length := func(c schema.Cadence) int64 {
		start, end := p.box.Machine.ZoneRules().Period(c, api.Now())
		return end - start
	}
	alike := *a
	alike.Cadence = other.Cadence
	mayHaveCredits := a.Cadence.Every == schema.EveryNever
	allowsNoMore := a.Leased() && !mayHaveCredits && a.Limit <= other.Limit && countsAllOf(&alike, other)
	return allowsNoMore && length(a.Cadence) > length(other.Cadence)
}

// withLimit names a budget without its spender: daily budget from the default ($20.00).
func (p *run) withLimit(a *schema.Assignment) string {
	name := p.shortName(&fsm.BudgetState{Assignment: *a})
	if isPrepaid(a) {
		return "prepaid " + name
	}
	return name + " (" + p.scope.Amount(a.Capability, a.Limit) + ")"
}

func isPrepaid(a *schema.Assignment) bool {
	return a.Cadence.Every == schema.EveryNever && a.Limit == 0
}

// addLimits collects the values of all fields that are named limit.
func addLimits(limits map[string]bool, value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			addLimits(limits, item)
		}
	case object:
		for name, field := range value {
			if name == "limit" {
				limits[string(change.Encode(field))] = true
			}
			addLimits(limits, field)
		}
	}
}

// defaultGroup is all who get the budgets of a default, also those who have never called.
type defaultGroup struct {
	under, each string
	isSubject   bool
}

type groupLimits map[defaultGroup][]*schema.Assignment

// defaultLimits returns the budgets of the defaults that the caller may read.
func (p *run) defaultLimits(ctx context.Context, r *rulesInEffect) groupLimits {
	all, screen := groupLimits{}, api.Caller(ctx).Screen()
	isVisible := api.SetOf(p.visible(ctx, r, "assignment:read"))
	for _, d := range r.defaults {
		group := defaultGroup{d.Under, d.Type + d.Subject, d.Subject != ""}
		for _, b := range d.Budgets {
			if isVisible[d.Under] && !screen.Hides(b.Capability) {
				b.Default = d.ID
				all[group] = append(all[group], &b)
			}
		}
	}
	return all
}

func (p *run) compareDefaults(gave, gives groupLimits) {
	words := func(g defaultGroup) string {
		if g.under == p.account {
			return "each " + change.Noun(g.each)
		}
		return "each " + change.Noun(g.each) + " in " + p.scope.Spender(g.under, "")
	}
	for group, limits := range gave {
		for _, f := range p.loosenings(limits, p.limitsOf(group, gives)) {
			p.noteGroup(f, words(group))
		}
	}
	for group, limits := range gives {
		for _, b := range limits {
			old := tightest(gave[group], b)
			hadRoom := old == nil || old.Limit > 0
			if group.isSubject && b.Leased() && b.Limit == 0 && hadRoom { // the sandbox has the entities of a type
				p.noteGroup(p.refusal(&fsm.BudgetState{Assignment: *b}).expectedIf(isPrepaid(b)), words(group))
			}
		}
	}
}

// limitsOf returns a group's budgets, with those of the defaults further up.
func (p *run) limitsOf(group defaultGroup, all groupLimits) (limits []*schema.Assignment) {
	p.box.Machine.View(func(v *fsm.View) {
		for e := v.Entity(p.account, group.under); e != nil; e = v.Entity(p.account, e.Parent) {
			group.under = e.ID
			limits = append(limits, all[group]...)
		}
	})
	return limits
}

// compareLimitsAbove notes the limits that a moved entity or key leaves, and the spent ones that it comes under.
func (p *run) compareLimitsAbove(id string, from, to []string, all budgets, defaults groupLimits) {
	moved := schema.Spender{Entity: id}
	var joined []*schema.Assignment
	for _, place := range to {
		if slices.Contains(from, place) {
			continue
		}
		for _, b := range all[schema.Spender{Entity: place}] {
			joined = append(joined, &b.Assignment)
			if exhausted(b) && !p.movesMember() {
				p.note(found("stops_callers", "Calls of "+whoMark+" are refused at once: nothing remains of the "+p.fullName(b)+"."), moved)
			}
		}
	}
	for _, place := range from {
		if slices.Contains(to, place) {
			continue
		}
		left := assignmentsOf(all[schema.Spender{Entity: place}])
		for group, limits := range defaults {
			if group.under == place && group.isSubject && !p.movesMember() {
				left = append(left, limits...)
			}
		}
		for _, a := range left {
			if a.Leased() {
				f := found("lifts_limit", "The "+p.withLimit(a)+" of "+p.scope.Spender(place, "")+" no longer limits "+whoMark+".")
				p.note(f.expectedIf(p.movesMember() || tightest(joined, a) != nil), moved)
			}
		}
	}
}
