package budgets

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
)

const sortBySpend = "spend"

// summaryOrder is an order of summaries. A cursor is valid in one order only.
type summaryOrder struct {
	Capability string `json:"c"`
	SortBy     string `json:"s"`
	Descending bool   `json:"d,omitempty"`
}

// summaryPosition is a row's place in an order.
type summaryPosition struct {
	ID    string `json:"i"`
	Name  string `json:"n,omitempty"` // in lower case
	Spend int64  `json:"p,omitempty"`
	Used  int64  `json:"u,omitempty"`
	Limit int64  `json:"l,omitempty"`
	Last  bool   `json:"x,omitempty"` // it lacks the amount to sort by
}

// utilization returns Used/Limit as a fraction. A limit of 0, or a budget whose grants are all spent, counts as full.
func (p *summaryPosition) utilization() (num, den uint64) {
	if p.Limit == 0 && p.Used >= 0 {
		return 1, 1
	}
	return utilization(p.Used, p.Limit)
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
		c = cmp.Compare(a.Limit-a.Used, b.Limit-b.Used)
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
	fsm.Standing
	hidden bool // the caller may see its name only
	at     summaryPosition
}

// summaryPage keeps the first rows after a cursor, of all that it is offered. It holds at most two pages of them.
type summaryPage struct {
	summaryOrder
	now   int64
	index uint64
	size  int
	after *summaryPosition
	rows  []summaryRow
}

func (h *Handlers) newSummaryPage(ctx context.Context, in *accountSummariesInput) (*summaryPage, error) {
	p := &summaryPage{summaryOrder: summaryOrder{in.Capability, in.SortBy, in.Order == "desc"}, now: api.Now(), size: in.Limit}
	var err error
	if p.index, err = h.View(func(v *fsm.View) error {
		// The screen cannot take an amount out of a cursor or an order.
		if v.Capability(in.Capability) == nil || api.Caller(ctx).Screen().Hides(in.Capability) {
			return api.InvalidField("capability", "is %q; name one of GET /v1/capabilities", api.Shown(in.Capability))
		}
		return nil
	}); err != nil || in.After == "" {
		return p, err
	}
	var c summaryCursor
	if text, err := base64.RawURLEncoding.DecodeString(in.After); err != nil || json.Unmarshal(text, &c) != nil || c.At.ID == "" {
		return nil, api.InvalidField("after", "is not a cursor of this list")
	}
	if c.Order != p.summaryOrder {
		return nil, api.InvalidField("after", "is a cursor of another capability, sort_by or order")
	}
	p.after = &c.At
	return p, nil
}

func (p *summaryPage) offer(r summaryRow) {
	r.at = summaryPosition{ID: r.Entity.ID, Spend: r.Spend}
	if r.Row != nil {
		r.at.Used, r.at.Limit = r.Row.Gauge()
	}
	switch p.SortBy {
	case "name":
		r.at.Name = strings.ToLower(cmp.Or(r.Entity.Name, r.Entity.ID))
	case sortBySpend:
		r.at.Last = r.hidden
	case "balance", "utilization":
		r.at.Last = r.Row == nil
	}
	if p.after != nil && p.compare(&r.at, p.after) <= 0 {
		return
	}
	if p.rows = append(p.rows, r); len(p.rows) > 2*p.size {
		p.trim()
	}
}

// trim keeps a page and one more row, which tells that there is a next page.
func (p *summaryPage) trim() {
	slices.SortFunc(p.rows, func(a, b summaryRow) int { return p.compare(&a.at, &b.at) })
	p.rows = p.rows[:min(len(p.rows), p.size+1)]
}

// take returns the page in order, and the cursor of the next one, which is empty at the end.
func (p *summaryPage) take() (rows []summaryRow, next string) {
	if p.trim(); len(p.rows) <= p.size {
		return p.rows, ""
	}
	text, _ := json.Marshal(summaryCursor{p.summaryOrder, p.rows[p.size-1].at}) // integers and strings can always be encoded
	return p.rows[:p.size], base64.RawURLEncoding.EncodeToString(text)
}
