package admin

import (
	"context"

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
func (a *api) putGuarantee(ctx context.Context, in *putGuaranteeInput) (*answer[client.Assignment], error) {
	if err := a.allowBelow(ctx, in.Account, "assignment:write", a.entityOf(in.Account, in.ID)); err != nil {
		return nil, mayNot("assignment:write", in.ID) // without the entity, which the caller may not know
	}
	if err := a.propose(ctx, fsm.SetGuarantee{Account: in.Account, Assignment: in.ID, On: in.Body.GuaranteeAllocations}); err != nil {
		return nil, err
	}
	return a.getAssignment(ctx, &assignmentInput{Account: in.Account, ID: in.ID})
}
