package ledger

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A ledger line is doubtful if somebody should review its cost, because the cost is uncertain or a price is missing. A
// correction of the line closes the doubt, and so does a real price that confirms a fallback price.
//
// Open doubts are kept in stored sums for each entity, which count events and dollars in two dimensions:
//
//	uncertain   a total (stored under the value ""), and a sum for each reason and model (under ":" + the reason)
//	unpriced    a sum for each model that lacks a price
//
// Invariant: these sums count exactly the doubts that are still open, except for lines from before such sums were kept.
// Code that closes a doubt first subtracts all of the line's doubts, and then adds the doubts that remain.

// MaxDoubtfulLines bounds the lines with an uncertain cost that one Doubts value reads, over all accounts. Lines
// without a price have a separate bound of the same size, so that many uncertain lines cannot hide a missing price.
const MaxDoubtfulLines = 5 * MaxPage

const reasonPrefix = ":"

// IsDoubtful reports whether a usage line had an uncertain cost or lacked a price when the line was written.
func IsDoubtful(l *schema.Line) bool {
	unpriced := l.Event.Pricing != nil && l.Event.Pricing.Unpriced
	return l.Kind == schema.KindUsage && (unpriced || l.Event.Uncertain())
}

// DoubtsOf returns the names of the stored sums of uncertain and unpriced usage that count an uncorrected event. Each
// entity has its own such sums, so the caller must set each result's Place field to an entity's ID. confirmed is a
// reason for uncertainty to leave out, because a real price has since resolved it, or "".
func DoubtsOf(e *schema.Event, confirmed string) (rows []schema.RollupName) {
	if e.Uncertain() {
		for _, reason := range e.Billing.Uncertain {
			if confirmed == "" || reason != confirmed {
				rows = append(rows, schema.RollupName{
					Dimension: schema.DimUncertain, Value: reasonPrefix + reason, Model: e.Model,
				})
			}
		}
	}
	if len(rows) > 0 {
		rows = append(rows, schema.RollupName{Dimension: schema.DimUncertain})
	}
	if e.Pricing == nil || !e.Pricing.Unpriced {
		return rows
	}
	parts := e.Parts()
	if len(parts) == 0 {
		parts = []schema.CallPart{e.AsPart()}
	}
	for _, p := range parts {
		row := schema.RollupName{Dimension: schema.DimUnpriced, Model: p.Model}
		if p.Pricing != nil && p.Pricing.Unpriced && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	return rows
}

// OpenDoubtsOf identifies the stored sums of uncertain and unpriced usage that still count a ledger line. A corrected
// line counts in none, and a fallback price that the real price has confirmed no longer makes the cost uncertain.
func OpenDoubtsOf(r schema.RowReader, l *schema.Line) ([]schema.RollupName, error) {
	if !IsDoubtful(l) {
		return nil, nil
	}
	corrected := false
	lower, upper := schema.PrefixRange(schema.CorrectionPrefix(l.Event.Account, l.Seq))
	err := r.Scan(lower, upper, false, func(_, _ []byte) (bool, error) { corrected = true; return false, nil })
	if err != nil || corrected {
		return nil, err
	}
	group, mark, err := StandInGroupOf(r, l)
	waits := true
	if mark != "" {
		waits, err = r.Get(group.Key(l.Seq), new(string))
	}
	if waits {
		mark = ""
	}
	return DoubtsOf(&l.Event, mark), err
}

// Doubts adds up the events whose cost is uncertain or lacks a price. The zero value is ready to use.
type Doubts struct {
	// To leaves out the events at or after this time, in Unix milliseconds. 0 means no bound. Set it before Add.
	To int64

	// Events and USD are the number and the cost of the uncertain events. An event with several reasons counts once.
	Events, USD int64
	// Truncated is set if events may be missing, because a scan reached MaxDoubtfulLines or lines were written off.
	Truncated bool

	// LinesRead counts the uncertain lines (index 0) and the unpriced lines (index 1) that were read.
	LinesRead         [2]int
	reasons, unpriced map[Doubt]*DoubtSum
}

// Doubt is a model together with a reason why the cost of the model's events is in doubt.
type Doubt struct {
	Model string
	// Reason is empty if the model lacks a price.
	Reason string
}

// DoubtSum is the number and the cost of the events that share a model and a reason for doubt.
type DoubtSum struct {
	Doubt
	Events, USD int64
	// LastAt is the time of the latest event, in Unix milliseconds. That event may have been corrected since.
	LastAt int64
	// Account is the account of the event at LastAt.
	Account string
}

// Add adds an entity's uncertain and unpriced events from a time on, in Unix milliseconds. Add reads stored sums where
// it can. It reads lines for a partial hour at either end, and for times that the stored sums do not cover.
func (d *Doubts) Add(r *Reader, entity string, from int64) error {
	// Read the stored sums only for the hours after the last dropped or lost line, because nobody can review that line.
	_, firstHour := schema.BucketHour.Period(r.zone, max(from-1, r.mark.LostUntil(), period.MinTime))
	summed, err := r.HasBreakdownsFrom(firstHour)
	if err != nil {
		return err
	}
	f := Filter{Entity: entity, From: from, To: d.To, SkipWrittenOff: true}
	lastHour := int64(period.MaxTime)
	if d.To != 0 {
		lastHour, _ = schema.BucketHour.Period(r.zone, d.To)
	}
	if !summed || !schema.HasBreakdowns(entity) || lastHour <= firstHour {
		return d.addBothFromLines(r, f)
	}
	err = d.addSums(r, entity, firstHour, lastHour)
	if err == nil && firstHour != from {
		f.To = firstHour
		err = d.addBothFromLines(r, f)
	}
	if err == nil && lastHour < d.To {
		f.From = lastHour
		f.To = d.To
		err = d.addBothFromLines(r, f)
	}
	return err
}

// addBothFromLines adds the uncertain and the unpriced lines that pass a filter.
func (d *Doubts) addBothFromLines(r *Reader, f Filter) error {
	touched := func(w schema.WriteOff) bool { return f.OverlapsTime(w.FirstAt, w.LastAt) }
	d.Truncated = d.Truncated || slices.ContainsFunc(r.mark.WriteOffs, touched)
	return cmp.Or(d.addLines(r, f, schema.DimUncertain), d.addLines(r, f, schema.DimUnpriced))
}

// addSums adds an entity's stored sums of uncertain and unpriced events. from must be the start of an hour, and so
// must to, unless it is period.MaxTime.
func (d *Doubts) addSums(r *Reader, place string, from, to int64) error {
	_, midnight := schema.BucketDay.Period(r.zone, from-1)
	midnight = min(midnight, to)
	lastMidnight := to
	if to != period.MaxTime {
		lastMidnight, _ = schema.BucketDay.Period(r.zone, to)
		lastMidnight = max(lastMidnight, midnight)
	}
	sums := map[schema.RollupName]*Sum{}
	for _, dimension := range []byte{schema.DimUncertain, schema.DimUnpriced} {
		into := func(k SumKey) (SumTarget, error) {
			name := schema.RollupName{Dimension: dimension, Value: k.Value, Model: k.Model}
			sums[name] = cmp.Or(sums[name], &Sum{})
			return sums[name], nil
		}
		hours := SumRange{
			Bucket: schema.BucketHour, From: from, To: midnight, Dimension: SumDimension(dimension), Place: place,
		}
		days := SumRange{
			Bucket: schema.BucketDay, From: midnight, To: lastMidnight, Dimension: SumDimension(dimension),
			Place: place,
		}
		lastHours := hours
		lastHours.From = lastMidnight
		lastHours.To = to
		for _, span := range []SumRange{hours, days, lastHours} {
			if span.From == span.To {
				continue
			}
			if err := r.AddSums(span, into); err != nil {
				return err
			}
		}
	}
	for name, s := range sums {
		if s.Events() == 0 {
			continue
		}
		usd := s.Amounts()[0]
		if usd.TooLarge {
			usd.Amount = schema.MaxAmount
		}
		d.count(name, DoubtSum{Events: s.Events(), USD: usd.Amount, LastAt: s.rollup.Last, Account: r.account})
	}
	return nil
}

// addLines adds either the uncertain or the unpriced lines that pass a filter, newest first.
func (d *Doubts) addLines(r *Reader, f Filter, dimension byte) error {
	f.Uncertain, f.Unpriced = dimension == schema.DimUncertain, dimension == schema.DimUnpriced
	read := &d.LinesRead[0]
	if f.Unpriced {
		read = &d.LinesRead[1]
	}
	// Each page but the last counts as MaxPage lines, because a short page took as much searching as a full page.
	for after := uint64(0); *read < MaxDoubtfulLines; *read += MaxPage {
		lines, next, err := r.Page(&f, after, MaxPage)
		for i := 0; i < len(lines) && err == nil; i++ {
			err = d.addLine(r, &lines[i], dimension)
		}
		if after = next; err != nil || next == 0 {
			*read += len(lines)
			return err
		}
	}
	d.Truncated = true
	return nil
}

func (d *Doubts) addLine(r *Reader, l *schema.Line, dimension byte) error {
	rows, err := OpenDoubtsOf(r, l)
	for _, name := range rows {
		if e := &l.Event; name.Dimension == dimension {
			d.count(name, DoubtSum{
				Events: 1, USD: schema.AmountOf(e.Usage, schema.CapUSD), LastAt: e.At, Account: e.Account,
			})
		}
	}
	return err
}

func (d *Doubts) count(name schema.RollupName, added DoubtSum) {
	reason, hasReason := strings.CutPrefix(name.Value, reasonPrefix)
	sums := &d.unpriced
	switch {
	case hasReason:
		sums = &d.reasons
	case name.Dimension == schema.DimUncertain:
		d.Events, d.USD = d.Events+added.Events, saturate.Add(d.USD, added.USD)
		return
	}
	if *sums == nil {
		*sums = map[Doubt]*DoubtSum{}
	}
	k := Doubt{name.Model, reason}
	s := cmp.Or((*sums)[k], &DoubtSum{Doubt: k})
	s.Events, s.USD = s.Events+added.Events, saturate.Add(s.USD, added.USD)
	if added.LastAt >= s.LastAt {
		s.LastAt, s.Account = added.LastAt, added.Account
	}
	(*sums)[k] = s
}

// Reasons returns the sums of uncertain events by model and reason. The sum with the most events comes first.
func (d *Doubts) Reasons() []*DoubtSum { return mostFirst(d.reasons) }

// Unpriced returns a sum for each model that lacked a price for any of its usage. The sum with the most events comes
// first.
func (d *Doubts) Unpriced() []*DoubtSum { return mostFirst(d.unpriced) }

func mostFirst(sums map[Doubt]*DoubtSum) []*DoubtSum {
	return slices.SortedFunc(maps.Values(sums), func(a, b *DoubtSum) int {
		return cmp.Or(cmp.Compare(b.Events, a.Events), cmp.Compare(a.Model, b.Model), cmp.Compare(a.Reason, b.Reason))
	})
}
