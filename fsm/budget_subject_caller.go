package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a caller chooses its tags, so it could name somebody else and work on their budget.
//
//	A member's own key spends no prepaid credits of a tag, but for that member's.
//	A customer's key spends no credits that a value has got outside the customer.
//	A customer's key spends no budget of a member who does not belong to the customer.
//
// A policy that lets the key name any entity lifts all three. Nodes decide this for checks and events, in
// enforcer/check_subjects_caller.go. The state decides it for the charges that it adds to a line.

// IsPrepaid reports whether a budget with these terms is paid for by credit grants: it has had one, or it allows
// nothing until it gets one. limit is without raises.
func (t *Terms) IsPrepaid(limit int64, hasHadGrant bool) bool {
	awaitsGrant := limit == 0 && !t.Unlimited
	return t.Cadence.Every == schema.EveryNever && (hasHadGrant || awaitsGrant)
}

// DueID identifies one budget of a default. The zero DueID identifies none.
type DueID struct {
	Default string
	Budget  int
}

// TagBudget has the facts about a budget of a tag's value that decide which calls charge it.
type TagBudget struct {
	// Due is the default's budget that this budget follows or replaces.
	Due DueID
	// InheritedFrom is the entity of the default that the budget follows, if the default is above the budget's customer.
	InheritedFrom string
	// IsIndividual is set if somebody has set the budget for this very value.
	IsIndividual bool
	// HasCredits is set if the budget has had a grant.
	HasCredits bool
	// KeepsCallers is set if the budget goes on serving the customers that it served before cluster version 14.
	KeepsCallers bool
}

// MayReach reports whether any call within a customer can charge the budget, if that is above the customer.
func (b *TagBudget) MayReach() bool { return b.IsIndividual || b.HasCredits || b.KeepsCallers }

// CustomersCall describes a call within a customer to the budgets of one tag at one entity above that customer.
type CustomersCall struct {
	// IsConfined is set if the call's key belongs to a customer below the entity, and may not name any entity.
	IsConfined bool
	// NamesMember is set if the tag's value is a member of the account, and not a stranger.
	NamesMember bool
	// OfOlderCustomer is set if the customer existed before cluster version 14.
	OfOlderCustomer bool
}

// Reaches reports whether a call within a customer charges a budget above that customer. The budget then replaces
// the one with its Due within the customer.
func (b *TagBudget) Reaches(c CustomersCall) bool {
	switch {
	case c.NamesMember:
		return false
	case b.KeepsCallers && c.OfOlderCustomer:
		return true
	case b.HasCredits:
		return !c.IsConfined
	}
	return b.IsIndividual
}

// TagBudgets describes the assignments of a tag's value, in the order of EachAssignment.
func (v *View) TagBudgets(account string, sp schema.Spender) []TagBudget {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	described := v.s.tagBudgets(tn, sp)
	var all []TagBudget
	for r := range tn.records(sp) {
		all = append(all, described[0])
		if r.terms.Guarantee { // its rest follows it
			all = append(all, described[0])
		}
		described = described[1:]
	}
	return all
}

func (s *state) tagBudgets(tn *accountState, sp schema.Spender) (all []TagBudget) {
	dues := s.dues(tn, sp)
	for r := range tn.records(sp) {
		b := TagBudget{IsIndividual: r.terms.Default == "", HasCredits: r.credits() != nil}
		b.KeepsCallers = s.keepsCallers(tn, r)
		if place := s.placeOfLimit(tn, r); place != r.of {
			b.InheritedFrom = place.ID
		}
		if i := slices.IndexFunc(dues, func(x due) bool { return r.measures(x.Assignment) }); i >= 0 {
			b.Due = dues[i].id()
		}
		all = append(all, b)
	}
	return all
}

// KeyKind says what limits the names of the calls that begin with an entity.
type KeyKind int

// The kinds of entity with which a call can begin.
const (
	// Unconfined is an entity that is no key, or a key that a policy lets name any entity.
	Unconfined KeyKind = iota
	// SharedKey is any other key that belongs to no member.
	SharedKey
	// OwnKey is any other key that belongs to a member.
	OwnKey
)

// KeyKeeper is a module that knows keys and their policies.
type KeyKeeper interface {
	// KindOfKey returns the kind of an entity.
	KindOfKey(v ModuleView, account, entity string) KeyKind
}

func (s *state) kindOfKey(e *schema.Event) KeyKind {
	for id := range maxModules {
		if keeper, ok := s.modules[id].(KeyKeeper); ok && len(e.Chain) > 0 {
			return keeper.KindOfKey(&View{s: s}, e.Account, e.Chain[0])
		}
	}
	return Unconfined
}

// leavesOut reports whether an event does not charge a budget of one of its tags. The event must have names.
func (s *state) leavesOut(tn *accountState, e *schema.Event, r *assignmentRecord) bool {
	if r.value == nil {
		return false
	}
	if s.sparesCredits(e, r) {
		return true
	}
	if !s.hasCustomersApart(tn) {
		return false
	}
	sp := schema.Spender{Entity: r.of.ID, Subject: r.value.subject}
	b := s.tagBudgets(tn, sp)[slices.Index(slices.Collect(tn.records(sp)), r)]
	customer := s.countingCustomer(tn, e, sp)
	switch {
	case customer == nil:
		return b.InheritedFrom != ""
	case tn.isAbove(sp.Entity, customer):
		within := s.tagBudgets(tn, schema.Spender{Entity: customer.ID, Subject: sp.Subject})
		return !b.Reaches(s.customersCall(tn, e, sp, customer)) || b.YieldsTo(within)
	case b.InheritedFrom == "" || b.HasCredits:
		return false
	}
	for up := tn.entities[customer.Parent]; up != nil; up = tn.entities[up.Parent] {
		above := schema.Spender{Entity: up.ID, Subject: sp.Subject}
		if Replaces(s.tagBudgets(tn, above), b.Due, s.customersCall(tn, e, above, customer)) {
			return true
		}
	}
	return false
}

