package fsm

import "github.com/bursar-dev/bursar/fsm/schema"

// Before cluster version 14, all customers below a default shared one budget for each value of its tag.
//
// The upgrade changes no budget, because there may be millions. It notes its time, from which the rest follows:
//
//   - A value's new budget within a customer counts the running period from the ledger; see withInheritedDues.
//   - An older budget whose balance the ledger cannot give stays shared by the older customers.
//   - An older exception at a customer goes on applying beside the defaults above, and does not replace them.

// separateCustomers notes the time of the upgrade in the settings, which the caller stores.
func (t *txn) separateCustomers(s *schema.Settings) {
	for account := range t.s.accounts {
		s.TagsSharedUntil = t.s.now
		t.changes.account(account) // nodes compile their plans again
	}
}

func (s *state) predatesSeparation(createdAt int64) bool {
	return s.settings != nil && createdAt <= s.settings.TagsSharedUntil
}

// IsOlderCustomer reports whether an entity is a customer that shared the budgets of tags before cluster version 14.
func (v *View) IsOlderCustomer(e *schema.Entity) bool {
	return e.Type == TypeCustomer && v.s.predatesSeparation(e.CreatedAt)
}

// keepsCallers reports whether a value's budget goes on serving the older customers below it.
func (s *state) keepsCallers(tn *accountState, r *assignmentRecord) bool {
	switch {
	case !s.predatesSeparation(r.created):
		return false
	case r.credits() != nil, len(r.raises()) > 0, r.terms.Carries():
		return true
	case r.terms.IsPrepaid(r.limit, false): // it has nothing to keep
		return false
	}
	d := tn.defaults.byID[r.terms.Default]
	return d != nil && !s.countsWholePeriod(d, r.terms.Cadence, s.settings.TagsSharedUntil)
}

// hasOlderBudgetLike reports whether a value at a customer has an exception with a meter from before the upgrade.
func (s *state) hasOlderBudgetLike(tn *accountState, sp schema.Spender, b *schema.Assignment) bool {
	for r := range tn.records(sp) {
		if r.terms.Default == "" && r.measures(b) && s.predatesSeparation(r.created) {
			return true
		}
	}
	return false
}
