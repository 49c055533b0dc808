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

// A line is doubtful if its cost needs a look: it is uncertain, or lacks a price. A correction is that look, and so is
// a real price that confirms a stand-in's.
//
// Invariant: the breakdowns of doubts have the open doubts of each line that is broken down. Whatever closes a doubt
// takes the line's doubts off first, and adds those that are left afterwards. Rows have events and dollars:
//
//	uncertain   under "" each event once, and under ":REASON" by model
//	unpriced    by the model that lacks a price

// MaxDoubtfulLines bounds the uncertain lines that one Doubts reads, over all its accounts, and the unpriced ones apart
// from them: abandoned streams are many and expected, and must not hide a missing price.
const MaxDoubtfulLines = 5 * MaxPage

const reasonPrefix = ":"

// IsDoubtful reports whether a line was doubtful when it was written.
func IsDoubtful(l *schema.Line) bool {
	unpriced := l.Event.Pricing != nil && l.Event.Pricing.Unpriced
	return l.Kind == schema.KindUsage && (unpriced || l.Event.Uncertain())
}

// DoubtsOf returns the rows, without a place, under which a line counts that has not been corrected. confirmed is
// the mark that a real price has settled, or "".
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
		parts = []schema.CallPart{e.Whole()}
	}
	for _, p := range parts {
		row := schema.RollupName{Dimension: schema.DimUnpriced, Model: p.Model}
		if p.Pricing != nil && p.Pricing.Unpriced && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	return rows
}

// OpenDoubtsOf is DoubtsOf for a stored line, as things stand in r.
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

// Doubts adds up the doubtful events. The zero value is empty.
type Doubts struct {
	Events, USD int64 // of the uncertain events, each once
	Truncated   bool  // there are older events than those that were read

	Read              [2]int // uncertain lines, and unpriced ones
	reasons, unpriced map[Doubt]*DoubtSum
}

// Doubt is what the events of a DoubtSum have in common.
type Doubt struct {
	Model  string
	Reason string // empty for a model without a price
}

// DoubtSum is one row of Doubts.
type DoubtSum struct {
	Doubt
	Events, USD int64
	LastAt      int64  // of the latest event, Unix milliseconds; it may have been corrected since
	Account     string // that has that event
}

// Add adds the doubtful events of an entity since a time, in Unix milliseconds. It reads lines only for the part of an
// hour with which that time begins, and for times that the breakdowns lack.
func (d *Doubts) Add(l *Reader, entity string, from int64) error {
	// Nobody can look at a line that is gone, so its doubt does not count.
	_, firstHour := schema.BucketHour.Period(l.zone, max(from-1, l.mark.LostUntil(), period.MinTime))
	summed, err := l.HasBrokenDown(firstHour)
	if err != nil {
		return err
	}
	f := Filter{Entity: entity, From: from, SkipWrittenOff: true}
	if summed && schema.HasBreakdowns(entity) {
		if err := d.addSums(l, entity, firstHour); err != nil || firstHour == from {
			return err
		}
		f.To = firstHour
	}
	touched := func(w schema.WriteOff) bool { return f.Touches(w.FirstAt, w.LastAt) }
	d.Truncated = d.Truncated || slices.ContainsFunc(l.mark.WriteOffs, touched)
	return cmp.Or(d.addLines(l, f, schema.DimUncertain), d.addLines(l, f, schema.DimUnpriced))
}

// addSums adds the breakdowns of a place, from the start of an hour on.
func (d *Doubts) addSums(l *Reader, place string, from int64) error {
	_, midnight := schema.BucketDay.Period(l.zone, from-1)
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
			Bucket: schema.BucketDay, From: midnight, To: period.MaxTime, Dimension: SumDimension(dimension),
			Place: place,
		}
		if err := cmp.Or(l.AddSums(hours, into), l.AddSums(days, into)); err != nil {
			return err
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
		d.count(name, DoubtSum{Events: s.Events(), USD: usd.Amount, LastAt: s.r.Last, Account: l.account})
	}
	return nil
}

// addLines adds the doubts of one dimension that the lines of a filter have, the newest first.
func (d *Doubts) addLines(h *Reader, f Filter, dimension byte) error {
	f.Uncertain, f.Unpriced = dimension == schema.DimUncertain, dimension == schema.DimUnpriced
	read := &d.Read[0]
	if f.Unpriced {
		read = &d.Read[1]
	}
	for after := uint64(0); *read < MaxDoubtfulLines; *read += MaxPage { // a short page has cost as much as a full one
		lines, next, err := h.Page(&f, after, MaxPage)
		for i := 0; i < len(lines) && err == nil; i++ {
			err = d.addLine(h, &lines[i], dimension)
		}
		if after = next; err != nil || next == 0 {
			*read += len(lines)
			return err
		}
	}
	d.Truncated = true
	return nil
}

func (d *Doubts) addLine(h *Reader, l *schema.Line, dimension byte) error {
	rows, err := OpenDoubtsOf(h, l)
	for _, name := range rows {
		if e := &l.Event; name.Dimension == dimension {
			d.count(name, DoubtSum{
				Events: 1, USD: schema.AmountOf(e.Usage, schema.CapUSD), LastAt: e.At, Account: e.Account,
			})
		}
	}
	return err
}

func (d *Doubts) count(name schema.RollupName, x DoubtSum) {
	reason, hasReason := strings.CutPrefix(name.Value, reasonPrefix)
	sums := &d.unpriced
	switch {
	case hasReason:
		sums = &d.reasons
	case name.Dimension == schema.DimUncertain:
		d.Events, d.USD = d.Events+x.Events, saturate.Add(d.USD, x.USD)
		return
	}
	if *sums == nil {
		*sums = map[Doubt]*DoubtSum{}
	}
	k := Doubt{name.Model, reason}
	s := cmp.Or((*sums)[k], &DoubtSum{Doubt: k})
	s.Events, s.USD = s.Events+x.Events, saturate.Add(s.USD, x.USD)
	if x.LastAt >= s.LastAt {
		s.LastAt, s.Account = x.LastAt, x.Account
	}
	(*sums)[k] = s
}

// Reasons returns the uncertain events by model and reason, most events first.
func (d *Doubts) Reasons() []*DoubtSum { return mostFirst(d.reasons) }

// Unpriced returns the models that lacked a price for some or all of their usage, most events first.
func (d *Doubts) Unpriced() []*DoubtSum { return mostFirst(d.unpriced) }

func mostFirst(sums map[Doubt]*DoubtSum) []*DoubtSum {
	return slices.SortedFunc(maps.Values(sums), func(a, b *DoubtSum) int {
		return cmp.Or(cmp.Compare(b.Events, a.Events), cmp.Compare(a.Model, b.Model), cmp.Compare(a.Reason, b.Reason))
	})
}