// Replaces reports whether a call charges one of a value's budgets above its customer in place of a default's budget.
func Replaces(above []TagBudget, id DueID, c CustomersCall) bool {
	for i := range above {
		if above[i].Due == id && above[i].Reaches(c) {
			return true
		}
	}
	return false
}

// YieldsTo reports whether credits above a customer stay untouched, because the value has credits from the same default
// within the customer. A call must not pay twice.
func (b *TagBudget) YieldsTo(within []TagBudget) bool {
	if !b.HasCredits || b.Due == (DueID{}) {
		return false
	}
	return slices.ContainsFunc(within, func(o TagBudget) bool { return o.HasCredits && o.Due == b.Due })
}

// sparesCredits reports whether an event leaves out a tag's prepaid budget because its key is a member's own.
func (s *state) sparesCredits(e *schema.Event, r *assignmentRecord) bool {
	isSpared := false
	switch name := (schema.Spender{Subject: r.value.subject}).SubjectName(); {
	case name == schema.SubjectEndUser:
		isSpared = !s.old(replay.EveryKeyChargesEndUsersCredits) && r.terms.IsPrepaid(r.limit, r.credits() != nil)
	case schema.IsCallersSubject(name):
		isSpared = !s.old(replay.CustomersShareTags) && r.credits() != nil
	}
	return isSpared && s.kindOfKey(e) == OwnKey
}

// countingCustomer returns the customer within which an event counts one of its tags, or nil.
func (s *state) countingCustomer(tn *accountState, e *schema.Event, sp schema.Spender) (customer *treeNode) {
	if email, isMember := sp.MemberEmail(); isMember {
		if s.kindOfKey(e) != SharedKey {
			return nil
		}
		customer = tn.nearestCustomer(e.Chain[0])
		if customer == nil || s.belongsTo(tn, email, customer.ID) {
			return nil
		}
		return customer
	}
	if !schema.IsCallersSubject(sp.SubjectName()) {
		return nil
	}
	for _, id := range e.Chain {
		m := tn.entities[id]
		if m == nil || m.Type != TypeCustomer {
			continue
		}
		if customer == nil || tn.isAbove(customer.ID, m) {
			customer = m
		}
	}
	return customer
}

// isAmongCalls implements ledger.CallTest.
func (s *state) isAmongCalls(tn *accountState, e *schema.Event, sum *schema.BackfillSum) bool {
	customer := s.countingCustomer(tn, e, sum.Spender())
	if sum.Calls == schema.CallsWithinCustomer {
		return customer != nil && customer.ID == sum.Entity
	}
	return customer == nil || !tn.isAbove(sum.Entity, customer)
}

func (s *state) customersCall(tn *accountState, e *schema.Event, sp schema.Spender, customer *treeNode) CustomersCall {
	c := CustomersCall{NamesMember: s.isMember(tn, sp), OfOlderCustomer: s.predatesSeparation(customer.CreatedAt)}
	if s.kindOfKey(e) != Unconfined {
		keysCustomer := tn.nearestCustomer(e.Chain[0])
		c.IsConfined = keysCustomer != nil && tn.isAbove(sp.Entity, keysCustomer)
	}
	return c
}

// isMember reports whether a spender is a member of the account, and not a stranger or another tag's value.
func (s *state) isMember(tn *accountState, sp schema.Spender) bool {
	email, namesMember := sp.MemberEmail()
	directory, _ := s.memberDirectory()
	return namesMember && directory != nil && directory.HasMember(tn.ID, email)
}

// roleKeeper is a MemberDirectory that knows where members have roles.
type roleKeeper interface {
	// RolePlace returns the entity of a member's nth role. ok is false beyond the last role, and for a stranger.
	RolePlace(account, email string, n int) (entity string, ok bool)
}

// belongsTo reports whether a member has their team and a role within a customer. A role alone proves nothing, because
// the customer's own lead can give one to any member of the account.
func (s *state) belongsTo(tn *accountState, email, customer string) bool {
	directory, _ := s.memberDirectory()
	keeper, ok := directory.(roleKeeper)
	isWithin := func(entity string) bool { return tn.entities[entity] != nil && tn.within(entity, customer) }
	if !ok || !isWithin(directory.TeamByEmail(tn.ID, email)) {
		return false
	}
	for n := 0; ok; n++ {
		var entity string
		entity, ok = keeper.RolePlace(tn.ID, email, n)
		if ok && isWithin(entity) {
			return true
		}
	}
	return false
}

// MemberStanding reports whether a spender, given as a customer and "member:EMAIL", is a member of the account, and
// whether that member belongs to the customer. It allocates nothing.
func (m *Machine) MemberStanding(account string, sp schema.Spender) (isMember, isInside bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	tn := m.s.accounts[account]
	if tn == nil {
		return false, false
	}
	email, _ := sp.MemberEmail()
	return m.s.isMember(tn, sp), m.s.belongsTo(tn, email, sp.Entity)
}
