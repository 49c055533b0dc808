package budgets

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

type putGuaranteeInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Guarantee
}

// putGuarantee is for whoever allocates a budget. They may not be allowed to change the budget itself, as
// with the top of an embedded view.
func (h *Handlers) putGuarantee(ctx context.Context, in *putGuaranteeInput) (*api.Response[client.Assignment], error) {
	if err := h.AllowBelow(ctx, in.Account, "assignment:write", h.EntityOf(in.Account, in.ID)); err != nil {
		return nil, api.MayNot("assignment:write", in.ID) // without the entity, which the caller may not know
	}
	pool, _ := h.Machine().Assignment(in.Account, in.ID) // the command refuses a missing one
	api.Exists(ctx, pool.Guarantee)
	if err := h.Propose(ctx, fsm.SetGuarantee{Account: in.Account, Assignment: in.ID, On: in.Body.GuaranteeAllocations}); err != nil {
		return nil, err
	}
	return h.getAssignment(ctx, &assignmentInput{Account: in.Account, ID: in.ID})
}

// keepGuarantees has the stored guarantees stay as far as they can. One ends with its pool's hard limit, also if the
// write is an edit that repeats it.
func keepGuarantees(v *fsm.View, put *fsm.PutAssignments) {
	budgets := newBudgetIndex(v, put.Account)
	for i := range put.Items {
		a := &put.Items[i].Assignment
		if stored := budgets.find(a); stored != nil && stored.Guarantee && !a.NoGuarantee {
			a.Guarantee = a.Leased()
		}
	}
}
