package accounts

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxSyncBytes bounds the body of a sync. Its command repeats the names of some fields, and must fit schema.MaxCommandBytes.
const maxSyncBytes = 8 << 20

type syncEntitiesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Sync
}

// syncEntities compares again if another write changes the subtree first.
func (h *Handlers) syncEntities(ctx context.Context, in *syncEntitiesInput) (out *api.Response[client.SyncChanges], err error) {
	interrupted := h.RetryEdit(ctx, func() (again bool) {
		out, err = h.trySync(ctx, in)
		return err != nil && api.IsStale(api.ProblemOf(err))
	})
	return out, cmp.Or(interrupted, err)
}

func (h *Handlers) trySync(ctx context.Context, in *syncEntitiesInput) (*api.Response[client.SyncChanges], error) {
	if err := h.allowKindOfSync(ctx, in); err != nil {
		return nil, err
	}
	plan, refusal := h.planSync(in)
	if err := h.allowSignUp(ctx, in); err != nil {
		return nil, err
	}
	if err := h.allowRows(ctx, in); err != nil {
		return nil, err
	}
	if refusal != nil { // it says what the entities are, so only a caller who may change them gets it
		return nil, refusal
	}
	if err := h.allowSync(ctx, &plan); err != nil {
		return nil, err
	}
	first, err := h.addFirstPlan(ctx, in, &plan)
	if err != nil {
		return nil, err
	}
	plan.Command.DryRun = in.Body.DryRun
	if !plan.ChangesNothing() {
		if err := h.Propose(ctx, plan.Command); err != nil {
			return nil, err
		}
	}
	if !in.Body.DryRun {
		h.backfillSynced(ctx, &plan)
	}
	changes := client.SyncChanges{Created: plan.Created, Updated: plan.Updated, Moved: plan.Moved, Restored: plan.Restored}
	if in.Body.ArchiveMissing {
		changes.Archived = plan.Missing
		changes.Warnings = h.warningsOfLivePlans(ctx, in.Account, plan.Missing)
	} else {
		changes.Missing = plan.Missing
	}
	if in.Body.Plan != "" {
		if err := h.reportPlan(ctx, in, first, &changes); err != nil {
			return nil, err
		}
	}
	return &api.Response[client.SyncChanges]{Index: h.Applied(), Body: changes}, nil
}

func (h *Handlers) planSync(in *syncEntitiesInput) (plan fsm.SyncPlan, err error) {
	sync := fsm.Sync{
		Account:         in.Account,
		Under:           in.ID,
		ArchiveMissing:  in.Body.ArchiveMissing,
		RestoreArchived: in.Body.RestoreArchived,
		TakeFromOthers:  in.Body.TakeFromOthers,
		Plan:            in.Body.Plan,
		Name:            in.Body.Name,
		Parent:          in.Body.Parent,
	}
	for _, row := range in.Body.Entities {
		sync.Rows = append(sync.Rows, fsm.SyncRow(row))
	}
	_, err = h.View(func(v *fsm.View) error {
		var refusal *schema.Error
		plan, refusal = v.PlanSync(sync)
		if refusal != nil {
			return refusal
		}
		return nil
	})
	return plan, err
}

// allowRows judges the rows that are outside of the subtree.
func (h *Handlers) allowRows(ctx context.Context, in *syncEntitiesInput) error {
	var outside []string
	h.Machine().View(func(v *fsm.View) {
		for _, row := range in.Body.Entities {
			if v.Entity(in.Account, row.ID) != nil && !v.Within(in.Account, row.ID, in.ID) {
				outside = append(outside, row.ID)
			}
		}
	})
	return h.Allow(ctx, in.Account, "entity:write", outside...)
}

// allowSync judges each change as its single write is judged.
func (h *Handlers) allowSync(ctx context.Context, plan *fsm.SyncPlan) error {
	c := &plan.Command
	put := fsm.PutEntities{Account: c.Account}
	parents := map[string]string{}
	for _, step := range c.Steps {
		e := step.Entity
		parents[e.ID] = e.Parent
		_, isNew := slices.BinarySearch(plan.Created, e.ID)
		_, isUpdated := slices.BinarySearch(plan.Updated, e.ID)
		if isNew || isUpdated {
			put.Items = append(put.Items, e)
		}
	}
	if err := h.Allow(ctx, c.Account, "entity:write", slices.Concat(plan.Moved, plan.Restored, c.Archive)...); err != nil {
		return err
	}
	for _, id := range plan.Moved {
		for _, place := range h.destinations(c.Account, id, parents) {
			if err := h.allowMove(ctx, c.Account, id, place); err != nil {
				return err
			}
		}
	}
	return h.allowEntities(ctx, &put)
}

// destinations returns the places at which a move is judged, given the parents that a sync sets. One is the nearest
// entity above that exists already. If that is now below the moved entity, the next one counts too.
func (h *Handlers) destinations(account, id string, parents map[string]string) (places []string) {
	h.Machine().View(func(v *fsm.View) {
		place := parents[id]
		for range schema.MaxDepth {
			e := v.Entity(account, place)
			if e == nil {
				place = parents[place]
				continue
			}
			places = append(places, place)
			if !v.Within(account, place, id) {
				return
			}
			place = cmp.Or(parents[place], e.Parent)
		}
	})
	return places
}

func (h *Handlers) backfillSynced(ctx context.Context, plan *fsm.SyncPlan) {
	placed := map[string]bool{}
	for _, step := range plan.Command.Steps {
		placed[step.Entity.ID] = true
	}
	tops := plan.Moved
	if plan.Newcomer != nil { // the budgets below follow its billing day
		tops = append([]string{plan.Newcomer.ID}, tops...)
	}
	for _, top := range tops {
		for _, id := range h.Machine().Subtree(plan.Command.Account, top) {
			placed[id] = true
		}
	}
	h.budgets.BackfillDefaults(ctx, plan.Command.Account, sorting.Keys(placed))
}
