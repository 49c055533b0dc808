package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/segment"
)

func (a *api) keyRoutes() {
	const path, one = "/v1/accounts/{account}/keys", "/v1/accounts/{account}/keys/{id}"
	handle(a, route{method: http.MethodPost, path: path, id: "create-key", tag: "keys",
		summary: "Create an API key, with budgets of its own in the same write; its secret is returned only once", reach: ofAccount, needs: "key:write", at: "body.entity", own: people.KeyOwn}, a.createKey)
	handle(a, route{method: http.MethodGet, path: path, id: "list-keys", tag: "keys",
		summary: "List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active", reach: ofAccount, needs: "key:read", at: "query.entity", parts: true, own: people.KeyOwn}, a.listKeys)
	handle(a, route{method: http.MethodGet, path: one, id: "get-key", tag: "keys",
		summary: "Get an API key, without its secret", reach: ofAccount, needs: "key:read", at: "path.id", own: people.KeyOwn}, a.getKey)
	handle(a, route{method: http.MethodPut, path: one, id: "put-key", tag: "keys",
		summary: "Change a key's name, expiry, policies and budgets; omitted fields are unchanged", reach: ofAccount, needs: "key:write", at: "path.id"}, a.putKey)
	handle(a, route{method: http.MethodDelete, path: one, id: "revoke-key", tag: "keys",
		summary: "Revoke a key permanently, on every node when the call returns; it stays listed and its spend stays", reach: ofAccount, needs: "key:write", at: "path.id", own: people.KeyOwn}, a.revokeKey)
	handle(a, route{method: http.MethodPost, path: one + "/rotate", id: "rotate-key", tag: "keys",
		summary: "Rotate a key's secret; previous secrets stay valid for the overlap, and never longer than the key", reach: ofAccount, needs: "key:write", at: "path.id", own: people.KeyOwn}, a.rotateKey)
	handle(a, route{method: http.MethodPost, path: one + "/disable", id: "disable-key", tag: "keys",
		summary: "Disable a key until it is enabled again", reach: ofAccount, needs: "key:write", at: "path.id"}, a.disableKey(true))
	handle(a, route{method: http.MethodPost, path: one + "/enable", id: "enable-key", tag: "keys",
		summary: "Enable a disabled key", reach: ofAccount, needs: "key:write", at: "path.id"}, a.disableKey(false))
	handle(a, route{method: http.MethodPost, path: one + "/hand-over", id: "hand-over-key", tag: "keys",
		summary: "Make a member's own key a shared key of its entity, which works whatever becomes of the member", reach: ofAccount, needs: "key:write", at: "path.id"}, a.handOverKey)
}

type createKeyInput struct {
	Account string `path:"account"`
	Body    client.Key
}

func (a *api) createKey(ctx context.Context, in *createKeyInput) (*answer[client.Key], error) {
	x := &in.Body
	switch {
	case x.Name == "":
		return nil, invalidField("name", "is required: say what the key is for")
	case x.Entity == "":
		return nil, invalidField("entity", "is required: the id of the entity that the key is for")
	}
	secret, digest := newSecret()
	make := access.MakeKey{Seed: newSeed(), Budgets: domainBudgets(x.Budgets), Key: access.Key{
		ID: access.IDPrefix + ulid.Make().String(), Account: in.Account, Name: x.Name, Entity: x.Entity, By: whoAsks(ctx).actor.ID,
		Hint: access.Hint(secret), Secrets: []access.Secret{{Digest: digest}},
	}}
	var err error
	if make.Key.Member, err = a.ownerOfNew(ctx, in.Account, x); err != nil {
		return nil, err
	}
	if err := a.allowBudgetsOfNew(ctx, in.Account, x.Entity, make.Budgets); err != nil {
		return nil, err
	}
	if len(x.Policies) > 0 {
		if err := a.allow(ctx, in.Account, "policy:write", x.Entity); err != nil {
			return nil, err
		}
	}
	if make.Borrowed, err = a.borrowed(ctx, in.Account, x.Policies...); err != nil {
		return nil, err
	}
	if make.Policies = x.Policies; x.ExpiresAt != nil {
		make.Key.ExpiresAt = expiryOf(*x.ExpiresAt)
	}
	if err := a.propose(ctx, access.Body(make)); err != nil {
		return nil, err
	}
	out, err := a.readKey(in.Account, make.Key.ID)
	if err == nil {
		out.Body.Secret = secret
	}
	return out, err
}

