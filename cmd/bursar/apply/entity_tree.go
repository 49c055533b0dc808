package apply

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// entityTree reads an account's entities on demand and caches them.
type entityTree struct {
	s       *cli.Conn
	account string
	known   map[string]client.Entity
	asked   int
	Err     error // Err is the first read error, other than a missing or forbidden entity.
}

// NewEntityTree returns an empty cache of an account's entities.
func NewEntityTree(s *cli.Conn, account string) *entityTree {
	return &entityTree{s: s, account: account, known: map[string]client.Entity{account: {ID: account}}}
}

// get returns the entity with the given ID, or the zero Entity if the caller cannot read that entity.
func (t *entityTree) get(ctx context.Context, id string) client.Entity {
	if e, ok := t.known[id]; ok || t.asked > maxAsked {
		return e
	}
	var err error
	t.asked++
	bound := t.s.MaxListed
	// If the connection has cached the account's whole list of entities, load them all, which costs no request.
	if t.s.Lists.HasWhole(t.account, "entities") {
		t.asked = maxAsked + 1
		bound = 0
	}
	if t.asked <= maxAsked {
		t.known[id], err = t.s.Entity(ctx, t.account, id)
	} else {
		var all []any
		all, err = storedObjects(ctx, t.s, kindOf("entities"), t.account, bound)
		t.setAll(valuesOf[client.Entity](all))
	}
	if t.Err == nil && !cli.IsHidden(err) {
		t.Err = err
	}
	return t.known[id]
}

func (t *entityTree) setAll(all []client.Entity) {
	t.asked = maxAsked + 1
	for _, e := range all {
		t.known[e.ID] = e
	}
}

// Chain returns the IDs of an entity and of its ancestors, nearest first.
func (t *entityTree) Chain(ctx context.Context, id string) (ids []string) {
	// Stop at a repeated ID, because entities that move between two reads can form a cycle.
	for id != "" && !slices.Contains(ids, id) {
		ids = append(ids, id)
		id = cli.TextOf(t.get(ctx, id).Parent)
	}
	return ids
}

// Fault returns why an object's reference to an entity has no effect: the entity or an ancestor is archived, or the
// entity is no longer below the required ancestor. It returns "" for a valid reference.
func (t *entityTree) Fault(ctx context.Context, r change.Reference) string {
	chain := t.Chain(ctx, r.ID)
	switch {
	case slices.ContainsFunc(chain, func(id string) bool { return t.known[id].Archived }):
		return "archived"
	case r.Below != "" && r.Below != t.account && !slices.Contains(chain, r.Below):
		return "no longer below " + r.Below
	}
	return ""
}
