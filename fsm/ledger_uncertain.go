package fsm

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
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

// maxDoubtfulLines bounds the uncertain lines that one Doubts reads, over all its accounts, and the unpriced ones apart
// from them: abandoned streams are many and expected, and must not hide a missing price.
const maxDoubtfulLines = 5 * MaxPage

const reasonPrefix = ":"

// isDoubtful reports whether a line was doubtful when it was written.
func isDoubtful(l *Line) bool {
	unpriced := l.Event.Pricing != nil && l.Event.Pricing.Unpriced
	return l.Kind == KindUsage && (unpriced || l.Event.Uncertain())
}

// doubtsOf returns the rows, without a place, under which a line counts that has not been corrected. confirmed is
// the mark that a real price has settled, or "".
func doubtsOf(e *Event, confirmed string) (rows []rollupName) {
	if e.Uncertain() {
		for _, reason := range e.Billing.Uncertain {
			if confirmed == "" || reason != confirmed {
				rows = append(rows, rollupName{dimension: dimUncertain, value: reasonPrefix + reason, model: e.Model})
			}
		}
	}
	if len(rows) > 0 {
		rows = append(rows, rollupName{dimension: dimUncertain})
	}
	if e.Pricing == nil || !e.Pricing.Unpriced {
		return rows
	}
	parts := e.Parts()
	if len(parts) == 0 {
		parts = []CallPart{e.whole()}
	}
	for _, p := range parts {
		row := rollupName{dimension: dimUnpriced, model: p.Model}
		if p.Pricing != nil && p.Pricing.Unpriced && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	return rows
}

// openDoubtsOf is doubtsOf for a stored line, as things stand in r.
func openDoubtsOf(r reader, l *Line) ([]rollupName, error) {
	if !isDoubtful(l) {
		return nil, nil
	}
	corrected := false
	lower, upper := prefixRange(correctionPrefix(l.Event.Account, l.Seq))
	err := r.scan(lower, upper, false, func(_, _ []byte) (bool, error) { corrected = true; return false, nil })
	if err != nil || corrected {
		return nil, err
	}
	group, mark, err := standInGroup(r, l)
	waits := true
	if mark != "" {
		waits, err = r.get(group.key(l.Seq), new(string))
	}
	if waits {
		mark = ""
	}
	return doubtsOf(&l.Event, mark), err
}

// countOpenDoubts adds a stored line's open doubts to the breakdowns, or with events of −1 takes them off.
func (t *txn) countOpenDoubts(tn *accountState, l *Line, events int64) {
	if tn.mark.isBrokenDown(l.Seq) {
		rows, err := openDoubtsOf(t, l)
		t.fail(err)
		t.countDoubts(tn, &l.Event, rows, events)
	}
}

func (t *txn) countDoubts(tn *accountState, e *Event, rows []rollupName, events int64) {
	if len(rows) == 0 {
		return
	}
	c := &t.s.rollups
	s := &subtotal{tn: tn, starts: c.startsOf(t.s.zoneRules(), tn, e.At)}
	s.events, s.last = events, e.At
	s.count(CapUSD, events*amountOf(e.Usage, CapUSD), events)
	eachPlace(e.Chain, func(place string) {
		c.own = c.own[:0]
		for _, name := range rows {
			name.place = place
			c.own = c.with(c.own, nameInBuckets, name)
		}
		c.buffers.add(s.usage(), c.own, t.s.now)
	})
}

// Doubts adds up the doubtful events. The zero value is empty.
type Doubts struct {
	Events, USD int64 // of the uncertain events, each once
	Truncated   bool  // there are older events than those that were read

	read              [2]int // uncertain lines, and unpriced ones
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

// AddDoubts adds the events of an entity since a time (Unix milliseconds) to d.
func (m *Machine) AddDoubts(ctx context.Context, d *Doubts, account, entity string, from int64) error {
	return m.ReadLedger(ctx, account, func(l *Reader) error { return d.Add(l, entity, from) })
}

// Add adds the doubtful events of an entity since a time, in Unix milliseconds. It reads lines only for the part of an
// hour with which that time begins, and for times that the breakdowns lack.
func (d *Doubts) Add(l *Reader, entity string, from int64) error {
	// Nobody can look at a line that is gone, so its doubt does not count.
	_, firstHour := BucketHour.Period(l.zone, max(from-1, l.mark.lostUntil(), period.MinTime))
	summed, err := l.HasBrokenDown(firstHour)
	if err != nil {
		return err
	}
	f := LedgerFilter{Entity: entity, From: from, SkipWrittenOff: true}
	if summed && HasBreakdowns(entity) {
		if err := d.addSums(l, entity, firstHour); err != nil || firstHour == from {
			return err
		}
		f.To = firstHour
	}
	touched := func(w WriteOff) bool { return f.touches(w.FirstAt, w.LastAt) }
	d.Truncated = d.Truncated || slices.ContainsFunc(l.mark.WriteOffs, touched)
	return cmp.Or(d.addLines(l, f, dimUncertain), d.addLines(l, f, dimUnpriced))
}

// addSums adds the breakdowns of a place, from the start of an hour on.
func (d *Doubts) addSums(l *Reader, place string, from int64) error {
	_, midnight := BucketDay.Period(l.zone, from-1)
	sums := map[rollupName]*Sum{}
	for _, dimension := range []byte{dimUncertain, dimUnpriced} {
		into := func(k SumKey) (SumTarget, error) {
			name := rollupName{dimension: dimension, value: k.Value, model: k.Model}
			sums[name] = cmp.Or(sums[name], &Sum{})
			return sums[name], nil
		}
		hours := SumRange{Bucket: BucketHour, From: from, To: midnight, Dimension: SumDimension(dimension), Place: place}
		days := SumRange{Bucket: BucketDay, From: midnight, To: period.MaxTime, Dimension: SumDimension(dimension), Place: place}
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
			usd.Amount = MaxAmount
		}
		d.add(name, DoubtSum{Events: s.Events(), USD: usd.Amount, LastAt: s.r.last, Account: l.account})
	}
	return nil
}

// addLines adds the doubts of one dimension that the lines of a filter have, the newest first.
func (d *Doubts) addLines(h *Reader, f LedgerFilter, dimension byte) error {
	f.Uncertain, f.Unpriced = dimension == dimUncertain, dimension == dimUnpriced
	read := &d.read[0]
	if f.Unpriced {
		read = &d.read[1]
	}
	for after := uint64(0); *read < maxDoubtfulLines; *read += MaxPage { // a short page has cost as much as a full one
		lines, next, err := h.page(&f, after, MaxPage)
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

func (d *Doubts) addLine(h *Reader, l *Line, dimension byte) error {
	rows, err := openDoubtsOf(h, l)
	for _, name := range rows {
		if e := &l.Event; name.dimension == dimension {
			d.add(name, DoubtSum{Events: 1, USD: amountOf(e.Usage, CapUSD), LastAt: e.At, Account: e.Account})
		}
	}
	return err
}

func (d *Doubts) add(name rollupName, x DoubtSum) {
	reason, hasReason := strings.CutPrefix(name.value, reasonPrefix)
	sums := &d.unpriced
	switch {
	case hasReason:
		sums = &d.reasons
	case name.dimension == dimUncertain:
		d.Events, d.USD = d.Events+x.Events, saturate.Add(d.USD, x.USD)
		return
	}
	if *sums == nil {
		*sums = map[Doubt]*DoubtSum{}
	}
	k := Doubt{name.model, reason}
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
