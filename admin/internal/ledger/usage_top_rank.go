package ledger

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/topn"
)

// groupID tells groups apart. Only a spender has a kind.
type groupID struct{ id, kind string }

func groupOf(row ledger.UsageRow, by schema.Dimension) groupID {
	switch {
	case by == ledger.ByModel:
		return groupID{id: row.Model}
	case by == ledger.BySpender && row.Key != "":
		return groupID{row.Key, string(ledger.ByKey)}
	case by == ledger.BySpender:
		return groupID{row.Member, string(ledger.ByMember)}
	}
	return groupID{id: cmp.Or(row.Entity, row.EntityType, row.Key, row.Member, row.Provider, row.Subject, row.Metadata)}
}

// itemOf returns a group's sums under an id. A nil group has none.
func itemOf(id groupID, g *report.Group) *client.TopItem {
	item := &client.TopItem{ID: api.OrNull(id.id), Kind: id.kind, Usage: map[string]int64{}}
	if g != nil {
		item.Events = g.Events
		maps.Insert(item.Usage, g.Amounts())
	}
	return item
}

func totalOf(t *report.Tally) *client.TopItem { return itemOf(groupID{}, t.Total()) }

func subtract(left *client.TopItem, g *report.Group) {
	left.Events -= g.Events
	for capability, amount := range g.Amounts() {
		left.Usage[capability] = saturate.Sub(left.Usage[capability], amount)
	}
}

// remainderOf returns what subtract has left of a total, or nil if that is nothing.
func remainderOf(left *client.TopItem) *client.TopItem {
	maps.DeleteFunc(left.Usage, func(_ string, amount int64) bool { return amount == 0 })
	if left.Events == 0 && len(left.Usage) == 0 {
		return nil
	}
	return left
}

func earlier(g *client.TopItem) *client.EarlierSum {
	if g == nil {
		return &client.EarlierSum{Usage: map[string]int64{}}
	}
	return &client.EarlierSum{Usage: g.Usage, Events: g.Events}
}

// candidate is a group with what it is ranked by.
type candidate struct {
	groupID
	score, events int64
	now, before   *report.Group   // either may be nil
	item          *client.TopItem // in their place, once a pass is over
}

func candidateOf(g *report.Group, by schema.Dimension, capability string) candidate {
	return candidate{groupID: groupOf(g.Labels(), by), score: g.Amount(capability), events: g.Events, now: g}
}

func byRank(a, b *candidate) int {
	return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(b.events, a.events), cmp.Compare(a.id, b.id))
}

// winners builds the items of the first candidates, so that the memory of their pass can be freed.
func winners(first *topn.List[candidate], compared bool) []client.TopItem {
	candidates := first.Sorted()
	items := make([]client.TopItem, len(candidates))
	for i := range candidates {
		c := &candidates[i]
		if c.item == nil {
			if c.item = itemOf(c.groupID, c.now); compared {
				c.item.Before = earlier(itemOf(c.groupID, c.before))
			}
			c.now, c.before = nil, nil
		}
		items[i] = *c.item
	}
	return items
}

// timeTotals are what the groups of a ranking are part of, in one time.
type timeTotals struct {
	total, overall *client.TopItem
	left           *client.TopItem // what the groups of the passes so far leave of overall
}

// add takes the result of ranking.tally.
func (s *timeTotals) add(tallies []*report.Tally) {
	if s.total == nil {
		s.total, s.overall, s.left = totalOf(tallies[1]), totalOf(tallies[2]), totalOf(tallies[2])
	}
	subtract(s.left, tallies[0].Total())
}

// tally returns the groups, their total, and the overall total.
func (r *ranking) tally(ctx context.Context, p *report.Pass, spans []UsageSpan) ([]*report.Tally, error) {
	tallies, err := p.Tally(ctx, r.places, spans, r.grouped(), r.whole(), r.overall())
	if err == nil && r.in.GroupBy == byTool {
		tallies[0].Keep(isTool)
		tallies[1], tallies[2] = tallies[0], tallies[0]
	}
	return tallies, err
}

