package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/grow"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// With rows=entities the tree has a row for each entity and metric. It is ranked as summaries are: one walk reads what
// is in memory, the ledger is asked only about rows that may be on the page, and only the winners are built whole.

// entityRow is a row as far as a ranking needs it.
type entityRow struct {
	standing
	entity     string
	capability string
	created    int64
}

func (r *entityRow) position() treePosition {
	at := treePosition{Created: r.created, Entity: r.entity, Assignment: r.capability}
	r.addTo(&at)
	return at
}

// entityRanking offers a page the rows of entities.
type entityRanking struct {
	*treePage
	account  string
	sketcher fsm.Sketcher
	chosen   []string               // the metrics of every entity; empty: see metricsOf
	shared   map[string][]string    // by parent: the metrics of the budgets at and above it
	unranked map[string][]entityRow // by metric: rows whose place depends on the ledger, which is read outside the state's lock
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
	return ctx.Err()
}

func (k *entityRanking) offerEntity(ctx context.Context, v *fsm.View, e *schema.Entity) {
	period := api.PeriodRange(v, k.account, e.ID, api.PeriodCurrent, k.now)
	for _, capability := range k.metricsOf(ctx, v, e) {
		if k.query.screen.Hides(capability) {
			continue // before paging, because a cursor has the amounts of its row
		}
		choice := k.query.newChoice(capability, period, k.query.fenced)
		k.sketcher.EachUpcoming(v, e, capability, k.now, func(r *fsm.TreeRow) { choice.consider(r) })
		row := entityRow{choice.standing, e.ID, capability, e.CreatedAt}
		switch at := row.position(); {
		case choice.isScoped && !row.isLimited:
		case !k.query.isFullEnough(&at):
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
		if parent != nil && !api.IsAboveFence(v, api.Caller(ctx), k.account, parent.ID) {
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

// needsUsage reports whether a row's usage decides its place.
func (k *entityRanking) needsUsage(r *entityRow) bool {
	switch k.query.sortBy {
	case sortByUsed:
		return true
	case sortByLimit:
		return r.isPrepaid
	}
	return false
}

func (k *entityRanking) rank(r *entityRow) {
	if at := r.position(); k.query.isAfterCursor(&at) {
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
		conditions: []func(*treePosition) bool{k.query.isAfterCursor},
		positionAt: func(i int, used int64) treePosition {
			row := rows[i]
			row.setUsed(used)
			return row.position()
		},
	}
	ranges := periodRanges(m, k.account, entities, api.PeriodCurrent, k.now)
	return ranking.read(ctx, m, k.account, capability, ranges, func(i int, used int64) {
		rows[i].setUsed(used)
		k.rank(&rows[i])
	})
}
