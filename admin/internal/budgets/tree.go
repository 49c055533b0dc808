package budgets

import (
	"container/heap"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
)

func (h *Handlers) treeRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/tree", ID: "get-tree", Tag: "budgets",
		Summary: "List entities' budgets with their balances, filtered and sorted; archived entities are omitted",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.subtree"}, h.getTree)
}

type getTreeInput struct {
	Account        string   `path:"account"`
	EntityTypes    []string `query:"entity_types" nullable:"false" doc:"only entities of these types"`
	Capabilities   []string `query:"capabilities" nullable:"false" doc:"only budgets of these capabilities"`
	Search         string   `query:"search" doc:"part of an entity's id or name, in any case"`
	Subtree        string   `query:"subtree" doc:"only this entity and its descendants"`
	Depth          int      `query:"depth" minimum:"0" maximum:"32" default:"32" doc:"at most this many levels below the root of the subtree, or of the account; 0: only that root"`
	MinUtilization string   `query:"min_utilization" doc:"a decimal ratio, such as 0.8: only rows with at least that utilization; one without a limit has none"`
	Scope          string   `query:"scope" enum:"all,unscoped,scoped" default:"all"`
	Subjects       bool     `query:"subjects" doc:"also the budgets of members, and of every subject with at most 20,000 values; such a row has subject"`
	LiveKeys       bool     `query:"live_keys" doc:"without the budgets of keys that are revoked or expired, and of members who were removed"`
	SortBy         string   `query:"sort_by" enum:"utilization,used,limit,id,created_at" default:"id" doc:"rows without a limit come last by utilization and limit; ties go by id"`
	Order          string   `query:"order" enum:"asc,desc" default:"asc"`
	Limit          int      `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After          string   `query:"after" doc:"the next cursor of the previous page"`
}

// parse converts the parameters to a query.
func (in *getTreeInput) parse() (*treeQuery, error) {
	q := &treeQuery{
		types: api.SetOf(in.EntityTypes), capabilities: api.SetOf(in.Capabilities), search: strings.ToLower(in.Search),
		scope: in.Scope, sortBy: in.SortBy, descending: in.Order == "desc",
	}
	if in.MinUtilization != "" {
		r, ok := parseRatio(in.MinUtilization)
		if !ok {
			return nil, api.InvalidField("min_utilization", "must be a decimal ratio, such as 0.8, with at most %d digits on each side of the point", maxRatioDigits)
		}
		q.minUtilization, q.filtered = r, r.num > 0
	}
	return q, q.continueAfter(in.After)
}

func (h *Handlers) getTree(ctx context.Context, in *getTreeInput) (*api.Response[client.List[client.TreeRow]], error) {
	q, err := in.parse()
	if err != nil {
		return nil, err
	}
	q.screen = api.Caller(ctx).Screen()
	var out *api.Response[client.List[client.TreeRow]]
	err = retryReserved(ctx, func() (err error) {
		out, err = h.readTree(ctx, in, q)
		return err
	})
	return out, err
}

func (h *Handlers) readTree(ctx context.Context, in *getTreeInput, q *treeQuery) (*api.Response[client.List[client.TreeRow]], error) {
	var page treePage
	var known api.Nodes
	var index uint64
	rowQuery := fsm.RowQuery{Account: in.Account, Root: in.Subtree, Depth: in.Depth + 1, Now: api.Now(), Entity: q.matchesEntity, Text: q.search} // the store counts the root as level 1
	begin := func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		if in.Subtree != "" && v.Entity(in.Account, in.Subtree) == nil {
			return api.NoEntity(in.Account, in.Subtree)
		}
		index, known = v.Index(), api.NodesOf(v)
		page = treePage{query: q, now: rowQuery.Now, zones: h.Machine().ZoneRules(), size: in.Limit + 1} // one more row tells whether there is a next page
		if in.LiveKeys {
			page.leaveOut = h.ofEndedHolder
		}
		return nil
	}
	var err error
	if inOrder := q.sortBy == sortByID; in.Subtree == "" || q.search != "" { // the order of ids can skip names, and keys without budgets
		from := ""
		rowQuery.Whole = !inOrder
		if inOrder && q.after != nil {
			from = q.after.Entity
		}
		err = h.Machine().RowsByID(rowQuery, from, inOrder && q.descending, begin, func(rows []fsm.TreeRow) bool {
			for i := range rows {
				page.offer(&rows[i])
			}
			return !inOrder || len(page.rows) < page.size
		})
	} else {
		err = h.Machine().Rows(rowQuery, begin, func(r fsm.TreeRow) { page.offer(&r) })
	}
	if err == nil && in.Subjects {
		err = h.offerSubjects(ctx, in, &page)
	}
	if err != nil {
		return nil, err
	}
	rows, next := page.take()
	items, err := h.treeRows(ctx, rows, known)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.TreeRow]]{Index: index, Body: client.List[client.TreeRow]{Items: items, Next: api.OrNull(next)}}, nil
}

// treeRows converts rows for the wire, with their balances.
func (h *Handlers) treeRows(ctx context.Context, rows []fsm.TreeRow, known api.Nodes) ([]client.TreeRow, error) {
	budgets := make([]budgetRow, len(rows))
	for i := range rows {
		budgets[i] = budgetRow{rows[i].Assignment, rows[i].Budget, rows[i].Start, rows[i].End}
	}
	balances, err := h.balances(ctx, budgets, known)
	if err != nil {
		return nil, err
	}
	items := make([]client.TreeRow, len(rows))
	for i := range rows {
		e := &rows[i].Entity
		items[i] = client.TreeRow{
			ID: e.ID, Type: e.Type, Parent: api.OrNull(e.Parent), Name: e.Name, Depth: rows[i].Depth,
			CreatedAt: api.MomentOrNull(e.CreatedAt), Balance: balances[i],
		}
		if !rows[i].Budget.Unlimited {
			num, den := utilization(gaugeOf(&rows[i]))
			shown := float64(num) / float64(den) // for display only; rows are selected and sorted by the integers
			items[i].Utilization = &shown
		}
	}
	return items, nil
}

// treePage keeps the first rows, in a query's order, of all that it is offered. It is a heap with
// the last of them on top, so its size does not depend on the tree.
type treePage struct {
	query     *treeQuery
	now       int64
	size      int
	rows      []fsm.TreeRow
	zones     period.Rules
	positions []treePosition
	leaveOut  func(*fsm.TreeRow) bool // asked last, because it locks the state; may be nil
}

// offer considers a row.
func (p *treePage) offer(r *fsm.TreeRow) {
	if r.Budget.Credits != nil {
		drawn := *r
		drawn.Budget, r = r.Budget.WithCreditsAt(p.zones, p.now), &drawn
	}
	if !p.query.matches(r) {
		return
	}
	at := p.query.positionOf(r)
	if p.query.after != nil && p.query.compare(&at, p.query.after) <= 0 {
		return
	}
	full := len(p.rows) == p.size
	if full && p.query.compare(&at, &p.positions[0]) > 0 || p.leaveOut != nil && p.leaveOut(r) {
		return
	}
	if full {
		heap.Pop(p)
	}
	heap.Push(p, pageEntry{*r, at})
}

// take returns the page in order, and the cursor of the next one, which is empty at the end.
func (p *treePage) take() (rows []fsm.TreeRow, next string) {
	rows = make([]fsm.TreeRow, 0, len(p.rows))
	positions := make([]treePosition, 0, len(p.rows))
	for p.Len() > 0 {
		e := heap.Pop(p).(pageEntry)
		rows, positions = append(rows, e.row), append(positions, e.at)
	}
	slices.Reverse(rows)
	slices.Reverse(positions)
	if len(rows) == p.size {
		rows = rows[:p.size-1]
		next = p.query.cursor(positions[p.size-2])
	}
	return rows, next
}

type pageEntry struct {
	row fsm.TreeRow
	at  treePosition
}

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (p *treePage) Len() int { return len(p.rows) }

// Less puts the last row of the order on top.
func (p *treePage) Less(i, j int) bool {
	return p.query.compare(&p.positions[i], &p.positions[j]) > 0
}

// Swap implements heap.Interface.
func (p *treePage) Swap(i, j int) {
	p.rows[i], p.rows[j] = p.rows[j], p.rows[i]
	p.positions[i], p.positions[j] = p.positions[j], p.positions[i]
}

// Push implements heap.Interface.
func (p *treePage) Push(x any) {
	e := x.(pageEntry)
	p.rows, p.positions = append(p.rows, e.row), append(p.positions, e.at)
}

// Pop implements heap.Interface.
func (p *treePage) Pop() any {
	n := len(p.rows) - 1
	e := pageEntry{p.rows[n], p.positions[n]}
	p.rows, p.positions = p.rows[:n], p.positions[:n]
	return e
}
