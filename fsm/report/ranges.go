package report

import (
	"context"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: each customer's period begins at a moment of its own, so the edges of all of them are the whole ledger.
//
// So lines are read only for an entity that has usage in an edge's hour, and a ranking first narrows its rows by Bounds.

// EntityRange asks what an entity has used in [From, To), with all below it.
type EntityRange struct {
	Entity   string
	Within   string // the entity, or one above it. The ranges of one share a reading of its lines
	From, To int64
}

// RangeSums returns the usage in some ranges of different entities. Where retention has dropped the lines of an edge, it
// moves that end of the range on to the next whole hour.
func RangeSums(ctx context.Context, m *fsm.Machine, account string, ranges []EntityRange) ([]fsm.Sum, error) {
	sums, ofEdgeHours := make([]fsm.Sum, len(ranges)), make([]fsm.Sum, len(ranges))
	err := m.ReadLedger(ctx, account, func(l *fsm.Ledger) error {
		err := addHours(l, ranges, func(i int, isEdge bool) fsm.SumTarget {
			if isEdge {
				return &ofEdgeHours[i]
			}
			return &sums[i]
		})
		if err != nil {
			return err
		}
		readings := map[fsm.LedgerFilter]map[string]*fsm.Sum{}
		for i, r := range ranges {
			for _, s := range ExactSpans(r.From, r.To, l.Zone()) {
				if !s.isEdge() || ofEdgeHours[i].IsEmpty() {
					continue
				}
				f := fsm.LedgerFilter{Entity: r.Within, From: s.From, To: s.To}
				if readings[f] == nil {
					readings[f] = map[string]*fsm.Sum{}
				}
				readings[f][r.Entity] = &sums[i]
			}
		}
		for f, byEntity := range readings {
			if err := addLines(l, &f, byEntity); err != nil {
				return err
			}
		}
		return nil
	})
	return sums, err
}

func addLines(l *fsm.Ledger, f *fsm.LedgerFilter, byEntity map[string]*fsm.Sum) error {
	return l.Lines(f, func(*fsm.Segment) bool { return false }, func(e *fsm.Event, events int64) error {
		for _, id := range e.Chain {
			if sum := byEntity[id]; sum != nil {
				sum.Add(e, events)
			}
		}
		return nil
	})
}

// Bounds are what the stored sums tell of an amount in a range: without the hours of its edges, and with them.
type Bounds struct{ Least, Most int64 }

// RangeBounds is RangeSums for one capability, without reading a line.
func RangeBounds(ctx context.Context, m *fsm.Machine, account, capability string, ranges []EntityRange) ([]Bounds, error) {
	bounds := make([]Bounds, len(ranges))
	err := m.ReadLedger(ctx, account, func(l *fsm.Ledger) error {
		return addHours(l, ranges, func(i int, isEdge bool) fsm.SumTarget { return &boundsTarget{&bounds[i], capability, isEdge} })
	})
	return bounds, err
}

type boundsTarget struct {
	*Bounds
	capability string
	isEdge     bool
}

// Merge implements fsm.SumTarget.
func (t *boundsTarget) Merge(s *fsm.Sum) {
	least := AmountOf(s, t.capability)
	most := least
	if t.isEdge {
		least, most = min(0, least), max(0, most)
	}
	t.Least, t.Most = saturate.Add(t.Least, least), saturate.Add(t.Most, most)
}

// AmountOf returns a sum's total of a capability, or the largest integer if it is beyond that.
func AmountOf(s *fsm.Sum, capability string) int64 {
	for i := range s.Capabilities() {
		switch a := s.Amount(i); {
		case a.Capability != capability:
		case a.TooLarge:
			return math.MaxInt64
		default:
			return a.Amount
		}
	}
	return 0
}

// addHours adds the stored sums of each hour that a range touches to what into returns for its index.
func addHours(l *fsm.Ledger, ranges []EntityRange, into func(i int, isEdge bool) fsm.SumTarget) error {
	zone := l.Zone()
	droppedUntil, hasDropped := l.DroppedUntil()
	index, entities := make(map[string]int, len(ranges)), map[Span][]string{}
	for i := range ranges {
		r := &ranges[i]
		for _, at := range []*int64{&r.From, &r.To} {
			if hour, _ := fsm.BucketHour.Period(zone, *at); hasDropped && hour <= droppedUntil {
				*at = hourAtOrAfter(*at, zone)
			}
		}
		index[r.Entity] = i
		for _, s := range ExactSpans(r.From, r.To, zone) {
			if s.isEdge() {
				s.From, s.To = fsm.BucketHour.Period(zone, s.From)
			}
			entities[s] = append(entities[s], r.Entity)
		}
	}
	for s, ids := range entities {
		slices.Sort(ids)
		stored := fsm.SumRange{Bucket: s.Bucket, From: s.From, To: s.To, Dimension: fsm.SumByEntity, Values: ids}
		if s.isEdge() {
			stored.Bucket = fsm.BucketHour
		}
		target := func(k fsm.SumKey) (fsm.SumTarget, error) { return into(index[k.Value], s.isEdge()), nil }
		if err := l.AddSums(stored, target); err != nil {
			return err
		}
	}
	return nil
}
