package accounts

import (
	"cmp"
	"context"
	"sync"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// maxPlanWarnings bounds the plans that the response to an archiving names.
const maxPlanWarnings = 10

func (h *Handlers) archive(archived bool) func(context.Context, *api.ObjectInput) (*api.Response[client.Entity], error) {
	return func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Entity], error) {
		if err := h.Propose(ctx, fsm.ArchiveEntity{Account: in.Account, ID: in.ID, Archived: archived}); err != nil {
			return nil, err
		}
		out, err := h.readEntity(in.Account, in.ID)
		if err == nil && archived {
			out.Body.Warnings = h.warningsOfLivePlans(ctx, in.Account, h.Machine().Subtree(in.Account, in.ID))
		}
		return out, err
	}
}

// checkArchivedKept refuses a PUT that says of an entity that it is archived, or that it is not, if that is not so.
func (h *Handlers) checkArchivedKept(ctx context.Context, account string, rows []client.Entity) error {
	stated := sync.OnceValue(func() []change.Object { return change.Objects(api.StatedBody(ctx)["entities"]) })
	for i, row := range rows {
		var stored schema.Entity
		h.Machine().View(func(v *fsm.View) { stored = *cmp.Or(v.Entity(account, row.ID), &stored) })
		switch {
		case row.Archived == stored.Archived:
		case row.Archived:
			const format = "%s is not archived, and a PUT does not archive it. Leave \"archived\" out, and use POST /v1/accounts/%s/entities/%s/archive."
			return api.Conflict(format, message.Entity(row.ID), account, row.ID)
		case i < len(stated()) && stated()[i]["archived"] == false:
			const format = "%s is archived, and a PUT does not restore it. Leave \"archived\" out, or first use POST /v1/accounts/%s/entities/%s/unarchive."
			return api.Conflict(format, message.Entity(row.ID), account, stored.ArchivedBy)
		}
	}
	return nil
}

// stillArchived warns the writer of an archived entity, who may have meant to add it again.
func stillArchived(ctx context.Context, v *fsm.View, e *schema.Entity) string {
	const format = "%s stays archived, so its calls are refused. To restore it, unarchive %s."
	return api.WordsIn(ctx, v, e.Account, format, message.Entity(e.ID), message.Entity(e.ArchivedBy))
}

// warningsOfLivePlans names the plans of archived entities that go on renewing, if the caller may read them.
func (h *Handlers) warningsOfLivePlans(ctx context.Context, account string, entities []string) (warnings []string) {
	for _, id := range entities {
		var plan string
		h.Machine().View(func(v *fsm.View) { plan = v.PlanToRenew(account, id) })
		if plan == "" || h.Allow(ctx, account, "assignment:read", id) != nil {
			continue
		}
		if len(warnings) == maxPlanWarnings {
			return append(warnings, "More customers have plans that continue to renew.")
		}
		const format = "The plan %s of %s continues, and each renewal counts as sold. To stop the renewals, cancel the plan."
		warnings = append(warnings, h.Words(ctx, account, message.New(format, message.Policy(plan), message.Entity(id))))
	}
	return warnings
}
