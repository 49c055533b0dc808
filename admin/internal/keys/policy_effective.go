package keys

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

type effectiveInput struct {
	Account string `path:"account"`
	Key     string `query:"key" doc:"id of a key"`
	Entity  string `query:"entity" doc:"id of an entity; one of key and entity is needed"`
}

// met is a policy that applies to a call, and where it is bound.
type met struct {
	*access.Policy
	boundTo string
}

func (h *Handlers) effective(ctx context.Context, in *effectiveInput) (*api.Response[client.Effective], error) {
	id := in.Key + in.Entity
	if in.Key != "" && in.Entity != "" || id == "" {
		return nil, api.InvalidField("entity", "Set exactly one of these parameters: \"key\" (for a key's policies) or \"entity\" (for a team's or customer's policies).")
	}
	var all, limitingModels []met
	var restricted []string
	index, err := h.View(func(v *fsm.View) (err error) {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		if in.Key != "" && access.Of(v).Key(in.Account, in.Key) == nil {
			return api.NoKey(in.Key)
		}
		all, err = policiesMet(v, in.Account, id)
		team := access.Of(v).TeamOf(v, in.Account, id)
		for p, boundTo := range access.Of(v).TeamRestrictions(v, in.Account, team, id) {
			all = append(all, met{p, boundTo})
		}
		if id == in.Account && api.Sees(ctx, v, in.Account, "key:read") == nil {
			restricted = access.Of(v).RestrictedElsewhere(v, in.Account, api.Now())
		}
		limitingModels = slices.DeleteFunc(slices.Clone(all), func(p met) bool { return p.ExemptsFromModels(v, team) })
		sight := api.SightOf(ctx, v, in.Account)
		for i := range all {
			all[i].Policy = sight.Policy(all[i].Policy)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	out := client.Effective{Warnings: []string{}}
	out.RestrictedByTeam = restricted[:min(len(restricted), api.PageMax)]
	for _, p := range all {
		for _, w := range policy.Advise(p.Policy, book) {
			if w = fmt.Sprintf("Policy %q: %s", p.ID, w); !slices.Contains(out.Warnings, w) { // it may be met more than once
				out.Warnings = append(out.Warnings, w)
			}
		}
	}
	out.Models = contributions(limitingModels, func(p client.Policy) []any { return part(p.Models, len(p.Models.Allow)+len(p.Models.Block)) })
	out.IPs = contributions(all, func(p client.Policy) []any { return part(p.IPs, len(p.IPs.Allow)+len(p.IPs.Block)) })
	out.Members = contributions(all, func(p client.Policy) []any { return part(p.Members, len(p.Members.Allow)+len(p.Members.Deny)) })
	out.Tools = contributions(all, func(p client.Policy) []any {
		if p.Tools == nil {
			return nil
		}
		return []any{*p.Tools}
	})
	out.Providers = contributions(all, func(p client.Policy) []any {
		if p.Providers == nil {
			return nil
		}
		return []any{*p.Providers}
	})
	out.Guardrails = contributions(all, func(p client.Policy) []any { return each(p.Guardrails) })
	out.RateLimits = contributions(all, func(p client.Policy) []any { return each(p.RateLimits) })
	out.Budgets = contributions(all, func(p client.Policy) []any { return each(p.Budgets) })
	out.Concurrent = contributions(all, func(p client.Policy) []any {
		if p.Concurrent == nil {
			return nil
		}
		return []any{*p.Concurrent}
	})
	onlyTightest(out.RateLimits)
	onlyTightest(out.Budgets)
	onlyTightest(out.Concurrent)
	return &api.Response[client.Effective]{Index: index, Body: out}, nil
}

// policiesMet returns the policies that apply to a call of an entity, in the order in which they
// are asked.
func policiesMet(v *fsm.View, account, entity string) (all []met, err error) {
	s := access.Of(v)
	if v.Entity(account, entity) == nil {
		return nil, api.NoEntity(account, entity)
	}
	for id := entity; id != ""; id = v.Entity(account, id).Parent {
		for _, b := range s.Bound(account, id) {
			all = append(all, met{s.Policy(account, b.Policy), id})
		}
	}
	if p := s.Default(account); p != nil {
		all = append(all, met{p, account})
	}
	return all, nil
}

func part(value any, items int) []any {
	if items == 0 {
		return nil
	}
	return []any{value}
}

func each[T any](items []T) (out []any) {
	for _, x := range items {
		out = append(out, x)
	}
	return out
}

func contributions(all []met, values func(client.Policy) []any) []client.Contribution {
	out := []client.Contribution{}
	for _, p := range all {
		for _, value := range values(wirePolicy(p.Policy)) {
			out = append(out, client.Contribution{Policy: p.ID, BoundTo: p.boundTo, Value: value, Decides: !p.Observe})
		}
	}
	return out
}

// onlyTightest lets only the lowest of several numbers for the same thing decide.
func onlyTightest(all []client.Contribution) {
	for i := range all {
		what, n := measure(all[i].Value)
		all[i].Decides = all[i].Decides && !slices.ContainsFunc(all, func(o client.Contribution) bool {
			other, m := measure(o.Value)
			return o.Decides && other == what && m < n
		})
	}
}

// measure returns what a number limits, and the number.
func measure(value any) (what string, n int64) {
	switch x := value.(type) {
	case client.RateLimit:
		return x.Capability + " " + x.Every, x.Limit
	case client.Budget:
		if x.Limit == nil {
			return "", 0
		}
		return fmt.Sprint(x.Capability, x.Cadence), *x.Limit
	case int64:
		return "", x
	}
	return "", 0
}
