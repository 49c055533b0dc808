package portal

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) nameRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/names", ID: "list-names", Tag: "entities", Reads: true,
		Summary: "The names of entities, keys, budgets, members and tokens, by id; what the caller may not see is left out", Reach: api.OfAccount, Needs: api.AnyMember}, h.listNames)
}

type listNamesInput struct {
	Account string `path:"account"`
	Body    client.NamesQuery
}

func (h *Handlers) listNames(ctx context.Context, in *listNamesInput) (*api.Response[client.List[client.Name]], error) {
	ids := slices.Compact(sorting.Collect(slices.Values(in.Body.IDs)))
	budgets := map[string]schema.Assignment{} // they are read from the store, which no view may wait for
	for _, id := range ids {
		if !strings.HasPrefix(id, "asg_") {
			continue
		}
		x, err := h.Machine().Assignment(in.Account, id)
		isHidden := false
		if err == nil {
			isHidden, err = h.budgets.IsOfFormerCustomer(ctx, &x)
		}
		if err == nil && !isHidden {
			budgets[id] = x
		} else if err != nil && !errors.Is(err, schema.ErrNotFound) {
			return nil, err
		}
	}
	tops, err := h.topsOfEnded(in.Account, ids)
	if err != nil {
		return nil, err
	}
	out := api.Response[client.List[client.Name]]{Body: client.List[client.Name]{Items: []client.Name{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		n := api.NewNamer(ctx, v, in.Account)
		for _, id := range ids {
			var name client.Name
			if x, ok := budgets[id]; ok {
				name = n.Budget(&x)
			} else {
				name = cmp.Or(n.Entity(cmp.Or(tops[id], id)), n.Member(id), n.Token(id))
			}
			if key := cmp.Or(tops[id], id); name.Kind == "key" && n.ReadsCalls(key) {
				name.Name = api.ListedName(ctx, v, in.Account, key, name.Name)
				name.Owner = api.KeyOwnerName(ctx, v, in.Account, key)
			}
			if name.Kind != "" {
				name.ID = id
				out.Body.Items = append(out.Body.Items, name)
			}
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return &out, err
}

// topsOfEnded maps each of the ids that was a child key, and has ended, to the key at its top. Logins and runs end
// all the time, and the ledger and refusals still name them. It reads the store, so call it outside a view.
func (h *Handlers) topsOfEnded(account string, ids []string) (map[string]string, error) {
	var unknown []string
	h.Machine().View(func(v *fsm.View) {
		for _, id := range ids {
			if strings.HasPrefix(id, "key_") && v.Entity(account, id) == nil {
				unknown = append(unknown, id)
			}
		}
	})
	tops := map[string]string{}
	for _, id := range unknown {
		above, err := access.GoneAbove(h.Machine(), account, id)
		if err != nil {
			return nil, err
		}
		if len(above) > 0 {
			tops[id] = above[len(above)-1]
		}
	}
	return tops, nil
}
