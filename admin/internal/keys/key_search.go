package keys

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

const (
	maxKeysFound   = 100
	maxSearchBytes = 1024
)

// pastedSecret finds a secret in quotes, or in a line of an .env file.
var pastedSecret = regexp.MustCompile(`\bbk_[0-9A-Za-z]{16,}`)

type searchKeysInput struct {
	Account string `path:"account"`
	Body    client.KeySearch
}

// searchKeys may be given a secret, so no error repeats the text.
func (h *Handlers) searchKeys(ctx context.Context, in *searchKeysInput) (*api.Response[client.List[client.Key]], error) {
	if in.Body.Text == "" || len(in.Body.Text) > maxSearchBytes {
		return nil, api.InvalidField("text", "The search text is empty or longer than %d bytes. Enter a key's secret, either in full or as shown in the list of keys.", maxSearchBytes)
	}
	text := cmp.Or(pastedSecret.FindString(in.Body.Text), in.Body.Text)
	var found []*access.Key
	index, err := h.View(func(v *fsm.View) error {
		who, sees := api.Caller(ctx), api.Sees(ctx, v, in.Account, people.Read("key"))
		found = slices.DeleteFunc(access.Of(v).Search(in.Account, text), func(k *access.Key) bool {
			return sees != nil && !sees(k.ID) && !who.Is(k.Member)
		})
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	page := api.ListOf(found[:min(len(found), maxKeysFound)], "", func(k **access.Key) client.Key { return h.wireKey(ctx, *k) })
	return &api.Response[client.List[client.Key]]{Index: index, Body: page}, h.addCallHistory(ctx, in.Account, page.Items)
}
