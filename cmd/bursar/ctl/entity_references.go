package ctl

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

// entityTree reads an account's entities as they are needed.
type entityTree struct {
	s       *Conn
	account string
	known   map[string]client.Entity
	asked   int
	err     error // the first
}

func newEntityTree(s *Conn, account string) *entityTree {
	return &entityTree{s: s, account: account, known: map[string]client.Entity{account: {ID: account}}}
}

// get returns an entity. It is empty if the caller cannot read it.
func (t *entityTree) get(ctx context.Context, id string) client.Entity {
	if e, ok := t.known[id]; ok || t.asked > maxAsked {
		return e
	}
	var err error
	t.asked++
	bound := t.s.maxListed
	if t.s.lists.hasWhole(t.account, "entities") { // which costs no request
		t.asked = maxAsked + 1
		bound = 0
	}
	if t.asked <= maxAsked {
		t.known[id], err = t.s.Entity(ctx, t.account, id)
	} else {
		var all []any
		all, err = t.s.storedObjects(ctx, kindOf("entities"), t.account, bound)
		t.setAll(valuesOf[client.Entity](all))
	}
	if t.err == nil && !isHidden(err) {
		t.err = err
	}
	return t.known[id]
}

func (t *entityTree) setAll(all []client.Entity) {
	t.asked = maxAsked + 1
	for _, e := range all {
		t.known[e.ID] = e
	}
}

// chain returns the ids of an entity and of those above it.
func (t *entityTree) chain(ctx context.Context, id string) (ids []string) {
	for id != "" && !slices.Contains(ids, id) { // moves between two reads can make a circle
		ids = append(ids, id)
		id = text(t.get(ctx, id).Parent)
	}
	return ids
}

// fault says why a reference has no effect, or returns "".
func (t *entityTree) fault(ctx context.Context, r change.Reference) string {
	chain := t.chain(ctx, r.ID)
	switch {
	case slices.ContainsFunc(chain, func(id string) bool { return t.known[id].Archived }):
		return "archived"
	case r.Below != "" && r.Below != t.account && !slices.Contains(chain, r.Below):
		return "no longer below " + r.Below
	}
	return ""
}

// warnOfReferences names the settings that have lost their effect by the move or the archiving of an entity. It skips
// what the caller cannot read.
func (s *Conn) warnOfReferences(ctx context.Context, account, entity string) {
	tree := newEntityTree(s, account)
	var lost []string
	for _, k := range kinds() {
		goesAlong := k.putAll != nil || k.place == "entity" // its entities, budgets, members and keys, which may be many
		setting := k.declare()
		if k.list == nil || goesAlong || !setting.NamesEntities() {
			continue
		}
		all, _ := k.list(s, ctx, account)
		for _, x := range all {
			for _, r := range setting.References(change.ObjectOf(x)) {
				fault := tree.fault(ctx, r)
				if fault != "" && slices.Contains(tree.chain(ctx, r.ID), entity) {
					lost = append(lost, fmt.Sprintf("%s of %s %s (%s is %s)", r.Field, k.noun, k.nameOf(account, x), r.ID, fault))
				}
			}
		}
	}
	if len(lost) > 0 && tree.err == nil {
		fmt.Fprintf(s.warnings, "warning: after this change, the following settings no longer have any effect, and are left out of exports: %s\n", visible(change.Some(slices.Compact(lost))))
	}
}
