package api

import (
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a route's permission says what a caller may ask about, but its answer can speak of more. A trial meets
// budgets above, a policy lists people elsewhere, and an error names where something belongs.

// Sight says which amounts and names of an account a caller may learn: those that they could read directly.
// docs/people.md has the rule. A Sight is valid inside its view.
type Sight struct {
	ctx     context.Context
	v       *fsm.View
	who     Identity
	account string
}

// SightOf returns the caller's sight of an account.
func SightOf(ctx context.Context, v *fsm.View, account string) Sight {
	return Sight{ctx: ctx, v: v, who: Caller(ctx), account: account}
}

func (s Sight) reads(needs people.Permission, entity string) bool {
	may := Sees(s.ctx, s.v, s.account, needs)
	return may == nil || may(entity)
}

// Entity reports whether the caller may learn an entity's id: it is in a part where they have a permission, or above one.
func (s Sight) Entity(needs people.Permission, id string) bool {
	return s.reads(needs, s.account) || people.Of(s.v).Meets(s.v, s.who.In(s.account), needs, id)
}

// Address reports whether the caller may learn an email address: their own, or that of a member with a role in their part.
func (s Sight) Address(address string) bool {
	m := people.Of(s.v).MemberByAnyAddress(s.account, address)
	if m == nil {
		return s.reads("member:read", s.account)
	}
	isInPart := func(g people.Grant) bool { return s.reads("member:read", g.Entity) }
	return s.who.Is(m.ID) || s.reads("member:read", s.account) || slices.ContainsFunc(m.Grants, isInPart)
}

// Budget reports whether the caller may learn a budget's amounts.
func (s Sight) Budget(a *schema.Assignment) bool {
	if s.who.screen.HidesBudget(a) {
		return false
	}
	if s.reads("assignment:read", a.Entity) {
		return true
	}
	address, isOfMember := strings.CutPrefix(a.Subject, MemberPrefix)
	return isOfMember && s.MemberBudgets(people.Of(s.v).MemberByAnyAddress(s.account, address))
}

// Member reports whether the caller has some permissions wherever another member has a role that protects them.
func (s Sight) Member(m *people.Member, needs ...people.Permission) bool {
	if s.who.IsView() {
		return false
	}
	roles := m.ProtectingRoles(s.v.Version())
	for _, p := range needs {
		isOutside := func(g people.Grant) bool { return !s.reads(p, g.Entity) }
		coversRoles := len(roles) > 0 && !slices.ContainsFunc(roles, isOutside)
		if !coversRoles && !s.reads(p, s.account) {
			return false
		}
	}
	return true
}

// MemberSpend reports whether the caller may read another member's sums.
func (s Sight) MemberSpend(m *people.Member) bool {
	return s.Member(m, "member:read", "ledger:read", "assignment:read")
}

// WorksElsewhere reports whether another member has a role where the caller may not read the ledger.
func (s Sight) WorksElsewhere(m *people.Member) bool {
	may := Sees(s.ctx, s.v, s.account, "ledger:read")
	isOutside := func(g people.Grant) bool { return !may(g.Entity) }
	return may != nil && !s.who.Is(m.ID) && slices.ContainsFunc(m.Grants, isOutside)
}

// MemberBudgets reports whether the caller may read a member's budgets, which count calls wherever the member has a role.
// Anybody can be invited, so the member has to join first, or have a key in the caller's part. m may be nil.
func (s Sight) MemberBudgets(m *people.Member) bool {
	switch {
	case m == nil:
		return false
	case s.who.Is(m.ID):
		return true
	case !s.MemberSpend(m), s.WorksElsewhere(m):
		return false
	case m.Joined || s.reads("ledger:read", s.account):
		return true
	}
	for k := range access.Of(s.v).Owned(m.Account, m.ID) {
		if s.reads("ledger:read", k.Entity) {
			return true
		}
	}
	return false
}

// Policy returns a policy as the caller may read it. One that they only inherit lists nobody outside their part.
func (s Sight) Policy(stored *access.Policy) *access.Policy {
	p := *stored
	if s.who.screen.HidesCosts() {
		p.Providers = nil
	}
	isReadable := func(id string) bool { return s.reads("policy:read", id) }
	if isReadable(s.account) || slices.ContainsFunc(p.Home, isReadable) {
		return &p
	}
	isHiddenAddress := func(item string) bool {
		isCompanyRule := strings.Contains(item, "*") && !s.who.IsView()
		return !isCompanyRule && !s.Address(item)
	}
	p.Members.Allow = slices.DeleteFunc(slices.Clone(p.Members.Allow), isHiddenAddress)
	p.Members.Block = slices.DeleteFunc(slices.Clone(p.Members.Block), isHiddenAddress)
	p.ModelsExcept = slices.DeleteFunc(slices.Clone(p.ModelsExcept), func(id string) bool { return !s.Entity("policy:read", id) })
	if s.who.IsView() && !s.isBoundWithinCustomer(stored) { // its budgets are the vendor's own
		p.Budgets = nil
	}
	if s.who.IsBackend() && stored.Allowance == nil && !s.isBoundToAnyCustomer(stored) {
		p.Budgets = nil
	}
	return &p
}

func (s Sight) isBoundToAnyCustomer(p *access.Policy) bool {
	for id := range access.Of(s.v).BindingsNear(s.v, s.account, p.ID, nil) {
		if people.IsInCustomer(s.v, s.account, id) {
			return true
		}
	}
	return false
}

func (s Sight) isBoundWithinCustomer(p *access.Policy) bool {
	top := TopOfView(s.v, s.who, s.account)
	for id := range access.Of(s.v).BindingsNear(s.v, s.account, p.ID, fsm.Subtrees{top}) {
		if s.v.Within(s.account, id, top) {
			return true
		}
	}
	return false
}

// mayNot is MayNot for an entity that the request may not have named, such as that of a stored channel.
func (s Sight) mayNot(needs people.Permission, entity string) error {
	if s.who.IsBackend() {
		if !HoldsSomewhere(s.v, s.who.In(s.account), needs) {
			return tokenLacks(needs)
		}
		return errOnlyCustomers
	}
	if s.Entity("entity:read", entity) || s.who.hasNamed(entity) {
		return MayNot(needs, entity)
	}
	return NeedsRole("This item belongs to another part of the account, where you do not have the permission to %s. %s", needs.Words(), askForRole)
}
