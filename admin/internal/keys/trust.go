package keys

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
)

func (h *Handlers) trustRoutes() {
	const path = "/v1/accounts/{account}/trusts"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-trusts", Tag: "keys",
		Summary: "List the issuers whose tokens an account accepts in place of API keys", Reach: api.OfAccount, Needs: "token:read"}, h.listTrusts)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-trust", Tag: "keys",
		Summary: "Get a trust", Reach: api.OfAccount, Needs: "token:read"},
		func(_ context.Context, in *api.ObjectInput) (*api.Response[client.Trust], error) {
			return h.readTrust(in.Account, in.ID)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{id}", ID: "put-trust", Tag: "keys",
		Summary: "Create or replace a trust; it also needs key:write for its key, or an owner's permissions for member_claim", Reach: api.OfAccount, Needs: "token:write"}, h.putTrust)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-trust", Tag: "keys",
		Summary: "Delete a trust; every node refuses its tokens when the call returns", Reach: api.OfAccount, Needs: "token:write"}, h.deleteTrust)
}

func (h *Handlers) listTrusts(_ context.Context, in *api.AccountInput) (out *api.Response[client.List[client.Trust]], err error) {
	out = &api.Response[client.List[client.Trust]]{Body: client.List[client.Trust]{Items: []client.Trust{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		for _, x := range trust.Of(v).Trusts(in.Account) {
			out.Body.Items = append(out.Body.Items, wireTrust(v, x))
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return out, err
}

func (h *Handlers) readTrust(account, id string) (out *api.Response[client.Trust], err error) {
	out = new(api.Response[client.Trust])
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		x := trust.Of(v).Trust(account, id)
		if x == nil {
			return api.NotFound("There is no trusted issuer %q.", id)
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

func (h *Handlers) putTrust(ctx context.Context, in *putTrustInput) (*api.Response[client.Trust], error) {
	b := &in.Body
	x := &trust.Trust{
		Account: in.Account, ID: in.ID, Issuer: b.Issuer, Audience: b.Audience, Claims: trust.Pairs(b.Claims),
		Key: b.Key, MemberClaim: b.MemberClaim, Entity: b.Entity, Subjects: trust.Pairs(b.Subjects),
	}
	if err := h.allowTrust(ctx, x); err != nil {
		return nil, err
	}
	var f schema.Faults
	if x.CheckForm(&f); f.Err() != nil {
		return nil, f.Err()
	}
	published, err := h.keysOfTrust(ctx, x, b.JWKS)
	if err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, trust.Body(trust.Command{Put: x})); err != nil {
		return nil, err
	}
	if published != nil {
		_ = h.Tokens().Publish(ctx, published) // otherwise the first token fetches them
	}
	return h.readTrust(in.Account, in.ID)
}

// allowTrust refuses a caller who could not otherwise spend as a trust's tokens will.
func (h *Handlers) allowTrust(ctx context.Context, x *trust.Trust) (err error) {
	if x.MemberClaim == "" {
		return h.Allow(ctx, x.Account, "key:write", x.Key)
	}
	if h.AllowOwner(ctx, x.Account) != nil {
		return api.Forbidden("Only an owner can set the member claim, which lets this issuer's tokens make calls as any member. Ask an owner to set the claim.")
	}
	return nil
}

// keysOfTrust gives a trust the keys that were sent, or returns those that its issuer publishes. An issuer
// that is down is no error, so that a configuration can be applied meanwhile.
func (h *Handlers) keysOfTrust(ctx context.Context, x *trust.Trust, sent *client.KeySet) (*trust.PublishedKeys, error) {
	if sent != nil {
		text, _ := json.Marshal(sent) // it was read from JSON
		keys, err := jwt.ParseKeys(text)
		if err != nil {
			return nil, api.InvalidField("jwks", "%v", err)
		}
		x.JWKS = keys.JSON()
		return nil, nil
	}
	if jwt.CheckURL(x.Issuer) != nil {
		return nil, api.InvalidField("issuer", "The issuer is not an https URL, so its public keys cannot be fetched. Correct the URL, or paste the keys as a JWKS document.")
	}
	if h.Tokens() == nil {
		return nil, nil
	}
	published, err := h.Tokens().Fetch(ctx, x.Account, x.Issuer)
	if trusted.IsProhibited(err) {
		return nil, api.InvalidField("issuer", "The issuer is not a public https address, so its keys cannot be fetched. Paste the keys as a JWKS document, or ask your operator to add the issuer's address to --outbound-allow.")
	}
	return published, nil
}

func (h *Handlers) deleteTrust(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	if err := h.Propose(ctx, trust.Body(trust.Command{Delete: &trust.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func wireTrust(v *fsm.View, x *trust.Trust) client.Trust {
	out := client.Trust{
		ID: x.ID, Issuer: x.Issuer, Audience: x.Audience, Claims: trust.Map(x.Claims), Key: x.Key, MemberClaim: x.MemberClaim, Entity: x.Entity,
		Subjects: trust.Map(x.Subjects), CreatedAt: api.MomentOrNull(x.CreatedAt), UpdatedAt: api.MomentOrNull(x.UpdatedAt),
	}
	out.Unsafe = x.Unsafe()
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
