package report

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazard: an entity's stored sums do not say where it was in the tree. A user who spends 300, moves to another team and
// spends 40 has one sum of 340. The same goes for what a name has used before it was provisioned.
//
// So where the groups of a query are the entities within one, the buckets that such a change can touch are added up from
// lines, whose chains say what was charged. If those lines cannot be read, the stored sums stand in, with a warning.

// Placement says how a Reader has found the entities within another.
type Placement struct {
	// IsFromLines says that the present tree would have given other sums, or may have.
	IsFromLines bool
	// Warning says why some usage may be under the parent that an entity has now. It is empty if none is.
	Warning string
}

// WithPlacement returns a reader that is for one goroutine, and the Placement that its queries fill in.
func (r *Reader) WithPlacement() (*Reader, *Placement) {
	own := *r
	own.placement = new(Placement)
	return &own, own.placement
}

// warn notes that the present tree stands in. p may be nil.
func (p *Placement) warn(because string) {
	if p != nil {
		p.Warning = "Teams, customers and keys that were moved or created in this time may be listed with usage that was charged elsewhere, because " +
			because + ". The total is exact."
	}
}

// useLines notes that lines are read in place of stored sums. p may be nil.
func (p *Placement) useLines() {
	if p != nil {
		p.IsFromLines = true
	}
}

const linesAreDropped = "retention has removed the ledger lines"

// canDoWithout reports whether the present tree stands in for lines whose reading has ended with an error, and warns if so.
func (r *Reader) canDoWithout(err error) bool {
	_, isUnavailable := errors.AsType[*segment.UnavailableError](err)
	_, isOfEngine := errors.AsType[*EngineError](err)
	switch {
	case isUnavailable, isOfEngine:
		r.placement.warn("the ledger's archive cannot be read now")
	case errors.Is(err, ErrTooManyGroups): // further passes have fewer
		return false
	case errors.Is(err, schema.ErrConflict):
		r.placement.warn(linesAreDropped)
	case errors.Is(err, schema.ErrInvalid):
		r.placement.warn("the time range has too many ledger lines to read")
	default:
		return false
	}
	return true
}

// placedWithin returns the entity within which a plan's groups are. ok is false for the root, which nothing can leave.
func (p *plan) placedWithin() (root, kind string, ok bool) {
	root, kind, _ = p.entityFilter()
	return root, kind, root != "" && root != p.account
}

// hasRoot reports whether a plan's groups are the entities within one.
func (p *plan) hasRoot() bool {
	root, _, _ := p.entityFilter()
	return root != ""
}

// misplacedUntil returns a time from which on the stored sums of a query's groups are right, in some ascending spans.
func (r *Reader) misplacedUntil(
	ctx context.Context, account string, q ledger.UsageQuery, spans []Span,
) (until int64, err error) {
	until = math.MinInt64
	p := storedPlan(account, q)
	if p == nil || len(spans) == 0 || spans[0].Bucket == schema.BucketMinute {
		return until, nil
	}
	root, _, isPlaced := p.placedWithin()
	if !isPlaced {
		return until, nil
	}
	tree, err := r.treeSince(ctx, account, spans[0].From)
	if err != nil {
		return until, err
	}
	if at, ok := tree.lastMove(root, func(before, after bool) bool { return before != after }); ok {
		until = at + maxChainAge
	}
	arrivals, err := FenceOf(ctx).arrivalsInGroups(ctx, p, spans[0].From)
	if err != nil {
		return until, err
	}
	for id, at := range arrivals {
		if tree.mayBeWithin(id, root) {
			until = max(until, at+maxChainAge)
		}
	}
	_, later := splitSpans(spans, until)
	lateUntil, err := r.provisionedLateUntil(ctx, p, later)
	return max(until, lateUntil), err
}

// provisionedLateUntil is misplacedUntil for usage from before an entity existed. Most new entities have none. That is
// taken for granted in a bucket where the entity and those beside it add up to their whole.
func (r *Reader) provisionedLateUntil(ctx context.Context, p *plan, spans []Span) (until int64, err error) {
	until = math.MinInt64
	if len(spans) == 0 {
		return until, nil
	}
	existsFrom, wholeOf, isKey := r.newEntities(p, spans[0].From)
	if len(existsFrom) == 0 {
		return until, nil
	}
	isWhole := map[string]bool{}
	for id := range existsFrom {
		isWhole[wholeOf[id]] = true
	}
	left, grouped, ofKeys := sumsByKey{}, sumsByKey{}, sumsByKey{}
	hasNewEntity, ignored := map[ledger.SumKey]bool{}, new(ledger.Sum)
	addTo := func(sums sumsByKey, k ledger.SumKey) (ledger.SumTarget, error) {
		if !isWhole[k.Value] {
			return ignored, nil
		}
		return sums.of(k)
	}
	parts := wantedBy(*p.q, true, func(k ledger.SumKey) (ledger.SumTarget, error) {
		id := k.Value
		k.Value = wholeOf[id]
		if isKey[id] {
			return addTo(ofKeys, k)
		}
		if k.Start < existsFrom[id] {
			hasNewEntity[k] = true
		}
		return addTo(grouped, k)
	})
	wholes := *p.q
	if _, kind, _ := p.placedWithin(); kind != "" {
		wholes = Overall(wholes)
	}
	whole := wantedBy(wholes, true, func(k ledger.SumKey) (ledger.SumTarget, error) { return addTo(left, k) })
	if err := r.gatherStored(ctx, p.account, spans, parts, whole); err != nil {
		return until, err
	}
	left.subtract(grouped)
	maps.DeleteFunc(ofKeys, func(k ledger.SumKey, _ *ledger.Sum) bool { return left[k] == nil }) // their calls have named an entity beside them
	left.subtract(ofKeys)
	for k := range left {
		if hasNewEntity[k] {
			until = max(until, k.Start+1)
		}
	}
	return until, nil
}

