package fsm

import "github.com/bursar-dev/bursar/internal/fold"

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
	for m := range w.entities(tn) {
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
			w.shown = append(w.shown, v.row(r, level, w.Now))
		}
	}
}

// entities yields the entities that are left, in order.
func (w *idWalk) entities(tn *tenant) func(func(*treeNode) bool) {
	var wanted func([]*treeNode) bool
	if w.Whole || w.Text != "" { // a page without a search ends too soon to repay the filters
		wanted = func(run []*treeNode) bool {
			filter := tn.names.of(run)
			return filter == nil || filter.budgeted != nil && filter.budgeted.Best(w.Text) != fold.None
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
func (w *idWalk) names(tn *tenant, m *treeNode) (level int, ok bool) {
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
