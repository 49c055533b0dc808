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
	at      treePosition
	period  report.EntityRange
	budgets []fsm.TreeRow // all that the entity has for the capability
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
	for some := range slices.Chunk(winners, spendersPerLock) {
		h.Machine().View(func(v *fsm.View) {
			for _, w := range some {
				e := v.Entity(account, w.at.Entity)
				switch {
				case e == nil:
				case w.ofEntity:
					rows = append(rows, page.readEntityRow(v, e, w.at))
				default:
					rows = append(rows, builtRow{TreeRow: *w.row, at: w.at, budgets: []fsm.TreeRow{*w.row}})
				}
			}
		})
	}
	fenced, err := fencedBudgetsOf(ctx, rows)
	if err != nil {
		return nil, err
	}
	for i := range rows {
		rows[i].choose(page.query, fenced)
	}
	if err := h.addLedgerUsage(ctx, account, rows); err != nil {
		return nil, err
	}
	for i := range rows {
		rows[i].addTo(&rows[i].at)
	}
	sorting.By(rows, func(a, b builtRow) int { return page.query.compare(&a.at, &b.at) })
	return rows, nil
}

// readEntityRow returns the row at a position as if it had no limit, with its period and the budgets to choose from.
func (p *treePage) readEntityRow(v *fsm.View, e *schema.Entity, at treePosition) builtRow {
	capability := at.Assignment
	row := builtRow{
		at:         at,
		period:     api.PeriodRange(v, e.Account, e.ID, api.PeriodCurrent, p.now),
		Entity:     *e,
		Assignment: schema.Assignment{Entity: e.ID, Capability: capability},
		End:        schema.Forever,
	}
	row.Budget.Unlimited = true
	row.Assignment.Cadence = schema.Cadence{Every: schema.EveryMonth, Timezone: v.Account(e.Account).Timezone}.Normal()
	if billing, found := v.BillingPeriod(e.Account, e.ID, p.now); found {
		row.Assignment.Cadence = billing.Cadence
	}
	for up := e; up != nil; up = v.Entity(e.Account, up.Parent) {
		row.Depth++
	}
	for r := range v.UpcomingRows(e, p.now) {
		if r.Assignment.Capability == capability {
			r.Budget = cloneBudget(r.Budget)
			r.Depth = row.Depth
			row.budgets = append(row.budgets, *r)
		}
	}
	return row
}

// fencedBudgetsOf returns the known usage of the budgets of some rows.
func fencedBudgetsOf(ctx context.Context, rows []builtRow) (fencedBudgets, error) {
	var budgets []budgetRow
	for i := range rows {
		for _, r := range rows[i].budgets {
			budgets = append(budgets, budgetRow{r.Assignment, r.Budget, r.Start, r.End})
		}
	}
	known, err := knownUsage(ctx, budgets)
	fenced := fencedBudgets{}
	for i, used := range known {
		fenced.note(budgets[i].assignment.Entity, budgets[i].assignment.Num, used)
	}
	return fenced, err
}

// choose gives a row its standing and the budget of its limit, but not what the ledger has to say.
func (r *builtRow) choose(q *treeQuery, fenced fencedBudgets) {
	if r.Assignment.Subject != "" {
		r.standing = standingOfBudget(fenced.asKnown(&r.TreeRow))
		return
	}
	cadenceOfPeriod := r.Assignment.Cadence
	choice := q.newChoice(r.Assignment.Capability, r.period, fenced)
	for i := range r.budgets {
		if choice.consider(&r.budgets[i]) {
			r.TreeRow = r.budgets[i]
		}
	}
	r.standing = choice.standing
	switch plan, hasPlan := r.Budget.Credits.PlanStanding(r.Budget.Used); {
	case hasPlan:
		r.Assignment.Cadence = plan.Cadence
		r.Start = plan.Start
		r.End = plan.End
	case r.isPrepaid:
		r.Assignment.Cadence = cadenceOfPeriod
		r.End, _ = r.Budget.Credits.NextRenewal()
	}
}

// addLedgerUsage gives the rows that lack it their usage in their period.
func (h *Handlers) addLedgerUsage(ctx context.Context, account string, rows []builtRow) error {
	ranges := map[string]report.EntityRange{} // by entity
	for i := range rows {
		if r := &rows[i]; r.isInLedger {
			ranges[r.Entity.ID] = r.period
		}
	}
	entities := sorting.Keys(ranges)
	asked := make([]report.EntityRange, len(entities))
	for i, id := range entities {
		asked[i] = ranges[id]
	}
	sums, err := report.RangeSums(ctx, h.Machine(), account, asked)
	if err != nil {
		return err
	}
	for i := range rows {
		r := &rows[i]
		if !r.isInLedger {
			continue
		}
		n, _ := slices.BinarySearch(entities, r.Entity.ID)
		r.setUsed(report.AmountOf(&sums[n], r.Assignment.Capability))
		if !r.isLimited || r.isPrepaid {
			r.Start = asked[n].From
		}
	}
	return nil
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
			items[i].Limit = new(r.limit)
		}
		if r.fullest.isLimited() {
			items[i].Utilization = new(float64(r.fullest.Num) / float64(r.fullest.Den))
		}
	}
	return items, nil
}

func (r *builtRow) hasBudget() bool { return r.isLimited || r.Assignment.Subject != "" }
