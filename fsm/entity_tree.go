package fsm

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// treeNode is an entity in memory, with its children and assignments.
type treeNode struct {
	schema.Entity
	children    *byID             // nil: none
	first, last *assignmentRecord // of the entity's assignments, ascending by number
}

// hang adds an assignment. Numbers rise, so it is nearly always the last one.
func (m *treeNode) hang(r *assignmentRecord) {
	if m.last == nil || m.last.num < r.num {
		if m.last == nil {
			m.first = r
		} else {
			m.last.next = r
		}
		m.last = r
		return
	}
	at := &m.first
	for (*at).num < r.num {
		at = &(*at).next
	}
	r.next, *at = *at, r
}

// unhang removes an assignment.
func (m *treeNode) unhang(r *assignmentRecord) {
	var before *assignmentRecord
	for at := &m.first; *at != nil; at = &(*at).next {
		if *at == r {
			*at = r.next
			break
		}
		before = *at
	}
	if m.last == r {
		m.last = before
	}
	r.next = nil
}

// records yields the entity's assignments, ascending by number. A nil node has none.
func (m *treeNode) records() iter.Seq[*assignmentRecord] {
	return func(yield func(*assignmentRecord) bool) {
		if m == nil {
			return
		}
		for r := m.first; r != nil; r = r.next {
			if !yield(r) {
				return
			}
		}
	}
}

// assignmentsOf returns the entity's assignments, ascending by number.
func (s *state) assignmentsOf(m *treeNode) []*schema.Assignment {
	var out []*schema.Assignment
	for r := range m.records() {
		out = append(out, s.assignment(r))
	}
	return out
}

// addEntity adds e to the tree, or replaces the entity with the same id, even if that has another
// parent.
func (t *accountState) addEntity(e *schema.Entity) *treeNode {
	m := t.entities[e.ID]
	if m == nil || m.Name != e.Name || m.Type != e.Type || !maps.Equal(m.Metadata, e.Metadata) {
		t.forgetNames(e.ID)
	}
	staysInPlace := m != nil && m.Parent == e.Parent
	if m == nil {
		m = &treeNode{}
	} else if !staysInPlace && e.ID != t.ID {
		t.entities[m.Parent].children.remove(m)
		t.moves++
		defer func() { t.fileAll(t.allocatedBelow(m.ID)) }() // once it hangs in its new place
	}
	wasArchived := m.Archived
	m.Entity = *e
	t.fileEntity(m)
	if m.Archived != wasArchived {
		t.fileAll(slices.Collect(m.records()))
	}
	if staysInPlace || e.ID == t.ID { // the root has no parent
		return m
	}
	parent := t.entities[e.Parent]
	if parent == nil { // the parent comes later in the same command; see adoptOrphans
		t.orphans = append(t.orphans, m)
		return m
	}
	m.Parent = parent.ID
	parent.adopt(m)
	return m
}

// fileEntity brings the account's indexes up to date with a new or changed entity.
func (t *accountState) fileEntity(m *treeNode) {
	t.hasSwitch = t.hasSwitch || m.SwitchedAt != 0
	known := len(t.entities)
	t.entities[m.ID] = m
	if isNew := len(t.entities) > known; isNew { // spares a store that is being loaded a second look-up
		t.order.insert(m)
		t.capitals.add(&m.Entity)
		if m.Type == TypeCustomer {
			t.customers++
		}
	}
}

// removeEntity removes an entity without children and assignments.
func (t *accountState) removeEntity(id string) {
	m := t.entities[id]
	t.entities[m.Parent].children.remove(m)
	t.forgetNames(id)
	t.order.remove(m)
	t.capitals.remove(id)
	if m.Type == TypeCustomer {
		t.customers--
	}
	delete(t.entities, id)
}

func (m *treeNode) adopt(child *treeNode) {
	if m.children == nil {
		m.children = &byID{}
	}
	m.children.insert(child)
}

