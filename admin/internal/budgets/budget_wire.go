package budgets

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func wireAssignment(x *schema.Assignment) client.Assignment {
	return client.Assignment{
		ID: x.ID, Entity: x.Entity, Capability: x.Capability, Limit: wireLimit(x.Limit, x.Unlimited),
		Cadence: wire.Cadence(x.Cadence), Enforcement: string(x.Enforcement), Mode: string(x.Mode),
		Scope: api.OrNone(x.Scope), AlertThresholds: api.OrNone(x.Thresholds), Backfill: x.Backfill, Policy: x.Policy, CarryOver: wireCarryOver(x),
		Models: x.Models, Subject: x.Subject, Default: x.Default, GuaranteeAllocations: wireGuarantee(x), LowBalance: x.LowBalance,
		CreatedAt: api.MomentOrNull(x.CreatedAt), UpdatedAt: api.MomentOrNull(x.UpdatedAt), CustomerManaged: x.OfView,
		OperatorManaged: x.OfOperator,
	}
}

// wireGuarantee is nil until the guarantee is turned on or off.
func wireGuarantee(x *schema.Assignment) *bool {
	if !x.Guarantee && !x.NoGuarantee {
		return nil
	}
	return new(x.Guarantee)
}

func wireCarryOver(x *schema.Assignment) *client.CarryOver {
	if !x.Carries() {
		return nil
	}
	return &client.CarryOver{Max: x.CarryMax, Debt: x.CarryDebt}
}

// DomainAssignment fills in the fields that a caller may leave out.
func DomainAssignment(account, id string, x *client.Assignment) schema.Assignment {
	d := schema.Assignment{
		ID: id, Account: account, Entity: x.Entity, Capability: x.Capability, Cadence: api.DomainCadence(x.Cadence),
		Unlimited: x.Limit == nil, Enforcement: schema.Enforcement(x.Enforcement), Mode: schema.Mode(x.Mode),
		Scope:  slices.Compact(sorting.Collect(slices.Values(x.Scope))),
		Models: schema.NewModels(x.Models), Subject: schema.NormalSubject(x.Subject), Default: x.Default, LowBalance: x.LowBalance,
		Thresholds: slices.Compact(slices.Sorted(slices.Values(x.AlertThresholds))),
	}
	if x.Limit != nil {
		d.Limit = *x.Limit
	}
	if on := x.GuaranteeAllocations; on != nil {
		d.Guarantee = *on
		d.NoGuarantee = !*on
	}
	if c := x.CarryOver; c != nil {
		d.CarryMax, d.CarryDebt = c.Max, c.Debt
	}
	if d.Enforcement == "" {
		d.Enforcement = schema.Hard
	}
	if d.Mode == "" {
		d.Mode = schema.Cap
	}
	return d
}

// wireLimit is a limit on the wire: null when there is none.
func wireLimit(limit int64, unlimited bool) *int64 {
	if unlimited {
		return nil
	}
	return &limit
}

// WireBudget converts a budget to the shorter form that keys, policies and defaults have.
func WireBudget(b *schema.Assignment) client.Budget {
	return client.Budget{
		Assignment: b.ID, Capability: b.Capability, Limit: wireLimit(b.Limit, b.Unlimited), Cadence: wire.Cadence(b.Cadence),
		Enforcement: string(b.Enforcement), AlertThresholds: api.OrNone(b.Thresholds), Models: b.Models, Default: b.Default, LowBalance: b.LowBalance,
		CarryOver: wireCarryOver(b),
	}
}

// DomainBudgets is the reverse of WireBudget. The results have no account and no entity.
func DomainBudgets(budgets []client.Budget) (out []schema.Assignment) {
	for _, b := range budgets {
		out = append(out, DomainAssignment("", "", &client.Assignment{
			Capability: b.Capability, Limit: b.Limit, Cadence: b.Cadence, Enforcement: b.Enforcement, AlertThresholds: b.AlertThresholds, LowBalance: b.LowBalance,
			Models: b.Models, Default: b.Default, CarryOver: b.CarryOver,
		}))
	}
	return out
}
