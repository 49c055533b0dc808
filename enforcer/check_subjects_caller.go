package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file decides which budgets of its tags a call charges. fsm/budget_subject_caller.go has the rules about keys, and
// fsm/budget_subject_customer.go those about customers. Nothing here allocates.

// tagValue is what the level of a tag's value has beyond the level of an entity.
type tagValue struct {
	name string
	// isCallers is schema.IsCallersSubject of name.
	isCallers bool
	// budgets describes the level's items, in their order.
	budgets []fsm.TagBudget
	// isBlank is set if the level lacks the value's budgets, because the call that compiled it charges none of them.
	isBlank bool
	// inherits is set if the value is a member who gets budgets from a default above the level's customer.
	inherits bool
}

// confinement says whether a call's key is held to its own names. A reservation keeps it for its event.
type confinement uint8

const (
	undecided confinement = iota
	confined
	unconfined // it has no key, or a policy lets the key name any entity
)

// tagPlaces says where a call counts its tags. Each chain begins with a customer, and is nil if there is none.
type tagPlaces struct {
	// customer is the chain of the call's lowest customer.
	customer []*compiled
	// keysCustomer is the chain of the lowest customer above a confined key.
	keysCustomer []*compiled
	// outsider is keysCustomer if the key names a member who does not belong to that customer.
	outsider []*compiled
	// namesMember is set if that name is a member of the account, and not a stranger.
	namesMember bool
}

// of returns the chain of the customer within which the call counts a tag.
func (p *tagPlaces) of(name string, isCallers bool) []*compiled {
	switch {
	case isCallers:
		return p.customer
	case name == schema.SubjectMember:
		return p.outsider
	}
	return nil
}

// isAbove reports whether an entity is in a chain, and not its first.
func isAbove(entity string, chain []*compiled) bool {
	return len(chain) > 0 && hasLevel(chain[1:], entity)
}

// fromTypedCustomer returns the part of a chain that begins with its lowest entity of the type customer, or nil.
func fromTypedCustomer(chain []*compiled) []*compiled {
	if customer := fromCustomer(chain); customer != nil && customer[0].kind == fsm.TypeCustomer {
		return customer
	}
	return nil
}

// placeTags fills sc.tags. A name that an event adds to its reservation moves no tag to another customer.
func (sc *scratch) placeTags(e *Enforcer, ap *accountPlans, member []byte) {
	sc.tags = tagPlaces{}
	sc.sparesAllCredits = ap.separatesTags
	if !ap.separatesTags {
		return
	}
	chains := len(sc.named)
	if sc.reserved.chains > 0 {
		chains = sc.reserved.chains
	}
	for n := range chains {
		customer := fromTypedCustomer(sc.chainAt(n))
		if sc.tags.customer == nil || isAbove(sc.tags.customer[0].id, customer) {
			sc.tags.customer = customer
		}
	}
	if sc.tags.customer == nil {
		return
	}
	if sc.confinement == undecided {
		sc.confinement = unconfined
		if sc.beginsWithKey() && sc.keepsToOwnNames() {
			sc.confinement = confined
		}
	}
	if sc.confinement == confined {
		sc.tags.keysCustomer = fromTypedCustomer(sc.keyChain())
	}
	choosesMember := len(member) > 0 && len(sc.owner()) == 0
	if sc.tags.keysCustomer == nil || !choosesMember || !sc.limitsSubject(schema.SubjectMember) {
		return
	}
	named := schema.Spender{Entity: sc.tags.keysCustomer[0].id, Subject: view(sc.memberSubject(member))}
	isMember, isInside := e.m.MemberStanding(ap.id, named)
	if !isInside {
		sc.tags.outsider = sc.tags.keysCustomer
		sc.tags.namesMember = isMember
	}
}

// memberSubject returns a member as the value of a tag. It points into sc.name.
func (sc *scratch) memberSubject(member []byte) []byte {
	sc.name = policy.FoldInto(append(sc.name[:0], schema.SubjectMember+":"...), member)
	return sc.name
}

// keepsToOwnNames reports whether no policy lets the call's key name any entity.
func (sc *scratch) keepsToOwnNames() bool {
	enforced, _ := sc.ownNamesPolicies()
	return enforced != nil || !sc.namesAny()
}

// callFor describes the call to a tag's budgets at an entity above the customer within which the tag counts.
func (sc *scratch) callFor(name, entity string, customer []*compiled) fsm.CustomersCall {
	return fsm.CustomersCall{
		IsConfined:      isAbove(entity, sc.tags.keysCustomer),
		NamesMember:     name == schema.SubjectMember && sc.tags.namesMember,
		OfOlderCustomer: customer[0].isOlderCustomer,
	}
}

// valueNeed says which of a value's budgets a call needs at an entity.
type valueNeed uint8

