package portal

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// RegisterHolder adds the routes below client.HolderPrefix, which only gateways reach. Register leaves them out.
func (h *Handlers) RegisterHolder() {
	at := func(method, path, id string) api.Route {
		return api.Route{Method: method, Path: client.HolderPrefix + path, ID: id, Reach: api.OfAny, Needs: api.AnyMember, Keys: true}
	}
	api.Handle(h.API, at(http.MethodGet, "balance", "get-balance"), h.keyBalance)
	api.Handle(h.API, at(http.MethodGet, "requests", "list-pending-requests"), h.pendingRequests)
	api.Handle(h.API, at(http.MethodPost, "keys", "create-key"), h.createChild)
	api.Handle(h.API, at(http.MethodGet, "keys", "list-keys"), h.listChildKeys)
	api.Handle(h.API, at(http.MethodGet, "keys/{id}", "get-key"), h.getChild)
	api.Handle(h.API, at(http.MethodDelete, "keys/{id}", "revoke-key"), h.revokeChild)
}

// items is a list that has no pages.
type items[T any] struct {
	Items []T `json:"items"`
}

func (h *Handlers) keyBalance(ctx context.Context, _ *api.Nothing) (*api.Response[items[client.Allowance]], error) {
	key := api.Caller(ctx).Key()
	index, lists, err := h.budgets.Allowances(ctx, func(v *fsm.View) [][]api.HeldBudget { return [][]api.HeldBudget{api.HeldByKey(v, key)} })
	if err != nil {
		return nil, err
	}
	return &api.Response[items[client.Allowance]]{Index: index, Body: items[client.Allowance]{lists[0]}}, nil
}

type createChildInput struct {
	Body struct {
		Name    string          `json:"name,omitempty"`
		Budgets []client.Budget `json:"budgets,omitempty"`
		TTL     int64           `json:"ttl_ms,omitempty"`
	}
}

func (h *Handlers) createChild(ctx context.Context, in *createChildInput) (*api.Response[client.ChildKey], error) {
	who := api.Caller(ctx)
	var trusted *access.TrustedParent
	if t := who.TrustedToken(); t != nil {
		if len(t.Subjects) > 0 {
			return nil, api.Forbidden("This token has tags, so it cannot create child keys. A child key would bypass any budgets on those tags. Make your calls with the token itself.")
		}
		trusted = &access.TrustedParent{Account: t.Account, Key: t.Key, Until: t.ExpiresAt.UnixMilli()}
		trusted.Token = t.Fingerprint()
		trusted.Trust = t.Trust
	}
	if err := h.children.take(who.Key(), time.Now()); err != nil {
		return nil, err
	}
	who.MarkJudged() // the command judges the key
	secret, digest := api.NewKeySecret()
	id := access.IDPrefix + ulid.Make().String()
	limits := budgets.DomainBudgets(in.Body.Budgets)
	fsm.DropZones(limits)
	h.Machine().View(func(v *fsm.View) {
		parent := schema.EntityID{Account: who.Key().Account, ID: who.Key().ID}
		budgets.Align(v, parent.Account, limits, in.Body.Budgets)
		for i := range limits {
			budgets.FollowBillingPeriod(ctx, v, parent, &limits[i], in.Body.Budgets[i].Cadence, nil)
		}
	})
	if err := h.Propose(ctx, access.Body(access.MakeChild{
		Parent: who.KeyDigest(), ID: id, Name: cmp.Or(in.Body.Name, "child key"), Digest: digest, Hint: access.Hint(secret),
		TTLMS: in.Body.TTL, Budgets: limits, Seed: api.NewKeySeed(), Trusted: trusted,
	})); err != nil {
		return nil, err
	}
	out, _, err := h.readChild(&who, id)
	if err != nil {
		return nil, err
	}
	out.Body.Secret = secret
	return out, nil
}

func (h *Handlers) listChildKeys(ctx context.Context, _ *api.Nothing) (*api.Response[items[client.ChildKey]], error) {
	out := api.Response[items[client.ChildKey]]{Body: items[client.ChildKey]{[]client.ChildKey{}}}
	h.Machine().View(func(v *fsm.View) {
		out.Index = v.Index()
		who := api.Caller(ctx)
		for _, k := range access.Of(v).Children(who.Key(), api.Now()) {
			if who.Manages(v, k) {
				out.Body.Items = append(out.Body.Items, wireChild(v, k))
			}
		}
	})
	return &out, nil
}

type childInput struct {
	ID string `path:"id"`
}

func (h *Handlers) getChild(ctx context.Context, in *childInput) (*api.Response[client.ChildKey], error) {
	out, child, err := h.readChild(new(api.Caller(ctx)), in.ID)
	if err != nil {
		return nil, err
	}
	_, lists, err := h.budgets.Allowances(ctx, func(v *fsm.View) [][]api.HeldBudget { return [][]api.HeldBudget{api.HeldOfKey(v, child, client.OfKey)} })
	if err != nil {
		return nil, err
	}
	out.Body.Balance = lists[0]
	return out, nil
}

func (h *Handlers) revokeChild(ctx context.Context, in *childInput) (*api.Done, error) {
	who := api.Caller(ctx)
	_, child, err := h.readChild(&who, in.ID)
	if err != nil {
		return nil, err
	}
	if child.RevokedAt != 0 { // a repetition takes an entry of the log, too, because it waits for every node
		if err := h.children.take(who.Key(), time.Now()); err != nil {
			return nil, err
		}
	}
	if child.Login != "" {
		return nil, api.Forbidden("This key cannot be revoked here, because it was created when a member logged in from a terminal. To revoke the key, ask that member to log out.")
	}
	who.MarkJudged()
	return h.keys.RevokeKey(ctx, &api.ObjectInput{Account: who.Key().Account, ID: in.ID})
}

// readChild returns a key that a holder manages.
func (h *Handlers) readChild(who *api.Identity, id string) (out *api.Response[client.ChildKey], child *access.Key, err error) {
	h.Machine().View(func(v *fsm.View) {
		if child = access.Of(v).Key(who.Key().Account, id); child == nil || !who.Manages(v, child) {
			err = api.NotFound("This key has no child key with that ID. GET %skeys lists its child keys.", client.HolderPrefix)
			return
		}
		out = &api.Response[client.ChildKey]{Index: v.Index(), Body: wireChild(v, child)}
	})
	return out, child, err
}

func wireChild(v *fsm.View, k *access.Key) client.ChildKey {
	x := client.ChildKey{
		ID: k.ID, Name: k.Name, Parent: k.Parent, Hint: k.Hint, Status: string(access.Of(v).ShownStatus(v, k, api.Now())),
		ExpiresAt: api.MomentOrNull(k.ExpiresAt), CreatedAt: api.MomentOrNull(k.CreatedAt),
	}
	for _, b := range v.Assignments(k.Account, k.ID) {
		x.Budgets = append(x.Budgets, budgets.WireBudget(b))
	}
	return x
}
