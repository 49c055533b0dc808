package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A customer has one billing day. A monthly budget without an anchor that a default or a policy gives
// at or below a customer has the anchor of its plan. A spender's own budget gets that anchor when it is written.
//
// Invariants:
//
//	No write of a default or a policy, and no new cluster version, changes the day of a stored budget.
//	A budget that moves to another day begins with what it has used, unless its new period begins with the move.

// freshPeriodMS is how long after its start a period still begins with a move. A payment provider's "from now on"
// arrives that much later.
const freshPeriodMS = 60 * 60 * 1000

// billingPlan returns the plan whose day an entity follows, or nil.
func (s *state) billingPlan(tn *accountState, entity string) *credit.CustomerPlan {
	if s.old(replay.BudgetsIgnoreBillingDay) {
		return nil
	}
	for m := tn.entities[entity]; m != nil; m = tn.entities[m.Parent] {
		if p := m.planRecord().credits().PlanOrNil(); p != nil && p.Followed.Anchored {
			return p
		}
	}
	return nil
}

// billingDay returns the anchor and zone of an entity's billingPlan, or else of the calendar.
func (s *state) billingDay(tn *accountState, entity string) schema.Cadence {
	if p := s.billingPlan(tn, entity); p != nil {
		return withAnchorOf(schema.Cadence{}, p.Followed)
	}
	if tn.AlignBudgets || !s.old(replay.ProtectionsNeedPolicies) {
		return schema.Cadence{Timezone: tn.Zone()}
	}
	return schema.Cadence{Timezone: "UTC"}
}

// onBillingDay returns b, one of all budgets of a default or a policy, as it is made for an entity.
func (s *state) onBillingDay(
	tn *accountState, entity string, b *schema.Assignment, all []schema.Assignment,
) *schema.Assignment {
	if !b.TakesBillingDay(all) {
		return b
	}
	p := s.billingPlan(tn, entity)
	if p == nil {
		return b
	}
	made := *b
	made.Cadence = withAnchorOf(b.Cadence, p.Followed)
	return &made
}

// defaultBudget returns a budget of a default as a spender has it. An exception in the calendar month stays there, and
// so does what the default has given below a plan that is not Aligned.
func (s *state) defaultBudget(
	tn *accountState, sp schema.Spender, d *schema.Default, b *schema.Assignment,
) *schema.Assignment {
	made := s.onBillingDay(tn, sp.Entity, b, d.Budgets)
	if made == b {
		return b
	}
	var inCalendar, onDay *assignmentRecord
	for r := range tn.records(sp) {
		if r.measures(b) {
			inCalendar = r
		} else if r.measures(made) {
			onDay = r
		}
	}
	if inCalendar == nil {
		return made
	}
	isException := inCalendar.terms.Default == "" && onDay == nil // otherwise it has come later, and is a second limit
	isOlder := inCalendar.terms.Default != "" && !s.billingPlan(tn, sp.Entity).Aligned
	if isException || isOlder {
		return b
	}
	return made
}

// defaultGives reports whether a default that covers a budget's spender gives it a budget with that meter.
func (s *state) defaultGives(d *schema.Default, a *schema.Assignment) bool {
	return slices.ContainsFunc(d.Budgets, func(b schema.Assignment) bool {
		return s.defaultBudget(s.accounts[d.Account], a.Spender(), d, &b).MeasuresSame(a)
	})
}

// FollowsPlan reports whether the monthly budgets that an entity is given follow a plan.
func (v *View) FollowsPlan(account, entity string) bool {
	tn := v.s.accounts[account]
	return tn != nil && v.s.billingPlan(tn, entity) != nil
}

// PolicyBudgets returns the budgets of a policy as an entity has them. One that is stored keeps its day.
func (v *View) PolicyBudgets(account, entity, policy string, budgets []schema.Assignment) []schema.Assignment {
	if !v.FollowsPlan(account, entity) {
		return budgets
	}
	tn, given := v.s.accounts[account], slices.Clone(budgets)
	for i := range given {
		b := &budgets[i]
		if !b.TakesBillingDay(budgets) {
			continue
		}
		given[i].Cadence = v.s.onBillingDay(tn, entity, b, budgets).Cadence
		for r := range tn.records(schema.Spender{Entity: entity}) {
			if r.terms.Policy == policy && v.s.assignment(r).DiffersAtMostInDay(b) {
				given[i].Cadence = r.terms.Cadence
			}
		}
	}
	return given
}

// DefaultBudgetsOfNewKey returns the budgets that defaults give to a new key of an entity.
func (v *View) DefaultBudgetsOfNewKey(account, entity string) []*schema.Assignment {
	all := v.DefaultBudgetsAbove(account, entity, schema.TypeKey)
	for i, b := range all {
		all[i] = v.OnBillingDay(account, entity, b)
	}
	return all
}

// OnBillingDay returns a default's budget as it is made at or below an entity.
func (v *View) OnBillingDay(account, entity string, b *schema.Assignment) *schema.Assignment {
	return v.s.onBillingDay(v.s.accounts[account], entity, b, nil)
}