// newEntities returns a plan's groups that are new at a time, each with the time from which on every line has its parents.
// wholeOf has the group that each is a part of: its parent, or "" for the total if the groups are of one type.
func (r *Reader) newEntities(p *plan, since int64) (existsFrom map[string]int64, wholeOf map[string]string, isKey map[string]bool) {
	root, kind, _ := p.placedWithin()
	existsFrom, wholeOf, isKey = map[string]int64{}, map[string]string{}, map[string]bool{}
	r.m.EachEntity(fsm.EntityQuery{Account: p.account, Part: fsm.PartAt(root), Type: kind},
		func(_ *fsm.View, e *schema.Entity) bool {
			if e.Type == schema.TypeKey { // nobody knows its id in advance
				isKey[e.ID] = true
			} else if at := e.CreatedAt + maxChainAge; at > since && e.ID != root {
				existsFrom[e.ID] = at
			}
			if kind == "" {
				wholeOf[e.ID] = e.Parent
			}
			return true
		})
	return existsFrom, wholeOf, isKey
}

// splitSpans divides spans into the buckets that begin before a time, and the others.
func splitSpans(spans []Span, at int64) (before, after []Span) {
	for _, s := range spans {
		if s.From < at {
			before = append(before, Span{s.Bucket, s.From, min(s.To, at)})
		}
		if s.To > at {
			after = append(after, Span{s.Bucket, max(s.From, at), s.To})
		}
	}
	return before, after
}

// gatherMisplaced adds up from lines the buckets whose stored sums may be misplaced, and returns the other spans.
func (r *Reader) gatherMisplaced(ctx context.Context, account string, spans []Span, wants []want) (others []Span, _ error) {
	until := int64(math.MinInt64)
	for i, w := range wants {
		isRepeated := i > 0 && slices.Equal(w.q.GroupBy, wants[i-1].q.GroupBy) && w.q.EntityType == wants[i-1].q.EntityType
		if isRepeated {
			continue
		}
		its, err := r.misplacedUntil(ctx, account, w.q, spans)
		if err != nil {
			return nil, err
		}
		until = max(until, its)
	}
	misplaced, later := splitSpans(spans, until)
	if len(misplaced) == 0 {
		return spans, nil
	}
	r.placement.useLines()
	others, kept, err := r.splitAtRetention(ctx, account, misplaced)
	if err != nil {
		return nil, err
	}
	for _, span := range kept {
		t, err := r.tableOf(ctx, account, span, wants)
		if r.canDoWithout(err) {
			others = append(others, span)
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := t.addToAll(wants); err != nil {
			return nil, err
		}
	}
	return append(others, later...), nil
}

// splitAtRetention divides spans into the buckets that have lost lines, of which it warns, and those that have all.
func (r *Reader) splitAtRetention(ctx context.Context, account string, spans []Span) (dropped, kept []Span, err error) {
	kept = spans
	err = r.m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		if until, hasDropped := l.DroppedUntil(); hasDropped {
			dropped, kept = splitSpans(spans, until+1)
		}
		return nil
	})
	if len(dropped) > 0 {
		r.placement.warn(linesAreDropped)
	}
	return dropped, kept, err
}

// placedPage is a page of Stored, or one of the same buckets from gather if their stored sums may be misplaced.
func (r *Reader) placedPage(
	ctx context.Context, account string, q ledger.UsageQuery,
) (rows []ledger.UsageRow, next string, err error) {
	if rows, next, err = Stored(ctx, r.m, account)(q); err != nil {
		return nil, "", err
	}
	from, _ := start(&q) // Stored has checked it
	span := Span{q.Bucket, from.Start, q.To}
	last, hasNext := ledger.ParseSumCursor(next)
	if hasNext {
		span.To = last.Start + 1
	}
	until, err := r.misplacedUntil(ctx, account, q, []Span{span})
	if err != nil || until <= span.From {
		return rows, next, err
	}
	groups := sumsByKey{} // with their models, as stored sums have them: the next page may be of those
	if err := r.gather(ctx, account, []Span{span}, want{q: q, perBucket: true, into: groups.of}); err != nil {
		return nil, "", err
	}
	rows, next, err = groups.page(account, q, from)
	if hasNext {
		next = cmp.Or(next, ledger.SumKey{Start: span.To}.Cursor())
	}
	return rows, next, err
}
