package fsm

import (
	"math"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// TreeRow is one assignment of one entity with its present budget. The pointers are shared, so
// change nothing.
type TreeRow struct {
	Entity     schema.Entity
	Depth      int // of the entity; the root is 1
	Assignment schema.Assignment
	Budget     lease.Budget
	Start, End int64
}

// RowQuery selects the rows that Machine.Rows returns.
type RowQuery struct {
	Account string
	Root    string                      // entity at the top of the subtree; empty: the whole account
	Depth   int                         // number of levels; 1: Root alone; 0: all
	Now     int64                       // Unix milliseconds; each budget is that of the period with this time
	Entity  func(e *schema.Entity) bool // selects entities; nil: all. It runs with the state locked, so keep it quick
	Text    string                      // in lower case; Entity selects none without it in its id or name, so a walk may skip those
	Whole   bool                        // the caller reads to the end

	// Sketch, if not nil, gets each row in place of the walk's own function, with the state locked; see Sketcher.
	// RowsByID ends soon after it returns false.
	Sketch   func(v *View, r *TreeRow) bool
	enough   bool
	sketcher Sketcher
}

// show adds a record's row to those that the walk's function gets, or hands it to Sketch.
func (q *RowQuery) show(shown []TreeRow, v *View, r *assignmentRecord, level int) []TreeRow {
	if q.Sketch == nil {
		return append(shown, v.row(r, level, q.Now))
	}
	row := q.sketcher.sketch(v, r, q.Now)
	row.Assignment.ID = v.s.assignmentID(r)
	q.enough = !q.Sketch(v, row)
	return shown
}

const (
	// rowsPerLock bounds how long applying waits for a reader of rows: this many entities and rows
	// are visited under one read lock, each in about a microsecond.
	rowsPerLock = 512
	// maxRowRestarts bounds how often moves can restart a reader; see Rows.
	maxRowRestarts = 4
)

// Rows calls f for every assignment of an entity that q selects: parents before children, siblings
// by id, the assignments of one entity in the order in which they were made. Archived entities are
// left out. begin is called first, with the state locked, so keep it quick. If it returns an error,
// the walk ends with that. f runs without the lock.
//
// The walk holds the lock for rowsPerLock visits at a time, so entries are applied while it runs.
// Every row is as of begin's view or later. An assignment that exists and is not archived during
// the whole walk is shown exactly once. One that comes or goes meanwhile is shown once or not at
// all.
//
// After a move within the account, or an installed snapshot, the position is no longer valid. The
// walk starts again and calls begin again, and the caller drops the rows that it has so far. After
// maxRowRestarts of these, the walk runs under one lock, so that constant moves do not starve the
// reader.
func (m *Machine) Rows(q RowQuery, begin func(v *View) error, f func(TreeRow)) error {
	return m.walkRows(q, rowsPerLock, begin, f)
}

// walkRows is Rows with a given number of visits under one lock.
func (m *Machine) walkRows(q RowQuery, visits int, begin func(v *View) error, f func(TreeRow)) error {
	if q.Root == "" {
		q.Root = q.Account
	}
	w := rowWalk{RowQuery: q, path: make([]rowFrame, 0, schema.MaxDepth), visits: visits}
	for over := false; !over; {
		var err error
		if over, err = m.nextRows(&w, begin); err != nil {
			return err
		}
		for i := range w.shown {
			f(w.shown[i])
		}
	}
	return nil
}

// nextRows collects rows while it holds the lock once. over says that there are no more.
func (m *Machine) nextRows(w *rowWalk, begin func(v *View) error) (over bool, err error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	v := &View{s: m.s, st: m.store}
	tn := v.s.accounts[w.Account]
	if len(w.path) == 0 || tn != w.tn || tn.moves != w.moves {
		if len(w.path) > 0 {
			w.restarts++
		}
		if err := begin(v); err != nil {
			return true, err
		}
		if tn == nil || tn.entities[w.Root] == nil {
			w.shown = w.shown[:0]
			return true, nil
		}
		w.start(tn)
	}
	w.shown = w.shown[:0]
	w.left, w.resume = w.visits, len(w.path)
	over = w.visit(v, 0, w.tn.entities[w.Root])
	v.CountRows(w.visits - w.left)
	return over, nil
}

// rowWalk is a depth-first walk of a tree that can be interrupted.
//
// Its position is path, with one frame for the present entity and for each entity above it, up to
// Root. The frames have ids and numbers, so they stay valid whatever is put, archived or removed.
// Only a move invalidates them.
type rowWalk struct {
	RowQuery
	tn       *accountState // to which the position belongs; a snapshot brings another
	moves    uint64        // moves of tn at which the position is valid
	top      int           // level of Root
	deepest  int           // level
	visits   int           // under one lock
	restarts int

	path []rowFrame

	// While the lock is held:
	left   int // visits left
	resume int // path[:resume] is the position to continue from; 0: the walk has reached it
	shown  []TreeRow
}

// rowFrame is how far the walk has got with one entity.
type rowFrame struct {
	num   uint64 // assignments up to this one have been shown
	child string // the child of the next frame; empty in the last frame
}

// start puts the walk before its first row.
func (w *rowWalk) start(tn *accountState) {
	w.tn, w.moves, w.path = tn, tn.moves, w.path[:0]
	w.top, w.deepest = tn.depth(w.Root), schema.MaxDepth
	if w.Depth > 0 {
		w.deepest = min(schema.MaxDepth, w.top+w.Depth-1)
	}
	if w.restarts == maxRowRestarts {
		w.visits = math.MaxInt
	}
}

// visit shows the rows of e, at depth below Root, and those of everything below it. It returns
// false if no visits are left.
func (w *rowWalk) visit(v *View, depth int, e *treeNode) bool {
	if depth >= w.resume {
		w.path = append(w.path[:depth], rowFrame{})
		if w.left <= 0 {
			return false
		}
		w.left--
	}
	if e.Archived { // with everything below it
		w.resume = 0
		return true
	}
	at := &w.path[depth] // path has room for every level, so it never moves
	inside := depth+1 < w.resume
	if !inside {
		w.resume = 0
	}
	shown := w.Entity == nil || w.Entity(&e.Entity)
	for r := range e.records() {
		if !shown {
			break
		}
		if r.num <= at.num {
			continue
		}
		if w.left <= 0 && !inside {
			return false
		}
		w.left--
		w.shown = w.show(w.shown, v, r, w.top+depth)
		at.num = r.num
	}
	if w.top+depth == w.deepest {
		return true
	}
	next := ""
	if inside {
		next = at.child
	}
	for child := range e.children.from(next) {
		at.child = child.ID
		if !w.visit(v, depth+1, child) {
			return false
		}
	}
	return true
}

// row returns the row of an assignment of an entity at a level. Its budget is that of the period
// that contains now.
func (v *View) row(r *assignmentRecord, level int, now int64) TreeRow {
	start, end := v.Period(r.terms.Cadence, now)
	a := v.s.assignment(r)
	return TreeRow{Entity: r.of.Entity, Depth: level, Assignment: *a, Budget: v.Budget(a, start), Start: start, End: end}
}

// RowsByID calls f with the rows of one entity after the other, by entity id, ascending or reversed,
// until f returns false. It begins with the entity from, or with the first one if from is empty. q
// selects entities as for Rows. It finds its place through the account's index, so a page costs what
// it passes over, whatever the size of the account. Entities outside q.Root are skipped one by one.
//
// begin is called once, first. The lock is held for rowsPerLock entities at a time. No change
// disturbs the walk, because its position is an id.
func (m *Machine) RowsByID(q RowQuery, from string, reverse bool, begin func(v *View) error, f func([]TreeRow) bool) error {
	if q.Root == "" {
		q.Root = q.Account
	}
	w := idWalk{RowQuery: q, from: from, reverse: reverse, first: true}
	for {
		var err error
		m.View(func(v *View) {
			if w.first {
				err = begin(v)
			}
			if err == nil {
				w.next(v)
			}
		})
		if err != nil {
			return err
		}
		for len(w.shown) > 0 {
			n := 1
			for n < len(w.shown) && w.shown[n].Entity.ID == w.shown[0].Entity.ID {
				n++
			}
			if !f(w.shown[:n:n]) {
				return nil
			}
			w.shown = w.shown[n:]
		}
		if w.over {
			return nil
		}
	}
}

// idWalk is a walk through an account in the order of ids.
type idWalk struct {
	RowQuery
	from    string // the entity to continue from
	reverse bool
	first   bool // from itself is still to be shown
	over    bool
	shown   []TreeRow
}

// next collects the rows of whole entities while it holds the lock once.
func (w *idWalk) next(v *View) {
	w.shown, w.over = w.shown[:0], true
	tn := v.s.accounts[w.Account]
	if tn == nil {
		return
	}
	visits := 0
	defer func() { v.CountRows(visits) }()
	for m := range w.entities(tn) {
		if w.enough {
			return
		}
		if visits++; visits > rowsPerLock || len(w.shown) >= rowsPerLock {
			w.over = false
			return
		}
		w.from, w.first = m.ID, false
		level, ok := w.names(tn, m)
		if !ok {
			continue
		}
		for r := range m.records() {
			w.shown = w.show(w.shown, v, r, level)
		}
	}
}

// entities yields the entities that are left, in order.
func (w *idWalk) entities(tn *accountState) func(func(*treeNode) bool) {
	var wanted func([]*treeNode) bool
	if w.Whole || w.Text != "" { // a page without a search ends too soon to repay this
		wanted = func(run []*treeNode) bool {
			if w.Text != "" && !tn.names.of(run).mayHaveBudgetOf(w.Text) {
				return false
			}
			prefetchBudgets(run)
			return true
		}
	}
	switch {
	case w.first && w.reverse && w.from != "":
		return tn.order.before(w.from + "\x00") // no id has a NUL, so this is everything up to and including from
	case w.reverse:
		return tn.order.before(w.from)
	case w.first:
		return tn.order.fromIn(w.from, wanted)
	}
	return tn.order.fromIn(w.from+"\x00", wanted)
}

// names reports whether the query selects an entity, and at which level it is.
func (w *idWalk) names(tn *accountState, m *treeNode) (level int, ok bool) {
	if m.Archived || m.first == nil || w.Entity != nil && !w.Entity(&m.Entity) {
		return 0, false
	}
	level = 1
	below := -1 // levels between Root and m
	for up := m; ; up = tn.entities[up.Parent] {
		if up.ID == w.Root {
			below = level - 1
		}
		if up.Parent == "" {
			break
		}
		level++
	}
	return level, below >= 0 && (w.Depth == 0 || below < w.Depth)
}