// alignNewEntities gives the billing day to the budgets that policies bring to the entities of a module's plan. These were
// not in the tree when it was made.
func (t *txn) alignNewEntities(tn *accountState, p *Plan) {
	for _, e := range p.Entities {
		var given []*schema.Assignment
		byPolicy := map[string][]schema.Assignment{}
		for i := range p.Assignments {
			if a := &p.Assignments[i].Assignment; a.Entity == e.ID && a.Policy != "" && tn.entities[e.ID].first == nil {
				given, byPolicy[a.Policy] = append(given, a), append(byPolicy[a.Policy], *a)
			}
		}
		for _, a := range given {
			a.Cadence = t.s.onBillingDay(tn, e.ID, a, byPolicy[a.Policy]).Cadence
		}
	}
}

// changeDay moves the budgets at and below an entity to its billing day, which was another until a time.
func (t *txn) changeDay(tn *accountState, top string, from schema.Cadence, at int64) {
	to := t.s.billingDay(tn, top)
	if from == to {
		return
	}
	var places []string
	ofTop := t.s.billingPlan(tn, top)
	tn.walk(top, func(e *schema.Entity, _ int) bool {
		if t.s.billingPlan(tn, e.ID) == ofTop {
			places = append(places, e.ID)
		}
		return true
	})
	if from.Anchored {
		t.moveAnchor(tn, places, from, to, at)
	}
	for _, id := range places {
		for _, sp := range tn.spendersAt(id) {
			t.changeDayOfGiven(tn, sp, at)
		}
	}
}

// spendersAt returns an entity and the values of its subjects.
func (tn *accountState) spendersAt(entity string) []schema.Spender {
	all := []schema.Spender{{Entity: entity}}
	for _, name := range sorting.Collect(slices.Values(tn.poolNames[entity])) {
		values := tn.pools[schema.Spender{Entity: entity, Subject: name + ":"}.Pool()]
		for _, key := range sorting.Keys(values) {
			all = append(all, schema.Spender{Entity: entity, Subject: values[key].subject})
		}
	}
	return all
}

// changeDayOfGiven is changeDay for what policies and defaults have given a spender. A default may have more spenders
// than one entry can move. The rest is behind.
func (t *txn) changeDayOfGiven(tn *accountState, sp schema.Spender, at int64) {
	hasDefault := false
	for _, r := range slices.Collect(tn.records(sp)) {
		if r.terms.Default != "" && r.terms.Cadence.Every != schema.EveryNever {
			hasDefault = true
		}
		if r.terms.Policy != "" {
			t.alignGiven(tn, r, at)
		}
	}
	switch {
	case !hasDefault:
	case len(t.newcomers) < schema.MaxBulk:
		t.followSince(tn, sp, at)
		t.newcomers = append(t.newcomers, newcomer{tn, sp}) // so that the whole entry's count is bounded
	default:
		t.defaultsChanged(tn, sp.Entity)
	}
}

// alignGiven moves a budget of a policy or a default to the day that a new one would have. It reports whether that is
// another.
func (t *txn) alignGiven(tn *accountState, r *assignmentRecord, at int64) bool {
	var all []schema.Assignment
	if d := tn.defaults.byID[r.terms.Default]; d != nil {
		all = d.Budgets
	} else if source := t.s.policySource(); source != nil && r.terms.Policy != "" {
		all = source.Budgets(tn.ID, r.terms.Policy)
	}
	next := t.s.assignment(r)
	i := slices.IndexFunc(Pointers(all), next.DiffersAtMostInDay)
	if i < 0 || !all[i].TakesBillingDay(all) {
		return false
	}
	next.Cadence = t.s.onBillingDay(tn, r.of.ID, &all[i], all).Cadence.Normal()
	if (&assignmentPut{t: t, tn: tn}).existing(next) != nil {
		return false
	}
	t.replaceBudget(tn, r, next, at)
	return true
}

// replaceBudget replaces a budget by one on another day, as of a time.
func (t *txn) replaceBudget(tn *accountState, r *assignmentRecord, next *schema.Assignment, at int64) {
	next.ID = schema.GeneratedAssignmentID(t.s.now, t.s.nextAssignment)
	next.BirthFrom, next.CreatedAt, next.UpdatedAt = t.s.now, t.s.now, t.s.now
	next.Backfill, next.BackfillWithin, next.Raises = false, "", nil
	t.createSuccessor(tn, next, t.inheritanceOf(r, next.Cadence, at))
	t.deleteAssignment(tn, r) // last, so that a value keeps its place
}

// inheritanceIn returns what a default's new budget begins with: that of the one on another day that some steps delete.
// changesDay says that there is one, unless it has counted only another customer's usage.
func (t *txn) inheritanceIn(
	tn *accountState, steps []step, a *schema.Assignment, at int64,
) (most inheritance, changesDay bool) {
	followsPlan := t.s.billingPlan(tn, a.Entity) != nil
	for _, s := range steps {
		if s.r == nil || s.to.from != nil || !t.s.assignment(s.r).DiffersAtMostInDay(a) {
			continue
		}
		hasLeftPlan := s.r.terms.Cadence.Anchored && !a.Cadence.Anchored
		if !followsPlan && !hasLeftPlan {
			continue
		}
		old := s.r.terms
		isOfOtherCustomer := old.BackfillWithin != "" && old.BackfillWithin != t.s.backfillFor(tn, a.Spender(), a).Within
		changesDay = changesDay || !isOfOtherCustomer
		if left := t.inheritanceOf(s.r, a.Cadence, at); left.used >= most.used {
			most = left
			most.stays = t.s.outlivesDefault(s.r)
		}
	}
	return most, changesDay
}