type listKeysInput struct {
	Account string `path:"account"`
	Entity  string `query:"entity" doc:"only keys of this entity"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listKeys(ctx context.Context, in *listKeysInput) (*answer[client.List[client.Key]], error) {
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	who := whoAsks(ctx)
	keys, next, err := listPart(ctx, a, in.Account, "key:read", in.After, in.Limit, func(_ *fsm.View, k *access.Key, may func(string) bool) bool { return who.is(k.Member) || may(k.ID) },
		func(after string, limit int) ([]access.Key, string, error) {
			return access.List(a.machine, in.Account, in.Entity, after, limit, now())
		})
	if err != nil {
		return nil, err
	}
	var failed error
	page := listOf(keys, next, func(k *access.Key) client.Key {
		x, err := a.wireKey(k)
		if failed == nil {
			failed = err
		}
		return x
	})
	return &answer[client.List[client.Key]]{Index: index, Body: page}, failed
}

func (a *api) getKey(_ context.Context, in *keyInput) (*answer[client.Key], error) {
	return a.readKey(in.Account, in.ID)
}

type putKeyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	RawBody []byte
	Body    client.Key
}

func (a *api) putKey(ctx context.Context, in *putKeyInput) (*answer[client.Key], error) {
	now, err := a.readKey(in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	x := &in.Body
	if x.Entity != "" && x.Entity != now.Body.Entity {
		return nil, conflict("the key is for %q, which cannot change; create another key for %q", now.Body.Entity, x.Entity)
	}
	change := access.ChangeKey{Account: in.Account, ID: in.ID, Budgets: domainBudgets(x.Budgets), Seed: newSeed()}
	if x.Name != "" {
		change.Name = &x.Name
	}
	var given map[string]json.RawMessage // null and a missing field differ: a key must not live longer because its name changed
	if err := json.Unmarshal(in.RawBody, &given); err != nil {
		return nil, err
	}
	if _, ok := given["expires_at"]; ok {
		change.ExpiresAt = new(int64)
		if x.ExpiresAt != nil {
			*change.ExpiresAt = expiryOf(*x.ExpiresAt)
		}
	}
	if _, ok := given["policies"]; ok {
		if err := a.allow(ctx, in.Account, "policy:write", in.ID); err != nil {
			return nil, err
		}
		if change.Borrowed, err = a.borrowed(ctx, in.Account, x.Policies...); err != nil {
			return nil, err
		}
		change.Policies = &x.Policies
	}
	if len(x.Budgets) > 0 {
		if err := a.allow(ctx, in.Account, "assignment:write", in.ID); err != nil {
			return nil, err
		}
	}
	return a.writeKey(ctx, in.Account, in.ID, change)
}

func (a *api) disableKey(disabled bool) func(context.Context, *keyInput) (*answer[client.Key], error) {
	return func(ctx context.Context, in *keyInput) (*answer[client.Key], error) {
		return a.writeKey(ctx, in.Account, in.ID, access.ChangeKey{Account: in.Account, ID: in.ID, Disabled: &disabled})
	}
}

type rotateKeyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Rotation
}

func (a *api) rotateKey(ctx context.Context, in *rotateKeyInput) (*answer[client.Key], error) {
	secret, digest := newSecret()
	out, err := a.writeKey(ctx, in.Account, in.ID, access.RotateKey{
		Account: in.Account, ID: in.ID, Digest: digest, Hint: access.Hint(secret), OverlapMS: in.Body.OverlapMS,
	})
	if err == nil {
		out.Body.Secret = secret
	}
	return out, err
}

func (a *api) revokeKey(ctx context.Context, in *keyInput) (*done, error) {
	var key *access.Key
	a.machine.View(func(v *fsm.View) { key = access.Of(v).Key(in.Account, in.ID) })
	// The member's next token would get a new one, without what admins have set on this.
	if key != nil && key.SignIn {
		if err := a.allow(ctx, in.Account, people.Write("key"), key.ID); err != nil {
			return nil, err
		}
	}
	if err := a.propose(ctx, access.Body(access.RevokeKey{Account: in.Account, ID: in.ID})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func (a *api) writeKey(ctx context.Context, account, id string, c access.Command) (*answer[client.Key], error) {
	if err := a.propose(ctx, access.Body(c)); err != nil {
		return nil, err
	}
	return a.readKey(account, id)
}

func (a *api) readKey(account, id string) (*answer[client.Key], error) {
	var key *access.Key
	index, err := a.view(func(v *fsm.View) error {
		if err := mustHaveAccount(v, account); err != nil {
			return err
		}
		if key = access.Of(v).Key(account, id); key == nil {
			return notFound("no key %q in account %q", id, account)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	x, err := a.wireKey(key)
	return &answer[client.Key]{Index: index, Body: x}, err
}

// wireKey converts a key for the wire, with its budgets. The ledger knows when it was last used.
func (a *api) wireKey(k *access.Key) (client.Key, error) {
	x := client.Key{
		ID: k.ID, Name: k.Name, Entity: k.Entity, Member: orNull(k.Member), ExpiresAt: momentOrNull(k.ExpiresAt), Policies: []string{}, Budgets: []client.Budget{},
		Hint: k.Hint, Parent: k.Parent, SignIn: k.SignIn, RotatedAt: momentOrNull(k.RotatedAt),
		CreatedAt: momentOrNull(k.CreatedAt), UpdatedAt: momentOrNull(k.UpdatedAt),
	}
	if until := k.OldUntil(); until > now() {
		x.OldUntil = momentOrNull(until)
	}
	a.machine.View(func(v *fsm.View) {
		x.Status, x.Owner = string(access.Of(v).Standing(k, now())), wireOwner(v, k.Account, k.Member)
		x.Misplaced, x.OwnerStatus = misplaced(v, k), ownerStatus(v, k)
		for _, b := range access.Of(v).Bound(k.Account, k.ID) {
			x.Policies = append(x.Policies, b.Policy)
		}
		for _, b := range v.Assignments(k.Account, k.ID) {
			if b.Policy == "" && len(b.Scope) == 0 && b.Mode == fsm.Cap { // all others are shown among the assignments
				x.Budgets = append(x.Budgets, wireBudget(b))
			}
		}
	})
	lines := fsm.LedgerFilter{Entity: k.ID}
	if k.Parent != "" { // which is in no line's chain
		lines = fsm.LedgerFilter{Key: k.ID}
	}
	lines.SkipWrittenOff = true
	last, next, err := a.machine.ListLedger(k.Account, lines, 0, 1)
	for reads := 1; err == nil && len(last) == 0 && next != 0 && reads < maxLedgerReads; reads++ {
		last, next, err = a.machine.ListLedger(k.Account, lines, next, 1)
	}
	if _, sealed := errors.AsType[*segment.UnavailableError](err); sealed {
		return x, nil // a key can be managed while the archive is down
	}
	if len(last) > 0 {
		x.LastUsedAt = momentOrNull(last[0].Event.At)
	}
	return x, err
}
