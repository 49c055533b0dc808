package budgets

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/grow"
	"github.com/bursar-dev/bursar/internal/sorting"
	"github.com/bursar-dev/bursar/internal/topn"
)

const sortBySpend = "spend"

// summaryOrder is an order of summaries. A cursor is valid in one order only.
type summaryOrder struct {
	Capability string `json:"c"`
	SortBy     string `json:"s"`
	Descending bool   `json:"d,omitempty"`
	Period     string `json:"p,omitempty"` // of spend; empty: this month
}

// summaryPosition is a row's place in an order.
type summaryPosition struct {
	ID    string `json:"i"`
	Name  string `json:"n,omitempty"` // in lower case
	Spend int64  `json:"p,omitempty"`
	Used  int64  `json:"u,omitempty"`
	Limit int64  `json:"l,omitempty"`
	Left  *int64 `json:"f,omitempty"` // nil: Limit − Used
	Last  bool   `json:"x,omitempty"` // it lacks the amount to sort by
}

func (p *summaryPosition) utilization() (num, den uint64) { return shareUsed(p.Used, p.Limit) }

func (p *summaryPosition) balance() int64 {
	if p.Left != nil {
		return *p.Left
	}
	return p.Limit - p.Used
}

type summaryCursor struct {
	Order summaryOrder    `json:"o"`
	At    summaryPosition `json:"p"`
}

// compare orders two positions. Rows without the amount come last and ties ascend by id, in both directions. So the
// order is total.
func (o summaryOrder) compare(a, b *summaryPosition) int {
	if a.Last != b.Last {
		if a.Last {
			return 1
		}
		return -1
	}
	var c int
	switch o.SortBy {
	case "name":
		c = cmp.Compare(a.Name, b.Name)
	case sortBySpend:
		c = cmp.Compare(a.Spend, b.Spend)
	case "balance":
		c = cmp.Compare(a.balance(), b.balance())
	case "utilization":
		an, ad := a.utilization()
		bn, bd := b.utilization()
		c = compareRatios(an, ad, bn, bd)
	default:
		c = cmp.Compare(a.ID, b.ID)
	}
	if o.Descending {
		c = -c
	}
	return cmp.Or(c, cmp.Compare(a.ID, b.ID))
}

type summaryRow struct {
	at      summaryPosition
	account string
	hidden  bool                // the caller may see its name only
	period  *report.EntityRange // of spend, in an order with a Period
}

func (r *summaryRow) entity() schema.EntityID {
	return schema.EntityID{Account: r.account, ID: r.at.ID}
}

// summaryPage keeps the first rows after a cursor, of all that it is offered.
type summaryPage struct {
	summaryOrder
	now   int64
	index uint64
	size  int
	after *summaryPosition
	first *topn.List[summaryRow] // one more than size, which tells that there is a next page

	ranking         api.Ranking[summaryRow]
	isWalkedInOrder bool // so it needs no ranking beyond its rows

	subtree  string
	fenced   fencedBudgets
	sketcher fsm.Sketcher
	unranked []schema.EntityID // whose spend is still to be read, outside the state's lock
}

func (h *Handlers) newSummaryPage(ctx context.Context, in *accountSummariesInput, period string) (*summaryPage, error) {
	p := &summaryPage{summaryOrder: summaryOrder{in.Capability, in.SortBy, in.Order == "desc", period}, now: api.Now()}
	p.ranking = api.Ranking[summaryRow]{After: in.After, Limit: in.Limit, CursorAfter: p.cursorAfter}
	var err error
	if p.index, err = h.View(func(v *fsm.View) error {
		// The screen cannot take an amount out of a cursor or an order.
		if v.Capability(in.Capability) == nil || api.Caller(ctx).Screen().Hides(in.Capability) {
			return api.InvalidField("capability", "There is no metric %q.", api.Shown(in.Capability))
		}
		return nil
	}); err != nil || in.After == "" {
		return p, err
	}
	var c summaryCursor
	if text, err := base64.RawURLEncoding.DecodeString(in.After); err != nil || json.Unmarshal(text, &c) != nil || c.At.ID == "" {
		return nil, api.BadCursor()
	}
	if c.Order != p.summaryOrder {
		return nil, api.InvalidField("after", "The cursor in \"after\" is for another metric, period or sort order. Start again from the first page.")
	}
	p.after = &c.At
	return p, nil
}

