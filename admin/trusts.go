package admin

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
)

func (a *api) trustRoutes() {
	const path = "/v1/accounts/{account}/trusts"
	handle(a, route{method: http.MethodGet, path: path, id: "list-trusts", tag: "keys",
		summary: "List the issuers whose tokens an account accepts in place of API keys", reach: ofAccount, needs: "token:read"}, a.listTrusts)
	handle(a, route{method: http.MethodGet, path: path + "/{id}", id: "get-trust", tag: "keys",
		summary: "Get a trust", reach: ofAccount, needs: "token:read"},
		func(_ context.Context, in *keyInput) (*answer[client.Trust], error) {
			return a.readTrust(in.Account, in.ID)
		})
	handle(a, route{method: http.MethodPut, path: path + "/{id}", id: "put-trust", tag: "keys",
		summary: "Create or replace a trust; it also needs key:write for its key, or an owner's permissions for member_claim", reach: ofAccount, needs: "token:write"}, a.putTrust)
	handle(a, route{method: http.MethodDelete, path: path + "/{id}", id: "delete-trust", tag: "keys",
		summary: "Delete a trust; every node refuses its tokens when the call returns", reach: ofAccount, needs: "token:write"}, a.deleteTrust)
}

func (a *api) listTrusts(_ context.Context, in *accountInput) (out *answer[client.List[client.Trust]], err error) {
	out = &answer[client.List[client.Trust]]{Body: client.List[client.Trust]{Items: []client.Trust{}}}
	out.Index, err = a.view(func(v *fsm.View) error {
		for _, x := range trust.Of(v).Trusts(in.Account) {
			out.Body.Items = append(out.Body.Items, wireTrust(v, x))
		}
		return mustHaveAccount(v, in.Account)
	})
	return out, err
}

func (a *api) readTrust(account, id string) (out *answer[client.Trust], err error) {
	out = new(answer[client.Trust])
	out.Index, err = a.view(func(v *fsm.View) error {
		if err := mustHaveAccount(v, account); err != nil {
			return err
		}
		x := trust.Of(v).Trust(account, id)
		if x == nil {
			return notFound("no trust %q in account %q", id, account)
		}
		out.Body = wireTrust(v, x)
		return nil
	})
	return out, err
}

type putTrustInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Trust
}

func (a *api) putTrust(ctx context.Context, in *putTrustInput) (*answer[client.Trust], error) {
	b := &in.Body
	x := &trust.Trust{
		Account: in.Account, ID: in.ID, Issuer: b.Issuer, Audience: b.Audience, Claims: trust.Pairs(b.Claims),
		Key: b.Key, MemberClaim: b.MemberClaim, Entity: b.Entity, Subjects: trust.Pairs(b.Subjects),
	}
	if err := a.allowTrust(ctx, x); err != nil {
		return nil, err
	}
	var f fsm.Faults
	if x.CheckForm(&f); f.Err() != nil {
		return nil, f.Err()
	}
	published, err := a.keysOfTrust(ctx, x, b.JWKS)
	if err != nil {
		return nil, err
	}
	// The command checks this, too, but only once the cluster has been upgraded.
	if a.machine.View(func(v *fsm.View) { x.CheckOwner(&f, trust.Of(v).Trust(x.Account, x.ID)) }); f.Err() != nil {
		return nil, f.Err()
	}
	if err := a.propose(ctx, trust.Body(trust.Command{Put: x})); err != nil {
		return nil, err
	}
	if published != nil {
		_ = a.tokens.Publish(ctx, published) // otherwise the first token fetches them
	}
	return a.readTrust(in.Account, in.ID)
}

// allowTrust refuses a caller who could not otherwise spend as a trust's tokens will.
func (a *api) allowTrust(ctx context.Context, x *trust.Trust) (err error) {
	if x.MemberClaim == "" {
		return a.allow(ctx, x.Account, "key:write", x.Key)
	}
	if a.allowOwner(ctx, x.Account) != nil {
		return forbidden("with member_claim, the issuer can spend as any member, so this needs an owner's permissions")
	}
	return nil
}

// keysOfTrust gives a trust the keys that were sent, or returns those that its issuer publishes. An issuer
// that is down is no error, so that a configuration can be applied meanwhile.
func (a *api) keysOfTrust(ctx context.Context, x *trust.Trust, sent *client.KeySet) (*trust.PublishedKeys, error) {
	if sent != nil {
		text, _ := json.Marshal(sent) // it was read from JSON
		keys, err := jwt.ParseKeys(text)
		if err != nil {
			return nil, invalidField("jwks", "%v", err)
		}
		x.JWKS = keys.JSON()
		return nil, nil
	}
	if err := jwt.CheckURL(x.Issuer); err != nil {
		return nil, invalidField("issuer", "%v, so its keys cannot be fetched; correct it, or give them in jwks", err)
	}
	if a.tokens == nil {
		return nil, nil
	}
	published, err := a.tokens.Fetch(ctx, x.Account, x.Issuer)
	if trusted.IsProhibited(err) {
		return nil, invalidField("issuer", "is not a public https address; give its keys in jwks, or have the operator add it to --outbound-allow")
	}
	return published, nil
}

func (a *api) deleteTrust(ctx context.Context, in *keyInput) (*done, error) {
	if err := a.propose(ctx, trust.Body(trust.Command{Delete: &trust.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func wireTrust(v *fsm.View, x *trust.Trust) client.Trust {
	out := client.Trust{
		ID: x.ID, Issuer: x.Issuer, Audience: x.Audience, Claims: trust.Map(x.Claims), Key: x.Key, MemberClaim: x.MemberClaim, Entity: x.Entity,
		Subjects: trust.Map(x.Subjects), CreatedAt: momentOrNull(x.CreatedAt), UpdatedAt: momentOrNull(x.UpdatedAt),
	}
	if why := x.Unsafe(); why != "" {
		out.Unsafe = "claims " + why
	}
	set := x.JWKS
	if len(set) > 0 {
		_ = json.Unmarshal(set, &out.JWKS) // KeySet.JSON wrote it
	} else if published := trust.Of(v).Published(x.Account, x.Issuer); published != nil {
		set = published.JWKS
	}
	keys, _ := jwt.ParseKeys(set) // none, if there is no set yet
	out.SigningKeys = keys.IDs()
	return out
}
