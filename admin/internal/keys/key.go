package keys

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) keyRoutes() {
	const path, one = "/v1/accounts/{account}/keys", "/v1/accounts/{account}/keys/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "create-key", Tag: "keys",
		Summary: "Create an API key, with budgets of its own in the same write; its secret is returned only once", Reach: api.OfAccount, Needs: "key:write", At: "body.entity", Own: people.KeyOwn}, h.createKey)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-keys", Tag: "keys",
		Summary: "List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active", Reach: api.OfAccount, Needs: "key:read", At: "query.entity", Parts: true, Own: people.KeyOwn, Owner: true}, h.listKeys)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one, ID: "get-key", Tag: "keys",
		Summary: "Get an API key, without its secret", Reach: api.OfAccount, Needs: "key:read", At: "path.id", Own: people.KeyOwn, Owner: true}, h.getKey)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one, ID: "put-key", Tag: "keys",
		Summary: "Change a key's name, expiry, policies and budgets; omitted fields are unchanged", Reach: api.OfAccount, Needs: "key:write", At: "path.id"}, h.putKey)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: one, ID: "revoke-key", Tag: "keys",
		Summary: "Revoke a key permanently, on every node when the call returns; it stays listed and its spend stays", Reach: api.OfAccount, Needs: "key:write", At: "path.id", Own: people.KeyOwn, Owner: true}, h.RevokeKey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/rotate", ID: "rotate-key", Tag: "keys",
		Summary: "Rotate a key's secret; previous secrets stay valid for the overlap, and never longer than the key", Reach: api.OfAccount, Needs: "key:write", At: "path.id", Own: people.KeyOwn,
		Or: leadsKeys}, h.rotateKey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/disable", ID: "disable-key", Tag: "keys",
		Summary: "Disable a key until it is enabled again; a team's lead may, too", Reach: api.OfAccount, Needs: "key:write", Or: leadsKeys, At: "path.id"}, h.disableKey(true))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/enable", ID: "enable-key", Tag: "keys",
		Summary: "Enable a disabled key; a team's lead may if a lead has disabled it", Reach: api.OfAccount, Needs: "key:write", Or: leadsKeys, At: "path.id"}, h.disableKey(false))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/hand-over", ID: "hand-over-key", Tag: "keys",
		Summary: "Make a member's own key a shared key of its entity, which works whatever becomes of the member", Reach: api.OfAccount, Needs: "key:write", At: "path.id"}, h.handOverKey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/move", ID: "move-key", Tag: "keys",
		Summary: "Charge a shared key to another entity from now on; it keeps its secret, budgets and policies", Reach: api.OfAccount, Needs: "key:write", At: "path.id"}, h.moveKey)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/choices/key-life", ID: "get-key-life-choices", Tag: "keys",
		Summary: "Get the longest life that policies allow a new key",
		Reach:   api.OfAccount, Needs: "key:read", At: "query.entity", Or: []people.Permission{people.KeyOwn}}, h.keyLifeChoices)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/search", ID: "search-keys", Tag: "keys", Reads: true,
		Summary: "Find keys by a secret or a hint, which the body keeps out of URLs and logs", Reach: api.OfAccount, Needs: "key:read", At: api.Anywhere, Own: people.KeyOwn, Owner: true}, h.searchKeys)
}

// leadsKeys are the permissions that make somebody a lead, who may pause keys without the right to write them.
var leadsKeys = []people.Permission{people.Read("key"), people.Write("member"), people.RequestApprove}

type createKeyInput struct {
	Account string `path:"account"`
	Body    client.Key
}

