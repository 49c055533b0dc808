package keys

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/message"
)

// A secret selects its account, and a digest does not prove that the caller has the secret. A tenant that
// could import one would get the requests, and so the prompts, of the secret's real owner. So both routes
// are for those who run the cluster.
func (h *Handlers) importedKeyRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/keys/import", ID: "import-key", Tag: "keys",
		Summary: "Create an API key from the SHA-256 of a secret that another gateway issued", Reach: api.OfAll}, h.importKey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/keys/lookup", ID: "look-up-keys", Tag: "keys",
		Summary: "Find the keys of secrets by their SHA-256, in all accounts", Reach: api.OfAll, Reads: true}, h.lookUpKeys)
}

func digestOf(field, text string) ([sha256.Size]byte, error) {
	digest, err := hex.DecodeString(text)
	if err != nil || len(digest) != sha256.Size {
		return [sha256.Size]byte{}, api.InvalidField(field, "The secret's SHA-256 hash must have 64 hexadecimal digits.")
	}
	return [sha256.Size]byte(digest), nil
}

func (h *Handlers) importKey(ctx context.Context, in *struct{ Body client.KeyImport }) (*api.Response[client.Key], error) {
	x := &in.Body
	digest, err := digestOf("sha256", x.SHA256)
	if err != nil {
		return nil, err
	}
	if _, err := h.View(func(v *fsm.View) error {
		if id, taken := access.Of(v).ByDigest(digest); taken {
			return api.Conflict("This secret already belongs to the key %s of the account %s. Use that key, or import another secret.", message.Entity(id.ID), message.Account(id.Account))
		}
		return nil
	}); err != nil {
		return nil, err
	}
	c := access.MakeKey{Seed: api.NewKeySeed(), Budgets: h.keyBudgets(ctx, x.Account, "", x.Entity, x.Budgets), Policies: x.Policies, Key: access.Key{
		ID: access.IDPrefix + ulid.Make().String(), Account: x.Account, Name: x.Name, Entity: x.Entity, By: api.Caller(ctx).Actor().ID,
		Hint: access.ImportedHint(x.EndsWith), Secrets: []access.Secret{{Digest: digest}}, Disabled: x.Disabled,
	}}
	if x.ExpiresAt != nil {
		c.Key.ExpiresAt = api.ExpiryOf(*x.ExpiresAt)
	}
	return h.writeKey(api.ActingIn(ctx, x.Account), x.Account, c.Key.ID, c)
}

func (h *Handlers) lookUpKeys(_ context.Context, in *struct{ Body client.KeyLookup }) (*api.Response[client.List[client.KeyMatch]], error) {
	found := []client.KeyMatch{}
	index, err := h.View(func(v *fsm.View) error {
		for i, text := range in.Body.SHA256 {
			digest, err := digestOf(fmt.Sprintf("sha256[%d]", i), text)
			if err != nil {
				return err
			}
			if id, ok := access.Of(v).ByDigest(digest); ok {
				found = append(found, client.KeyMatch{SHA256: text, Account: id.Account, Key: id.ID})
			}
		}
		return nil
	})
	return &api.Response[client.List[client.KeyMatch]]{Index: index, Body: client.List[client.KeyMatch]{Items: found}}, err
}
