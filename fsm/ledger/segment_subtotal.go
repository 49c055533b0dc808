package ledger

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	// maxSubtotals bounds the hourly subtotals (sums of similar lines) that are held in memory while a segment file is
	// written. The segment ends when it has this many subtotals.
	maxSubtotals = 1 << 16
	// maxSubtotalAmount is the amount above which a subtotal takes no more lines. Adding one more line to a smaller
	// subtotal cannot overflow int64, in the whole or in any model's share.
	maxSubtotalAmount = 1 << 52
)

// segmentSubtotal stands for the lines of a segment that share an hour, kind, reason, entity chain and member, and have
// the same models and capabilities. A subtotal is itself a line, with summed amounts, so reports add up subtotals with
// the code that adds up lines.
type segmentSubtotal struct {
	line  schema.Line
	lines int64
}

// subtotals groups the lines of one segment into subtotals while the segment is written.
type subtotals struct {
	zone      period.Zone
	hour, day schema.Interval
	open      map[string]*segmentSubtotal
	all       []*segmentSubtotal
	key       []byte
}

func (s *subtotals) add(l *schema.Line) {
	s.setKey(l)
	t := s.open[string(s.key)]
	if t == nil || isLarge(&t.line.Event) || isLarge(&l.Event) {
		if s.open == nil {
			s.open = map[string]*segmentSubtotal{}
		}
		t = &segmentSubtotal{line: reportedPart(l), lines: 1}
		s.open[string(s.key)], s.all = t, append(s.all, t)
		return
	}
	t.lines++
	addAmounts(t.line.Event.Usage, l.Event.Usage)
	for i, p := range l.Event.Parts() {
		addAmounts(t.line.Event.Billing.Parts[i].Usage, p.Usage)
	}
}

func (s *subtotals) setKey(l *schema.Line) {
	e := &l.Event
	if e.At < max(s.hour.Start, s.day.Start) || e.At >= min(s.hour.End, s.day.End) {
		s.hour.Start, s.hour.End = schema.BucketHour.Period(s.zone, e.At)
		s.day.Start, s.day.End = schema.BucketDay.Period(s.zone, e.At)
	}
	b := schema.AppendNumber(s.key[:0], uint64(max(s.hour.Start, s.day.Start)))
	b = schema.AppendText(schema.AppendTexts(schema.AppendText(schema.AppendText(b, l.Kind), l.Reason), e.Chain),
		e.Member)
	shape := func(model string, usage []schema.Quantity) {
		b = schema.AppendNumber(schema.AppendText(b, model), uint64(len(usage)))
		for _, q := range usage {
			b = schema.AppendText(b, q.Capability)
		}
	}
	shape(e.Model, e.Usage)
	for _, p := range e.Parts() {
		shape(p.Model, p.Usage)
	}
	s.key = b
}

// reportedPart returns a copy of a line with only the fields that a subtotal keeps.
func reportedPart(l *schema.Line) schema.Line {
	e := &l.Event
	part := schema.Line{Kind: l.Kind, Reason: l.Reason, Event: schema.Event{
		Account: e.Account, Chain: slices.Clone(e.Chain), Member: e.Member, Model: e.Model,
		Usage: slices.Clone(e.Usage), At: e.At,
	}}
	if len(e.Parts()) > 0 {
		part.Event.Billing = &schema.Billing{}
	}
	for _, p := range e.Parts() {
		part.Event.Billing.Parts = append(part.Event.Billing.Parts,
			schema.CallPart{Model: p.Model, Usage: slices.Clone(p.Usage)})
	}
	return part
}

func addAmounts(sums, usage []schema.Quantity) {
	for i, q := range usage {
		sums[i].Amount += q.Amount
	}
}

func isLarge(e *schema.Event) bool {
	large := func(q schema.Quantity) bool { return q.Amount > maxSubtotalAmount || q.Amount < -maxSubtotalAmount }
	return slices.ContainsFunc(e.Usage, large) || slices.ContainsFunc(e.Parts(),
		func(p schema.CallPart) bool { return slices.ContainsFunc(p.Usage, large) })
}

func (s *subtotals) encode() (b []byte) {
	var packer schema.EventPacker
	var line []byte
	for _, t := range s.all {
		line = schema.AppendLedgerLine(line[:0], &packer, &t.line)
		b = append(binary.AppendUvarint(binary.AppendUvarint(b, uint64(t.lines)), uint64(len(line))), line...)
	}
	return b
}

// Subtotals calls visit with each subtotal of a segment, and with the number of lines that the subtotal stands for.
func (r *Reader) Subtotals(s *schema.Segment, visit func(l *schema.Line, lines int64) error) error {
	b, err := r.files.Subtotals(r.ctx, &s.File)
	if err != nil {
		return err
	}
	var packed schema.LineDecoder
	for len(b) > 0 {
		lines, size := binary.Uvarint(b)
		value, rest, whole := schema.CutUvarint(b[max(size, 0):])
		if size <= 0 || !whole {
			return schema.ErrDamagedLine
		}
		l, err := packed.Decode(value)
		if err == nil {
			err = visit(l, int64(lines))
		}
		if err != nil {
			return err
		}
		b = rest
	}
	return nil
}

// EachTotal visits the usage of the lines that pass a filter, up to line through. Where a segment's subtotals are
// detailed enough for the filter, visit receives each subtotal and the number n of its lines. Elsewhere visit receives
// single lines, and n is 1. A subtotal's time is exact only to the hour.
func (r *Reader) EachTotal(f *Filter, through uint64, visit func(l *schema.Line, n int64) error) error {
	splitsNoHour := func(at int64, s *schema.Segment) bool {
		if at == 0 || at <= s.FirstAt || at > s.LastAt {
			return true
		}
		start, _ := schema.BucketHour.Period(r.zone, at)
		return start == at
	}
	coarse := *f == Filter{
		Entity: f.Entity, Member: f.Member, Model: f.Model, From: f.From, To: f.To, OldestFirst: f.OldestFirst,
	}
	whole := func(s *schema.Segment) (bool, error) {
		if !coarse || !splitsNoHour(f.From, s) || !splitsNoHour(f.To, s) {
			return false, nil
		}
		return true, r.Subtotals(s, func(l *schema.Line, n int64) error {
			if !f.Match(&l.Event) {
				return nil
			}
			return visit(l, n)
		})
	}
	return r.Walk(f, 0, through, whole, func(l *schema.Line) error { return visit(l, 1) })
}
