package accounts

import (
	"cmp"
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) entityRoutes() {
	const path = "/v1/accounts/{account}/entities"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-entities", Tag: "entities",
		Summary: "List an account's entities by id, the root and archived ones included", Reach: api.OfAccount, Needs: "entity:read", At: api.Anywhere}, h.listEntities)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-entities", Tag: "entities",
		Summary: "Create or change entities, all or none; ledger:book changes only metadata.cost_center",
		Reach:   api.OfAccount, Needs: "entity:write", Or: []people.Permission{people.LedgerBook}, At: api.InHandler}, h.putEntities)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-entity", Tag: "entities",
		Summary: "Get an entity", Reach: api.OfAccount, Needs: "entity:read", At: "path.id"}, h.getEntity)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/{id}/archive", ID: "archive-entity", Tag: "entities",
		Summary: "Archive an entity with its subtree", Reach: api.OfAccount, Needs: "entity:write", At: "path.id"}, h.archive(true))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/{id}/unarchive", ID: "unarchive-entity", Tag: "entities",
		Summary: "Restore an archived entity with its subtree", Reach: api.OfAccount, Needs: "entity:write", At: "path.id"}, h.archive(false))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/{id}/move", ID: "move-entity", Tag: "entities",
		Summary: "Move an entity with its subtree to another parent", Reach: api.OfAccount, Needs: "entity:write", At: "path.id"}, h.moveEntity)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/{id}/sync", ID: "sync-entities", Tag: "entities", MaxBody: maxSyncBytes,
		Summary: "Make the tree below an entity equal to a list, all or none; with a plan, also sign the customer up", Reach: api.OfAccount, Needs: "entity:write", At: api.InHandler}, h.syncEntities)
}

type listEntitiesInput struct {
	Account string `path:"account"`
	Type    string `query:"type" maxLength:"128" doc:"only entities of this type, such as team"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`

	Observing bool `query:"observing" doc:"true: only entities whose own observe is true"`
}

func (h *Handlers) listEntities(ctx context.Context, in *listEntitiesInput) (*api.Response[client.List[client.Entity]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	q := fsm.EntityQuery{Account: in.Account, Part: h.PartSeen(ctx, in.Account, "entity:read"), Type: in.Type}
	pick := func(_ *fsm.View, e *schema.Entity) *schema.Entity {
		if in.Observing && e.Observe != schema.SwitchObserve {
			return nil
		}
		return e
	}
	items, next, err := api.ListPart(ctx, h.API, in.Account, "entity:read", in.After, in.Limit,
		func(_ *fsm.View, e *schema.Entity, may func(string) bool) bool { return may(e.ID) },
		func(after string, limit int) ([]schema.Entity, string, error) {
			q.After = after
			return fsm.PageOfEntities(h.Machine(), q, limit, pick)
		})
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.Entity]]{Index: index, Body: api.ListOf(items, next, wireEntity)}, nil
}

type putEntitiesInput struct {
	Account string `path:"account"`
	Body    client.Entities
}

func (h *Handlers) putEntities(ctx context.Context, in *putEntitiesInput) (*api.Response[client.Entities], error) {
	if err := h.keepSwitches(ctx, in.Account, &in.Body); err != nil {
		return nil, err
	}
	put := fsm.PutEntities{Account: in.Account, Items: make([]schema.Entity, len(in.Body.Entities))}
	for i, e := range in.Body.Entities {
		put.Items[i] = schema.Entity{
			Account: in.Account, ID: e.ID, Type: e.Type, Parent: api.OrEmpty(e.Parent), Name: e.Name, Metadata: e.Metadata,
		}
	}
	if err := cmp.Or(h.allowEntities(ctx, &put), h.turnSwitches(ctx, &put, in.Body.Entities)); err != nil {
		return nil, err
	}
	if err := h.checkArchivedKept(ctx, in.Account, in.Body.Entities); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		for _, e := range put.Items {
			api.Replaces(ctx, e.ID, api.WireOrNil(v.Entity(in.Account, e.ID), wireEntity))
		}
	})
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	ids := make([]string, len(put.Items))
	for i := range put.Items {
		ids[i] = put.Items[i].ID
	}
	h.budgets.BackfillDefaults(ctx, in.Account, ids)
	out := api.Response[client.Entities]{Body: client.Entities{Entities: make([]client.Entity, len(put.Items))}}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		for i := range put.Items {
			e := v.Entity(in.Account, put.Items[i].ID)
			if e == nil {
				return api.GoneAgain("team or customer", put.Items[i].ID)
			}
			out.Body.Entities[i] = wireEntity(e)
			if e.Archived && !in.Body.Entities[i].Archived {
				out.Body.Entities[i].Warnings = []string{stillArchived(ctx, v, e)}
			}
		}
		return nil
	})
	return &out, err
}

