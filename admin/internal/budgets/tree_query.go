package budgets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/fold"
)

// treeQuery is a request of the tree, parsed.
type treeQuery struct {
	types, capabilities map[string]bool // empty: all
	screen              *api.Screen     // hides rows before they are paged, because a cursor has the amounts of its row
	search              string          // lower case; empty: all
	minUtilization      ratio
	filtered            bool // minUtilization is above zero, so rows without a limit are left out
	scope               string
	sortBy              string
	descending          bool
	after               *treePosition
	fenced              fencedBudgets // only if the query depends on usage
	ofEntities          bool          // a row is an entity and a metric, and not a budget
}

// sortByID is the order of an index, so a page of the whole account costs only what it passes over.
const sortByID = "id"

// Other values of sort_by, and of scope and rows.
const (
	sortByUsed        = "used"
	sortByLimit       = "limit"
	sortByUtilization = "utilization"
	scopeScoped       = "scoped"
	rowsOfEntities    = "entities"
)

// matchesEntity reports whether rows of an entity may match.
func (q *treeQuery) matchesEntity(e *schema.Entity) bool {
	return (len(q.types) == 0 || q.types[e.Type]) &&
		(q.search == "" || fold.Contains(e.ID, q.search) || fold.Contains(e.Name, q.search))
}

// matchesHolder is matchesEntity, but a subject's budget goes by the subject.
func (q *treeQuery) matchesHolder(r *fsm.TreeRow) bool {
	if subject := r.Assignment.Subject; subject != "" {
		return len(q.types) == 0 && fold.Contains(subject, q.search)
	}
	return q.matchesEntity(&r.Entity)
}

// matches reports whether a row passes every filter.
func (q *treeQuery) matches(r *fsm.TreeRow) bool {
	switch {
	case !q.matchesHolder(r),
		q.screen.HidesBudget(&r.Assignment),
		len(q.capabilities) > 0 && !q.capabilities[r.Assignment.Capability],
		q.scope == "scoped" && len(r.Assignment.Scope) == 0,
		q.scope == "unscoped" && len(r.Assignment.Scope) > 0:
		return false
	}
	if !q.filtered {
		return true
	}
	if q.ofEntities { // a subject's budget
		return q.isFullEnough(&treePosition{Fullest: standingOfBudget(q.fenced.asKnown(r)).fullest})
	}
	used, limit := gaugeOf(q.fenced.asKnown(r))
	return q.isFullEnough(&treePosition{Used: used, Limit: limit, Unlimited: r.Budget.Unlimited})
}

// isFullEnough reports whether a row passes min_utilization.
func (q *treeQuery) isFullEnough(at *treePosition) bool {
	if !q.filtered {
		return true
	}
	num, den := q.utilizationAt(at)
	return q.hasUtilization(at) && compareRatios(num, den, q.minUtilization.num, q.minUtilization.den) >= 0
}

// hasUtilization reports whether a row has a budget with a limit. That of an entity may be of another period than the row.
func (q *treeQuery) hasUtilization(at *treePosition) bool {
	if q.ofEntities {
		return at.Fullest.isLimited()
	}
	return !at.Unlimited
}

func (q *treeQuery) utilizationAt(at *treePosition) (num, den uint64) {
	if q.ofEntities {
		return at.Fullest.Num, at.Fullest.Den
	}
	return utilization(at.Used, at.Limit)
}

// dependsOnUsage reports whether usage decides which rows are listed, or their order.
func (q *treeQuery) dependsOnUsage() bool {
	return q.filtered || q.sortBy == sortByUsed || q.sortBy == sortByUtilization
}

func (q *treeQuery) isAfterCursor(at *treePosition) bool {
	return q.after == nil || q.compare(at, q.after) > 0
}

