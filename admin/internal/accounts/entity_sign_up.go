package accounts

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// allowKindOfSync makes the checks that do not depend on whether a sign-up's customer exists.
func (h *Handlers) allowKindOfSync(ctx context.Context, in *syncEntitiesInput) error {
	if in.Body.Plan == "" {
		return cmp.Or(h.AllowBelow(ctx, in.Account, "entity:write", in.ID), checkNoSignUp(&in.Body))
	}
	if api.Caller(ctx).IsView() {
		return api.Forbidden("An embedded view cannot sign a customer up, because a plan grants credits. Do that from your backend.")
	}
	return nil
}

// allowSignUp judges the customer of a sign-up, which sets that customer's budgets and may create it.
//
// Call it after the comparison. If the comparison has found the customer, this function then finds it too. If the customer
// appears after the comparison, the command is refused as stale, and the next attempt judges that customer.
func (h *Handlers) allowSignUp(ctx context.Context, in *syncEntitiesInput) error {
	if in.Body.Plan == "" {
		return nil
	}
	exists := false
	h.Machine().View(func(v *fsm.View) { exists = v.Entity(in.Account, in.ID) != nil })
	if exists {
		return cmp.Or(h.AllowBelow(ctx, in.Account, "entity:write", in.ID), h.Allow(ctx, in.Account, "assignment:write", in.ID))
	}
	parent := cmp.Or(in.Body.Parent, in.Account)
	return cmp.Or(h.AllowCustomerBelow(ctx, in.Account, "entity:write", parent), h.AllowCustomerBelow(ctx, in.Account, "assignment:write", parent))
}

// checkNoSignUp refuses the fields that a sync without a plan would ignore.
func checkNoSignUp(body *client.Sync) error {
	if body.Name != "" || body.Parent != "" || body.Anchor != nil {
		return api.InvalidField("plan", "The fields name, parent and anchor belong to a sign-up, which needs a plan. Add the plan, or leave those fields out.")
	}
	return nil
}

// addFirstPlan completes the command of a sign-up. It returns nil if the sync gives no plan.
func (h *Handlers) addFirstPlan(ctx context.Context, in *syncEntitiesInput, plan *fsm.SyncPlan) (*keys.FirstPlan, error) {
	if plan.Newcomer == nil {
		return nil, nil
	}
	first, err := h.keys.PrepareFirstPlan(ctx, plan.Newcomer, client.EntityPlan{Plan: in.Body.Plan, Anchor: in.Body.Anchor})
	if err != nil {
		return nil, err
	}
	plan.Command.Plan = &first.Put
	plan.Command.Borrowed = first.Borrowed
	return first, nil
}

// reportPlan adds the customer's plan to the response of a sign-up. first is nil if the customer has had a plan before.
func (h *Handlers) reportPlan(
	ctx context.Context, in *syncEntitiesInput, first *keys.FirstPlan, changes *client.SyncChanges,
) error {
	if first == nil {
		h.Machine().View(func(v *fsm.View) {
			if a, b := v.PlanBudget(in.Account, in.ID, api.Now()); a != nil {
				changes.Plan = b.Credits.Plan.Choice.Plan
			}
		})
		return nil
	}
	changes.Plan = in.Body.Plan
	if in.Body.DryRun {
		return nil
	}
	warnings, err := h.keys.WarningsOfFirstPlan(ctx, first)
	changes.Warnings = append(changes.Warnings, warnings...)
	return err
}
