package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/grow"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// With rows=entities the tree has a row for each entity and metric. It is ranked as summaries are: one walk reads what
// is in memory, the ledger is asked only about rows that may be on the page, and only the winners are built whole.

// standing has the amounts of an entity's row, which are all of one period.
type standing struct {
	used       int64
	left       int64 // limit − used; negative after an overage
	isLimited  bool
	isInLedger bool // no budget counts the period, so used is still to be read
}

// standingOf returns the amounts of a budget. The limit and the usage of one with credits are sums over its whole life.
// So its row has the usage of the running period, and as its limit that usage and the balance together.
func standingOf(b *lease.Budget) standing {
	if b.Credits == nil {
		return standing{used: b.Used, left: b.Left(), isLimited: true}
	}
	remaining, overdraft := b.CreditBalance()
	s := standing{left: remaining - overdraft, isLimited: true, isInLedger: true}
	// A plan's own count includes late events of earlier periods. But only it has the usage that was stated at the start.
	if plan, isOpen := b.Credits.PlanStanding(b.Used); isOpen && b.Credits.Plan.Period.Seq == 1 && b.Credits.Plan.Opening > 0 {
		s.used, s.isInLedger = plan.Used, false
	}
	return s
}

func (s standing) limit() int64 { return max(0, saturate.Add(s.used, s.left)) }

// entityRow is a row as far as a ranking needs it.
type entityRow struct {
	standing
	entity     string
	capability string
	created    int64
}

func (r *entityRow) position() treePosition {
	at := treePosition{Used: r.used, Unlimited: !r.isLimited, Created: r.created, Entity: r.entity, Assignment: r.capability}
	if r.isLimited {
		at.Limit = r.limit()
	}
	return at
}

// rowChoice finds the budget of a row among those that it is shown: the one with the least left.
type rowChoice struct {
	standing
	capability string
	isScoped   bool
	least      int64
}

func (q *treeQuery) newChoice(capability string) rowChoice {
	return rowChoice{isInLedger: true, capability: capability, isScoped: q.scope == scopeScoped}
}

// consider reports whether a budget is the row's so far. One for some models says nothing of the entity's other calls.
// Nor does one with a scope, so that counts only if the query asks for it.
func (c *rowChoice) consider(r *fsm.TreeRow) bool {
	a := &r.Assignment
	countsAll := len(a.Models) == 0 && (len(a.Scope) > 0) == c.isScoped
	if a.Capability != c.capability || r.Budget.Unlimited || !countsAll {
		return false
	}
	if c.isLimited && r.Budget.Left() >= c.least {
		return false
	}
	c.standing, c.least = standingOf(&r.Budget), r.Budget.Left()
	return true
}

// entityRanking offers a page the rows of entities.
type entityRanking struct {
	*treePage
	account  string
	sketcher fsm.Sketcher
	chosen   []string               // the metrics of every entity; empty: see metricsOf
	shared   map[string][]string    // by parent: the metrics of the budgets at and above it
	unranked map[string][]entityRow // by metric: rows whose place depends on the ledger, which is read outside the state's lock
	arrived  []treeEntry            // rows whose amounts in memory have what was used at other customers
}

// rankEntities offers a page every row of a query that can be on it.
func (h *Handlers) rankEntities(ctx context.Context, in *getTreeInput, page *treePage) error {
	q := page.query
	k := &entityRanking{treePage: page, account: in.Account, shared: map[string][]string{}, unranked: map[string][]entityRow{}}
	k.chosen = sorting.Keys(q.capabilities)
	if len(k.chosen) == 0 {
		k.chosen = q.screen.Named()
	}
	walk := fsm.EntityQuery{Account: in.Account, Part: fsm.PartAt(in.Subtree), Text: q.search, Sketcher: &k.sketcher}
	if in.Depth < schema.MaxDepth {
		walk.Levels = in.Depth + 1
	}
	if len(in.EntityTypes) == 1 {
		walk.Type = in.EntityTypes[0]
	}
	inOrder := q.sortBy == sortByID && !q.descending
	if inOrder && q.after != nil {
		walk.From = q.after.Entity // it may have further metrics
	}
	h.Machine().EachEntity(walk, func(v *fsm.View, e *schema.Entity) bool {
		hasEnded := page.liveOnly && isEndedKey(v, e)
		if !e.Archived && !hasEnded && q.matchesEntity(e) {
			k.offerEntity(ctx, v, e)
		}
		isComplete := inOrder && page.first.Full()
		return !isComplete && ctx.Err() == nil
	})
	for capability, rows := range k.unranked {
		if err := k.rankByLedger(ctx, h.Machine(), capability, rows); err != nil {
			return err
		}
	}
	if len(k.arrived) == 0 {
		return ctx.Err()
	}
	built, err := h.buildEntityRows(ctx, in.Account, page, k.arrived)
	for i := range built {
		k.offerAt(built[i].at)
	}
	return err
}

