package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// checkViewCommand holds a command to the rules of embed_ceiling.go. Writes of budgets, raises and moves are checked where
// they are applied, because modules make them too.
func (t *txn) checkViewCommand() *schema.Error {
	if !t.isByView() {
		return t.checkGrantsNotToView()
	}
	switch c := t.cmd.Body.(type) {
	case GrantCredits, VoidCredits, EndCredits, DebitCredits, PutPlans, PutPeriodTotal, Correct:
		return forbidden("Only your vendor can grant, refund or take back credits. To share your credits among teams or people, set limits for them.")
	case PutDefault:
		return t.inAccount(c.Default.Account,
			func(tn *accountState) *schema.Error { return t.checkViewDefault(tn, c.Default) })
	case DeleteDefault:
		return t.inAccount(c.Account, func(tn *accountState) *schema.Error { return tn.defaults.checkNotVendors(c.ID) })
	case ForgetValues:
		return t.inAccount(c.Account, func(tn *accountState) *schema.Error { return t.checkViewForgets(tn, c) })
	case SetGuarantee:
		return t.inAccount(c.Account,
			func(tn *accountState) *schema.Error { return t.checkViewGuarantees(tn, c.Assignment) })
	case ArchiveEntity:
		return t.inAccount(c.Account, func(tn *accountState) *schema.Error { return tn.checkViewArchives(c.ID) })
	}
	return nil
}

func (t *txn) inAccount(account string, check func(*accountState) *schema.Error) *schema.Error {
	tn, err := t.account(account)
	if err != nil {
		return err
	}
	return check(tn)
}

// checkGrantsNotToView refuses credits for a budget whose overdraft and enforcement the customer has chosen.
func (t *txn) checkGrantsNotToView() *schema.Error {
	c, isGrant := t.cmd.Body.(GrantCredits)
	if !isGrant || t.s.accounts[c.Account] == nil {
		return nil
	}
	r, _ := t.assignmentNamed(t.s.accounts[c.Account], c.Assignment) // the command reports a missing one
	if r != nil && r.terms.OfView && r.terms.Cadence.Every == schema.EveryNever {
		return schema.Conflict("%s is managed by the customer, so you cannot grant credits to it yet. Save the budget yourself with a limit of 0 that never resets, which puts it under your control. Then grant the credits.", message.Budget(c.Assignment))
	}
	return nil
}

func (ds *defaults) checkNotVendors(id string) *schema.Error {
	if ds.ofVendor[id] != nil {
		return forbidden("Your vendor set the default budget %q, so you cannot change it here. Ask your vendor.", id)
	}
	return nil
}

func (t *txn) checkViewDefault(tn *accountState, d schema.Default) *schema.Error {
	if err := tn.defaults.checkNotVendors(d.ID); err != nil {
		return err
	}
	old := cmp.Or(tn.defaults.byID[d.ID], &schema.Default{Under: d.Under})
	if old.Under != d.Under { // also where two customers have chosen one id at once
		return schema.Conflict("The ID %q is already used by a default budget in another part of the account. Choose another ID.", d.ID)
	}
	if most := max(schema.DefaultMaxValues, old.Max); d.Max > most {
		return schema.Invalid("max", "The maximum number of people or tag values for this default budget is too high. Enter %d or less.", most)
	}
	d.Budgets = slices.Clone(d.Budgets)
	d.Normalize()
	for i := range d.Budgets {
		if err := t.s.checkCeiling(&d.Budgets[i], tn.ceilingOfDefault(&d, &d.Budgets[i])); err != nil {
			return err
		}
	}
	return nil
}

// ceilingOfDefault returns the nearest budget like b that the vendor gives to all spenders of d, or nil.
func (tn *accountState) ceilingOfDefault(d *schema.Default, b *schema.Assignment) *schema.Assignment {
	for m := tn.entities[d.Under]; m != nil; m = tn.entities[m.Parent] {
		for _, o := range tn.defaults.under[m.ID] {
			i := slices.IndexFunc(Pointers(o.Budgets), b.MeasuresSame)
			if i >= 0 && !o.CustomerManaged && o.Type == d.Type && o.Subject == d.Subject {
				return &o.Budgets[i]
			}
		}
	}
	return nil
}

// checkViewGuarantees leaves a prepaid budget to the vendor until its credits are divided.
func (t *txn) checkViewGuarantees(tn *accountState, assignment string) *schema.Error {
	r, err := t.assignmentNamed(tn, assignment)
	if err == nil && !r.terms.SharesCredits && t.s.isForCredits(t.s.assignment(r)) {
		return prepaidIsVendors(r.of.ID)
	}
	return err
}

// checkViewForgets refuses to give a value a fresh start under the vendor's limits.
func (t *txn) checkViewForgets(tn *accountState, c ForgetValues) *schema.Error {
	for _, sp := range c.Spenders {
		for r := range tn.records(sp) {
			isVendors := r.terms.Default == "" && !r.terms.OfView
			limits := isVendors || t.s.isGoverned(tn, r)
			if limits && c.Force {
				return forbidden("Your vendor set a budget for %q, so you cannot remove that person or tag here. Ask your vendor.", sp.Subject)
			}
		}
	}
	return nil
}

// checkViewArchives refuses to put credits or a plan out of use, or back into it.
func (tn *accountState) checkViewArchives(id string) (err *schema.Error) {
	if tn.entities[id] == nil {
		return nil
	}
	tn.walk(id, func(e *schema.Entity, _ int) bool {
		for r := range tn.records(schema.Spender{Entity: e.ID}) {
			if r.credits() != nil {
				err = forbidden("%s has credits from your vendor, so only your vendor can archive or restore it. To stop its calls, set a limit of 0.", message.Entity(e.ID))
			}
		}
		return err == nil
	})
	return err
}

// checkViewMove refuses a move after which calls would escape the vendor's limits. A default's may be exchanged for
// another of its kind, as between two departments. Credits were sold for those below them.
func (t *txn) checkViewMove(tn *accountState, e *schema.Entity, parent string) *schema.Error {
	if !t.isByView() {
		return nil
	}
	left, leavesDefault := t.s.governedBetween(tn, e.Parent, parent)
	entered, entersDefault := t.s.governedBetween(tn, parent, e.Parent)
	escapes := slices.ContainsFunc(left, func(a *schema.Assignment) bool {
		return t.s.isForCredits(a) || !slices.ContainsFunc(entered, a.HasPeriodsLike)
	})
	if escapes || leavesDefault || entersDefault {
		return forbidden("This move would change which of your vendor's credits or limits apply to %s. Ask your vendor to move it.", message.Entity(e.ID))
	}
	return nil
}

// governedBetween returns the vendor's hard limits at an entity and above it, short of those that also hold another.
// hasDefault: the vendor has a default at one of those entities.
func (s *state) governedBetween(tn *accountState, entity, other string) (limits []*schema.Assignment, hasDefault bool) {
	for m := tn.entities[entity]; m != nil && !tn.within(other, m.ID); m = tn.entities[m.Parent] {
		for _, a := range (&View{s: s}).BudgetsOf(tn.ID, schema.Spender{Entity: m.ID}) {
			isGoverned := s.isForCredits(a) || s.ceilingOf(tn, a) != nil
			if isGoverned && a.Leased() {
				limits = append(limits, a)
			}
		}
		hasDefault = hasDefault || slices.ContainsFunc(tn.defaults.under[m.ID],
			func(d *schema.Default) bool { return !d.CustomerManaged })
	}
	return limits, hasDefault
}
