package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Pruning is hazardous because a file lists only what its author wrote. The first-time setup, customers and members
// write to the same account, and some budgets hold credits that were paid for. Each keeps method returns the reason why
// a stored object must stay, or "" if the object may be removed.

const (
	keptAlways    = "never pruned"
	keptElsewhere = "not pruned, because the file does not list their entity"
	keptPrepaid   = "prepaid, so never pruned"
	keptCustomers = "managed by customers, so never pruned"
	keptOperators = "set by the operator, so never pruned"
	keptSetup     = "created by the first-time setup, so never pruned"
	keptInUse     = "in use, so not pruned"
	keptNamesake  = "--prune keeps these duplicates, because the file lists an item with the same name"
)

// keeps returns why --prune keeps a stored object that the file omits, or "" if the object is to be removed. isListed
// says whether the file lists the entity that the object is set on.
func (v *survey) keeps(ctx context.Context, k *kind, stored any, isListed bool) string {
	if k.remove == nil {
		return keptAlways
	}
	if k.Place != "" && !isListed {
		return keptElsewhere
	}
	if k.keeps != nil {
		if reason := k.keeps(v, ctx, stored); reason != "" {
			return reason
		}
	}
	if k.Place == "" && !slices.Contains(v.named, k.plural()) {
		return "only --prune=" + k.plural() + " removes them"
	}
	return ""
}

func keptIf(condition bool, reason string) string {
	if condition {
		return reason
	}
	return ""
}

// awaitsCredits reports whether a budget refuses all calls until credits are granted. Removing such a budget would
// allow calls that nobody has paid for.
func awaitsCredits(limit *int64, c client.Cadence) bool {
	return limit != nil && *limit == 0 && c.Every == string(schema.EveryNever)
}

// hasCredits reports whether removing an object would also remove a prepaid budget. owner is the object's type followed
// by its IDs, as in hasCredits(ctx, "binding", policyID, entityID).
func (v *survey) hasCredits(ctx context.Context, owner ...string) bool {
	if v.prepaid == nil {
		v.prepaid = map[string]bool{}
		all, err := collect(v.s, v.s.Balances(ctx, v.account, client.AssignmentFilter{}))
		v.fail(err)
		for _, b := range all {
			if b.CreditRemaining == nil && !awaitsCredits(b.Limit, b.Cadence) {
				continue
			}
			v.prepaid["budget "+b.Assignment] = true
			v.prepaid["entity "+b.Entity] = true
			v.prepaid["default "+b.Default] = true
			v.prepaid["policy "+b.Policy] = true
			v.prepaid["binding "+b.Policy+" "+b.Entity] = true
		}
	}
	return v.prepaid[strings.Join(owner, " ")]
}

func (v *survey) keepsBudget(ctx context.Context, a *client.Assignment) string {
	if a.CustomerManaged {
		return keptCustomers
	}
	if a.OperatorManaged {
		return keptOperators
	}
	return keptIf(awaitsCredits(a.Limit, a.Cadence) || v.hasCredits(ctx, "budget", a.ID), keptPrepaid)
}

func (v *survey) keepsDefault(ctx context.Context, d *client.Default) string {
	if d.CustomerManaged {
		return keptCustomers
	}
	isForCredits := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return awaitsCredits(b.Limit, b.Cadence) })
	return keptIf(isForCredits || v.hasCredits(ctx, "default", d.ID), keptPrepaid)
}

func (v *survey) keepsKey(ctx context.Context, k *client.Key) string {
	isTrusted := func(t trustEntry) bool { return t.Key == k.ID || t.Key == k.Entity+"/"+k.Name }
	switch {
	case k.CustomerManaged:
		return keptCustomers
	case k.Status != string(access.Active): // Exports omit inactive keys, so a file cannot be expected to list them.
		return "disabled or expired, so not pruned"
	case slices.ContainsFunc(v.file.Trusts, isTrusted):
		return keptInUse
	}
	return keptIf(v.hasCredits(ctx, "entity", k.ID), keptPrepaid)
}

// isOfSetup reports whether a policy ID is the ID of the policy that the first-time setup creates.
func (v *survey) isOfSetup(policy string) bool { return policy == "strict-"+v.account }

func (v *survey) keepsPolicy(ctx context.Context, p *client.Policy) string {
	switch {
	case v.isOfSetup(p.ID):
		return keptSetup
	case p.Allowance != nil:
		return "plans, so never pruned"
	case slices.ContainsFunc(v.file.Keys, func(k client.Key) bool { return slices.Contains(k.Policies, p.ID) }):
		return keptInUse
	}
	bound := v.bindingsOf(ctx, p.ID)
	governsOthers := p.Default && !v.listed[v.account]
	if governsOthers || slices.ContainsFunc(bound.Entities, func(id string) bool { return !v.listed[id] }) {
		return "not pruned, because they apply to entities that the file does not list"
	}
	for _, key := range bound.Keys {
		if holder := v.tree.get(ctx, key); !holder.Archived && !v.listed[cli.TextOf(holder.Parent)] {
			return keptInUse
		}
	}
	return keptIf(len(p.Budgets) > 0 && v.hasCredits(ctx, "policy", p.ID), keptPrepaid)
}

func (v *survey) keepsBinding(ctx context.Context, policy, entity string, bound client.Bindings) string {
	switch {
	case v.isOfSetup(policy):
		return keptSetup
	case slices.Contains(bound.Locked, entity):
		return "locked by a higher-level admin, so not pruned"
	}
	return keptIf(v.hasCredits(ctx, "binding", policy, entity), keptPrepaid)
}

// keepsGuardrail keeps a guardrail that is used by a policy in the file, or by a stored policy that is not pruned.
func (v *survey) keepsGuardrail(ctx context.Context, g *client.Guardrail) string {
	isUser := func(p policyEntry) bool { return slices.Contains(p.Guardrails, g.ID) }
	policies := kindOf("policies")
	stored, err := storedAs[client.Policy](ctx, v.s, policies.key, v.account)
	v.fail(err)
	for _, p := range stored {
		if !slices.Contains(p.Guardrails, g.ID) {
			continue
		}
		isReplaced := slices.ContainsFunc(v.file.Policies, func(entry policyEntry) bool { return entry.ID == p.ID })
		if isReplaced {
			continue
		}
		if !v.hasList(policies) || v.keeps(ctx, policies, &p, false) != "" {
			return keptInUse
		}
	}
	return keptIf(slices.ContainsFunc(v.file.Policies, isUser), keptInUse)
}

// keepsRole keeps a role that a member holds or a group grants, whether in the cluster or in the file.
func (v *survey) keepsRole(ctx context.Context, r *client.Role) string {
	if v.heldRoles == nil {
		v.heldRoles = map[string]bool{}
		for _, k := range cli.Mapped([]string{"members", "identity_providers", "scim"}, kindOf) {
			for _, x := range append(v.stored(ctx, k, nil), v.entries(k)...) {
				o := change.ObjectOf(x)
				for _, held := range append(change.Objects(o["roles"]), o) {
					v.heldRoles[change.Text(held["role"])] = true
				}
			}
		}
	}
	return keptIf(v.heldRoles[r.ID], keptInUse)
}

// keepsChannel protects two built-in email channels from pruning: "members", which the first-time setup creates, and
// "cluster", which the Raft leader creates for operators.
func (v *survey) keepsChannel(_ context.Context, c *client.Channel) string {
	return keptIf(c.ID == "members" || c.ID == "cluster", keptSetup)
}
