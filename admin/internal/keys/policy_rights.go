package keys

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

// What was set from above is changed only from above. A policy belongs to its home, which is where its maker could write
// policies, and to the places that it is bound to. Others may bind it without being able to change it. Such a binding is
// borrowed, and the policy stays at home, where it can be seen.

// policyHome returns the home of a policy that the caller makes.
func policyHome(ctx context.Context, v *fsm.View, account string) []string {
	who := api.Caller(ctx)
	if who.Token() != nil {
		return nil
	}
	places := people.Of(v).Places(v, who.In(account), "policy:write")
	if slices.Contains(places, account) {
		return nil
	}
	return places
}

// policyMet reports whether a caller may read a policy: one that counts for his part of the account, or one
// that is at home there or above.
func policyMet(v *fsm.View, rights *people.Rights, p *access.Policy) bool {
	return policyMeets(v, rights, "policy:read", p)
}

func policyMeets(v *fsm.View, rights *people.Rights, needs people.Permission, p *access.Policy) bool {
	meets := func(id string) bool { return people.Of(v).Meets(v, rights, needs, id) }
	if p.Default {
		return true
	}
	if rights.SpansCustomers() && p.Allowance != nil {
		return api.HoldsSomewhere(v, rights, needs)
	}
	for id := range access.Of(v).BindingsNear(v, p.Account, p.ID, people.Of(v).Part(v, rights, needs)) {
		if meets(id) {
			return true
		}
	}
	if rights.OfCustomers {
		return false
	}
	meetsHome := len(p.Home) == 0 || slices.ContainsFunc(p.Home, meets)
	return meetsHome && access.Of(v).AtHome(p)
}

// mayBorrow reports whether a caller may bind a policy that they cannot change. A binding shows its policy, so they must
// see it already. One that opts out of a protection would take them beyond their part.
func mayBorrow(v *fsm.View, who *api.Identity, p *access.Policy) bool {
	rights := who.In(p.Account)
	if p.OptsOut() {
		return false
	}
	if policyMeets(v, rights, "policy:write", p) {
		return true
	}
	return p.IsPlan() && !who.IsView() && policyMeets(v, rights, "assignment:write", p)
}

// concernsAccount reports whether a policy reaches beyond the places that it is bound to.
func concernsAccount(p *access.Policy) bool { return p != nil && (p.Default || p.OptsOut()) }

// isReadOnly reports whether allowPolicy would refuse the caller. An owner and a mere reader need no look at a plan's
// many bindings.
func (h *Handlers) isReadOnly(ctx context.Context, account, id string) bool {
	who, writesNowhere := api.Caller(ctx), false
	if who.Token() == nil {
		h.Machine().View(func(v *fsm.View) { writesNowhere = !api.HoldsSomewhere(v, who.In(account), "policy:write") })
		if !writesNowhere && h.AllowOwner(ctx, account) == nil {
			return false
		}
	}
	return writesNowhere || h.allowPolicy(ctx, account, id, false) != nil
}

// allowPolicy judges a write of a policy, which concerns its home and every place that it counts for.
func (h *Handlers) allowPolicy(ctx context.Context, account, id string, wholeAccount bool) error {
	who := api.Caller(ctx)
	if who.Token() != nil { // it covers every binding, of which a plan may have very many
		return h.Allow(ctx, account, "policy:write")
	}
	var bound, home []string
	var atHome bool
	h.Machine().View(func(v *fsm.View) {
		s := access.Of(v)
		p := s.Policy(account, id)
		if bound = s.Bindings(account, id); wholeAccount || concernsAccount(p) {
			bound = append(bound, account)
		}
		if p != nil {
			if home, atHome = p.Home, s.AtHome(p); len(home) == 0 {
				home = []string{account}
			}
		}
	})
	err := h.Allow(ctx, account, "policy:write", bound...)
	if err != nil {
		return h.withoutForeignNames(ctx, account, id, bound, err)
	}
	if atHome {
		err = h.AllowBelow(ctx, account, "policy:write", home...)
	}
	h.Machine().View(func(v *fsm.View) {
		rights := who.In(account)
		if err == nil && len(home) > 0 && !api.WritesPoliciesAt(v, rights, home) {
			err = api.NeedsRole("The policy %s belongs to %s, where you do not have the permission to change policies. To add restrictions, apply a policy of your own.", message.Policy(id), message.Entity(home[0]))
		}
		if p := access.Of(v).Policy(account, id); err == nil && api.IsVendorsPlan(v, rights, p) {
			if appliesUnbound := p.Default || p.Allowance != nil; appliesUnbound {
				err = api.Forbidden("Your vendor manages the plan %s, so you cannot change it here. Ask your vendor.", message.Policy(id))
			}
		}
		for i := 0; i < len(bound) && err == nil; i++ {
			err = api.MayUnbind(v, rights, id, bound[i])
		}
	})
	return h.withoutForeignNames(ctx, account, id, home, err)
}