// allowEntities judges a write of entities. One that exists belongs to the tier above it, and a new one to
// the tier that it will hang below.
func (h *Handlers) allowEntities(ctx context.Context, put *fsm.PutEntities) error {
	fresh := map[string]string{} // parents of new entities
	isCustomer := map[string]bool{}
	var changed, parents, parentsOfCustomers []string
	keepsBooks := h.KeepsBooks(ctx, put.Account)
	h.Machine().View(func(v *fsm.View) {
		for _, e := range put.Items {
			stored := v.Entity(put.Account, e.ID)
			if stored == nil {
				fresh[e.ID] = cmp.Or(e.Parent, put.Account)
				isCustomer[e.ID] = e.Type == fsm.TypeCustomer
			} else if !keepsBooks || !api.KeepsAllButCostCenter(*stored, e) {
				changed = append(changed, e.ID)
			}
		}
	})
	for id, parent := range fresh {
		switch _, isNew := fresh[parent]; {
		case isNew: // what hangs below another new entity is judged with that
		case isCustomer[id]:
			parentsOfCustomers = append(parentsOfCustomers, parent)
		default:
			parents = append(parents, parent)
		}
	}
	if err := h.AllowCustomerBelow(ctx, put.Account, "entity:write", parentsOfCustomers...); err != nil {
		return err
	}
	if err := h.Allow(ctx, put.Account, "entity:write", changed...); err != nil {
		return err
	}
	if err := h.AllowBelow(ctx, put.Account, "entity:write", parents...); err != nil || keepsBooks {
		return err
	}
	for _, e := range put.Items {
		below := cmp.Or(e.Parent, put.Account)
		for depth := 0; fresh[below] != "" && depth < len(fresh); depth++ { // the command refuses a cycle
			below = fresh[below]
		}
		if err := h.AllowLabels(ctx, e, below); err != nil {
			return err
		}
	}
	return nil
}

func (h *Handlers) getEntity(_ context.Context, in *api.ObjectInput) (*api.Response[client.Entity], error) {
	return h.readEntity(in.Account, in.ID)
}

type moveEntityInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.MoveEntity
}

func (h *Handlers) moveEntity(ctx context.Context, in *moveEntityInput) (*api.Response[client.Entity], error) {
	if err := h.allowMove(ctx, in.Account, in.ID, cmp.Or(in.Body.Parent, in.Account)); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.MoveEntity{Account: in.Account, ID: in.ID, Parent: in.Body.Parent}); err != nil {
		return nil, err
	}
	h.budgets.BackfillDefaults(ctx, in.Account, h.Machine().Subtree(in.Account, in.ID))
	return h.readEntity(in.Account, in.ID)
}

// allowMove judges where an entity goes, and what it leaves. The caller must judge the entity itself.
func (h *Handlers) allowMove(ctx context.Context, account, id, parent string) error {
	if err := h.AllowBelow(ctx, account, "entity:write", parent); err != nil {
		return err
	}
	if err := h.allowMoveToObserved(ctx, account, id, parent); err != nil {
		return err
	}
	_, err := h.View(func(v *fsm.View) error {
		who, e := api.Caller(ctx), v.Entity(account, id)
		if who.Token() != nil || e == nil {
			return nil
		}
		return api.MayLeave(v, who.In(account), e.Parent, parent)
	})
	return err
}

func (h *Handlers) readEntity(account, id string) (*api.Response[client.Entity], error) {
	var out api.Response[client.Entity]
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		e := v.Entity(account, id)
		if e == nil {
			return api.NoEntity(account, id)
		}
		out.Body = wireEntity(e)
		return nil
	})
	out.Index = index
	return &out, err
}

func wireEntity(x *schema.Entity) client.Entity {
	e := client.Entity{
		ID: x.ID, Type: x.Type, Parent: api.OrNull(x.Parent), Name: x.Name, Metadata: x.Metadata, Archived: x.Archived,
		CreatedAt: api.MomentOrNull(x.CreatedAt), UpdatedAt: api.MomentOrNull(x.UpdatedAt),
	}
	e.Observe, e.ObserveSince = api.SwitchOf(x)
	if e.Metadata == nil {
		e.Metadata = map[string]string{}
	}
	return e
}
