package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: credits belong to one budget, and a call needs room in every budget that it meets. If an edit of a default
// gave their holder a second, empty budget, that one would refuse every call, and the holder's debt would be left behind.
//
// So a budget that never resets has no time zone to differ by (budget_lifetime.go), and any other such
// edit is refused.

// hasCreditBalance reports whether r has credits that can be spent at a time or will renew, owes some, or has had a plan.
func (r *assignmentRecord) hasCreditBalance(zones period.Rules, at int64) bool {
	if r.credits() == nil {
		return false
	}
	b := r.budgets.WithCreditsAt(zones, at)
	return len(b.Credits.Grants) > 0 || b.Credits.Net != b.Used || b.Credits.Plan != nil
}

// outlivesDefault reports whether r stays as its spender's own when no default gives it any more: its credits may have
// been paid for, and its debt must not be erased.
func (s *state) outlivesDefault(r *assignmentRecord) bool {
	if s.old(replay.DefaultsMayStrandCredits) {
		return r.holdsCredits(s.zoneRules(), s.now)
	}
	isPool := r.terms.SharesCredits && s.isDivided(s.assignment(r))
	return isPool || r.hasCreditBalance(s.zoneRules(), s.now)
}

// prepaidNear returns the assignments that have had a credit grant and that a write of d can concern, in no order: those
// at and below its entity, those of values above, and those that still follow a default with its id.
func (tn *accountState) prepaidNear(d *schema.Default) (prepaid []*assignmentRecord) {
	followers := 0
	visit := func(sp schema.Spender) {
		for r := range tn.records(sp) {
			if r.terms.Default == d.ID {
				followers++
			}
			if r.credits() != nil {
				prepaid = append(prepaid, r)
			}
		}
	}
	visitValues := func(entity, subject string) {
		for value := range tn.pools[schema.PoolKey{Entity: entity, Name: subject}] {
			visit(schema.Spender{Entity: entity, Subject: value})
		}
	}
	visitEntity := func(e *schema.Entity, _ int) bool {
		visit(schema.Spender{Entity: e.ID})
		for _, subject := range tn.poolNames[e.ID] {
			visitValues(e.ID, subject)
		}
		return true
	}
	under := tn.entities[d.Under]
	if under == nil {
		return nil
	}
	tn.walk(under.ID, visitEntity)
	for m := tn.entities[under.Parent]; m != nil; m = tn.entities[m.Parent] {
		visitValues(m.ID, d.Subject)
	}
	if isElsewhere := followers < tn.defaults.followers[d.ID]; isElsewhere {
		prepaid = nil
		tn.walk(tn.ID, visitEntity)
	}
	return prepaid
}

// gives reports whether r's spender is one of those that d gives budgets to. separates is
// state.hasCustomersApart.
func (tn *accountState) gives(d *schema.Default, r *assignmentRecord, separates bool) bool {
	if r.value != nil {
		inherits := separates && r.terms.Default == d.ID && r.of.Type == TypeCustomer && tn.isAbove(d.Under, r.of)
		return (r.of.ID == d.Under || inherits) && isForSubjectOf(d, r)
	}
	return r.of.Type == d.Type && r.of.ID != d.Under && tn.within(r.of.ID, d.Under)
}

func isForSubjectOf(d *schema.Default, r *assignmentRecord) bool {
	return r.value != nil && schema.Spender{Subject: r.value.subject}.SubjectName() == d.Subject
}

// strands reports whether b, a new hard budget of d, would take the place of r or stand in its way.
func (s *state) strands(tn *accountState, d *schema.Default, b *schema.Assignment, r *assignmentRecord) bool {
	gives := tn.gives(d, r, s.hasCustomersApart(tn))
	if r.terms.Capability != b.Capability || gives && r.measures(b) {
		return false
	}
	if r.value == nil && r.of.Type == d.Type && !gives { // the entity gets nothing of d
		return false
	}
	keeps := gives && slices.ContainsFunc(d.Budgets, func(o schema.Assignment) bool { return r.measures(&o) })
	if r.terms.Default == d.ID && !keeps {
		return true
	}
	sameCalls := gives || isForSubjectOf(d, r) && (tn.within(r.of.ID, d.Under) || tn.within(d.Under, r.of.ID))
	return sameCalls && b.Limit == 0
}

// checkStrandsNoCredits refuses a default that would lock out those who have a credit balance. It looks at
// spenders only if the write adds a hard budget that never resets, or one that permits nothing.
func (t *txn) checkStrandsNoCredits(tn *accountState, d *schema.Default) *schema.Error {
	for i := range d.Budgets {
		b := &d.Budgets[i]
		// One that resets is a cap beside the credits, unless it refuses every call.
		mayLockOut := b.Cadence.Every == schema.EveryNever || b.Limit == 0 && len(b.Models)+len(b.Scope) == 0
		if t.old(replay.DefaultsMayStrandCredits) || !mayLockOut || !b.Leased() ||
			tn.defaults.byID[d.ID].HadHardLimitLike(d, b) {
			continue
		}
		var oldest *assignmentRecord
		for _, r := range tn.prepaidNear(d) {
			if (oldest == nil || r.num < oldest.num) && t.s.strands(tn, d, b, r) &&
				r.hasCreditBalance(t.s.zoneRules(), t.s.now) {
				oldest = r
			}
		}
		if oldest != nil {
			a := t.s.assignment(oldest)
			return schema.Conflict("This default budget would block calls that use the credits in %s. To add a spending cap, create a separate default budget that resets and has a limit above 0. If you are editing an existing default budget, keep its period, its models and who it applies to unchanged.", message.Budget(a.ID))
		}
	}
	return nil
}
