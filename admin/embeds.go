package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) embedRoutes() {
	handle(a, route{method: http.MethodPost, path: "/v1/accounts/{account}/embeds", id: "create-embed", tag: "accounts",
		summary: "Create a short-lived token with which your own page shows one entity's budgets to that customer's admins", reach: ofAccount, needs: anyMember, at: inHandler}, a.createEmbed)
}

// embedTTL is how long a token lasts if its maker does not say.
const embedTTL = 15 * time.Minute

type createEmbedInput struct {
	Account string `path:"account"`
	Body    client.Embed
}

func (a *api) createEmbed(ctx context.Context, in *createEmbedInput) (*answer[client.Embed], error) {
	x := &in.Body
	if x.Entity == "" {
		return nil, invalidField("entity", "is required: the top entity of the embedded view")
	}
	who := whoAsks(ctx)
	rights := who.in(in.Account)
	if rights == nil {
		return nil, noAccount(in.Account)
	}
	if rights.Within != "" {
		return nil, forbidden("an embedded view's token cannot create tokens; use the token that created it")
	}
	secret, digest := newOpaque(embed.TokenPrefix)
	token := embed.Token{
		Digest: digest, ID: "emb_" + ulid.Make().String(), Account: in.Account, Entity: x.Entity,
		Capabilities: x.Capabilities, By: rights.ID, ExpiresAt: cmp.Or(x.TTL, embedTTL.Milliseconds()),
	}
	if who.person != nil {
		token.Epoch = who.person.Epoch
	}
	if who.own != nil {
		token.Personal = &who.own.Digest
	}
	for _, p := range x.Permissions {
		token.Only = append(token.Only, people.Permission(p))
	}
	if err := a.mayEmbed(rights, &token); err != nil {
		return nil, err
	}
	who.MarkJudged()
	if err := a.propose(ctx, embed.Body(embed.Command{Make: &token})); err != nil {
		return nil, err
	}
	var out answer[client.Embed]
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		made := embed.Of(v).Token(token.Digest)
		if made == nil {
			return goneAgain("token", token.ID)
		}
		out.Body = client.Embed{Token: secret, ExpiresAt: momentOrNull(made.ExpiresAt)}
		return nil
	})
	return &out, err
}

// mayEmbed refuses permissions that the maker does not have himself, at the entity or for what is below
// it. Without that a page could not do more either, because each of its requests is judged as its
// maker's. But the maker would learn it from his customers.
func (a *api) mayEmbed(rights *people.Rights, token *embed.Token) (err error) {
	a.machine.View(func(v *fsm.View) {
		if v.Entity(token.Account, token.Entity) == nil {
			err = noEntity(token.Account, token.Entity)
			return
		}
		for i, id := range token.Capabilities {
			if v.Capability(id) == nil {
				err = invalidField(fmt.Sprintf("capabilities[%d]", i), "is %q, which is not defined; GET /v1/capabilities lists those that are", shown(id))
				return
			}
		}
		for _, p := range token.Only {
			if !p.Valid() {
				return // applying the command says which, and what there is
			}
			if j := people.Of(v).JudgeBelow(v, rights, p, token.Entity); !j.Allowed() {
				err = mayNot(p, token.Entity)
				return
			}
		}
	})
	return err
}
