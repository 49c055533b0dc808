package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// builtRow is a row of rows=entities that is on the page.
type builtRow struct {
	fsm.TreeRow // without a limit, it has only the entity, the capability and the period
	standing
	at treePosition
}

// readEntityTree answers a request with rows=entities.
func (h *Handlers) readEntityTree(ctx context.Context, in *getTreeInput, q *treeQuery) (*treeResponse, error) {
	index, err := h.View(func(v *fsm.View) error {
		if err := in.checkPlace(v); err != nil {
			return err
		}
		return in.checkNames(v, q.screen)
	})
	if err != nil {
		return nil, err
	}
	page := h.newPageOfTree(in, q)
	winners, next, err := h.winners(ctx, in, page, h.rankEntities)
	if err != nil {
		return nil, err
	}
	rows, err := h.buildEntityRows(ctx, in.Account, page, winners)
	if err != nil {
		return nil, err
	}
	items, err := h.wireEntityRows(ctx, in.Account, rows)
	if err == nil {
		err = h.noteRows(ctx, in.Account, items)
	}
	if err != nil {
		return nil, err
	}
	return &treeResponse{Index: index, Body: client.List[treeRow]{Items: items, Next: api.OrNull(next)}}, nil
}

// checkNames refuses a metric that does not exist, whose rows would say that nothing is used or limited. It also refuses
// such a type, whose empty page would say that there are no entities.
func (in *getTreeInput) checkNames(v *fsm.View, screen *api.Screen) error {
	for _, id := range in.EntityTypes {
		if v.EntityType(id) == nil && id != schema.TypeAccount && id != schema.TypeKey {
			return api.InvalidField("entity_types", "There is no entity type %q.", api.Shown(id))
		}
	}
	for _, id := range in.Capabilities {
		if v.Capability(id) == nil || screen.Hides(id) {
			return api.InvalidField("capabilities", "There is no metric %q.", api.Shown(id))
		}
	}
	return nil
}

// buildEntityRows returns a page's rows in order. Calls since they were ranked may have changed that.
func (h *Handlers) buildEntityRows(ctx context.Context, account string, page *treePage, winners []treeEntry) ([]builtRow, error) {
	var rows []builtRow
	ranges := map[string]report.EntityRange{} // by entity
	for some := range slices.Chunk(winners, spendersPerLock) {
		h.Machine().View(func(v *fsm.View) {
			for _, w := range some {
				e := v.Entity(account, w.at.Entity)
				switch {
				case e == nil:
				case w.ofEntity:
					row := page.buildEntityRow(v, e, w.at)
					if row.isInLedger {
						ranges[e.ID] = api.PeriodRange(v, account, e.ID, api.PeriodCurrent, page.now)
					}
					rows = append(rows, row)
				default:
					s := standing{used: w.at.Used, left: w.at.Limit - w.at.Used, isLimited: !w.at.Unlimited}
					rows = append(rows, builtRow{*w.row, s, w.at})
				}
			}
		})
	}
	entities := sorting.Keys(ranges)
	asked := make([]report.EntityRange, len(entities))
	for i, id := range entities {
		asked[i] = ranges[id]
	}
	sums, err := report.RangeSums(ctx, h.Machine(), account, asked)
	if err != nil {
		return nil, err
	}
	known, err := knownUsage(ctx, budgetsOf(rows))
	if err != nil {
		return nil, err
	}
	for i := range rows {
		r := &rows[i]
		if used, isFenced := known[i]; isFenced && !r.isInLedger {
			r.left += r.used - used // the limit stays
			r.used = used
		}
		if n, found := slices.BinarySearch(entities, r.Entity.ID); found && r.isInLedger {
			r.used = report.AmountOf(&sums[n], r.Assignment.Capability)
			r.Start = asked[n].From
		}
		r.at.Used = r.used
		r.at.Unlimited = !r.isLimited
		if r.isLimited {
			r.at.Limit = r.limit()
		}
	}
	sorting.By(rows, func(a, b builtRow) int { return page.query.compare(&a.at, &b.at) })
	return rows, nil
}

