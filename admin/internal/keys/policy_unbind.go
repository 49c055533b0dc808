package keys

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// One write can bind a policy to more entities than one Raft entry may take budgets from, because their budgets are made
// later. So the write that undoes it takes several entries. If it is interrupted, repeating it does the rest.

// proposeUnbinding proposes a command that unbinds a policy from all but the entities that stay. If it is refused only for
// how much it removes, the bindings go in parts first.
func (h *Handlers) proposeUnbinding(ctx context.Context, account, policy string, stay []string, command fsm.Body) error {
	err := h.Propose(ctx, command)
	refusal, _ := errors.AsType[*schema.Error](err)
	if !access.RemovesTooMuch(refusal) {
		return err
	}
	var parts []access.BindPolicy
	h.Machine().View(func(v *fsm.View) { parts = access.Of(v).UnbindInParts(v, account, policy, api.SetOf(stay)) })
	for _, part := range parts {
		if err := h.Propose(ctx, access.Body(part)); err != nil {
			return err
		}
	}
	return h.Propose(ctx, command)
}
