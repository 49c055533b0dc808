package portal

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) embedRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/embeds", ID: "create-embed", Tag: "accounts",
		Summary: "Create a short-lived token with which your own page shows one entity's budgets to that customer's admins", Reach: api.OfAccount, Needs: api.AnyMember, At: api.InHandler}, h.createEmbed)
}

// embedTTL is how long a token lasts if its maker does not say.
const embedTTL = 15 * time.Minute

const withoutCustomer = "%s belongs to no customer, so the embedded view ignores the limits above it, and the view's alerts name no customer. " +
	"Create the view for a customer, or for a team or project within a customer."

type createEmbedInput struct {
	Account string `path:"account"`
	Body    client.Embed
}

func (h *Handlers) createEmbed(ctx context.Context, in *createEmbedInput) (*api.Response[client.Embed], error) {
	x := &in.Body
	if x.Entity == "" {
		return nil, api.InvalidField("entity", "The field \"entity\" is missing. Set it to the ID of the customer or team that the embedded view should show.")
	}
	who := api.Caller(ctx)
	rights := who.In(in.Account)
	if rights == nil {
		return nil, who.NoAccess(in.Account)
	}
	if rights.Within != "" {
		return nil, api.Forbidden("An embedded view's token cannot create tokens. Use your backend's access token instead.")
	}
	secret, digest := api.NewSecret(embed.TokenPrefix)
	token := embed.Token{
		Digest: digest, ID: "emb_" + ulid.Make().String(), Account: in.Account, Entity: x.Entity,
		Capabilities: x.Capabilities, By: rights.ID, ExpiresAt: cmp.Or(x.TTL, embedTTL.Milliseconds()),
	}
	if who.Person() != nil {
		token.Epoch = who.Person().Epoch
	}
	token.Factors = who.Factors()
	if who.PersonalToken() != nil {
		token.Personal = &who.PersonalToken().Digest
	}
	for _, p := range x.Permissions {
		token.Only = append(token.Only, people.Permission(p))
	}
	if err := h.mayEmbed(rights, &token); err != nil {
		return nil, err
	}
	who.MarkJudged()
	if err := h.Propose(ctx, embed.Body(embed.Command{Make: &token, UserName: strings.TrimSpace(x.UserName)})); err != nil {
		return nil, err
	}
	var out api.Response[client.Embed]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		made := embed.Of(v).Token(token.Digest)
		if made == nil {
			return api.GoneAgain("token", token.ID)
		}
		out.Body = client.Embed{Token: secret, ExpiresAt: api.MomentOrNull(made.ExpiresAt)}
		if v.CustomerOf(in.Account, x.Entity) == nil {
			out.Body.Warnings = []string{api.WordsIn(ctx, v, in.Account, withoutCustomer, message.Entity(x.Entity))}
		}
		return nil
	})
	return &out, err
}

// mayEmbed refuses permissions that the maker does not have himself, at the entity or for what is below
// it. Without that a page could not do more either, because each of its requests is judged as its
// maker's. But the maker would learn it from his customers.
func (h *Handlers) mayEmbed(rights *people.Rights, token *embed.Token) (err error) {
	h.Machine().View(func(v *fsm.View) {
		if v.Entity(token.Account, token.Entity) == nil {
			err = api.NoEntity(token.Account, token.Entity)
			return
		}
		for i, id := range token.Capabilities {
			if v.Capability(id) == nil {
				err = api.InvalidField(fmt.Sprintf("capabilities[%d]", i), "There is no metric %q.", api.Shown(id))
				return
			}
		}
		for _, p := range token.Only {
			if !p.Valid() {
				return // applying the command says which, and what there is
			}
			if j := people.Of(v).JudgeBelow(v, rights, p, token.Entity); !j.Allowed() {
				err = api.MayNot(p, token.Entity)
				return
			}
		}
	})
	return err
}