func (h *Handlers) createKey(ctx context.Context, in *createKeyInput) (*api.Response[client.Key], error) {
	x := &in.Body
	switch {
	case x.Name == "":
		return nil, api.InvalidField("name", "The key needs a name. Enter one that says what the key is for.")
	case x.Entity == "":
		return nil, api.InvalidField("entity", "Choose the team, project or customer that the key is for.")
	case stops(x.Status):
		return nil, api.InvalidField("status", "A new key is active, so its status cannot be %q. Leave the status out.", x.Status)
	}
	secret, digest := api.NewKeySecret()
	make := access.MakeKey{Seed: api.NewKeySeed(), Budgets: h.keyBudgets(ctx, in.Account, "", x.Entity, x.Budgets), Key: access.Key{
		ID: access.IDPrefix + ulid.Make().String(), Account: in.Account, Name: x.Name, Entity: x.Entity, By: api.Caller(ctx).Actor().ID,
		Hint: access.Hint(secret), Secrets: []access.Secret{{Digest: digest}}, LeadsRotate: isOn(x.LeadsMayRotate),
	}}
	make.Key.OfView = api.Caller(ctx).IsView()
	var err error
	if make.Key.Member, err = h.ownerOfNew(ctx, in.Account, x); err != nil {
		return nil, err
	}
	if err := h.allowBudgetsOfNew(ctx, in.Account, x.Entity, make.Budgets); err != nil {
		return nil, err
	}
	if len(x.Policies) > 0 {
		if err := h.Allow(ctx, in.Account, "policy:write", x.Entity); err != nil {
			return nil, err
		}
		make.Author = h.author(ctx, in.Account)
	}
	if make.Borrowed, err = h.borrowed(ctx, in.Account, x.Policies...); err != nil {
		return nil, err
	}
	if make.Policies = x.Policies; x.ExpiresAt != nil {
		make.Key.ExpiresAt = api.ExpiryOf(*x.ExpiresAt)
	}
	if err := h.Propose(ctx, access.Body(make)); err != nil {
		return nil, err
	}
	out, err := h.readKey(ctx, in.Account, make.Key.ID)
	if err == nil {
		out.Body.Secret = secret
	}
	return out, err
}

// stops reports whether a body's status asks to stop a key, which only the key's own routes do.
func stops(status string) bool {
	return status == string(access.Disabled) || status == string(access.Revoked)
}

