package accounts

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) searchRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/search", ID: "search", Tag: "entities",
		Summary: "Search entities and keys by part of their id, name or a metadata value, keys by their hint, and events by id; best matches first", Reach: api.OfAccount, Needs: "entity:read", At: api.Anywhere}, h.search)
}

type searchInput struct {
	Account string `path:"account"`
	Text    string `query:"text" required:"true" minLength:"1" maxLength:"128" doc:"case-insensitive; an event's id must be complete"`
	Limit   int    `query:"limit" minimum:"1" maximum:"100" default:"20"`
}

func (h *Handlers) search(ctx context.Context, in *searchInput) (*api.Response[client.List[client.Found]], error) {
	text := strings.TrimSpace(in.Text)
	if text == "" {
		return nil, api.InvalidField("text", "Enter something to search for: a part of a name or an ID, or an event's ID.")
	}
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.List[client.Found]]{Index: index, Body: client.List[client.Found]{Items: []client.Found{}}}
	if there, err := h.hasEvent(ctx, in.Account, text); err != nil {
		return nil, err
	} else if there && h.seesEvent(ctx, in.Account, text) {
		out.Body.Items = append(out.Body.Items, client.Found{Kind: "event", ID: text, Path: []string{}})
	}
	out.Body.Items = append(out.Body.Items, h.keysByHint(ctx, in.Account, text, in.Limit-len(out.Body.Items))...)
	for _, f := range h.found(ctx, in.Account, text, in.Limit-len(out.Body.Items)) {
		kind := "entity"
		if f.Entity.Type == schema.TypeKey {
			kind = "key"
		}
		out.Body.Items = append(out.Body.Items, client.Found{Kind: kind, ID: f.Entity.ID, Type: f.Entity.Type, Name: f.Entity.Name, Path: api.OrNone(f.Above)})
	}
	return out, nil
}

// keysByHint finds the keys that the caller may read by a hint. A secret belongs in no URL, so it has a route of its own.
func (h *Handlers) keysByHint(ctx context.Context, account, text string, limit int) (found []client.Found) {
	if !access.LooksLikeHint(text) {
		return nil
	}
	h.Machine().View(func(v *fsm.View) {
		sees := api.Sees(ctx, v, account, "key:read")
		for _, k := range access.Of(v).Search(account, text) {
			if sees == nil || sees(k.ID) {
				path := access.Chain(v, account, k.Entity)
				slices.Reverse(path)
				found = append(found, client.Found{Kind: "key", ID: k.ID, Type: schema.TypeKey, Name: k.Name, Path: path})
			}
		}
	})
	return found[:min(len(found), limit)]
}

// found finds the entities that the caller may read.
func (h *Handlers) found(ctx context.Context, account, text string, limit int) []fsm.Found {
	part := h.PartSeen(ctx, account, "entity:read")
	if part == nil && !api.Caller(ctx).IsBackend() {
		return h.Machine().FindEntities(account, nil, text, limit)
	}
	all := h.Machine().FindEntities(account, part, text, api.PageMax) // a token's part may reach further than its member's roles
	h.Machine().View(func(v *fsm.View) {
		if see := api.Sees(ctx, v, account, "entity:read"); see != nil {
			all = slices.DeleteFunc(all, func(f fsm.Found) bool { return !see(f.Entity.ID) })
		}
	})
	return all[:min(len(all), limit)]
}

// sealedSearchWait bounds the search of sealed lines for a text that is being typed.
const sealedSearchWait = time.Second

// hasEvent reports whether the ledger has an event. The ledger's own filter searches further, and names a segment that it cannot read.
func (h *Handlers) hasEvent(ctx context.Context, account, id string) (bool, error) {
	if _, _, there, err := h.Machine().Event(account, id); there || err != nil {
		return there, err
	}
	ctx, cancel := context.WithTimeout(ctx, sealedSearchWait)
	defer cancel()
	seq, _ := h.Machine().EventLine(ctx, account, id)
	return seq != 0, nil
}

// seesEvent reports whether the caller may read an event: one that is charged to his part of the account.
func (h *Handlers) seesEvent(ctx context.Context, account, id string) (ok bool) {
	lines, _, err := h.ListLines(ctx, account, ledger.Filter{EventID: id}, 0, 1)
	h.Machine().View(func(v *fsm.View) {
		see := api.Sees(ctx, v, account, "ledger:read")
		ok = see == nil || err == nil && len(lines) > 0 && slices.ContainsFunc(lines[0].Event.Chain, see)
	})
	return ok
}