// tallyBefore is tally for the earlier time. It returns nil if there is none to compare with.
func (r *ranking) tallyBefore(ctx context.Context, p *report.Pass) (tallies []*report.Tally, err error) {
	if r.in.BeforeFrom.IsZero() {
		return nil, nil
	}
	var spans []UsageSpan
	if r.in.BeforeTo.After(r.in.BeforeFrom) {
		if spans, err = spansOf(r.in.BeforeFrom, r.in.BeforeTo, schema.Bucket(r.in.Bucket), r.zone); err != nil {
			return nil, err
		}
	}
	tallies, err = r.tally(ctx, p, spans)
	if errors.Is(err, schema.ErrConflict) && !errors.Is(err, report.ErrTooManyGroups) { // such as lines that retention has dropped
		return nil, nil
	}
	return tallies, err
}

// rank finds the first groups, the movers and the totals.
func (r *ranking) rank(ctx context.Context) error {
	var now, before timeTotals
	first, movers := topn.New(max(1, r.in.Limit), byRank), topn.New(maxMovers, byRank)
	err := r.reports.InPasses(ctx, r.in.Account, func(p *report.Pass) error {
		is, err := r.tally(ctx, p, r.spans)
		if err != nil {
			return err
		}
		was, err := r.tallyBefore(ctx, p)
		if err != nil {
			return err
		}
		now.add(is)
		r.top.Groups += len(is[0].Groups())
		if was == nil {
			for _, g := range is[0].Groups() {
				first.Offer(candidateOf(g, r.by, r.in.Capability))
			}
		} else {
			before.add(was)
			r.compare(is[0], was[0], first, movers)
			r.top.Movers = winners(movers, true)
		}
		r.top.Items = winners(first, was != nil)
		return nil
	})
	if err == nil {
		r.top.Items = slices.Clip(r.top.Items[:min(len(r.top.Items), r.in.Limit)])
		r.setTotals(&now, &before)
	}
	return err
}

// compare offers all groups of both times, because a small spender who jumps is in the first ranks of only one.
func (r *ranking) compare(is, was *report.Tally, first, movers *topn.List[candidate]) {
	offerMover := func(c candidate) {
		now, before := c.now.Amount(r.in.Capability), c.before.Amount(r.in.Capability)
		if c.score = saturate.Sub(max(now, before), min(now, before)); c.score != 0 {
			movers.Offer(c)
		}
	}
	for _, g := range is.Groups() {
		c := candidateOf(g, r.by, r.in.Capability)
		c.before = was.Like(g)
		first.Offer(c)
		offerMover(c)
	}
	for _, g := range was.Groups() {
		if is.Like(g) == nil {
			offerMover(candidate{groupID: groupOf(g.Labels(), r.by), before: g})
		}
	}
}

// setTotals adds the totals to the result, and what the first items and all groups leave of them.
func (r *ranking) setTotals(now, before *timeTotals) {
	if report.HasRemainder(r.grouped()) {
		r.top.Remainder = remainderOf(now.left)
	}
	if before.total != nil {
		now.total.Before, now.overall.Before = earlier(before.total), earlier(before.overall)
		if r.top.Remainder != nil {
			r.top.Remainder.Before = earlier(remainderOf(before.left))
		}
	}
	if r.top.Total = *now.total; r.hasOverall() {
		r.top.Overall = now.overall
	}
	r.top.Rest = client.TopItem{Usage: map[string]int64{}, Events: r.top.Total.Events}
	for _, g := range r.top.Items {
		r.top.Rest.Events = max(0, r.top.Rest.Events-g.Events)
	}
	for capability, amount := range r.top.Total.Usage {
		for _, g := range r.top.Items {
			amount = less(amount, g.Usage[capability])
		}
		if amount > 0 {
			r.top.Rest.Usage[capability] = amount
		}
	}
}