type listKeysInput struct {
	Account string `path:"account"`
	Entity  string `query:"entity" doc:"only keys of this entity"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listKeys(ctx context.Context, in *listKeysInput) (*api.Response[client.List[client.Key]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	who := api.Caller(ctx)
	part := h.PartSeen(ctx, in.Account, "key:read")
	if member := who.Actor().ID; part != nil && who.Is(member) {
		h.Machine().View(func(v *fsm.View) { part = append(part, access.Of(v).OwnedIDs(in.Account, member)...) })
	}
	keys, next, err := api.ListPart(ctx, h.API, in.Account, "key:read", in.After, in.Limit, func(_ *fsm.View, k *access.Key, may func(string) bool) bool { return who.Is(k.Member) || may(k.ID) },
		func(after string, limit int) ([]access.Key, string, error) {
			return access.ListIn(h.Machine(), in.Account, part, in.Entity, after, limit, api.Now())
		})
	if err != nil {
		return nil, err
	}
	page := api.ListOf(keys, next, func(k *access.Key) client.Key { return h.wireKey(ctx, k) })
	return &api.Response[client.List[client.Key]]{Index: index, Body: page}, h.addCallHistory(ctx, in.Account, page.Items)
}

func (h *Handlers) getKey(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Key], error) {
	return h.readKey(ctx, in.Account, in.ID)
}

type putKeyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	RawBody []byte
	Body    client.Key
}

// keyBudgets converts the budgets of a key, whose id is empty if it is new.
func (h *Handlers) keyBudgets(ctx context.Context, account, id, entity string, given []client.Budget) []schema.Assignment {
	all := budgets.DomainBudgets(given)
	h.Machine().View(func(v *fsm.View) {
		stored := [][]*schema.Assignment{v.OwnBudgetsOf(account, schema.Spender{Entity: id}), v.DefaultBudgetsFor(account, entity, schema.TypeKey, "")}
		fsm.DropZones(all, stored...)
		budgets.Align(v, account, all, given, stored...)
		inForce := slices.Concat(stored[0], v.DefaultBudgetsOfNewKey(account, entity))
		for i := range all {
			budgets.FollowBillingPeriod(ctx, v, schema.EntityID{Account: account, ID: entity}, &all[i], given[i].Cadence, inForce)
		}
	})
	return all
}

func (h *Handlers) putKey(ctx context.Context, in *putKeyInput) (*api.Response[client.Key], error) {
	now, err := h.readKey(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	x := &in.Body
	if err := api.KeepOmitted(ctx, x, now.Body); err != nil {
		return nil, err
	}
	if x.Entity != "" && x.Entity != now.Body.Entity {
		return nil, api.Conflict("The key belongs to %s, and editing the key cannot change that. To charge its calls to %s, move the key.", message.Entity(now.Body.Entity), message.Entity(x.Entity))
	}
	isEnabled := now.Body.Status == string(access.Active) || now.Body.Status == string(access.Archived)
	if stops(x.Status) && isEnabled {
		return nil, api.Conflict("You cannot disable or revoke a key by editing its status. Leave the status out, and send a separate request to disable or revoke the key.")
	}
	change := access.ChangeKey{Account: in.Account, ID: in.ID, Budgets: h.keyBudgets(ctx, in.Account, in.ID, now.Body.Entity, x.Budgets), Seed: api.NewKeySeed()}
	if x.Name != "" {
		change.Name = &x.Name
	}
	if x.LeadsMayRotate != nil && *x.LeadsMayRotate != isOn(now.Body.LeadsMayRotate) {
		change.LeadsRotate = x.LeadsMayRotate
	}
	var given map[string]json.RawMessage // null and a missing field differ: a key must not live longer because its name changed
	if err := json.Unmarshal(in.RawBody, &given); err != nil {
		return nil, err
	}
	if _, ok := given["expires_at"]; ok {
		change.ExpiresAt = new(int64)
		if x.ExpiresAt != nil {
			*change.ExpiresAt = api.ExpiryOf(*x.ExpiresAt)
		}
	}
	if _, ok := given["policies"]; ok {
		if err := h.Allow(ctx, in.Account, "policy:write", in.ID); err != nil {
			return nil, err
		}
		if _, err := h.allowRebind(ctx, in.Account, in.ID, x.Policies); err != nil {
			return nil, err
		}
		if change.Borrowed, err = h.borrowed(ctx, in.Account, x.Policies...); err != nil {
			return nil, err
		}
		change.Policies, change.Author = &x.Policies, h.author(ctx, in.Account)
	}
	if len(x.Budgets) > 0 {
		if err := h.Allow(ctx, in.Account, "assignment:write", in.ID); err != nil {
			return nil, err
		}
	}
	return h.writeKey(ctx, in.Account, in.ID, change)
}

func (h *Handlers) disableKey(disabled bool) func(context.Context, *api.ObjectInput) (*api.Response[client.Key], error) {
	return func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Key], error) {
		asLead := h.Allow(ctx, in.Account, people.Write("key"), in.ID) != nil // the route has admitted them by leadsKeys
		return h.writeKey(ctx, in.Account, in.ID, access.ChangeKey{Account: in.Account, ID: in.ID, Disabled: &disabled, AsLead: asLead})
	}
}

type rotateKeyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Rotation
}

func (h *Handlers) rotateKey(ctx context.Context, in *rotateKeyInput) (*api.Response[client.Key], error) {
	var key *access.Key
	h.Machine().View(func(v *fsm.View) { key = access.Of(v).Key(in.Account, in.ID) })
	isOwn := key != nil && api.Caller(ctx).Is(key.Member) && h.Allow(ctx, in.Account, people.KeyOwn, in.ID) == nil
	asLead := !isOwn && h.Allow(ctx, in.Account, people.Write("key"), in.ID) != nil // the route has admitted them by leadsKeys
	secret, digest := api.NewKeySecret()
	out, err := h.writeKey(ctx, in.Account, in.ID, access.RotateKey{
		Account: in.Account, ID: in.ID, Digest: digest, Hint: access.Hint(secret), OverlapMS: in.Body.OverlapMS, AsLead: asLead,
	})
	if err == nil {
		out.Body.Secret = secret
	}
	return out, err
}

// RevokeKey revokes an API key. The caller's right to the key must have been judged.
func (h *Handlers) RevokeKey(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	var key *access.Key
	h.Machine().View(func(v *fsm.View) { key = access.Of(v).Key(in.Account, in.ID) })
	// The member's next token would get a new one, without what admins have set on this.
	if key != nil && key.SignIn {
		if err := h.Allow(ctx, in.Account, people.Write("key"), key.ID); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, access.Body(access.RevokeKey{Account: in.Account, ID: in.ID})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) writeKey(ctx context.Context, account, id string, c access.Command) (*api.Response[client.Key], error) {
	if err := h.Propose(ctx, access.Body(c)); err != nil {
		return nil, err
	}
	return h.readKey(ctx, account, id)
}

func (h *Handlers) readKey(ctx context.Context, account, id string) (*api.Response[client.Key], error) {
	var key *access.Key
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		if key = access.Of(v).Key(account, id); key == nil {
			return api.NoKey(id)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	x, err := h.WireKey(ctx, key)
	return &api.Response[client.Key]{Index: index, Body: x}, err
}

// WireKey converts a key for the wire, with its budgets and its last use.
func (h *Handlers) WireKey(ctx context.Context, k *access.Key) (client.Key, error) {
	keys := []client.Key{h.wireKey(ctx, k)}
	err := h.addCallHistory(ctx, k.Account, keys)
	return keys[0], err
}

func (h *Handlers) wireKey(ctx context.Context, k *access.Key) client.Key {
	x := client.Key{
		ID: k.ID, Name: k.Name, Entity: k.Entity, Member: api.OrNull(k.Member), ExpiresAt: api.MomentOrNull(k.ExpiresAt), Policies: []string{}, Budgets: []client.Budget{},
		Hint: k.Hint, Parent: k.Parent, SignIn: k.SignIn, DisabledByLead: k.ByLead, RotatedAt: api.MomentOrNull(k.RotatedAt),
		CreatedAt: api.MomentOrNull(k.CreatedAt), UpdatedAt: api.MomentOrNull(k.UpdatedAt),
		RotationRenews: k.Renews, OldUsedAt: api.MomentOrNull(k.OldUsedAt), CustomerManaged: k.OfView,
	}
	if k.LeadsRotate {
		x.LeadsMayRotate = new(true)
	}
	if until := k.OldUntil(); until > api.Now() {
		x.OldUntil = api.MomentOrNull(until)
	}
	h.Machine().View(func(v *fsm.View) {
		x.Status, x.Owner = string(access.Of(v).ShownStatus(v, k, api.Now())), api.WireOwner(v, k.Account, k.Member)
		x.Stop = budgets.StopOf(ctx, h.API, v, k.Account, k.ID)
		x.OwnerStatus = ownerStatus(v, k)
		x.OwnerWithoutRole = hasLostRole(v, k)
		x.OutlivesPolicy = access.Of(v).OutlivesPolicy(v, k, api.Now())
		for _, b := range access.Of(v).Bound(k.Account, k.ID) {
			x.Policies = append(x.Policies, b.Policy)
		}
		for _, b := range v.Assignments(k.Account, k.ID) {
			if fsm.ApprovalLeft(v, b) > 0 {
				x.LeadsMayRaise = append(x.LeadsMayRaise, b.ID)
			}
			if b.Policy == "" && len(b.Scope) == 0 && b.Mode == schema.Cap { // all others are shown among the assignments
				x.Budgets = append(x.Budgets, budgets.WireBudget(b))
			}
		}
	})
	return x
}

func isOn(setting *bool) bool { return setting != nil && *setting }
