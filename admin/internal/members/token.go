package members

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) tokenRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/tokens", ID: "list-tokens", Tag: "tokens",
		Summary: "List access tokens, without their secrets; a token of one account sees that account's", Reach: api.OfAny, Needs: "token:read"}, h.listTokens)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/tokens", ID: "create-token", Tag: "tokens",
		Summary: "Create an access token with at most the caller's permissions; its secret is returned only once", Reach: api.OfAny, Needs: "token:write"}, h.createToken)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: "/v1/tokens/{id}", ID: "delete-token", Tag: "tokens",
		Summary: "Revoke a token on every node", Reach: api.OfAny, Needs: "token:write"}, h.deleteToken)
}

type listTokensInput struct {
	Account string `query:"account" doc:"only for this account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listTokens(ctx context.Context, in *listTokensInput) (*api.Response[client.List[client.Token]], error) {
	account, err := h.AccountFilter(ctx, in.Account, "token:read")
	if err != nil {
		return nil, err
	}
	index := h.Applied()
	items, next, err := h.Machine().ListTokens(account, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.List[client.Token]]{Index: index}
	h.Machine().View(func(v *fsm.View) {
		out.Body = api.ListOf(items, next, func(t *schema.Token) client.Token { return wireToken(v, t) })
	})
	return out, nil
}

type createTokenInput struct{ Body client.Token }

func (h *Handlers) createToken(ctx context.Context, in *createTokenInput) (*api.Response[client.Token], error) {
	x := &in.Body
	token := schema.Token{ID: "tok_" + ulid.Make().String(), Name: x.Name, Role: schema.Role(x.Role), Account: api.OrEmpty(x.Account)}
	switch {
	case x.Account != nil && *x.Account == "":
		return nil, api.InvalidField("account", "The token's account ID is empty. Give an account's ID, or null for all accounts.")
	case x.ExpiresAt != nil && !x.ExpiresAt.After(time.Now()):
		return nil, api.InvalidField("expires_at", "The expiry date is in the past. Choose a later one.")
	}
	if err := h.mayHandOut(ctx, &token); err != nil {
		return nil, err
	}
	if err := checkPermissions(token.Role, x.Permissions); err != nil {
		return nil, err
	}
	token.Permissions = slices.Compact(sorting.Collect(slices.Values(x.Permissions)))
	if x.ExpiresAt != nil {
		token.ExpiresAt = x.ExpiresAt.UnixMilli()
	}
	if token.Account != "" {
		_, err := h.View(func(v *fsm.View) error {
			if v.Account(token.Account) == nil {
				return api.InvalidField("account", "There is no account %q.", token.Account)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	secret, digest := api.NewToken()
	token.Digest = digest
	if who := api.Caller(ctx); who.AccessToken() != nil {
		token.Member = who.AccessToken().Member
	} else if who.Person() != nil {
		token.Member = who.In(token.Account).ID
	}
	if err := h.Propose(api.ActingIn(ctx, token.Account), fsm.PutToken{Token: token}); err != nil {
		return nil, err
	}
	var out api.Response[client.Token]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		stored := v.TokenByDigest(digest)
		if stored == nil {
			return api.GoneAgain("token", token.ID)
		}
		out.Body = wireToken(v, stored)
		return nil
	})
	out.Body.Token = secret
	return &out, err
}

// checkPermissions refuses a list that does not narrow a role.
func checkPermissions(role schema.Role, permissions []string) error {
	ofRole := people.OfTokenRole(role)
	for i, name := range permissions {
		field := schema.ItemField("permissions", i)
		switch p := people.Permission(name); {
		case ofRole == nil:
			return api.InvalidField("permissions", "A %s token has one job, and no permissions to choose from. Leave the permissions out.", role)
		case !p.Valid():
			return api.InvalidField(field, "There is no permission %q. Write a resource and an action, such as key:write or ledger:read.", api.Shown(name))
		case !slices.Contains(ofRole, p):
			return api.InvalidField(field, "The role %s does not have the permission %s. Leave the permission out, or choose another role.", role, name)
		}
	}
	return nil
}

// mayHandOut refuses to make or revoke a token that may do more than the caller.
func (h *Handlers) mayHandOut(ctx context.Context, t *schema.Token) error {
	who := api.Caller(ctx)
	if own := who.AccessToken(); own != nil && api.TokenPower(t.Role) > api.TokenPower(own.Role) {
		return api.Forbidden("Your access token has the role %s, so it cannot create or revoke tokens with the higher role %s. Use a token that has at least that role.", own.Role, t.Role)
	}
	rights := who.In(t.Account)
	switch {
	case t.Account != "" && rights == nil:
		return who.NoAccess(t.Account)
	case who.Token() != nil && t.Account == "" && who.Bound() != "":
		return api.Forbidden("Your access token is limited to %s, so it can manage only that account's tokens. Use an access token that covers all accounts.", message.Account(who.Bound()))
	case who.Token() != nil:
		return nil
	case t.Account == "":
		return api.InvalidField("account", "Choose an account for the access token. You can create tokens only for your own accounts.")
	}
	if err := h.Allow(ctx, t.Account, "token:write", t.Account); err != nil || t.Role == schema.RoleService {
		return err
	}
	ok := false
	h.Machine().View(func(v *fsm.View) { ok = people.Of(v).MayHandOut(v, rights, t.Role) })
	if !ok {
		return api.Forbidden("You cannot create or revoke an access token with the role %s, because that role includes permissions that you are not allowed to grant. Ask an owner to do it.", t.Role)
	}
	return nil
}

type tokenInput struct {
	ID string `path:"id"`
}

func (h *Handlers) deleteToken(ctx context.Context, in *tokenInput) (*api.Done, error) {
	token, err := h.tokenSeen(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	if err := h.mayHandOut(ctx, token); err != nil {
		return nil, err
	}
	if err := h.Propose(api.ActingIn(ctx, token.Account), fsm.DeleteToken{ID: token.ID}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// tokenSeen returns a token by id among those of the accounts that the caller reaches.
func (h *Handlers) tokenSeen(ctx context.Context, id string) (*schema.Token, error) {
	who := api.Caller(ctx)
	if who.AccessToken() != nil {
		return h.findToken(who.Bound(), id)
	}
	for _, account := range who.Accounts() {
		if t, err := h.findToken(account, id); err == nil {
			return t, nil
		}
	}
	return nil, api.NotFound("There is no access token %q.", id)
}

// findToken returns a token by id among those of an account (empty: all).
func (h *Handlers) findToken(account, id string) (*schema.Token, error) {
	for after := ""; ; {
		items, next, err := h.Machine().ListTokens(account, after, api.PageMax)
		if err != nil {
			return nil, err
		}
		for i := range items {
			if items[i].ID == id {
				return &items[i], nil
			}
		}
		if next == "" {
			return nil, api.NotFound("There is no access token %q.", id)
		}
		after = next
	}
}

func wireToken(v *fsm.View, x *schema.Token) client.Token {
	return client.Token{
		ID: x.ID, Name: x.Name, Role: string(x.Role), Account: api.OrNull(x.Account),
		ExpiresAt: api.MomentOrNull(x.ExpiresAt), CreatedAt: api.MomentOrNull(x.CreatedAt),
		CreatedBy: api.WireOwner(v, x.Account, x.Member), Permissions: x.Permissions,
	}
}