// offer reads only what the order needs of an entity. Not even its place in the order may tell a hidden one's amounts.
func (p *summaryPage) offer(v *fsm.View, e *schema.Entity, name string, hidden bool) {
	r := summaryRow{at: summaryPosition{ID: e.ID}, account: e.Account, hidden: hidden}
	switch {
	case p.SortBy == sortByID:
	case p.SortBy == "name":
		r.at.Name = strings.ToLower(cmp.Or(name, e.ID))
	case hidden:
		r.at.Last = true
	case p.SortBy == sortBySpend:
		p.unranked = grow.Append(p.unranked, r.entity())
		return
	default:
		used, limit, ok := p.sketcher.Gauge(v, e, p.Capability, p.now)
		r.at.Used, r.at.Limit, r.at.Last = used, limit, !ok
		if ok && p.fenced[e.ID] != nil {
			s, _ := v.Standing(e.Account, e.ID, p.Capability, p.now)
			p.setGauge(&r.at, s.Row)
		}
	}
	p.rank(r)
}

// setGauge gives a position the amounts of its budget, as far as the caller may know them.
func (p *summaryPage) setGauge(at *summaryPosition, budget *fsm.TreeRow) {
	at.Used, at.Limit = p.fenced.asKnown(budget).Gauge()
	if used, _ := budget.Gauge(); used != at.Used {
		knownOverage := min(0, at.Limit-at.Used) // any further overage is another customer's
		at.Left = new(max(at.Limit-used, knownOverage))
	}
}

func (p *summaryPage) isAfterCursor(at *summaryPosition) bool {
	return p.after == nil || p.compare(at, p.after) > 0
}

func (p *summaryPage) rank(r summaryRow) {
	if p.isAfterCursor(&r.at) {
		p.first.Offer(r)
	}
}

func (p *summaryPage) cursorAfter(last *summaryRow) string {
	text, _ := json.Marshal(summaryCursor{p.summaryOrder, last.at}) // integers and strings can always be encoded
	return base64.RawURLEncoding.EncodeToString(text)
}

// take returns the page's rows with their spend, in no order, and the cursor of the next page, which is empty at the end.
// offer offers the page all rows that can be on it.
func (p *summaryPage) take(ctx context.Context, a *api.API, offer func()) (rows []summaryRow, next string, err error) {
	m := a.Machine()
	p.size = p.ranking.Limit
	p.ranking.Rank = func(size int) ([]summaryRow, bool, error) {
		if !p.isWalkedInOrder {
			p.size = size
		}
		p.first = topn.New(p.size+1, func(a, b *summaryRow) int { return p.compare(&a.at, &b.at) })
		offer()
		err := p.readSpend(ctx, m, p.unranked, func(i int, spend int64, period *report.EntityRange) {
			p.rank(summaryRow{at: summaryPosition{ID: p.unranked[i].ID, Spend: spend}, account: p.unranked[i].Account, period: period})
		})
		return p.first.Sorted(), !p.first.Full(), err
	}
	if rows, next, err = api.RankedPage(ctx, a, p.ranking); err != nil {
		return nil, "", err
	}
	if p.SortBy == sortBySpend {
		return rows, next, nil
	}
	sorting.By(rows, func(a, b summaryRow) int { return cmp.Compare(a.at.ID, b.at.ID) })
	entities := make([]schema.EntityID, len(rows))
	for i := range rows {
		entities[i] = rows[i].entity()
	}
	err = p.readSpend(ctx, m, entities, func(i int, spend int64, period *report.EntityRange) {
		rows[i].at.Spend, rows[i].period = spend, period
	})
	return rows, next, err
}

// builtSummary is a row that has won.
type builtSummary struct {
	summaryRow
	fsm.Standing
}

// build returns rows with their budgets, in order. Calls since they were ranked may have changed that.
func (p *summaryPage) build(ctx context.Context, v *fsm.View, rows []summaryRow) (built []builtSummary) {
	for _, r := range rows {
		s, ok := v.Standing(r.account, r.at.ID, p.Capability, p.now)
		if !ok || !isListedBelow(v, r.account, r.at.ID, p.subtree) {
			continue
		}
		r.hidden = r.hidden || !mayRead(ctx, v, r.account, "assignment:read", r.at.ID)
		if r.hidden {
			s.Row = nil
		}
		if s.Row != nil {
			p.setGauge(&r.at, s.Row)
		}
		if r.at.ID == r.account {
			s.Entity.Name = v.Account(r.account).Name
		}
		built = append(built, builtSummary{r, s})
	}
	sorting.By(built, func(a, b builtSummary) int { return p.compare(&a.at, &b.at) })
	return built
}
