package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/fold"
)

// Found is an entity that a search has found, with the ids of the entities above it, the root
// first.
type Found struct {
	Entity Entity
	Above  []string
	rank   int
}

// The ranks of a match, best first.
const (
	rankSame  = iota // the id or the name equals the text
	rankBegin        // one of them begins with it
	rankWithin
	rankNone
)

// rankOf returns how well a lower-case text matches an id or a name.
func rankOf(text string, names ...string) int {
	best := rankNone
	for _, n := range names {
		switch at := fold.Index(n, text); {
		case at == 0 && len(n) == len(text):
			return rankSame
		case at == 0:
			best = min(best, rankBegin)
		case at > 0:
			best = min(best, rankWithin)
		}
	}
	return best
}

// FindEntities looks for a text in the ids and names of an account's entities, ignoring case. It
// returns the limit best matches: those that equal the text, then those that begin with it, then
// those that contain it, each by id. It leaves out archived entities. It looks at every entity,
// rowsPerLock of them under one lock, and stops early only if no better match can follow.
func (m *Machine) FindEntities(account, text string, limit int) []Found {
	if limit < 1 {
		return nil
	}
	text = strings.ToLower(text)
	var found []Found
	order := func(a, b Found) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Entity.ID, b.Entity.ID))
	}
	from, over := "", false
	for !over {
		m.View(func(v *View) {
			over = true
			tn := v.s.accounts[account]
			if tn == nil {
				return
			}
			visits := 0
			for e := range tn.order.from(from) {
				if visits++; visits > rowsPerLock {
					from, over = e.ID, false
					return
				}
				rank := rankNone
				if !e.Archived {
					rank = rankOf(text, e.ID, e.Name)
				}
				if rank == rankNone || len(found) == limit && rank >= found[limit-1].rank {
					continue
				}
				f := Found{Entity: e.Entity, Above: tn.above(&e.Entity), rank: rank}
				at, _ := slices.BinarySearchFunc(found, f, order)
				found = slices.Insert(found, at, f)
				found = found[:min(limit, len(found))]
			}
		})
	}
	return found
}

// above returns the ids of the entities above one, the root first.
func (tn *tenant) above(e *Entity) (ids []string) {
	for at := tn.entities[e.Parent]; at != nil && len(ids) < MaxDepth; at = tn.entities[at.Parent] {
		ids = append(ids, at.ID)
	}
	slices.Reverse(ids)
	return ids
}
