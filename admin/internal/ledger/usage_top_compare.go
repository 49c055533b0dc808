package ledger

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// remainderOf returns what some groups leave of a total, or nil if that is nothing.
func remainderOf(total *client.TopItem, groups iter.Seq[*client.TopItem]) *client.TopItem {
	left := &client.TopItem{Usage: maps.Clone(total.Usage), Events: total.Events}
	for g := range groups {
		left.Events -= g.Events
		for capability, amount := range g.Usage {
			left.Usage[capability] = saturate.Sub(left.Usage[capability], amount)
		}
	}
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

// compare gives each group its earlier sums, and finds the movers. It compares all groups before any is ranked, because a
// small spender who jumps is in the first ranks of only one of the two times.
func (r *ranking) compare(ctx context.Context, now *sums) error {
	var spans []UsageSpan
	var err error
	if r.in.BeforeTo.After(r.in.BeforeFrom) {
		if spans, err = spansOf(r.in.BeforeFrom, r.in.BeforeTo, fsm.Bucket(r.in.Bucket), r.zone); err != nil {
			return err
		}
	}
	before, err := r.sum(ctx, spans)
	if refusal, ok := errors.AsType[*fsm.Error](err); ok && refusal.Code == fsm.CodeConflict { // such as lines that retention has dropped
		return nil
	}
	if err != nil {
		return err
	}
	now.total.Before, now.overall.Before = earlier(&before.total), earlier(&before.overall)
	if r.top.Remainder != nil {
		r.top.Remainder.Before = earlier(remainderOf(&before.overall, maps.Values(before.groups)))
	}
	all := maps.Clone(now.groups)
	for id := range before.groups {
		if all[id] == nil {
			all[id] = newItem(id)
		}
	}
	for id, g := range all {
		g.Before = earlier(before.groups[id])
	}
	moved := func(g *client.TopItem) int64 {
		is, was := g.Usage[r.in.Capability], g.Before.Usage[r.in.Capability]
		return saturate.Sub(max(is, was), min(is, was))
	}
	r.top.Movers = slices.DeleteFunc(firstItems(all, maxMovers, moved), func(g client.TopItem) bool { return moved(&g) == 0 })
	return nil
}