func (k *entityRanking) offerEntity(ctx context.Context, v *fsm.View, e *schema.Entity) {
	for _, capability := range k.metricsOf(ctx, v, e) {
		if k.query.screen.Hides(capability) {
			continue // before paging, because a cursor has the amounts of its row
		}
		choice := k.query.newChoice(capability)
		k.sketcher.EachUpcoming(v, e, capability, k.now, func(r *fsm.TreeRow) { choice.consider(r) })
		row := entityRow{choice.standing, e.ID, capability, e.CreatedAt}
		needsLimit := choice.isScoped || k.query.filtered
		switch {
		case needsLimit && !row.isLimited:
		case k.query.fenced[e.ID] != nil:
			k.arrived = append(k.arrived, treeEntry{at: row.position(), ofEntity: true})
		case row.isInLedger && k.needsUsage(&row):
			k.unranked[capability] = grow.Append(k.unranked[capability], row)
		default:
			k.rank(&row)
		}
	}
}

// metricsOf returns the metrics of an entity's rows. Unless the request or a view's token chooses some, they are those of
// the budgets at and above the entity that the caller may know. An entity without any has one row, in dollars.
func (k *entityRanking) metricsOf(ctx context.Context, v *fsm.View, e *schema.Entity) []string {
	if len(k.chosen) > 0 {
		return k.chosen
	}
	switch metrics := k.budgeted(ctx, v, e); {
	case len(metrics) > 0:
		return metrics
	case k.query.screen.Hides(schema.CapUSD):
		return []string{schema.CapRequests}
	}
	return []string{schema.CapUSD}
}

// budgeted returns the metrics of the budgets at and above an entity.
func (k *entityRanking) budgeted(ctx context.Context, v *fsm.View, e *schema.Entity) []string {
	metrics, isKnown := k.shared[e.Parent]
	if !isKnown {
		parent := v.Entity(k.account, e.Parent)
		if parent != nil && v.Within(k.account, parent.ID, api.TopOfView(v, api.Caller(ctx), k.account)) {
			metrics = k.budgeted(ctx, v, parent)
		}
		k.shared[e.Parent] = metrics
	}
	k.sketcher.EachUpcoming(v, e, "", k.now, func(r *fsm.TreeRow) {
		if capability := r.Assignment.Capability; !slices.Contains(metrics, capability) && !k.query.screen.Hides(capability) {
			metrics = append(slices.Clip(metrics), capability)
		}
	})
	return metrics
}

// needsUsage reports whether a row's usage decides its place, or whether it passes the filters.
func (k *entityRanking) needsUsage(r *entityRow) bool {
	switch k.query.sortBy {
	case sortByUsed:
		return true
	case sortByLimit, sortByUtilization:
		return r.isLimited
	}
	return k.query.filtered
}

func (k *entityRanking) rank(r *entityRow) { k.offerAt(r.position()) }

func (k *entityRanking) offerAt(at treePosition) {
	if k.query.isAfterCursor(&at) && k.query.isFullEnough(&at) {
		k.first.Offer(treeEntry{at: at, ofEntity: true})
	}
}

// rankByLedger ranks rows of one metric, which ascend by entity, with their usage in the running period.
func (k *entityRanking) rankByLedger(ctx context.Context, m *fsm.Machine, capability string, rows []entityRow) error {
	entities := make([]string, len(rows))
	for i := range rows {
		entities[i] = rows[i].entity
	}
	ranking := usageRanking[treePosition]{
		size:       k.limit,
		compare:    k.query.compare,
		conditions: []func(*treePosition) bool{k.query.isAfterCursor, k.query.isFullEnough},
		positionAt: func(i int, used int64) treePosition {
			row := rows[i]
			row.used = used
			return row.position()
		},
	}
	ranges := periodRanges(m, k.account, entities, api.PeriodCurrent, k.now)
	return ranking.read(ctx, m, k.account, capability, ranges, func(i int, used int64) {
		rows[i].used = used
		k.rank(&rows[i])
	})
}
