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

func (a *api) holderRoutes() {
	at := func(method, path, id string) route {
		return route{method: method, path: client.HolderPrefix + path, id: id, reach: ofAny, needs: anyMember, keys: true}
	}
	handle(a, at(http.MethodGet, "balance", "get-balance"), a.keyBalance)
	handle(a, at(http.MethodGet, "requests", "list-pending-requests"), a.pendingRequests)
	handle(a, at(http.MethodPost, "keys", "create-key"), a.createChild)
	handle(a, at(http.MethodGet, "keys", "list-keys"), a.listChildKeys)
	handle(a, at(http.MethodGet, "keys/{id}", "get-key"), a.getChild)
	handle(a, at(http.MethodDelete, "keys/{id}", "revoke-key"), a.revokeChild)
}

// items is a list that has no pages.
type items[T any] struct {
	Items []T `json:"items"`
}

func (a *api) keyBalance(ctx context.Context, _ *nothing) (*answer[items[client.Allowance]], error) {
	key := whoAsks(ctx).key
	index, lists, err := a.allowances(ctx, func(v *fsm.View) [][]held { return [][]held{heldByKey(v, key)} })
	if err != nil {
		return nil, err
	}
	return &answer[items[client.Allowance]]{Index: index, Body: items[client.Allowance]{lists[0]}}, nil
}

type createChildInput struct {
	Body struct {
		Name    string          `json:"name,omitempty"`
		Budgets []client.Budget `json:"budgets,omitempty"`
		TTL     int64           `json:"ttl_ms,omitempty"`
	}
}

func (a *api) createChild(ctx context.Context, in *createChildInput) (*answer[client.ChildKey], error) {
	who := whoAsks(ctx)
	var trusted *access.TrustedParent
	if t := who.trusted; t != nil {
		if len(t.Subjects) > 0 {
			return nil, forbidden("this token sets subjects, whose budgets a child key would escape; make calls with the token itself")
		}
		trusted = &access.TrustedParent{Account: t.Account, Key: t.Key, Until: t.ExpiresAt.UnixMilli()}
		if a.machine.Version() >= fsm.Version6 {
			trusted.Token = t.fingerprint
		}
	}
	if err := a.children.take(who.key, time.Now()); err != nil {
		return nil, err
	}
	who.MarkJudged() // the command judges the key
	secret, digest := newSecret()
	id := access.IDPrefix + ulid.Make().String()
	if err := a.propose(ctx, access.Body(access.MakeChild{
		Parent: who.digest, ID: id, Name: cmp.Or(in.Body.Name, "child key"), Digest: digest, Hint: access.Hint(secret),
		TTLMS: in.Body.TTL, Budgets: domainBudgets(in.Body.Budgets), Seed: newSeed(), Trusted: trusted,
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

func (a *api) listChildKeys(ctx context.Context, _ *nothing) (*answer[items[client.ChildKey]], error) {
	out := answer[items[client.ChildKey]]{Body: items[client.ChildKey]{[]client.ChildKey{}}}
	a.machine.View(func(v *fsm.View) {
		out.Index = v.Index()
		who := whoAsks(ctx)
		for _, k := range access.Of(v).Children(who.key, now()) {
			if who.manages(v, k) {
				out.Body.Items = append(out.Body.Items, wireChild(v, k))
			}
		}
	})
	return &out, nil
}

type childInput struct {
	ID string `path:"id"`
}

func (a *api) getChild(ctx context.Context, in *childInput) (*answer[client.ChildKey], error) {
	out, child, err := a.readChild(new(whoAsks(ctx)), in.ID)
	if err != nil {
		return nil, err
	}
	_, lists, err := a.allowances(ctx, func(v *fsm.View) [][]held { return [][]held{heldOfKey(v, child, client.OfKey)} })
	if err != nil {
		return nil, err
	}
	out.Body.Balance = lists[0]
	return out, nil
}

func (a *api) revokeChild(ctx context.Context, in *childInput) (*done, error) {
	who := whoAsks(ctx)
	_, child, err := a.readChild(&who, in.ID)
	if err != nil {
		return nil, err
	}
	if child.RevokedAt != 0 { // a repetition takes an entry of the log, too, because it waits for every node
		if err := a.children.take(who.key, time.Now()); err != nil {
			return nil, err
		}
	}
	if child.Login != "" {
		return nil, forbidden("this key is a login's; its member can end the login")
	}
	who.MarkJudged()
	return a.revokeKey(ctx, &keyInput{Account: who.key.Account, ID: in.ID})
}

// readChild returns a key that a holder manages.
func (a *api) readChild(who *identity, id string) (out *answer[client.ChildKey], child *access.Key, err error) {
	a.machine.View(func(v *fsm.View) {
		if child = access.Of(v).Key(who.key.Account, id); child == nil || !who.manages(v, child) {
			err = notFound("this key has no child key with that id; GET %skeys lists them", client.HolderPrefix)
			return
		}
		out = &answer[client.ChildKey]{Index: v.Index(), Body: wireChild(v, child)}
	})
	return out, child, err
}

func wireChild(v *fsm.View, k *access.Key) client.ChildKey {
	x := client.ChildKey{
		ID: k.ID, Name: k.Name, Parent: k.Parent, Hint: k.Hint, Status: string(access.Of(v).Standing(k, now())),
		ExpiresAt: momentOrNull(k.ExpiresAt), CreatedAt: momentOrNull(k.CreatedAt),
	}
	for _, b := range v.Assignments(k.Account, k.ID) {
		x.Budgets = append(x.Budgets, wireBudget(b))
	}
	return x
}
