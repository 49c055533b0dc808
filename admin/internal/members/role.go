package members

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) roleRoutes() {
	const path = "/v1/accounts/{account}/roles"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-roles", Tag: "members",
		Summary: "List an account's roles: the built-in ones, then its own", Reach: api.OfAccount, Needs: "role:read", At: api.Anywhere}, h.listRoles)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/choices/roles", ID: "get-role-choices", Tag: "members",
		Summary: "List the roles that the caller may give, and where",
		Reach:   api.OfAccount, Needs: "role:read", At: api.Anywhere}, h.roleChoices)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{id}", ID: "put-role", Tag: "members",
		Summary: "Create or change a role, on every node when the call returns; it can allow only what the caller may do", Reach: api.OfAccount, Needs: "role:write"}, h.putRole)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-role", Tag: "members",
		Summary: "Delete a role that no member has", Reach: api.OfAccount, Needs: "role:write"}, h.deleteRole)
}

func (h *Handlers) listRoles(_ context.Context, in *api.AccountInput) (*api.Response[client.List[client.Role]], error) {
	out := api.Response[client.List[client.Role]]{Body: client.List[client.Role]{Items: []client.Role{}}}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		for _, r := range people.Of(v).Roles(in.Account) {
			out.Body.Items = append(out.Body.Items, wireRole(r))
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return &out, err
}

type putRoleInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Role
}

func (h *Handlers) putRole(ctx context.Context, in *putRoleInput) (*api.Response[client.Role], error) {
	who := api.Caller(ctx)
	r := people.Role{Account: in.Account, ID: in.ID, Name: in.Body.Name, Tier: in.Body.Tier}
	for _, p := range in.Body.Permissions {
		r.Permissions = append(r.Permissions, people.Permission(p))
	}
	h.Machine().View(func(v *fsm.View) {
		api.Replaces(ctx, in.ID, api.WireOrNil(people.Of(v).Role(in.Account, in.ID), wireRole))
	})
	if err := h.Propose(ctx, people.Body(people.PutRole{By: who.By(in.Account), Role: r})); err != nil {
		return nil, err
	}
	var out api.Response[client.Role]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		stored := people.Of(v).Role(in.Account, in.ID)
		if stored == nil {
			return api.GoneAgain("role", in.ID)
		}
		out.Body = wireRole(stored)
		return nil
	})
	return &out, err
}

func (h *Handlers) deleteRole(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	who := api.Caller(ctx)
	if err := h.Propose(ctx, people.Body(people.DeleteRole{By: who.By(in.Account), Account: in.Account, ID: in.ID})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func wireRole(r *people.Role) client.Role {
	out := client.Role{
		ID: r.ID, Name: r.Name, Tier: r.Tier, Builtin: r.Account == "", Permissions: []string{},
		CreatedAt: api.MomentOrNull(r.CreatedAt), UpdatedAt: api.MomentOrNull(r.UpdatedAt),
	}
	for _, p := range r.Permissions {
		out.Permissions = append(out.Permissions, string(p))
	}
	return out
}
