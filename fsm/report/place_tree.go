package report

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// maxChainAge is how long after a change of the tree a line may still have the chain from before, in milliseconds. A
// reservation keeps its chain, and an event's time may be ahead of the clock.
var maxChainAge = (schema.MaxReserveTTL + 2*schema.MaxFuture).Milliseconds()

// pastTree is an account's tree with the parents that its entities have had since some time. It is for one goroutine.
type pastTree struct {
	m       *fsm.Machine
	account string
	moves   []fsm.Move            // the oldest first
	movesOf map[string][]fsm.Move // by entity
	nodes   map[string]pastNode   // that have been looked up
}

// pastNode is an entity of a pastTree. That of a name without an entity is empty.
type pastNode struct {
	kind      string
	createdAt int64
	parents   []string // the present one, and then the former ones
}

// treeSince returns the tree that the lines from a time on may have been charged by.
func (r *Reader) treeSince(ctx context.Context, account string, from int64) (*pastTree, error) {
	moves, err := r.moves.Since(ctx, account, saturate.Sub(from, maxChainAge))
	if _, isUnavailable := errors.AsType[*segment.UnavailableError](err); isUnavailable {
		r.placement.warn("a file of the audit trail cannot be read")
	} else if err != nil {
		return nil, err
	}
	return newPastTree(r.m, account, moves), nil
}

func newPastTree(m *fsm.Machine, account string, moves []fsm.Move) *pastTree {
	t := &pastTree{m: m, account: account, moves: moves, movesOf: map[string][]fsm.Move{}, nodes: map[string]pastNode{}}
	for _, move := range moves {
		t.movesOf[move.Entity] = append(t.movesOf[move.Entity], move)
	}
	return t
}

func (t *pastTree) node(id string) pastNode {
	n, known := t.nodes[id]
	if known {
		return n
	}
	t.m.View(func(v *fsm.View) {
		if e := v.Entity(t.account, id); e != nil {
			n = pastNode{kind: e.Type, createdAt: e.CreatedAt, parents: []string{e.Parent}}
		}
	})
	for _, move := range t.movesOf[id] {
		if !slices.Contains(n.parents, move.From) {
			n.parents = append(n.parents, move.From)
		}
	}
	t.nodes[strings.Clone(id)] = n // or it would keep a whole line
	return n
}

// reaches reports whether root is an entity, or is found from it by the parents that up returns.
func reaches(id, root string, up func(id string) []string) bool {
	found := []string{id}
	for i := 0; i < len(found); i++ {
		if found[i] == root {
			return true
		}
		for _, parent := range up(found[i]) {
			if !slices.Contains(found, parent) { // former parents can form a circle
				found = append(found, parent)
			}
		}
	}
	return false
}

// mayBeWithin reports whether an entity can be within root in some line.
func (t *pastTree) mayBeWithin(id, root string) bool {
	return reaches(id, root, func(id string) []string { return t.node(id).parents })
}

// chargedWithin reports whether an entity of a line's chain was root or below it, where the chain has root.
//
// A chain has each named entity followed by those of its ancestors that it does not have yet. So an entity's parent is the
// next in the chain, or else an earlier one. If the chain has none, the entity was provisioned after the call. It then
// counts within those of its ancestors that the call has named beside it.
func (t *pastTree) chargedWithin(chain []string, id, root string) bool {
	return reaches(id, root, func(id string) []string {
		parents := t.node(id).parents
		if len(parents) < 2 {
			return parents
		}
		if next := slices.Index(chain, id) + 1; next > 0 && next < len(chain) && slices.Contains(parents, chain[next]) {
			return chain[next : next+1]
		}
		isMissing := func(parent string) bool { return !slices.Contains(chain, parent) }
		if charged := slices.DeleteFunc(slices.Clone(parents), isMissing); len(charged) > 0 {
			return charged
		}
		return parents
	})
}

// wasWithin reports whether an entity was root or below it at the time of a move.
func (t *pastTree) wasWithin(id, root string, then *fsm.Move) bool {
	return reaches(id, root, func(id string) []string {
		for _, move := range t.movesOf[id] {
			if move.Seq > then.Seq {
				return []string{move.From}
			}
		}
		parents := t.node(id).parents
		return parents[:min(1, len(parents))]
	})
}

// lastMove returns the time of the latest move that matters. matters learns whether the entity was within root before it,
// and after it.
func (t *pastTree) lastMove(root string, matters func(before, after bool) bool) (at int64, ok bool) {
	for _, move := range slices.Backward(t.moves) {
		if matters(t.wasWithin(move.From, root, &move), t.wasWithin(move.To, root, &move)) {
			return move.At, true
		}
	}
	return 0, false
}

// arrival returns the time of the latest move before which an entity was outside root. The entity is within root now.
func (t *pastTree) arrival(id, root string) (at int64, ok bool) {
	above := []string{id} // at any time
	for i := 0; i < len(above); i++ {
		for _, move := range t.movesOf[above[i]] {
			if !t.wasWithin(id, root, &fsm.Move{Seq: move.Seq - 1}) {
				at, ok = max(at, move.At), true
			}
		}
		for _, parent := range t.node(above[i]).parents {
			if !slices.Contains(above, parent) {
				above = append(above, parent)
			}
		}
	}
	return at, ok
}
