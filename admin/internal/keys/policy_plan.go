package keys

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) planRoutes() {
	const path = "/v1/accounts/{account}/entities/{id}/policies"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-entity-policies", Tag: "policies", BeginsEmpty: true,
		Summary: "Replace an entity's policies in one step; budgets with the same capability, cadence and models keep their usage",
		Reach:   api.OfAccount, Needs: "policy:write", Or: []people.Permission{"assignment:write"}, At: "path.id"}, h.putEntityPolicies)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-entity-policies", Tag: "policies",
		Summary: "List the policies that are bound to an entity itself", Reach: api.OfAccount, Needs: "policy:read", Or: []people.Permission{"assignment:write"}, At: "path.id"}, h.getEntityPolicies)
}

type entityPoliciesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

type putEntityPoliciesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.EntityPolicies
}

func (h *Handlers) putEntityPolicies(ctx context.Context, in *putEntityPoliciesInput) (*api.Response[client.EntityPolicies], error) {
	entity := &entityPoliciesInput{in.Account, in.ID}
	if _, err := h.getEntityPolicies(ctx, entity); err != nil {
		return nil, err
	}
	added, err := h.allowRebind(ctx, in.Account, in.ID, in.Body.Policies)
	if err != nil {
		return nil, err
	}
	borrowed, err := h.borrowed(ctx, in.Account, added...)
	if err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, access.Body(access.SetPolicies{Account: in.Account, Entity: in.ID, Policies: in.Body.Policies, Borrowed: borrowed, Author: h.author(ctx, in.Account), Seed: api.NewKeySeed()})); err != nil {
		return nil, err
	}
	out, err := h.getEntityPolicies(ctx, entity)
	out.Body.Warnings = h.bindingWarnings(ctx, in.Account, added, []string{in.ID})
	return out, err
}

func (h *Handlers) getEntityPolicies(_ context.Context, in *entityPoliciesInput) (*api.Response[client.EntityPolicies], error) {
	var out api.Response[client.EntityPolicies]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		if v.Entity(in.Account, in.ID) == nil {
			return api.NoEntity(in.Account, in.ID)
		}
		out.Body.Policies = access.Of(v).BoundPolicies(in.Account, in.ID)
		return nil
	})
	return &out, err
}

// showDeferred waits a little until lists show a write that has left a policy's entities behind. Calls follow it at once.
func (h *Handlers) showDeferred(ctx context.Context, account, policy string) {
	deferred := false
	h.Machine().View(func(v *fsm.View) {
		p := access.Of(v).Policy(account, policy)
		deferred = p != nil && p.Deferred
		if p != nil && p.Allowance != nil && p.Allowance.EditedAt == p.UpdatedAt && p.UpdatedAt != p.CreatedAt {
			deferred = true
		}
	})
	if deferred {
		h.budgets.TidyDefaults(ctx, account, account)
	}
}
