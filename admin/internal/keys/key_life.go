package keys

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

type keyLifeInput struct {
	Account  string   `path:"account"`
	Entity   string   `query:"entity" doc:"that the key will be charged to; an unknown one counts as the account"`
	Own      bool     `query:"own" doc:"it will be the caller's personal key"`
	Policies []string `query:"policies" maxItems:"100" doc:"that will be bound to it, with commas between them; they count if the caller may bind policies there"`
}

func (h *Handlers) keyLifeChoices(ctx context.Context, in *keyLifeInput) (out *api.Response[client.Choices], err error) {
	key := &access.Key{Account: in.Account, Entity: h.EntityOf(in.Account, in.Entity)}
	if in.Own {
		key.Member = api.Caller(ctx).By(in.Account).ID
	}
	if h.AllowBelow(ctx, in.Account, "policy:write", key.Entity) != nil {
		in.Policies = nil
	}
	out = &api.Response[client.Choices]{}
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		out.Body.MaxKeyDays = access.Of(v).MaxDaysOfNew(v, key, in.Policies)
		return nil
	})
	return out, err
}
