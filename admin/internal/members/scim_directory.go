package members

import (
	"cmp"
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) directoryRoutes() {
	const path = "/v1/accounts/{account}/scim"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-directory", Tag: "members",
		Summary: "Connect a SCIM directory and map its groups to roles; the first response has its token", Reach: api.OfAccount, Needs: "member:write"}, h.putDirectory)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-directory", Tag: "members",
		Summary: "Get the account's SCIM directory and its groups", Reach: api.OfAccount, Needs: "member:read"}, h.getDirectory)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path, ID: "delete-directory", Tag: "members",
		Summary: "Disconnect the directory: its token is revoked and its groups grant no roles; members are kept", Reach: api.OfAccount, Needs: "member:write"}, h.deleteDirectory)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/rotate", ID: "rotate-directory", Tag: "members",
		Summary: "Rotate the directory's token; the previous one is revoked when the call returns", Reach: api.OfAccount, Needs: "member:write"}, h.rotateDirectory)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/leavers", ID: "list-leavers", Tag: "members",
		Summary: "List suspended or removed members whose API keys, alert channels or log exports still work", Reach: api.OfAccount, Needs: "member:read"}, h.listLeavers)
}

type putDirectoryInput struct {
	Account string `path:"account"`
	Body    client.Directory
}

func (h *Handlers) putDirectory(ctx context.Context, in *putDirectoryInput) (*api.Response[client.Directory], error) {
	who := api.Caller(ctx)
	c := people.PutDirectory{By: who.By(in.Account), Account: in.Account}
	for _, r := range in.Body.Roles {
		c.Roles = append(c.Roles, people.GroupRole(r))
	}
	known, secret := false, ""
	h.Machine().View(func(v *fsm.View) { known = people.Of(v).Directory(in.Account) != nil })
	if !known {
		secret, c.Digest = api.NewToken()
	}
	return h.changeDirectory(ctx, c, secret)
}

func (h *Handlers) rotateDirectory(ctx context.Context, in *api.AccountInput) (*api.Response[client.Directory], error) {
	who := api.Caller(ctx)
	secret, digest := api.NewToken()
	return h.changeDirectory(ctx, people.PutDirectory{By: who.By(in.Account), Account: in.Account, Keep: true, Digest: digest}, secret)
}

func (h *Handlers) changeDirectory(ctx context.Context, c people.PutDirectory, secret string) (*api.Response[client.Directory], error) {
	if err := h.Propose(ctx, people.Body(c)); err != nil {
		return nil, err
	}
	out, err := h.getDirectory(ctx, &api.AccountInput{Account: c.Account})
	if err == nil {
		out.Body.Token = secret
	}
	return out, err
}

func (h *Handlers) deleteDirectory(ctx context.Context, in *api.AccountInput) (*api.Done, error) {
	if err := h.AllowOwner(ctx, in.Account); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, people.Body(people.DeleteDirectory{Account: in.Account})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) getDirectory(_ context.Context, in *api.AccountInput) (*api.Response[client.Directory], error) {
	out := &api.Response[client.Directory]{Body: client.Directory{URL: h.Outside().PublicURL + SCIMPath, Roles: []client.GroupRole{}, Groups: []client.DirectoryGroup{}}}
	index, err := h.View(func(v *fsm.View) error {
		s := people.Of(v)
		d := s.Directory(in.Account)
		if d == nil {
			return api.NotFound("SCIM is not set up for %s. Connect a directory first.", message.Account(in.Account))
		}
		for _, r := range d.Roles {
			out.Body.Roles = append(out.Body.Roles, client.GroupRole(r))
		}
		for _, g := range s.Groups(in.Account) {
			out.Body.Groups = append(out.Body.Groups, client.DirectoryGroup{
				ID: g.ID, Name: g.Name, ExternalID: g.ExternalID, Members: len(s.GroupMembers(in.Account, g.ID)),
			})
		}
		out.Body.CreatedAt, out.Body.UpdatedAt = api.MomentOrNull(d.CreatedAt), api.MomentOrNull(d.UpdatedAt)
		return nil
	})
	out.Index = index
	return out, err
}

// listLeavers lists those who are gone and have left something that has not stopped with them: shared keys whose secrets
// they know, and channels and sinks whose receivers they have chosen.
func (h *Handlers) listLeavers(ctx context.Context, in *api.AccountInput) (*api.Response[client.List[client.Leaver]], error) {
	if err := h.Allow(ctx, in.Account, "key:read", in.Account); err != nil {
		return nil, err
	}
	gone := map[string]*client.Leaver{}
	index, err := h.View(func(v *fsm.View) error {
		for _, m := range people.Of(v).Gone(in.Account) {
			x := &client.Leaver{Member: m.ID, Status: string(m.Status), LeftAt: api.Moment(m.UpdatedAt), Keys: []client.LeftKey{}}
			x.Channels, x.Sinks = api.ReceiversSetBy(ctx, v, in.Account, m.ID)
			if p := people.Of(v).Person(m.Person); p != nil {
				x.Email, x.Name = people.Of(v).Address(m), p.Name
			}
			gone[m.ID] = x
		}
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	for after, more := "", len(gone) > 0; more; more = after != "" && ctx.Err() == nil {
		var keys []access.Key
		if keys, after, err = access.List(h.Machine(), in.Account, "", after, ledger.MaxPage, api.Now()); err != nil {
			return nil, err
		}
		for i := range keys {
			x := gone[cmp.Or(keys[i].Member, keys[i].By)]
			if status := keys[i].Status(api.Now()); x != nil && keys[i].Parent == "" && !keys[i].Stopped() && (status == access.Active || status == access.Disabled) {
				x.Keys = append(x.Keys, client.LeftKey{ID: keys[i].ID, Name: keys[i].Name, Entity: keys[i].Entity, Status: string(status)})
			}
		}
	}
	out := &api.Response[client.List[client.Leaver]]{Index: index, Body: client.List[client.Leaver]{Items: []client.Leaver{}}}
	for _, x := range gone {
		if len(x.Keys)+len(x.Channels)+len(x.Sinks) > 0 {
			out.Body.Items = append(out.Body.Items, *x)
		}
	}
	sorting.By(out.Body.Items, func(x, y client.Leaver) int {
		return cmp.Or(y.LeftAt.Compare(x.LeftAt), cmp.Compare(x.Member, y.Member))
	})
	return out, nil
}
