package accounts

import (
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/input"
)

// maxPlanWarnings bounds the plans that the response to an archiving names.
const maxPlanWarnings = 10

func (h *Handlers) archive(archived bool) func(context.Context, *api.ObjectInput) (*api.Response[client.Entity], error) {
	return func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Entity], error) {
		if err := h.Propose(ctx, fsm.ArchiveEntity{Account: in.Account, ID: in.ID, Archived: archived}); err != nil {
			return nil, err
		}
		out, err := h.readEntity(in.Account, in.ID)
		if err == nil && archived && h.Allow(ctx, in.Account, "assignment:read", in.ID) == nil {
			out.Body.Warnings = h.warningsOfLivePlans(in.Account, in.ID)
		}
		return out, err
	}
}

// warningsOfLivePlans names the plans at and below an entity that go on renewing.
func (h *Handlers) warningsOfLivePlans(account, top string) (warnings []string) {
	h.Machine().EachEntity(fsm.EntityQuery{Account: account, Part: fsm.PartAt(top)}, func(v *fsm.View, e *fsm.Entity) bool {
		plan := v.PlanToRenew(account, e.ID)
		if plan == "" {
			return true
		}
		if len(warnings) == maxPlanWarnings {
			warnings = append(warnings, "More plans below "+top+" go on.")
			return false
		}
		const format = "Plan %s of %s goes on, and each renewal counts as sold. To end that, cancel the plan: %s"
		warnings = append(warnings, fmt.Sprintf(format, plan, e.ID, input.Command("entity plan %s %s --cancel", account, e.ID)))
		return true
	})
	return warnings
}