// budgetsOf returns the budget of each row. That of a row without one is empty.
func budgetsOf(rows []builtRow) []budgetRow {
	budgets := make([]budgetRow, len(rows))
	for i := range rows {
		if r := &rows[i]; r.hasBudget() {
			budgets[i] = budgetRow{r.Assignment, r.Budget, r.Start, r.End}
		}
	}
	return budgets
}

// buildEntityRow returns the row at a position, but for what the ledger has to say.
func (p *treePage) buildEntityRow(v *fsm.View, e *schema.Entity, at treePosition) builtRow {
	capability := at.Assignment
	row := builtRow{
		at:         at,
		Entity:     *e,
		Assignment: schema.Assignment{Entity: e.ID, Capability: capability},
		End:        schema.Forever,
	}
	row.Budget.Unlimited = true
	choice := p.query.newChoice(capability)
	for r := range v.UpcomingRows(e, p.now) {
		if choice.consider(r) {
			row.TreeRow = *r
			row.Budget = cloneBudget(r.Budget)
		}
	}
	row.standing = choice.standing
	for up := e; up != nil; up = v.Entity(e.Account, up.Parent) {
		row.Depth++
	}
	plan, hasOpenPlan := row.Budget.Credits.PlanStanding(row.Budget.Used)
	switch credits := row.Budget.Credits; {
	case hasOpenPlan:
		row.Assignment.Cadence, row.Start, row.End = plan.Cadence, plan.Start, plan.End
	case row.isInLedger:
		row.Assignment.Cadence = schema.Cadence{Every: schema.EveryMonth, Timezone: v.Account(e.Account).Timezone}.Normal()
		if billing, found := v.BillingPeriod(e.Account, e.ID, p.now); found {
			row.Assignment.Cadence = billing.Cadence
		}
		if credits != nil {
			row.End, _ = credits.NextRenewal()
		}
	}
	return row
}

// wireEntityRows converts rows for the wire, with their balances and what can be spent.
func (h *Handlers) wireEntityRows(ctx context.Context, account string, rows []builtRow) ([]treeRow, error) {
	spenders := make([]schema.Spender, len(rows))
	var budgets []budgetRow
	for i := range rows {
		r := &rows[i]
		spenders[i] = r.Assignment.Spender()
		if r.hasBudget() {
			budgets = append(budgets, budgetRow{r.Assignment, r.Budget, r.Start, r.End})
		}
	}
	var limits *limitReader
	var balances []client.Balance
	if err := retryReserved(ctx, func() (err error) {
		if limits, err = h.readLimits(ctx, account, spenders); err != nil {
			return err
		}
		var known api.Nodes
		h.Machine().View(func(v *fsm.View) { known = api.NodesOf(v) })
		balances, err = h.balances(ctx, budgets, known)
		return err
	}); err != nil {
		return nil, err
	}
	items := make([]treeRow, len(rows))
	for i := range rows {
		r := &rows[i]
		b := client.Balance{
			Entity: r.Entity.ID, Capability: r.Assignment.Capability,
			Cadence: wire.Cadence(r.Assignment.Cadence), PeriodStart: api.Moment(r.Start),
		}
		if r.hasBudget() {
			b, balances = balances[0], balances[1:]
		}
		b.Used = r.used
		items[i] = treeRow{TreeRow: wireTreeRow(&r.TreeRow, b), Spending: new(limits.spending(i, b.Capability))}
		if r.isLimited {
			used, limit := shareUsed(r.used, r.limit())
			items[i].Limit, items[i].Utilization = new(r.limit()), new(float64(used)/float64(limit))
		}
	}
	return items, nil
}

func (r *builtRow) hasBudget() bool { return r.isLimited || r.Assignment.Subject != "" }
