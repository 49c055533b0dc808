package admin

import (
	"cmp"
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func (a *api) entityRoutes() {
	const path = "/v1/accounts/{account}/entities"
	handle(a, route{method: http.MethodGet, path: path, id: "list-entities", tag: "entities",
		summary: "List an account's entities by id, the root and archived ones included", reach: ofAccount, needs: "entity:read", at: anywhere}, a.listEntities)
	handle(a, route{method: http.MethodPut, path: path, id: "put-entities", tag: "entities",
		summary: "Create or change entities, all or none", reach: ofAccount, needs: "entity:write", at: inHandler}, a.putEntities)
	handle(a, route{method: http.MethodGet, path: path + "/{id}", id: "get-entity", tag: "entities",
		summary: "Get an entity", reach: ofAccount, needs: "entity:read", at: "path.id"}, a.getEntity)
	handle(a, route{method: http.MethodPost, path: path + "/{id}/archive", id: "archive-entity", tag: "entities",
		summary: "Archive an entity with its subtree", reach: ofAccount, needs: "entity:write", at: "path.id"}, a.archive(true))
	handle(a, route{method: http.MethodPost, path: path + "/{id}/unarchive", id: "unarchive-entity", tag: "entities",
		summary: "Restore an archived entity with its subtree", reach: ofAccount, needs: "entity:write", at: "path.id"}, a.archive(false))
	handle(a, route{method: http.MethodPost, path: path + "/{id}/move", id: "move-entity", tag: "entities",
		summary: "Move an entity with its subtree to another parent", reach: ofAccount, needs: "entity:write", at: "path.id"}, a.moveEntity)
}

type listEntitiesInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listEntities(ctx context.Context, in *listEntitiesInput) (*answer[client.List[client.Entity]], error) {
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	items, next, err := listPart(ctx, a, in.Account, "entity:read", in.After, in.Limit, func(_ *fsm.View, e *fsm.Entity, may func(string) bool) bool { return may(e.ID) },
		func(after string, limit int) ([]fsm.Entity, string, error) {
			return a.machine.ListEntities(in.Account, after, limit)
		})
	if err != nil {
		return nil, err
	}
	return &answer[client.List[client.Entity]]{Index: index, Body: listOf(items, next, wireEntity)}, nil
}

type putEntitiesInput struct {
	Account string `path:"account"`
	Body    client.Entities
}

func (a *api) putEntities(ctx context.Context, in *putEntitiesInput) (*answer[client.Entities], error) {
	put := fsm.PutEntities{Account: in.Account, Items: make([]fsm.Entity, len(in.Body.Entities))}
	for i, e := range in.Body.Entities {
		put.Items[i] = fsm.Entity{
			Account: in.Account, ID: e.ID, Type: e.Type, Parent: orEmpty(e.Parent), Name: e.Name, Metadata: e.Metadata,
		}
	}
	if err := a.allowEntities(ctx, &put); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, put); err != nil {
		return nil, err
	}
	out := answer[client.Entities]{Body: client.Entities{Entities: make([]client.Entity, len(put.Items))}}
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		for i := range put.Items {
			e := v.Entity(in.Account, put.Items[i].ID)
			if e == nil {
				return goneAgain("entity", put.Items[i].ID)
			}
			out.Body.Entities[i] = wireEntity(e)
		}
		return nil
	})
	return &out, err
}

// allowEntities judges a write of entities. One that exists belongs to the tier above it, and a new one to
// the tier that it will hang below.
func (a *api) allowEntities(ctx context.Context, put *fsm.PutEntities) error {
	fresh := map[string]string{} // parents of new entities
	var changed, parents []string
	a.machine.View(func(v *fsm.View) {
		for _, e := range put.Items {
			if v.Entity(put.Account, e.ID) != nil {
				changed = append(changed, e.ID)
			} else {
				fresh[e.ID] = cmp.Or(e.Parent, put.Account)
			}
		}
	})
	for _, parent := range fresh {
		if _, ok := fresh[parent]; !ok { // what hangs below another new entity is judged with that
			parents = append(parents, parent)
		}
	}
	if err := a.allow(ctx, put.Account, "entity:write", changed...); err != nil {
		return err
	}
	return a.allowBelow(ctx, put.Account, "entity:write", parents...)
}

func (a *api) getEntity(_ context.Context, in *keyInput) (*answer[client.Entity], error) {
	return a.readEntity(in.Account, in.ID)
}

func (a *api) archive(archived bool) func(context.Context, *keyInput) (*answer[client.Entity], error) {
	return func(ctx context.Context, in *keyInput) (*answer[client.Entity], error) {
		if err := a.propose(ctx, fsm.ArchiveEntity{Account: in.Account, ID: in.ID, Archived: archived}); err != nil {
			return nil, err
		}
		return a.readEntity(in.Account, in.ID)
	}
}

type moveEntityInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.MoveEntity
}

func (a *api) moveEntity(ctx context.Context, in *moveEntityInput) (*answer[client.Entity], error) {
	if err := a.allowBelow(ctx, in.Account, "entity:write", cmp.Or(in.Body.Parent, in.Account)); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, fsm.MoveEntity{Account: in.Account, ID: in.ID, Parent: in.Body.Parent}); err != nil {
		return nil, err
	}
	return a.readEntity(in.Account, in.ID)
}

func (a *api) readEntity(account, id string) (*answer[client.Entity], error) {
	var out answer[client.Entity]
	index, err := a.view(func(v *fsm.View) error {
		if err := mustHaveAccount(v, account); err != nil {
			return err
		}
		e := v.Entity(account, id)
		if e == nil {
			return noEntity(account, id)
		}
		out.Body = wireEntity(e)
		return nil
	})
	out.Index = index
	return &out, err
}

func wireEntity(x *fsm.Entity) client.Entity {
	e := client.Entity{
		ID: x.ID, Type: x.Type, Parent: orNull(x.Parent), Name: x.Name, Metadata: x.Metadata, Archived: x.Archived,
		CreatedAt: momentOrNull(x.CreatedAt), UpdatedAt: momentOrNull(x.UpdatedAt),
	}
	if e.Metadata == nil {
		e.Metadata = map[string]string{}
	}
	return e
}