const (
	// needsAll gives a new value the defaults' budgets.
	needsAll valueNeed = iota
	// needsInherited is needsAll for a member, whose level inherits nothing while the member belongs to the customer.
	needsInherited
	// needsIndividual gives a new value nothing, because the call counts the defaults' budgets elsewhere.
	needsIndividual
)

// serves reports whether a cached level has what a call needs.
func (t *tagValue) serves(need valueNeed) bool {
	switch need {
	case needsIndividual:
		return true
	case needsInherited:
		return t.inherits
	}
	return !t.isBlank
}

// needAt returns which budgets of a value the call needs at a level of its path.
func (sc *scratch) needAt(e *Enforcer, ap *accountPlans, at *compiled, p *poolAt, subject []byte, now int64) valueNeed {
	customer := sc.tags.of(p.name, p.isCallers)
	if isAbove(at.id, customer) {
		return needsIndividual
	}
	if len(p.inherited) == 0 {
		return needsAll
	}
	inherits := customer != nil && customer[0].id == at.id && !sc.replacesAll(e, ap, p, customer, subject, now)
	switch {
	case inherits && !p.isCallers:
		return needsInherited
	case inherits || p.hasOwnDefault:
		return needsAll
	}
	return needsIndividual
}

// replacesAll reports whether the call charges a budget above its customer in place of each inherited one.
func (sc *scratch) replacesAll(
	e *Enforcer, ap *accountPlans, p *poolAt, customer []*compiled, subject []byte, now int64,
) bool {
	isReplaced := func(id fsm.DueID) bool {
		for _, up := range customer[1:] {
			i := slices.IndexFunc(up.pools, func(o poolAt) bool { return o.name == p.name })
			if i < 0 {
				continue
			}
			value := sc.valueLevel(e, ap, up, up.pools[i].pool, subject, needsIndividual, now)
			isBehind := value == nil // the call is matched again afterwards
			if isBehind || fsm.Replaces(value.tag.budgets, id, sc.callFor(p.name, up.id, customer)) {
				return true
			}
		}
		return false
	}
	return !slices.ContainsFunc(p.inherited, func(id fsm.DueID) bool { return !isReplaced(id) })
}

// leavesOut reports whether the call does not charge the ith budget of a tag's value.
func (sc *scratch) leavesOut(e *Enforcer, at *compiled, i int) bool {
	tag, it, b := at.tag, &at.items[i], &at.tag.budgets[i]
	if tag.name == schema.SubjectEndUser && sc.sparesCredits() && e.isPrepaid(it) {
		return true
	}
	if tag.isCallers && b.HasCredits && sc.sparesAllCredits && sc.sparesCredits() {
		sc.escapes = sc.escapes || it.refuses()
		return true
	}
	customer := sc.tags.of(tag.name, tag.isCallers)
	switch {
	case customer == nil:
		return b.InheritedFrom != ""
	case isAbove(at.id, customer):
		if !b.Reaches(sc.callFor(tag.name, at.id, customer)) {
			couldHaveRefused := b.MayReach() && it.refuses()
			sc.escapes = sc.escapes || couldHaveRefused
			return true
		}
		return slices.ContainsFunc(sc.values, func(within *compiled) bool {
			return within.id == customer[0].id && within.tag.name == tag.name && b.YieldsTo(within.tag.budgets)
		})
	case b.InheritedFrom == "" || b.HasCredits:
		return false
	}
	return slices.ContainsFunc(sc.values, func(above *compiled) bool {
		isNamesake := above.tag.name == tag.name && isAbove(above.id, customer)
		return isNamesake && fsm.Replaces(above.tag.budgets, b.Due, sc.callFor(tag.name, above.id, customer))
	})
}

// sparesCredits reports whether the call's key is a member's own, and so draws on no tag's credits.
func (sc *scratch) sparesCredits() bool {
	if sc.exempt {
		return true
	}
	return len(sc.owner()) > 0 && sc.keepsToOwnNames()
}

// isPrepaid reports whether an assignment has had a credit grant, or allows nothing until it gets one.
func (e *Enforcer) isPrepaid(it *planItem) bool {
	s := e.slotAt(&it.meter, it.terms, e.now())
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.Budget()
	return it.terms.IsPrepaid(b.Limit-b.Raised, b.Credits != nil)
}

// escapedDetail explains the refusal of a call that would have no limit. It repeats no name.
const escapedDetail = "it names a member or a tag whose budget its key may not spend, and no other budget limits the call. " +
	"An admin can give the key a budget, or bind a policy that lets it name anybody"

// escapesAllLimits reports whether a matched call has left out somebody else's hard budget, and meets no other.
func (sc *scratch) escapesAllLimits() bool {
	if !sc.escapes || sc.lacksValue || sc.growth != nil || len(sc.observed) > 0 {
		return false
	}
	return !slices.ContainsFunc(sc.targets, func(t target) bool { return t.item.refuses() })
}
