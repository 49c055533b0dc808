package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

func (a *API) holderRoutes() {
	at := func(method, path, id string) Route {
		return Route{Method: method, Path: client.HolderPrefix + path, ID: id, Reach: OfAny, Needs: AnyMember, Keys: true}
	}
	Handle(a, at(http.MethodGet, "balance", "get-balance"), a.keyBalance)
	Handle(a, at(http.MethodGet, "requests", "list-pending-requests"), a.pendingRequests)
	Handle(a, at(http.MethodPost, "keys", "create-key"), a.createChild)
	Handle(a, at(http.MethodGet, "keys", "list-keys"), a.listChildKeys)
	Handle(a, at(http.MethodGet, "keys/{id}", "get-key"), a.getChild)
	Handle(a, at(http.MethodDelete, "keys/{id}", "revoke-key"), a.revokeChild)
}

// items is a list that has no pages.
type items[T any] struct {
	Items []T `json:"items"`
}

func (a *API) keyBalance(ctx context.Context, _ *Nothing) (*Response[items[client.Allowance]], error) {
	key := Caller(ctx).Key()
	index, lists, err := a.Allowances(ctx, func(v *fsm.View) [][]HeldBudget { return [][]HeldBudget{HeldByKey(v, key)} })
	if err != nil {
		return nil, err
	}
	return &Response[items[client.Allowance]]{Index: index, Body: items[client.Allowance]{lists[0]}}, nil
}

type createChildInput struct {
	Body struct {
		Name    string          `json:"name,omitempty"`
		Budgets []client.Budget `json:"budgets,omitempty"`
		TTL     int64           `json:"ttl_ms,omitempty"`
	}
}

func (a *API) createChild(ctx context.Context, in *createChildInput) (*Response[client.ChildKey], error) {
	who := Caller(ctx)
	var trusted *access.TrustedParent
	if t := who.TrustedToken(); t != nil {
		if len(t.Subjects) > 0 {
			return nil, Forbidden("this token sets subjects, whose budgets a child key would escape; make calls with the token itself")
		}
		trusted = &access.TrustedParent{Account: t.Account, Key: t.Key, Until: t.ExpiresAt.UnixMilli()}
		if a.Machine().Version() >= fsm.Version6 {
			trusted.Token = t.Fingerprint()
		}
	}
	if err := a.children.take(who.Key(), time.Now()); err != nil {
		return nil, err
	}
	who.MarkJudged() // the command judges the key
	secret, digest := NewKeySecret()
	id := access.IDPrefix + ulid.Make().String()
	if err := a.Propose(ctx, access.Body(access.MakeChild{
		Parent: who.KeyDigest(), ID: id, Name: cmp.Or(in.Body.Name, "child key"), Digest: digest, Hint: access.Hint(secret),
		TTLMS: in.Body.TTL, Budgets: DomainBudgets(in.Body.Budgets), Seed: NewKeySeed(), Trusted: trusted,
	})); err != nil {
		return nil, err
	}
	out, _, err := a.readChild(&who, id)
	if err != nil {
		return nil, err
	}
	out.Body.Secret = secret
	return out, nil
}

func (a *API) listChildKeys(ctx context.Context, _ *Nothing) (*Response[items[client.ChildKey]], error) {
	out := Response[items[client.ChildKey]]{Body: items[client.ChildKey]{[]client.ChildKey{}}}
	a.Machine().View(func(v *fsm.View) {
		out.Index = v.Index()
		who := Caller(ctx)
		for _, k := range access.Of(v).Children(who.Key(), Now()) {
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

func (a *API) getChild(ctx context.Context, in *childInput) (*Response[client.ChildKey], error) {
	out, child, err := a.readChild(new(Caller(ctx)), in.ID)
	if err != nil {
		return nil, err
	}
	_, lists, err := a.Allowances(ctx, func(v *fsm.View) [][]HeldBudget { return [][]HeldBudget{HeldOfKey(v, child, client.OfKey)} })
	if err != nil {
		return nil, err
	}
	out.Body.Balance = lists[0]
	return out, nil
}

func (a *API) revokeChild(ctx context.Context, in *childInput) (*Done, error) {
	who := Caller(ctx)
	_, child, err := a.readChild(&who, in.ID)
	if err != nil {
		return nil, err
	}
	if child.RevokedAt != 0 { // a repetition takes an entry of the log, too, because it waits for every node
		if err := a.children.take(who.Key(), time.Now()); err != nil {
			return nil, err
		}
	}
	if child.Login != "" {
		return nil, Forbidden("this key is a login's; its member can end the login")
	}
	who.MarkJudged()
	return a.RevokeKey(ctx, &ObjectInput{Account: who.Key().Account, ID: in.ID})
}

// readChild returns a key that a holder manages.
func (a *API) readChild(who *Identity, id string) (out *Response[client.ChildKey], child *access.Key, err error) {
	a.Machine().View(func(v *fsm.View) {
		if child = access.Of(v).Key(who.Key().Account, id); child == nil || !who.Manages(v, child) {
			err = NotFound("this key has no child key with that id; GET %skeys lists them", client.HolderPrefix)
			return
		}
		out = &Response[client.ChildKey]{Index: v.Index(), Body: wireChild(v, child)}
	})
	return out, child, err
}

func wireChild(v *fsm.View, k *access.Key) client.ChildKey {
	x := client.ChildKey{
		ID: k.ID, Name: k.Name, Parent: k.Parent, Hint: k.Hint, Status: string(access.Of(v).Standing(k, Now())),
		ExpiresAt: MomentOrNull(k.ExpiresAt), CreatedAt: MomentOrNull(k.CreatedAt),
	}
	for _, b := range v.Assignments(k.Account, k.ID) {
		x.Budgets = append(x.Budgets, WireBudget(b))
	}
	return x
}
