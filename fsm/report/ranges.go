package report

import (
	"context"
	"maps"
	"math"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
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
func RangeSums(ctx context.Context, m *fsm.Machine, account string, ranges []EntityRange) ([]ledger.Sum, error) {
	sums, ofEdgeHours := make([]ledger.Sum, len(ranges)), make([]ledger.Sum, len(ranges))
	err := m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		if err := addHours(l, ranges, sums, ofEdgeHours); err != nil {
			return err
		}
		edges := make([]edgeLines, len(ranges))
		var withEdges, strayed []int
		for i := range ranges {
			if !ofEdgeHours[i].IsEmpty() {
				withEdges = append(withEdges, i)
			}
		}
		if err := readEdges(l, account, ranges, withEdges, edges); err != nil {
			return err
		}
		for _, i := range withEdges {
			// Lines that are not under Within are from before a move, or from before the entity was made.
			if r := &ranges[i]; r.Within != r.Entity && edges[i].eventsOfHours != ofEdgeHours[i].Events() {
				r.Within, edges[i], strayed = r.Entity, edgeLines{}, append(strayed, i)
			}
		}
		if err := readEdges(l, account, ranges, strayed, edges); err != nil {
			return err
		}
		for _, i := range withEdges {
			sums[i].Merge(&edges[i].inRange)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	fenced, err := FenceOf(ctx).Sums(ctx, ranges)
	for i, sum := range fenced {
		sums[i] = *sum
	}
	return sums, err
}

// edgeLines is what was found of an entity in the hours that the edges of its range cut.
type edgeLines struct {
	inRange       ledger.Sum
	eventsOfHours int64 // inside the range or not
}

// readEdges reads the lines of the edges' hours, for the ranges with some indexes.
func readEdges(l *ledger.Reader, account string, ranges []EntityRange, indexes []int, edges []edgeLines) error {
	readings := map[ledger.Filter]map[string]int{}
	for _, i := range indexes {
		for _, s := range ExactSpans(ranges[i].From, ranges[i].To, l.Zone()) {
			if !s.isEdge() {
				continue
			}
			f := ledger.Filter{Entity: ranges[i].Within}
			f.From, f.To = schema.BucketHour.Period(l.Zone(), s.From)
			if readings[f] == nil {
				readings[f] = map[string]int{}
			}
			readings[f][ranges[i].Entity] = i
		}
	}
	if err := joinReadings(l, account, readings); err != nil {
		return err
	}
	for f, byEntity := range readings {
		err := l.Lines(&f, func(*schema.Segment) bool { return false }, func(e *schema.Event, events int64) error {
			for _, id := range e.Chain {
				i, isWanted := byEntity[id]
				if !isWanted {
					continue
				}
				edges[i].eventsOfHours += events
				if ranges[i].From <= e.At && e.At < ranges[i].To {
					edges[i].inRange.Add(e, events)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// linesPerReading is about how many lines can be read in the time that beginning a reading takes.
const linesPerReading = 100

// joinReadings replaces the readings of an hour by one of all its lines, where that is less work. On the day of a
// migration, thousands of customers' periods begin in one hour.
func joinReadings(l *ledger.Reader, account string, readings map[ledger.Filter]map[string]int) error {
	byHour := map[ledger.Filter][]ledger.Filter{}
	for f := range readings {
		hour := ledger.Filter{Entity: account, From: f.From, To: f.To}
		byHour[hour] = append(byHour[hour], f)
	}
	for hour, parts := range byHour {
		if len(parts) == 1 {
			continue
		}
		var all ledger.Sum
		stored := ledger.SumRange{
			Bucket: schema.BucketHour, From: hour.From, To: hour.To, Dimension: ledger.SumByEntity,
			Values: []string{account},
		}
		if err := l.AddSums(stored, func(ledger.SumKey) (ledger.SumTarget, error) { return &all, nil }); err != nil {
			return err
		}
		if all.Events() > int64(linesPerReading*len(parts)) {
			continue
		}
		joined := map[string]int{}
		for _, f := range parts {
			maps.Copy(joined, readings[f])
			delete(readings, f)
		}
		readings[hour] = joined
	}
	return nil
}

// Bounds are what the stored sums tell of an amount in a range: without the buckets that its edges cut, and with them.
type Bounds struct{ Least, Most int64 }

// RangeBounds is RangeSums for one capability, in one walk through the sums of days or months. The entities must ascend.
func RangeBounds(
	ctx context.Context, m *fsm.Machine, account, capability string, bucket schema.Bucket, ranges []EntityRange,
) ([]Bounds, error) {
	bounds, index := make([]Bounds, len(ranges)), make(map[string]int, len(ranges))
	stored := ledger.SumRange{Bucket: bucket, From: period.MaxTime, Dimension: ledger.SumByEntity, PerBucket: true}
	stored.Values = make([]string, len(ranges))
	for i, r := range ranges {
		index[r.Entity], stored.Values[i] = i, r.Entity
		stored.From, stored.To = min(stored.From, r.From), max(stored.To, r.To)
	}
	err := m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		var start, end int64 // of the bucket that is being read
		stored.From, _ = bucket.Period(l.Zone(), stored.From)
		return l.AddSums(stored, func(k ledger.SumKey) (ledger.SumTarget, error) {
			if k.Start != start {
				start, end = bucket.Period(l.Zone(), k.Start)
			}
			i := index[k.Value]
			if end <= ranges[i].From || start >= ranges[i].To {
				return nil, nil
			}
			isEdge := start < ranges[i].From || end > ranges[i].To
			return &boundsTarget{&bounds[i], capability, isEdge}, nil
		})
	})
	if err != nil {
		return nil, err
	}
	fenced, err := FenceOf(ctx).Sums(ctx, ranges)
	for i, sum := range fenced {
		bounds[i] = Bounds{AmountOf(sum, capability), AmountOf(sum, capability)}
	}
	return bounds, err
}

type boundsTarget struct {
	*Bounds
	capability string
	isEdge     bool
}

// Merge implements ledger.SumTarget.
func (t *boundsTarget) Merge(s *ledger.Sum) {
	least := AmountOf(s, t.capability)
	most := least
	if t.isEdge {
		least, most = min(0, least), max(0, most)
	}
	t.Least, t.Most = saturate.Add(t.Least, least), saturate.Add(t.Most, most)
}

// AmountOf returns a sum's total of a capability, or the largest integer if it is beyond that.
func AmountOf(s *ledger.Sum, capability string) int64 {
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

// addHours adds the stored sums of each range's whole hours, and apart from those the sums of its edges' hours.
func addHours(l *ledger.Reader, ranges []EntityRange, whole, ofEdgeHours []ledger.Sum) error {
	zone := l.Zone()
	droppedUntil, hasDropped := l.DroppedUntil()
	index, entities := make(map[string]int, len(ranges)), map[Span][]string{}
	for i := range ranges {
		r := &ranges[i]
		for _, at := range []*int64{&r.From, &r.To} {
			if hour, _ := schema.BucketHour.Period(zone, *at); hasDropped && hour <= droppedUntil {
				*at = hourAtOrAfter(*at, zone)
			}
		}
		index[r.Entity] = i
		for _, s := range ExactSpans(r.From, r.To, zone) {
			if s.isEdge() {
				s.From, s.To = schema.BucketHour.Period(zone, s.From)
			}
			entities[s] = append(entities[s], r.Entity)
		}
	}
	for s, ids := range entities {
		sorting.Strings(ids)
		stored := ledger.SumRange{Bucket: s.Bucket, From: s.From, To: s.To, Dimension: ledger.SumByEntity, Values: ids}
		into := whole
		if s.isEdge() {
			stored.Bucket, into = schema.BucketHour, ofEdgeHours
		}
		target := func(k ledger.SumKey) (ledger.SumTarget, error) { return &into[index[k.Value]], nil }
		if err := l.AddSums(stored, target); err != nil {
			return err
		}
	}
	return nil
}