// adoptOrphans puts entities that came before their parents under them.
func (t *accountState) adoptOrphans() {
	for _, m := range t.orphans {
		parent := t.entities[m.Parent]
		m.Parent = parent.ID
		parent.adopt(m)
	}
	t.orphans = nil
}

// hangAll puts every entity under its parent. If one has no parent, it returns that one.
func (t *accountState) hangAll() (lost *treeNode) {
	for m := range t.order.from("") {
		if m.ID == t.ID {
			continue // the root has no parent
		}
		parent := t.entities[m.Parent]
		if parent == nil {
			return m
		}
		m.Parent = parent.ID
		parent.adopt(m)
	}
	return nil
}

// byID is a list of entities, sorted by id. It consists of runs of bounded length, so it always
// costs the same to insert one.
type byID struct{ runs [][]*treeNode }

// maxRun is the length at which a run is cut in two.
const maxRun = 512

func compareID(m *treeNode, id string) int { return strings.Compare(m.ID, id) }

// find returns the position of the first entity with this id or a greater one.
func (b *byID) find(id string) (run, at int, found bool) {
	if b == nil {
		return 0, 0, false
	}
	run, _ = slices.BinarySearchFunc(b.runs, id, func(r []*treeNode, id string) int { return compareID(r[len(r)-1], id) })
	if run == len(b.runs) {
		return run, 0, false
	}
	at, found = slices.BinarySearchFunc(b.runs[run], id, compareID)
	return run, at, found
}

// insert adds an entity. Its id must be new.
func (b *byID) insert(m *treeNode) {
	if len(b.runs) == 0 {
		b.runs = [][]*treeNode{{m}}
		return
	}
	run, at := len(b.runs)-1, 0
	if last := b.runs[run]; last[len(last)-1].ID < m.ID { // so it is while a store is loaded
		at = len(last)
	} else {
		run, at, _ = b.find(m.ID)
	}
	r := b.runs[run]
	if len(r) == maxRun {
		cut := maxRun / 2
		if run == len(b.runs)-1 && at == maxRun {
			cut = at // ascending ids fill the runs
		}
		tail := slices.Clone(r[cut:])
		b.runs[run] = r[:cut:cut]
		b.runs = slices.Insert(b.runs, run+1, tail)
		if at >= cut {
			run, at = run+1, at-cut
		}
	}
	b.runs[run] = slices.Insert(b.runs[run], at, m)
}

// remove takes an entity out.
func (b *byID) remove(m *treeNode) {
	run, at, found := b.find(m.ID)
	if !found {
		return
	}
	b.runs[run] = slices.Delete(b.runs[run], at, at+1)
	if len(b.runs[run]) == 0 {
		b.runs = slices.Delete(b.runs, run, run+1)
	}
}

// from yields the entities from id on, ascending. A nil list is empty.
func (b *byID) from(id string) iter.Seq[*treeNode] { return b.fromIn(id, nil) }

// fromIn is from for the runs that are wanted. nil: all.
func (b *byID) fromIn(id string, wanted func(run []*treeNode) bool) iter.Seq[*treeNode] {
	return func(yield func(*treeNode) bool) {
		run, at, _ := b.find(id)
		for ; b != nil && run < len(b.runs); run, at = run+1, 0 {
			if wanted != nil && !wanted(b.runs[run]) {
				continue
			}
			for _, m := range b.runs[run][at:] {
				if !yield(m) {
					return
				}
			}
		}
	}
}

// before yields the entities with smaller ids than id, descending. Empty id: all.
func (b *byID) before(id string) iter.Seq[*treeNode] {
	return func(yield func(*treeNode) bool) {
		if b == nil || len(b.runs) == 0 {
			return
		}
		run, at := len(b.runs), 0
		if id != "" {
			run, at, _ = b.find(id)
		}
		for {
			if at == 0 {
				if run == 0 {
					return
				}
				run--
				at = len(b.runs[run])
			}
			at--
			if !yield(b.runs[run][at]) {
				return
			}
		}
	}
}
