package api

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

// WritesPoliciesAt reports whether rights have policy:write at one of some entities.
func WritesPoliciesAt(v *fsm.View, rights *people.Rights, entities []string) bool {
	return slices.ContainsFunc(entities, func(id string) bool {
		if v.Entity(rights.Account, id) == nil {
			id = rights.Account
		}
		j := people.Of(v).JudgeBelow(v, rights, "policy:write", id)
		return j.Allowed()
	})
}

// IsVendorsPlan reports whether rights are those of an embedded view, and a policy with budgets or an allowance was not
// made within it. p may be nil.
func IsVendorsPlan(v *fsm.View, rights *people.Rights, p *access.Policy) bool {
	if rights.Within == "" || p == nil || !p.IsPlan() {
		return false
	}
	isOutside := func(id string) bool { return !v.Within(rights.Account, id, rights.Within) }
	return p.Allowance != nil || len(p.Home) == 0 || slices.ContainsFunc(p.Home, isOutside)
}

// MayUnbind refuses rights that stand lower than those of whoever has bound a policy to an entity.
func MayUnbind(v *fsm.View, rights *people.Rights, policy, entity string) error {
	b, found := access.Of(v).Binding(rights.Account, policy, entity)
	if !found {
		return nil
	}
	if IsVendorsPlan(v, rights, access.Of(v).Policy(rights.Account, policy)) {
		return Forbidden("Your vendor has set the plan %s for %s, so you cannot change or cancel it here. Ask your vendor.", message.Policy(policy), message.Entity(entity))
	}
	chain := access.Chain(v, rights.Account, entity)
	if from := chain[b.Rank(chain):]; !WritesPoliciesAt(v, rights, from) {
		return NeedsRole("The policy %s was applied to %s at a higher level. To change or remove it, you need the permission to change policies in %s. Ask an admin who has that permission.", message.Policy(policy), message.Entity(entity), message.Entity(from[0]))
	}
	return nil
}

// MayLeave refuses a move from one parent to another that ends a binding which rights could not remove.
func MayLeave(v *fsm.View, rights *people.Rights, from, to string) error {
	stays := access.Chain(v, rights.Account, to)
	for _, entity := range access.Chain(v, rights.Account, from) {
		if slices.Contains(stays, entity) {
			break
		}
		for _, b := range access.Of(v).Bound(rights.Account, entity) {
			alsoThere := slices.ContainsFunc(stays, func(id string) bool {
				_, found := access.Of(v).Binding(rights.Account, b.Policy, id)
				return found && MayUnbind(v, rights, b.Policy, id) != nil
			})
			if !alsoThere && MayUnbind(v, rights, b.Policy, entity) != nil {
				return NeedsRole("The policy %s was applied to %s at a higher level, and would no longer apply after this move. Ask an admin at that level to make the move.", message.Policy(b.Policy), message.Entity(entity))
			}
		}
	}
	return nil
}