// withoutForeignNames replaces a refusal that may name one of some places, if the caller may not know of them all.
func (h *Handlers) withoutForeignNames(ctx context.Context, account, policy string, places []string, refused error) error {
	if refused == nil {
		return nil
	}
	who := api.Caller(ctx)
	h.Machine().View(func(v *fsm.View) {
		isForeign := func(id string) bool {
			return id != account && !people.Of(v).Meets(v, who.In(account), "entity:read", id)
		}
		if slices.ContainsFunc(places, isForeign) {
			refused = api.NeedsRole("This change to the policy %s would affect parts of the account where you do not have the permission to change policies. Ask an owner, or use a policy of your own.", message.Policy(api.Shown(policy)))
		}
	})
	return refused
}

// bindingChange is a binding that a write makes or removes.
type bindingChange struct {
	policy, entity string
	swapped        bool // the same write gives the entity another plan that was made above the caller
}

// choosesPlan reports whether a binding is that of a plan, at an entity whose budgets rights may set. A plan's other
// restrictions are no budget, so they end only in exchange for another plan from above.
func choosesPlan(v *fsm.View, rights *people.Rights, c bindingChange) bool {
	p, j := access.Of(v).Policy(rights.Account, c.policy), people.Of(v).Judge(v, rights, "assignment:write", c.entity)
	if p == nil || !p.IsPlan() || !j.Allowed() {
		return false
	}
	_, removes := access.Of(v).Binding(rights.Account, c.policy, c.entity)
	if removes && api.IsVendorsPlan(v, rights, p) {
		return false
	}
	return !removes || c.swapped || p.OnlyLimits(v.Version())
}

// isLocked reports whether a binding was set from too high up for rights to remove it.
func isLocked(v *fsm.View, rights *people.Rights, c bindingChange) bool {
	return !choosesPlan(v, rights, c) && api.MayUnbind(v, rights, c.policy, c.entity) != nil
}

// allowBindings judges the bindings that a write makes or removes. Whoever sets an entity's budgets may choose its plan.
// Everything else needs policy:write at the entity and, to remove a binding, as high up as its author had it.
func (h *Handlers) allowBindings(ctx context.Context, account string, changes []bindingChange) error {
	if err := h.Allow(ctx, account, "policy:write"); err != nil {
		return err
	}
	who := api.Caller(ctx)
	if who.Token() != nil {
		return nil
	}
	for _, c := range changes {
		var chooses bool
		var tooLow error
		h.Machine().View(func(v *fsm.View) {
			chooses, tooLow = choosesPlan(v, who.In(account), c), api.MayUnbind(v, who.In(account), c.policy, c.entity)
		})
		if chooses {
			continue
		}
		if err := cmp.Or(h.Allow(ctx, account, "policy:write", c.entity), tooLow); err != nil {
			return h.withoutForeignNames(ctx, account, c.policy, []string{c.entity}, err)
		}
	}
	return nil
}

// allowRebind judges that exactly some policies are to be bound to an entity, and returns those that are new there.
func (h *Handlers) allowRebind(ctx context.Context, account, entity string, policies []string) (added []string, err error) {
	var before []string
	h.Machine().View(func(v *fsm.View) { before = access.Of(v).BoundPolicies(account, entity) })
	var changes []bindingChange
	for _, id := range policies[:min(len(policies), access.MaxBound)] { // the command refuses more
		if !slices.Contains(before, id) {
			added, changes = append(added, id), append(changes, bindingChange{policy: id, entity: entity})
		}
	}
	swapped := slices.ContainsFunc(added, func(id string) (isPlan bool) {
		h.Machine().View(func(v *fsm.View) {
			p := access.Of(v).Policy(account, id)
			isPlan = p != nil && p.IsPlan() && !p.Observe
		})
		return isPlan && h.allowPolicy(ctx, account, id, false) != nil
	})
	for _, id := range before {
		if !slices.Contains(policies, id) {
			changes = append(changes, bindingChange{id, entity, swapped})
		}
	}
	return added, h.allowBindings(ctx, account, changes)
}

// author returns what the caller's bindings keep of the caller.
func (h *Handlers) author(ctx context.Context, account string) (a *access.Author) {
	who := api.Caller(ctx)
	h.Machine().View(func(v *fsm.View) {
		switch s := people.Of(v); {
		case who.Token() != nil, who.IsBackend():
			a = &access.Author{Policies: []string{account}}
		default:
			a = &access.Author{Policies: s.Places(v, who.In(account), "policy:write"), Budgets: s.Places(v, who.In(account), "assignment:write")}
		}
	})
	return a
}

// borrowed returns those of some policies that the caller may bind but not change, and refuses any other.
func (h *Handlers) borrowed(ctx context.Context, account string, policies ...string) (borrowed []string, err error) {
	who := api.Caller(ctx)
	for _, id := range policies[:min(len(policies), access.MaxBound)] { // the command refuses more
		if h.allowPolicy(ctx, account, id, false) == nil {
			continue
		}
		borrowed = append(borrowed, id)
		h.Machine().View(func(v *fsm.View) {
			if p := access.Of(v).Policy(account, id); p != nil && !mayBorrow(v, &who, p) {
				err = api.MayNotUsePolicy("policy:write", id)
			}
		})
	}
	return borrowed, err
}
