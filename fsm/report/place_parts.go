package report

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// PartsAsCharged divides the groups of a query by entity or key among the nearest entities of a type that were above them.
// It returns nil if the present tree tells the same, or has to stand in. doubted are the groups that the present tree puts
// below an entity whose parts do not add up. Errors: as of Tally.
func (p *Pass) PartsAsCharged(
	ctx context.Context, spans []Span, q ledger.UsageQuery, above string, doubted []string,
) (map[string]*Tally, error) {
	tree, err := p.r.treeSince(ctx, p.account, spans[0].From)
	if err != nil {
		return nil, err
	}
	d := &division{pass: p, tree: tree, root: cmp.Or(q.Entity, p.account), above: above, parts: map[string]*Tally{}}
	_, hasMove := tree.lastMove(d.root, func(before, after bool) bool { return before || after })
	isNew := func(id string) bool { return tree.node(id).createdAt+maxChainAge > spans[0].From }
	if !hasMove && !slices.ContainsFunc(doubted, isNew) {
		return nil, nil
	}
	if d.groups, err = newPlan(p.account, withoutFilters(timeless(q), &q)); err != nil {
		return nil, err
	}
	for _, span := range spans {
		q.Bucket, q.From, q.To = span.Bucket, span.From, span.To
		if d.lines, err = newTable(p.r.m, p.account, q, nil); err != nil {
			return nil, err
		}
		d.lines.visit = d.add
		err = p.r.fill(ctx, d.lines)
		if p.r.canDoWithout(err) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return d.parts, nil
}

// division is the work of PartsAsCharged.
type division struct {
	pass        *Pass
	tree        *pastTree
	lines       *table // of the present span; it selects the lines, and keeps no sums
	groups      *plan
	root, above string
	parts       map[string]*Tally // by the entity above
	size        int               // of all parts
}

// add implements ledger.ShareFunc.
func (d *division) add(e *schema.Event, events int64) error {
	isOfOtherModel := d.lines.q.Model != "" && d.lines.q.Model != e.Model
	if isOfOtherModel || !d.lines.enterBucket(e) {
		return nil
	}
	_, kind, _ := d.groups.entityFilter()
	var sum ledger.Sum
	sum.Add(e, events)
	for _, id := range e.Chain {
		if d.tree.node(id).kind != kind {
			continue
		}
		parent := d.parentOf(e.Chain, id)
		if parent == "" || !d.pass.keeps(1, parent) {
			continue
		}
		t := d.parts[parent]
		if t == nil {
			t = &Tally{page: page{plan: d.groups}}
			d.parts[strings.Clone(parent)] = t
		}
		k := groupKey{value: id}
		if t.find(k) == nil {
			k.value = strings.Clone(id) // or it would keep the whole line
			d.size++
		}
		if d.size > d.pass.r.MaxGroups {
			return ErrTooManyGroups
		}
		group, err := t.of(k, d.pass.r.MaxGroups)
		if err != nil {
			return err
		}
		group.Merge(&sum)
	}
	return nil
}

// parentOf returns the nearest entity of the type that was above another of a chain and within the root, or "".
func (d *division) parentOf(chain []string, id string) (nearest string) {
	for _, other := range chain {
		isOfType := other != id && d.tree.node(other).kind == d.above
		isAbove := isOfType && d.tree.chargedWithin(chain, id, other)
		if isAbove && d.tree.chargedWithin(chain, other, cmp.Or(nearest, d.root)) {
			nearest = other
		}
	}
	return nearest
}
