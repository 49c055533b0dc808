package budgets

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) treeRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/tree", ID: "get-tree", Tag: "budgets",
		Summary: "List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.subtree"}, h.getTree)
}

type getTreeInput struct {
	Account        string   `path:"account"`
	Rows           string   `query:"rows" enum:"budgets,entities" default:"budgets" doc:"entities: a row for each entity and capability, with or without a budget, with spendable. used and limit cover the entity's billing period, or else the month, and come from its plan if it has one. utilization is that of its fullest budget, of any period. Budgets for some models do not count. budgets: a row for each budget, where used and limit of a prepaid one are sums since its first grant"`
	EntityTypes    []string `query:"entity_types" nullable:"false" doc:"only entities of these types"`
	Capabilities   []string `query:"capabilities" nullable:"false" doc:"only rows of these capabilities. With rows=entities, the default is those that an embed token names, or else those of the budgets at and above each entity, or else usd"`
	Search         string   `query:"search" doc:"part of an entity's id or name, in any case"`
	Subtree        string   `query:"subtree" doc:"only this entity and its descendants"`
	Depth          int      `query:"depth" minimum:"0" maximum:"32" default:"32" doc:"at most this many levels below the root of the subtree, or of the account; 0: only that root"`
	MinUtilization string   `query:"min_utilization" doc:"a decimal ratio, such as 0.8: only rows with at least that utilization; one without a limit has none"`
	Scope          string   `query:"scope" enum:"all,unscoped,scoped" default:"all" doc:"with rows=entities, budgets with a scope count only under scoped, which omits entities without one and gives each row the amounts of that budget"`
	Subjects       bool     `query:"subjects" doc:"also the budgets of members, and of every subject with at most 20,000 values; such a row has subject"`
	LiveKeys       bool     `query:"live_keys" doc:"without the budgets of keys that are revoked or expired, and of members who were removed"`
	Spendable      bool     `query:"spendable" doc:"also give the rows of budgets spendable, moved_at and counts_from. Spendable is then of the calls that the budget counts"`
	SortBy         string   `query:"sort_by" enum:"utilization,used,limit,id,created_at" default:"id" doc:"rows without a limit come last by utilization and limit; ties go by id"`
	Order          string   `query:"order" enum:"asc,desc" default:"asc"`
	Limit          int      `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After          string   `query:"after" doc:"the next cursor of the previous page"`
}

// parse converts the parameters to a query.
func (in *getTreeInput) parse() (*treeQuery, error) {
	q := &treeQuery{
		types: api.SetOf(in.EntityTypes), capabilities: api.SetOf(in.Capabilities), search: strings.ToLower(in.Search),
		scope: in.Scope, sortBy: in.SortBy, descending: in.Order == "desc", ofEntities: in.Rows == rowsOfEntities,
	}
	if in.MinUtilization != "" {
		r, ok := parseRatio(in.MinUtilization)
		if !ok {
			return nil, api.InvalidField("min_utilization", "The minimum utilization must be a decimal such as 0.8, with at most %d digits on each side of the point.", maxRatioDigits)
		}
		q.minUtilization, q.filtered = r, r.num > 0
	}
	return q, q.continueAfter(in.After)
}

// checkPlace refuses an account or a subtree that does not exist.
func (in *getTreeInput) checkPlace(v *fsm.View) error {
	if err := api.MustHaveAccount(v, in.Account); err != nil {
		return err
	}
	if in.Subtree != "" && v.Entity(in.Account, in.Subtree) == nil {
		return api.NoEntity(in.Account, in.Subtree)
	}
	return nil
}

// treeRow is a client.EntityRow, or without Spending a client.TreeRow: there, a spendable of null would say that
// nothing limits the entity.
type treeRow struct {
	client.TreeRow
	*client.Spending
}

type treeResponse = api.Response[client.List[treeRow]]

func (h *Handlers) getTree(ctx context.Context, in *getTreeInput) (*treeResponse, error) {
	q, err := in.parse()
	if err != nil {
		return nil, err
	}
	q.screen = api.Caller(ctx).Screen()
	if q.dependsOnUsage() {
		if q.fenced, err = h.fencedBudgetsIn(ctx, in.Account, in.Subtree); err != nil {
			return nil, err
		}
	}
	if q.ofEntities {
		return h.readEntityTree(ctx, in, q)
	}
	var out *treeResponse
	err = retryReserved(ctx, func() (err error) {
		out, err = h.readTree(ctx, in, q)
		return err
	})
	return out, err
}

func (h *Handlers) readTree(ctx context.Context, in *getTreeInput, q *treeQuery) (*treeResponse, error) {
	var known api.Nodes
	index, err := h.View(func(v *fsm.View) error {
		known = api.NodesOf(v)
		return in.checkPlace(v)
	})
	if err != nil {
		return nil, err
	}
	page := h.newPageOfTree(in, q)
	winners, next, err := h.winners(ctx, in, page, h.rankBudgets)
	if err != nil {
		return nil, err
	}
	var rows []fsm.TreeRow
	h.Machine().View(func(v *fsm.View) { rows = page.build(v, winners) })
	items, err := h.treeRows(ctx, rows, known)
	if err == nil && in.Spendable {
		err = h.addSpendable(ctx, in.Account, rows, items)
	}
	if err != nil {
		return nil, err
	}
	return &treeResponse{Index: index, Body: client.List[treeRow]{Items: items, Next: api.OrNull(next)}}, nil
}

// rankBudgets offers a page every budget of a query that can be on it.
func (h *Handlers) rankBudgets(_ context.Context, in *getTreeInput, page *treePage) error {
	q := page.query
	rowQuery := fsm.RowQuery{Account: in.Account, Root: in.Subtree, Now: page.now, Entity: q.matchesEntity, Text: q.search}
	rowQuery.Depth = in.Depth + 1 // the store counts the root as level 1
	inOrder := q.sortBy == sortByID
	rowQuery.Sketch = func(v *fsm.View, r *fsm.TreeRow) bool {
		if inOrder && page.first.Full() && page.lastEntity != r.Entity.ID {
			return false
		}
		page.offerSketch(v, r)
		return true
	}
	var isSmall bool
	h.Machine().View(func(v *fsm.View) { _, isSmall = v.SmallPart(in.Account, fsm.PartAt(in.Subtree)) })
	if isSmall {
		inOrder = false
		return h.Machine().Rows(rowQuery, in.checkPlace, nil)
	}
	from := "" // the order of ids can skip names
	rowQuery.Whole = !inOrder
	if inOrder && q.after != nil {
		from = q.after.Entity
	}
	return h.Machine().RowsByID(rowQuery, from, inOrder && q.descending, in.checkPlace, nil)
}

// addSpendable says of each budget's row what can be spent, given every budget above it, and adds its notes.
func (h *Handlers) addSpendable(ctx context.Context, account string, rows []fsm.TreeRow, items []treeRow) error {
	spenders := make([]schema.Spender, len(rows))
	for i := range rows {
		spenders[i] = rows[i].Assignment.Spender()
	}
	limits, err := h.readLimits(ctx, account, spenders)
	if err != nil {
		return err
	}
	for i := range items {
		r := &items[i]
		r.Spending = new(limits.spending(i, r.Capability))
		if !rows[i].Assignment.Leased() {
			continue // it refuses no call
		}
		// A budget for some models or with a scope limits only the calls that it counts, so limits has passed it over.
		r.Stopped = r.Stopped || r.Refusing
		hasLess := r.Spendable == nil || *r.Available < *r.Spendable
		if hasLess {
			r.Spendable = r.Available
			r.LimitedBy = &client.LimitingBudget{
				Entity: r.ID, Name: cmp.Or(r.Name, r.ID), Subject: r.Subject,
				Capability: r.Capability, Assignment: r.Assignment, ResetsAt: r.ResetsAt,
			}
		}
	}
	return h.noteRows(ctx, account, items)
}

// treeRows converts rows for the wire, with their balances.
func (h *Handlers) treeRows(ctx context.Context, rows []fsm.TreeRow, known api.Nodes) ([]treeRow, error) {
	budgets := make([]budgetRow, len(rows))
	for i := range rows {
		budgets[i] = budgetRow{rows[i].Assignment, rows[i].Budget, rows[i].Start, rows[i].End}
	}
	balances, err := h.balances(ctx, budgets, known)
	if err != nil {
		return nil, err
	}
	items := make([]treeRow, len(rows))
	for i := range rows {
		items[i].TreeRow = wireTreeRow(&rows[i], balances[i])
		if !rows[i].Budget.Unlimited {
			shownRow := rows[i]
			shownRow.Budget.Used = balances[i].Used // a view may know less
			num, den := utilization(gaugeOf(&shownRow))
			shown := float64(num) / float64(den) // for display only; rows are selected and sorted by the integers
			items[i].Utilization = &shown
		}
	}
	return items, nil
}

func wireTreeRow(r *fsm.TreeRow, balance client.Balance) client.TreeRow {
	e := &r.Entity
	return client.TreeRow{
		ID: e.ID, Type: e.Type, Parent: api.OrNull(e.Parent), Name: e.Name, Depth: r.Depth,
		CreatedAt: api.MomentOrNull(e.CreatedAt), Balance: balance,
	}
}
