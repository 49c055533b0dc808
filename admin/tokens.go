package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) tokenRoutes() {
	handle(a, route{method: http.MethodGet, path: "/v1/tokens", id: "list-tokens", tag: "tokens",
		summary: "List access tokens, without their secrets; a token of one account sees that account's", reach: ofAny, needs: "token:read"}, a.listTokens)
	handle(a, route{method: http.MethodPost, path: "/v1/tokens", id: "create-token", tag: "tokens",
		summary: "Create an access token with at most the caller's permissions; its secret is returned only once", reach: ofAny, needs: "token:write"}, a.createToken)
	handle(a, route{method: http.MethodDelete, path: "/v1/tokens/{id}", id: "delete-token", tag: "tokens",
		summary: "Revoke a token on every node", reach: ofAny, needs: "token:write"}, a.deleteToken)
}

type listTokensInput struct {
	Account string `query:"account" doc:"only for this account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listTokens(ctx context.Context, in *listTokensInput) (*answer[client.List[client.Token]], error) {
	account, err := a.within(ctx, in.Account, "token:read")
	if err != nil {
		return nil, err
	}
	index := a.applied()
	items, next, err := a.machine.ListTokens(account, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &answer[client.List[client.Token]]{Index: index, Body: listOf(items, next, wireToken)}, nil
}

type createTokenInput struct{ Body client.Token }

func (a *api) createToken(ctx context.Context, in *createTokenInput) (*answer[client.Token], error) {
	x := &in.Body
	token := fsm.Token{ID: "tok_" + ulid.Make().String(), Name: x.Name, Role: fsm.Role(x.Role), Account: orEmpty(x.Account)}
	switch {
	case x.Account != nil && *x.Account == "":
		return nil, invalidField("account", "must be an account's id, or null for all accounts")
	case x.ExpiresAt != nil && !x.ExpiresAt.After(time.Now()):
		return nil, invalidField("expires_at", "is in the past")
	}
	if err := a.mayHandOut(ctx, &token); err != nil {
		return nil, err
	}
	if x.ExpiresAt != nil {
		token.ExpiresAt = x.ExpiresAt.UnixMilli()
	}
	if token.Account != "" {
		_, err := a.view(func(v *fsm.View) error {
			if v.Account(token.Account) == nil {
				return invalidField("account", "there is no account %q", token.Account)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	secret, digest := NewToken()
	token.Digest = digest
	if who := whoAsks(ctx); who.token != nil {
		token.Member = who.token.Member
	} else if who.person != nil {
		token.Member = who.in(token.Account).ID
	}
	if err := a.propose(actingIn(ctx, token.Account), fsm.PutToken{Token: token}); err != nil {
		return nil, err
	}
	var out answer[client.Token]
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		stored := v.TokenByDigest(digest)
		if stored == nil {
			return goneAgain("token", token.ID)
		}
		out.Body = wireToken(stored)
		return nil
	})
	out.Body.Token = secret
	return &out, err
}

// mayHandOut refuses to make or revoke a token that may do more than the caller.
func (a *api) mayHandOut(ctx context.Context, t *fsm.Token) error {
	who := whoAsks(ctx)
	if who.token != nil && power(t.Role) > power(who.token.Role) {
		return forbidden("role %s may not grant or revoke role %s", who.token.Role, t.Role)
	}
	rights := who.in(t.Account)
	switch {
	case t.Account != "" && rights == nil:
		return notFound("there is no account %q", t.Account) // the same answer whether it exists or not
	case who.token != nil && t.Account == "" && who.bound() != "":
		return forbidden("a token of account %q handles tokens of that account only", who.bound())
	case who.token != nil:
		return nil
	case t.Account == "":
		return invalidField("account", "is required: you can create access tokens only for your own accounts")
	}
	if err := a.allow(ctx, t.Account, "token:write", t.Account); err != nil || t.Role == fsm.RoleService {
		return err
	}
	ok := false
	a.machine.View(func(v *fsm.View) { ok = people.Of(v).MayHandOut(v, rights, t.Role) })
	if !ok {
		return forbidden("a token with role %s may do more in the account than you may give", t.Role)
	}
	return nil
}

type tokenInput struct {
	ID string `path:"id"`
}

func (a *api) deleteToken(ctx context.Context, in *tokenInput) (*done, error) {
	token, err := a.tokenSeen(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	if err := a.mayHandOut(ctx, token); err != nil {
		return nil, err
	}
	if err := a.propose(actingIn(ctx, token.Account), fsm.DeleteToken{ID: token.ID}); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

// tokenSeen returns a token by id among those of the accounts that the caller reaches.
func (a *api) tokenSeen(ctx context.Context, id string) (*fsm.Token, error) {
	who := whoAsks(ctx)
	if who.token != nil {
		return a.findToken(who.bound(), id)
	}
	for _, account := range who.accounts() {
		if t, err := a.findToken(account, id); err == nil {
			return t, nil
		}
	}
	return nil, notFound("no token %q", id)
}

// findToken returns a token by id among those of an account (empty: all).
func (a *api) findToken(account, id string) (*fsm.Token, error) {
	for after := ""; ; {
		items, next, err := a.machine.ListTokens(account, after, pageMax)
		if err != nil {
			return nil, err
		}
		for i := range items {
			if items[i].ID == id {
				return &items[i], nil
			}
		}
		if next == "" {
			return nil, notFound("no token %q", id)
		}
		after = next
	}
}

func wireToken(x *fsm.Token) client.Token {
	return client.Token{
		ID: x.ID, Name: x.Name, Role: string(x.Role), Account: orNull(x.Account),
		ExpiresAt: momentOrNull(x.ExpiresAt), CreatedAt: momentOrNull(x.CreatedAt),
	}
}
