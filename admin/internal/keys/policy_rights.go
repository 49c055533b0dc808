package keys

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

// A policy belongs to the places that it is bound to. Until it is bound, it belongs to its home, which is where
// its maker could write policies. Others may bind it without being able to change it. Such a binding is
// borrowed, and the policy stays at home.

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
	return p.Default || slices.ContainsFunc(access.Of(v).Bindings(p.Account, p.ID), meets) ||
		access.Of(v).AtHome(p) && (len(p.Home) == 0 || slices.ContainsFunc(p.Home, meets))
}

// concernsAccount reports whether a policy reaches beyond the places that it is bound to. One that allows
// unpriced calls does: they pass every dollar budget above it.
func concernsAccount(p *access.Policy) bool { return p != nil && (p.Default || p.AllowUnpriced) }

// allowPolicy judges a write of a policy, which concerns every place that it belongs to or counts for.
func (h *Handlers) allowPolicy(ctx context.Context, account, id string, wholeAccount bool) error {
	if api.Caller(ctx).Token() != nil { // it covers every binding, of which a plan may have very many
		return h.Allow(ctx, account, "policy:write")
	}
	var bound, home []string
	h.Machine().View(func(v *fsm.View) {
		s := access.Of(v)
		p := s.Policy(account, id)
		if bound = s.Bindings(account, id); wholeAccount || concernsAccount(p) {
			bound = append(bound, account)
		}
		if p != nil && s.AtHome(p) {
			if home = p.Home; len(home) == 0 {
				home = []string{account}
			}
		}
	})
	if err := h.Allow(ctx, account, "policy:write", bound...); err != nil {
		return err
	}
	return h.AllowBelow(ctx, account, "policy:write", home...)
}

// borrowed returns those of some policies that the caller may bind but not change. It refuses a policy of
// another project: a binding would show it to him, and keep that project from changing it. It also refuses
// one that allows unpriced calls, which would take the caller past the budgets above.
func (h *Handlers) borrowed(ctx context.Context, account string, policies ...string) (borrowed []string, err error) {
	who := api.Caller(ctx)
	for _, id := range policies[:min(len(policies), access.MaxBound)] { // the command refuses more
		if h.allowPolicy(ctx, account, id, false) == nil {
			continue
		}
		borrowed = append(borrowed, id)
		h.Machine().View(func(v *fsm.View) {
			if p := access.Of(v).Policy(account, id); p != nil && (p.AllowUnpriced || len(p.Home) > 0 && !policyMeets(v, who.In(account), "policy:write", p)) {
				err = api.MayNot("policy:write", id)
			}
		})
	}
	return borrowed, err
}
