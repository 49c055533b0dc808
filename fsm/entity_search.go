package fsm

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/fold"
)

// Found is an entity that a search has found, with the ids of the entities above it, the root
// first.
type Found struct {
	Entity schema.Entity
	Above  []string
	rank   fold.Rank
}

// runFilters has filters of the ids and names in each run of accountState.order that a search has read, by the run's first
// entity. Searches share the state's lock, so they need this one. It is not replicated.
type runFilters struct {
	mu    sync.Mutex
	runs  map[*treeNode]*runFilter
	types map[*treeNode][]string // of a run's entities; kept apart, because they are much cheaper to collect
}

type runFilter struct {
	all      fold.Filter
	budgeted *fold.Filter // of the entities with assignments; nil: none has any
	metadata *fold.Filter // of the values; nil: there are none
}

// mayHaveBudgetOf reports whether an entity with assignments may have a text. A nil filter cannot tell.
func (f *runFilter) mayHaveBudgetOf(text string) bool {
	if f == nil {
		return true
	}
	return f.budgeted != nil && f.budgeted.Best(text) != fold.None
}

// of returns a run's filter. If it has to make one it returns nil, so that the caller visits the run, and counts that
// against its time under the lock.
func (f *runFilters) of(run []*treeNode) *runFilter {
	f.mu.Lock()
	defer f.mu.Unlock()
	if filter := f.runs[run[0]]; filter != nil {
		return filter
	}
	filter := new(runFilter)
	for _, m := range run {
		filter.all.Add(m.ID, m.Name)
		for _, value := range m.Metadata {
			if filter.metadata == nil {
				filter.metadata = new(fold.Filter)
			}
			filter.metadata.Add(value)
		}
		if m.first != nil {
			if filter.budgeted == nil {
				filter.budgeted = new(fold.Filter)
			}
			filter.budgeted.Add(m.ID, m.Name)
		}
	}
	if f.runs == nil {
		f.runs = map[*treeNode]*runFilter{}
	}
	f.runs[run[0]] = filter
	return nil
}

// mayHaveType reports whether a run may have an entity of a type. At first it has the caller visit the run, as of does.
func (f *runFilters) mayHaveType(run []*treeNode, entityType string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	types, isKnown := f.types[run[0]]
	if isKnown {
		return slices.Contains(types, entityType)
	}
	for _, m := range run {
		if !slices.Contains(types, m.Type) {
			types = append(types, m.Type)
		}
	}
	if f.types == nil {
		f.types = map[*treeNode][]string{}
	}
	f.types[run[0]] = types
	return true
}

// forgetNames must be called before an entity is added or removed, changes its name, type or metadata, or gets its
// first assignment.
func (t *accountState) forgetNames(id string) {
	if len(t.names.runs)+len(t.names.types) > 0 {
		run, _, _ := t.order.find(id)
		first := t.order.runs[min(run, len(t.order.runs)-1)][0]
		delete(t.names.runs, first)
		delete(t.names.types, first)
	}
}

// best returns a rank that no entity of the run beats. A nil filter cannot tell.
func (f *runFilter) best(lower string) fold.Rank {
	if f == nil {
		return fold.Same
	}
	if rank := f.all.Best(lower); rank != fold.None {
		return rank
	}
	if f.metadata == nil {
		return schema.RankOfNoMatch
	}
	return schema.RankOfMetadata + f.metadata.Best(lower)
}

// FindEntities looks for a text in the ids, names and metadata values of the entities in a part, ignoring case. It
// returns the limit best matches: those that equal the text, then those that begin with it, then
// those that contain it, each by id. It leaves out archived entities. It reads rowsPerLock
// entities under one lock, and skips the runs that can have no better match.
func (m *Machine) FindEntities(account string, part Subtrees, text string, limit int) []Found {
	if limit < 1 {
		return nil
	}
	text = strings.ToLower(text)
	var found []Found
	order := func(a, b Found) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Entity.ID, b.Entity.ID))
	}
	better := func(rank fold.Rank) bool {
		return rank != schema.RankOfNoMatch && (len(found) < limit || rank < found[limit-1].rank)
	}
	mayHaveBetter := func(tn *accountState, run []*treeNode) bool {
		filter := tn.names.of(run)
		return filter == nil || better(filter.best(text))
	}
	m.EachEntity(EntityQuery{Account: account, Part: part, runs: mayHaveBetter}, func(v *View, e *schema.Entity) bool {
		if rank := e.Rank(text); !e.Archived && better(rank) {
			f := Found{Entity: *e, Above: v.s.accounts[account].above(e), rank: rank}
			at, _ := slices.BinarySearchFunc(found, f, order)
			found = slices.Insert(found, at, f)
			found = found[:min(limit, len(found))]
		}
		return true
	})
	return found
}

// above returns the ids of the entities above one, the root first.
func (tn *accountState) above(e *schema.Entity) (ids []string) {
	for at := tn.entities[e.Parent]; at != nil && len(ids) < schema.MaxDepth; at = tn.entities[at.Parent] {
		ids = append(ids, at.ID)
	}
	slices.Reverse(ids)
	return ids
}

// Kin is an entity with what it may spend and how many children it has.
type Kin struct {
	Entity   schema.Entity
	Depth    int       // the root is 1
	Children int       // directly below it, archived ones included
	Rows     []TreeRow // its assignments, in the order in which they were made
}

// kin describes an entity, with the budgets of the periods that contain now.
func (v *View) kin(m *treeNode, depth int, now int64) Kin {
	k := Kin{Entity: m.Entity, Depth: depth, Children: m.children.len()}
	for r := range m.records() {
		k.Rows = append(k.Rows, v.row(r, depth, now))
	}
	return k
}

// len returns the number of entities.
func (b *byID) len() (n int) {
	if b != nil {
		for _, run := range b.runs {
			n += len(run)
		}
	}
	return n
}

// Children lists the children of an entity by id, archived ones included. after is the id to
// continue from, exclusive. next is empty at the end. It holds the lock for rowsPerLock entities at
// a time, so a child that comes or goes meanwhile is listed once or not at all. An entity that does
// not exist has no children.
func (m *Machine) Children(account, parent, after string, limit int, now int64) (items []Kin, next string) {
	limit = ledger.PageSize(limit)
	for more := true; more; {
		more = false
		m.View(func(v *View) {
			tn := v.s.accounts[account]
			if tn == nil || tn.entities[parent] == nil {
				return
			}
			depth, visits := tn.depth(parent)+1, 0
			for child := range tn.entities[parent].children.from(after) {
				switch {
				case child.ID == after:
					continue
				case len(items) == limit:
					next = after
					return
				case visits == rowsPerLock:
					more = true
					return
				}
				visits++
				after = child.ID
				items = append(items, v.kin(child, depth, now))
			}
		})
	}
	return items, next
}

// Chain returns an entity with all those above it, the root first. A call of the entity charges all
// their budgets. It is empty if the entity does not exist.
func (v *View) Chain(account, id string, now int64) (items []Kin) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	var path []*treeNode
	for m := tn.entities[id]; m != nil && len(path) < schema.MaxDepth; m = tn.entities[m.Parent] {
		path = append(path, m)
	}
	for i := range path {
		items = append(items, v.kin(path[len(path)-1-i], i+1, now))
	}
	return items
}
