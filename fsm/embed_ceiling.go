package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: an embedded view is in the hands of the vendor's customer, and writes budgets below its top. The vendor
// may have sold credits there, or limited each seat. So these stay the vendor's, at any depth:
//
//	prepaid budgets       with their grants, debits, plans, overdraft and enforcement
//	a policy's budgets    the control plane guards the bindings
//	defaults              unless CustomerManaged. Each is the ceiling of a view's defaults, exceptions and raises
//	exceptions            that the vendor has made from those
//
// The entry decides that, so no route and no race gets around it. embed_command.go has the checks of whole commands.

// isByView reports whether these rules hold for the entry's author.
func (t *txn) isByView() bool {
	return t.cmd.Actor.Type == ActorEmbed && !t.old(replay.ViewsHaveNoCeiling)
}

func forbidden(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeForbidden, format, args...)
}

func prepaidIsVendors(entity string) *schema.Error {
	return forbidden("Your vendor set the prepaid budget of %s, so you cannot change it here. Ask your vendor.", message.Entity(entity))
}

func (s *state) isForCredits(a *schema.Assignment) bool {
	return a.AwaitsCredits() || s.isPrepaid(a)
}

// meet returns which of two dues with one meter counts: the nearest of the customer's, unless that exceeds the nearest
// of the vendor's.
func (x due) meet(farther due) due {
	customers, vendors := x, farther
	switch {
	case x.from.CustomerManaged == farther.from.CustomerManaged:
		return x
	case farther.from.CustomerManaged:
		customers, vendors = farther, x
	case x.ceiling != nil:
		return x
	}
	if customers.Exceeds(vendors.ceiling) {
		return vendors
	}
	customers.ceiling = vendors.ceiling
	customers.backfills = customers.backfills || vendors.backfills // or a view could give a newcomer the vendor's limit twice
	return customers
}

// ceilingOf returns what the vendor's defaults give in place of a budget, or nil.
func (s *state) ceilingOf(tn *accountState, a *schema.Assignment) *schema.Assignment {
	x, _ := s.dueLike(tn, a)
	return x.ceiling
}

// isGoverned reports whether the vendor decides how much a budget admits.
func (s *state) isGoverned(tn *accountState, r *assignmentRecord) bool {
	a := s.assignment(r)
	return s.isForCredits(a) || a.Policy != "" || s.ceilingOf(tn, a) != nil
}

// checkNotVendors refuses a stored budget of which a view may change nothing.
func (s *state) checkNotVendors(tn *accountState, a *schema.Assignment) *schema.Error {
	switch {
	case s.isForCredits(a):
		return prepaidIsVendors(a.Entity)
	case a.Policy != "":
		return forbidden("This budget of %s comes from a plan or a policy, so you cannot change it here. Ask your vendor.", message.Entity(a.Entity))
	case a.Default == "" && !a.OfView && s.ceilingOf(tn, a) != nil:
		return forbidden("Your vendor set this limit for %q, so you cannot change it here. Ask your vendor.", cmp.Or(a.Subject, a.Entity))
	}
	return nil
}

// checkViewWrite judges a view's write or raise of a budget. old is nil for a new one.
func (s *state) checkViewWrite(tn *accountState, old, next *schema.Assignment) *schema.Error {
	if old != nil {
		if err := s.checkNotVendors(tn, old); err != nil {
			return err
		}
	}
	if next.AwaitsCredits() {
		return forbidden("Only your vendor can create a prepaid budget, which is one with a limit of 0 that never resets. To stop calls, set a monthly limit of 0 instead.")
	}
	return s.checkCeiling(next, s.ceilingOf(tn, next))
}

func (s *state) checkCeiling(a, ceiling *schema.Assignment) *schema.Error {
	if !a.Exceeds(ceiling) {
		return nil
	}
	const format = "Your vendor allows a limit of at most %s, including temporary raises. Set a hard limit within that amount, and do not change the carry-over setting."
	return forbidden(format, (&View{s: s}).Amount(ceiling.Capability, ceiling.Limit))
}

// ViewMayRaise reports whether the vendor has left a view any room to raise a stored budget.
func (v *View) ViewMayRaise(a *schema.Assignment) bool {
	next := *a
	next.Limit++
	return v.Old(replay.ViewsHaveNoCeiling) || v.s.checkViewWrite(v.s.accounts[a.Account], a, &next) == nil
}

// checkView judges the changes that a view makes.
func (p *assignmentPut) checkView() *schema.Error {
	newValues := map[schema.PoolKey]int{}
	for _, ch := range p.changes {
		if !ch.next.OfView || !p.t.isByView() {
			continue
		}
		if err := p.t.s.checkViewWrite(p.tn, ch.old, ch.next); err != nil {
			return err
		}
		if sp := ch.next.Spender(); sp.Subject != "" && p.tn.value(sp) == nil {
			most, _ := p.t.s.bounds(p.tn, sp.Pool())
			most = cmp.Or(most, schema.DefaultMaxValues)
			newValues[sp.Pool()]++
			if len(p.tn.pools[sp.Pool()])+newValues[sp.Pool()] > most {
				return forbidden("%s would have budgets for more than %d different values of the tag %s. Ask your vendor to raise this maximum.", message.Entity(sp.Entity), most, sp.SubjectName())
			}
		}
	}
	return nil
}

// isDivided reports whether a budget is a pool with allocations. Only a checked write may change its limit.
func (s *state) isDivided(a *schema.Assignment) bool {
	p := proposedTree{s: s, tn: s.accounts[a.Account]}
	if a.SharesCredits {
		return len(p.tn.divisions[a.Num]) > 0
	}
	for _, child := range p.tn.allocatedBelow(a.Entity) { // archived ones too
		if from := p.carvedFrom(s.assignment(child)); child.measures(a) && from != nil && from.Num == a.Num {
			return true
		}
	}
	return false
}

// hasOutgrown reports whether a view's exception or raise is beyond a ceiling that has come later. The budget then
// returns to its default.
func (s *state) hasOutgrown(r *assignmentRecord, ceiling *schema.Assignment) bool {
	isRaisedFollower := r.terms.Default != "" && slices.ContainsFunc(r.raises(), schema.Raise.IsOfView)
	if !r.terms.OfView && !isRaisedFollower {
		return false
	}
	a := s.assignment(r)
	return a.Exceeds(ceiling) && !s.isDivided(a)
}

// endViewRaises ends the raises of views, if new terms of their budget leave no room for them.
func (t *txn) endViewRaises(tn *accountState, r *assignmentRecord, a *schema.Assignment) {
	if !slices.ContainsFunc(a.Raises, schema.Raise.IsOfView) {
		return
	}
	isTakenOver := a.IsLifetime() && !a.OfView
	mustEnd := isTakenOver || a.Exceeds(t.s.ceilingOf(tn, a))
	if !mustEnd || t.s.isDivided(a) {
		return
	}
	t.changeRaises(r, slices.DeleteFunc(slices.Clone(a.Raises), schema.Raise.IsOfView), t.s.now)
	for _, g := range a.Raises {
		if g.OfView {
			t.audit(schema.ActionRaiseEnd, tn.ID, a.ID, g.Document(), nil)
		}
	}
}
