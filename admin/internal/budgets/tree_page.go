package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/topn"
)

// treePage keeps the first rows, in a query's order, of all that it is offered.
type treePage struct {
	query      *treeQuery
	limit      int
	first      *topn.List[treeEntry]
	now        int64
	zones      period.Rules
	liveOnly   bool   // see ofEndedHolder
	lastEntity string // of the latest row that was kept
}

type treeEntry struct {
	at         treePosition
	assignment uint64
	row        *fsm.TreeRow // nil: it is built if it wins
	ofEntity   bool         // it is the row of an entity, and not of a budget
}

func newTreePage(q *treeQuery, limit int) *treePage {
	p := &treePage{query: q}
	p.resize(limit)
	return p
}

// resize empties the page.
func (p *treePage) resize(limit int) {
	p.limit = limit
	p.first = topn.New(limit+1, func(a, b *treeEntry) int { return p.query.compare(&a.at, &b.at) }) // one more tells of a next page
}

func (h *Handlers) newPageOfTree(in *getTreeInput, q *treeQuery) *treePage {
	p := newTreePage(q, in.Limit)
	p.now = api.Now()
	p.liveOnly = in.LiveKeys
	h.Machine().View(func(v *fsm.View) { p.zones = v.ZoneRules() })
	return p
}

// offer considers a whole row, which the page may keep.
func (p *treePage) offer(v *fsm.View, r *fsm.TreeRow) {
	r.Budget = r.Budget.WithCreditsAt(p.zones, p.now)
	p.consider(v, r, treeEntry{row: r})
}

// offerSketch considers a row of fsm.RowQuery.Sketch.
func (p *treePage) offerSketch(v *fsm.View, r *fsm.TreeRow) {
	p.consider(v, r, treeEntry{assignment: r.Assignment.Num})
}

func (p *treePage) consider(v *fsm.View, r *fsm.TreeRow, e treeEntry) {
	e.at = p.query.positionOf(r)
	if !p.query.isAfterCursor(&e.at) || !p.first.Admits(e) || !p.query.matches(r) {
		return
	}
	if !p.liveOnly || !ofEndedHolder(v, r) {
		p.first.Offer(e)
		p.lastEntity = r.Entity.ID
	}
}

// offerRows offers a page the rows of one kind.
type offerRows func(context.Context, *getTreeInput, *treePage) error

// winners returns a request's entries in order, and the cursor of the next page, which is empty at the end.
func (h *Handlers) winners(ctx context.Context, in *getTreeInput, page *treePage, offer offerRows) ([]treeEntry, string, error) {
	q := page.query
	isWalkedInOrder := q.sortBy == sortByID && !in.Subjects && !(q.ofEntities && q.descending)
	rank := func(size int) (entries []treeEntry, isWhole bool, err error) {
		if !isWalkedInOrder {
			page.resize(size)
		}
		if err = offer(ctx, in, page); err == nil && in.Subjects {
			err = h.offerSubjects(ctx, in, page)
		}
		return page.first.Sorted(), !page.first.Full(), err
	}
	ranking := api.Ranking[treeEntry]{After: in.After, Limit: in.Limit, Rank: rank, CursorAfter: page.cursorAfter}
	entries, next, err := api.RankedPage(ctx, h.API, ranking)
	h.Machine().View(func(v *fsm.View) {
		hasLeft := func(e treeEntry) bool { return !isListedBelow(v, in.Account, e.at.Entity, in.Subtree) }
		entries = slices.DeleteFunc(entries, hasLeft)
	})
	return entries, next, err
}

// isListedBelow reports whether an entity of a ranking is still in its subtree, and not archived.
func isListedBelow(v *fsm.View, account, id, subtree string) bool {
	e := v.Entity(account, id)
	return e != nil && !e.Archived && v.Within(account, id, subtree)
}

func (p *treePage) cursorAfter(last *treeEntry) string {
	at := last.at
	if !p.query.dependsOnUsage() {
		// They may have usage that the caller must not know.
		at.Used = 0
		at.Fullest = fullness{}
	}
	return p.query.cursor(at)
}

// build returns the whole rows of some budgets, in order. Calls since they were ranked may have changed that.
func (p *treePage) build(v *fsm.View, entries []treeEntry) (rows []fsm.TreeRow) {
	built := newTreePage(p.query, len(entries)).first
	for _, e := range entries {
		if e.row == nil {
			e.row = v.Row(e.assignment, p.now)
		}
		if e.row != nil {
			e.at = p.query.positionOf(e.row)
			built.Offer(e)
		}
	}
	for _, e := range built.Sorted() {
		rows = append(rows, *e.row)
	}
	return rows
}