// treePosition is the position of a row in every order: the keys to sort by, and the ids that make
// it unique. A cursor contains one.
type treePosition struct {
	Used       int64  `json:"u,omitempty"`
	Limit      int64  `json:"l,omitempty"`
	Unlimited  bool   `json:"n,omitempty"`
	Created    int64  `json:"c,omitempty"`
	Entity     string `json:"e"`
	Assignment string `json:"a"` // in the row of an entity, its capability

	Fullest fullness `json:"f,omitzero"` // only with rows=entities
}

// gaugeOf returns the amounts whose ratio is a row's utilization. A budget with credits is measured against its live
// grants, and is full without any, unless a refund is left.
func gaugeOf(r *fsm.TreeRow) (used, of int64) {
	used, of = r.Gauge()
	lacksGrants := r.Budget.Credits != nil && of <= 0
	if lacksGrants && used >= 0 {
		return 1, 1
	}
	return used, of
}

func (q *treeQuery) positionOf(r *fsm.TreeRow) treePosition {
	r = q.fenced.asKnown(r)
	at := treePosition{
		Used: r.Budget.Used, Limit: r.Budget.Limit, Unlimited: r.Budget.Unlimited,
		Created: r.Entity.CreatedAt, Entity: r.Entity.ID, Assignment: r.Assignment.ID,
	}
	switch {
	case q.ofEntities: // a subject's budget
		own := standingOfBudget(r)
		own.addTo(&at)
	case q.sortBy == sortByUtilization:
		at.Used, at.Limit = gaugeOf(r)
	}
	return at
}

// compare orders two positions. A row without the limit to sort by comes last in both directions.
// Equal rows are ordered by entity and assignment id, ascending in both directions. So the order is
// total, and a cursor marks exactly one place in it.
func (q *treeQuery) compare(a, b *treePosition) int {
	c := 0
	switch q.sortBy {
	case "utilization", "limit":
		aLacks, bLacks := a.Unlimited, b.Unlimited
		if q.sortBy == sortByUtilization {
			aLacks, bLacks = !q.hasUtilization(a), !q.hasUtilization(b)
		}
		if aLacks != bLacks {
			if aLacks {
				return 1
			}
			return -1
		}
		if !aLacks {
			c = cmp.Compare(a.Limit, b.Limit)
			if q.sortBy == "utilization" {
				an, ad := q.utilizationAt(a)
				bn, bd := q.utilizationAt(b)
				c = compareRatios(an, ad, bn, bd)
			}
		}
	case "used":
		c = cmp.Compare(a.Used, b.Used)
	case "created_at":
		c = cmp.Compare(a.Created, b.Created)
	default: // sortByID
		c = cmp.Compare(a.Entity, b.Entity)
	}
	if q.descending {
		c = -c
	}
	if c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Assignment, b.Assignment))
}

// treeCursor is a position together with its order.
type treeCursor struct {
	SortBy     string       `json:"s"`
	Descending bool         `json:"d,omitempty"`
	At         treePosition `json:"p"`
	OfEntities bool         `json:"r,omitempty"`
}

// cursor returns the opaque cursor that continues after p.
func (q *treeQuery) cursor(p treePosition) string {
	b, err := json.Marshal(treeCursor{q.sortBy, q.descending, p, q.ofEntities})
	if err != nil {
		panic("admin: " + err.Error()) // integers and strings can always be encoded
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// continueAfter reads a cursor. It refuses a cursor of another order, in which the position has no
// meaning.
func (q *treeQuery) continueAfter(cursor string) error {
	if cursor == "" {
		return nil
	}
	wrong := api.BadCursor()
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		return wrong
	}
	var c treeCursor
	if err := json.Unmarshal(b, &c); err != nil || c.At.Entity == "" {
		return wrong
	}
	if c.SortBy != q.sortBy || c.Descending != q.descending {
		return api.InvalidField("after", "The cursor in \"after\" is for another sort order. Start again from the first page.")
	}
	if c.OfEntities != q.ofEntities {
		return api.InvalidField("after", "The cursor in \"after\" is from a different list. Start again from the first page.")
	}
	q.after = &c.At
	return nil
}
