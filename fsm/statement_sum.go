package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"maps"
	"slices"
)

// StatementSum adds up the lines of one statement. The result depends only on these lines and on
// the head that the sum was made for. So anybody who has a ledger's lines can recompute a
// statement; see RecomputeStatement. It is not safe for concurrent use.
type StatementSum struct {
	head     StatementHead // of the statement
	under    func(e *Event) string
	period   stretch // the latest month that was looked up
	rows     map[rowKey]*rowSum
	adjusted int  // rows of adjustments
	amounts  int  // number of amounts in the rows, without adjustments as long as these have reasons
	reasons  bool // adjustments are still told apart by their reasons
	opening  rollup
	lines    StatementLines
	hash     hash.Hash
	last     uint64 // Seq of the latest line
	tooLarge *Error
	centers  *costCenters
	markups  markups
	maxRows  int
	daily    bool // see StatementDays
}

// rowKey identifies a row: lines with the same key share one.
type rowKey struct {
	kind   string // empty: usage
	period int64
	entity string
	model  string
	reason string
	group  string
	markup Rate
}

type rowSum struct {
	rollup
	lines int64
}

// newStatementSum returns an empty sum. under says to which entity a line belongs.
func newStatementSum(head StatementHead, under func(e *Event) string, centers *costCenters) *StatementSum {
	return &StatementSum{
		head: head, under: under, rows: map[rowKey]*rowSum{}, reasons: true, hash: sha256.New(),
		centers: centers, markups: markupsOf(&head), maxRows: MaxStatementRows,
	}
}

// RecomputeStatement returns a sum for a finalized statement. Pass all of the account's lines up to
// Through to Add, and then call Check to compare the two.
func RecomputeStatement(s *Statement) *StatementSum {
	head := s.StatementHead
	if head.Layout.EntityType == "" {
		return newStatementSum(head, head.Layout.byDepth, frozenCenters(s.Centers))
	}
	// Entities may get types at any time, so the present tree cannot tell. When the statement was
	// made, a line belonged to the first entity of its chain that had the type. Each such entity
	// has a row.
	had := map[string]bool{}
	for _, rows := range [][]StatementRow{s.Usage, s.Adjustments} {
		for i := range rows {
			had[rows[i].Entity] = true
		}
	}
	return newStatementSum(head, func(e *Event) string {
		return firstOfChain(e, func(id string) bool { return had[id] })
	}, frozenCenters(s.Centers))
}

// firstOfChain returns the first wanted entity of an event's chain, or "".
func firstOfChain(e *Event, wanted func(id string) bool) string {
	if i := slices.IndexFunc(e.Chain, wanted); i >= 0 {
		return e.Chain[i]
	}
	return ""
}

// byDepth returns the entity to which an event belongs by its depth. A chain begins with the entity
// that was named first and its ancestors, up to the root.
func (y StatementLayout) byDepth(e *Event) string {
	root := slices.Index(e.Chain, e.Account)
	if root < 0 {
		root = len(e.Chain)
	}
	if i := max(0, root-y.Depth); y.Depth > 0 && i < len(e.Chain) {
		return e.Chain[i]
	}
	return e.Account
}

// Add counts a line if it belongs to the statement. Lines must come in the order of Seq. Lines that
// belong to other statements may be left out.
func (s *StatementSum) Add(l *Line) error {
	if l.Seq <= s.last {
		return fmt.Errorf("line %d comes after line %d", l.Seq, s.last)
	}
	s.last = l.Seq
	if !s.wants(l) || s.tooLarge != nil { // bounds memory until the caller notices
		return nil
	}
	s.digest(l)
	s.addAmounts(l, 1)
	return nil
}

// addSegment is Add for all lines of a segment, by its subtotals and its digest. It adds nothing, and returns
// false, unless every line is in the statement's own range, all or none are late, and the subtotals can tell its row.
func (s *StatementSum) addSegment(h *history, x *Segment) (added bool, err error) {
	head, f := &s.head, &x.File
	late := x.FirstSettled >= head.To
	if _, bySubject := head.Layout.GroupBy.Subject(); bySubject || head.Entity != "" || f.From <= s.last || f.Through > head.Through ||
		x.FirstAt < head.From || x.LastAt >= head.To || x.LastSettled >= head.To && !late {
		return false, nil
	}
	err = h.eachSubtotal(x, func(l *Line, lines int64) error {
		if late && l.Kind == KindUsage {
			s.lines.Late += uint64(lines)
		}
		s.addAmounts(l, lines)
		return s.err()
	})
	if s.lines.Count == 0 {
		s.lines.First = f.From
	}
	s.lines.Count, s.lines.Last, s.last = s.lines.Count+f.Lines(), f.Through, f.Through
	if err != nil || s.daily { // the days have no hash
		return true, err
	}
	return true, h.hashSegment(s.hash, x)
}

// addAmounts adds a line to its rows, or a subtotal of so many lines.
func (s *StatementSum) addAmounts(l *Line, lines int64) {
	switch e, events := &l.Event, lines*l.counts(); {
	case s.daily:
		s.addDay(l, lines)
	case e.At < s.head.From && s.head.Previous == "":
		s.opening.addEvent(e, events)
	case s.head.Layout.MergeModels && len(s.markups) == 0:
		s.addRow(s.keyOf(l, e), e, events, lines)
	default: // each model may have a row or a markup of its own
		e.eachShare(events, func(share *Event, events int64) { s.addRow(s.keyOf(l, share), share, events, lines) })
	}
}

// addRow adds lines, or their share of one model, to a row.
func (s *StatementSum) addRow(k rowKey, e *Event, events, lines int64) {
	row := s.rows[k]
	if row == nil {
		row = s.newRow(k)
	}
	before := len(row.sums)
	row.addEvent(e, events)
	row.lines += lines
	if k.kind == "" || !s.reasons {
		s.amounts += len(row.sums) - before
	}
	if s.amounts > maxStatementAmounts && s.tooLarge == nil {
		s.tooLarge = tooLarge("the statement would have more than %d amounts in its rows", maxStatementAmounts)
	}
}

// wants reports whether the statement accounts for a line.
func (s *StatementSum) wants(l *Line) bool {
	at := l.Event.At
	return l.Seq <= s.head.Through && at < s.head.To && (at >= s.head.From || l.Seq > s.head.After && !s.head.Loose)
}

// digest adds a line to the number and the hash of the statement's lines.
func (s *StatementSum) digest(l *Line) {
	d := &s.lines
	if d.Count == 0 {
		d.First = l.Seq
	}
	d.Count, d.Last = d.Count+1, l.Seq
	if l.Kind == KindUsage && l.Event.At >= s.head.From && l.Settled >= s.head.To {
		d.Late++
	}
	s.hash.Write(l.Hash[:])
}

// keyOf returns the row of e, which is the line's event or one model's share of it.
func (s *StatementSum) keyOf(l *Line, e *Event) rowKey {
	k := rowKey{group: s.groupOf(e), entity: s.under(e), markup: s.markups.rate(e)}
	if !s.head.Layout.MergeModels {
		k.model = e.Model
	}
	if l.Kind == KindUsage && e.At >= s.head.From {
		return k
	}
	if k.kind = l.Kind; k.kind == KindUsage {
		k.kind = AdjustmentLate
	}
	if e.At < s.period.start || e.At >= s.period.end {
		_, s.period.start, s.period.end = monthAt(s.head.Timezone, e.At)
	}
	k.period = s.period.start
	if s.reasons {
		k.reason = l.Reason
	}
	return k
}

// newRow begins a row. If there are too many adjustments, it merges them without their reasons. The
// result does not depend on the order of the lines.
func (s *StatementSum) newRow(k rowKey) *rowSum {
	row := &rowSum{}
	s.rows[k] = row
	if k.kind != "" {
		s.adjusted++
	}
	if s.reasons && s.adjusted > MaxReasonRows {
		s.forgetReasons()
		k.reason = ""
		row = s.rows[k]
	}
	if len(s.rows) > s.maxRows && s.tooLarge == nil {
		s.tooLarge = tooLarge("the statement would have more than %d rows", s.maxRows)
	}
	return row
}

// tooLarge refuses a statement beyond a limit. The format names the limit.
func tooLarge(format string, limit int) *Error {
	return &Error{
		Code:    CodeTooLarge,
		Message: fmt.Sprintf(format, limit) + "; choose a coarser layout: another entity_type, a smaller depth, or merge_models",
		Numbers: map[string]int64{"limit": int64(limit)},
	}
}

func (s *StatementSum) forgetReasons() {
	s.reasons = false
	merged := make(map[rowKey]*rowSum, len(s.rows))
	for k, row := range s.rows {
		k.reason = ""
		if same := merged[k]; same != nil {
			same.merge(&row.rollup)
			same.lines += row.lines
			continue
		}
		merged[k] = row
	}
	s.rows, s.adjusted, s.amounts = merged, 0, 0
	for k, row := range merged {
		if k.kind != "" {
			s.adjusted++
		}
		s.amounts += len(row.sums)
	}
}

// err returns why the lines so far cannot be a statement, or nil.
func (s *StatementSum) err() error {
	if s.tooLarge != nil {
		return s.tooLarge
	}
	return nil
}

// finish returns the statement: the head with lines and totals, and the rows. opening has the
// closing totals of the statement before, and is nil for the first.
func (s *StatementSum) finish(opening []StatementTotal) (*Statement, error) {
	if err := s.err(); err != nil {
		return nil, err
	}
	out := &Statement{StatementHead: s.head}
	out.Lines = s.lines
	out.Lines.Hash = [32]byte(s.hash.Sum(nil))
	var usage, adjustments rollup
	for k, sum := range s.rows {
		row, err := sum.row(k)
		if err != nil {
			return nil, err
		}
		if k.kind == "" {
			out.Usage = append(out.Usage, row)
			usage.merge(&sum.rollup)
			continue
		}
		out.Adjustments = append(out.Adjustments, row)
		adjustments.merge(&sum.rollup)
	}
	slices.SortFunc(out.Usage, compareRows)
	slices.SortFunc(out.Adjustments, compareRows)
	before := s.opening
	for i := range opening {
		before.add(opening[i].Capability, opening[i].Closing, 0)
	}
	var err error
	out.Totals, err = totalsOf(&before, &usage, &adjustments)
	if err != nil {
		return nil, err
	}
	out.Centers = s.centers.used()
	return out, out.price()
}

func (r *rowSum) row(k rowKey) (StatementRow, error) {
	row := StatementRow{
		Kind: k.kind, Period: k.period, Entity: k.entity, Model: k.model, Reason: k.reason, Group: k.group, Markup: k.markup,
		Lines: r.lines, Events: r.events, Usage: make([]Quantity, 0, len(r.sums)),
	}
	for i := range r.sums {
		n, fits := r.sums[i].amount()
		if !fits {
			return row, beyond(r.sums[i].capability)
		}
		row.Usage = append(row.Usage, Quantity{r.sums[i].capability, n})
	}
	return row, nil
}

// beyond rejects a sum that does not fit into an amount.
func beyond(capability string) *Error {
	return conflict("a sum of %s is beyond the largest integer; find the lines of absurd amounts with the ledger, and choose a layout that does not add them up", capability)
}

func compareRows(a, b StatementRow) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Period, b.Period), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Entity, b.Entity),
		cmp.Compare(a.Model, b.Model), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Markup, b.Markup))
}

// totalsOf returns a total for every capability in any of the sums.
func totalsOf(opening, usage, adjustments *rollup) (totals []StatementTotal, err error) {
	by := map[string]*[4]rollupSum{} // opening, usage, adjustments, closing
	for i, part := range []*rollup{opening, usage, adjustments} {
		for _, sum := range part.sums {
			all := by[sum.capability]
			if all == nil {
				all = new([4]rollupSum)
				by[sum.capability] = all
			}
			all[i].add(sum.hi, sum.lo)
			all[3].add(sum.hi, sum.lo)
		}
	}
	for _, capability := range slices.Sorted(maps.Keys(by)) {
		t := StatementTotal{Capability: capability}
		for i, into := range []*int64{&t.Opening, &t.Usage, &t.Adjustments, &t.Closing} {
			n, fits := by[capability][i].amount()
			if !fits {
				return nil, beyond(capability)
			}
			*into = n
		}
		totals = append(totals, t)
	}
	return totals, nil
}

// Check compares the sum with the statement that RecomputeStatement was called with, and with the
// one before that, which is nil for the first. It returns the differences as short texts.
func (s *StatementSum) Check(stored *Statement, previous *StatementHead) []string {
	var opening []StatementTotal
	var wrong []string
	differs := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	if previous != nil {
		opening = previous.Totals
		if previous.ID != stored.Previous || previous.To != stored.From || previous.Through != stored.After {
			differs("it does not follow statement %s", previous.ID)
		}
	} else if stored.Previous != "" {
		differs("statement %s, which it follows, is missing", stored.Previous)
	}
	got, err := s.finish(opening)
	if err != nil {
		return append(wrong, err.Error())
	}
	if a, b := got.Lines, stored.Lines; a.Count != b.Count || a.First != b.First || a.Last != b.Last || a.Late != b.Late {
		differs("it has lines %d to %d, %d of them, %d late, and the ledger gives %d to %d, %d of them, %d late",
			b.First, b.Last, b.Count, b.Late, a.First, a.Last, a.Count, a.Late)
	}
	if got.Lines.Hash != stored.Lines.Hash {
		differs("the hash of its lines is %x, and the ledger gives %x", stored.Lines.Hash, got.Lines.Hash)
	}
	compareLists(differs, "usage", got.Usage, stored.Usage)
	compareLists(differs, "adjustments", got.Adjustments, stored.Adjustments)
	compareTotals(differs, got.Totals, stored.Totals)
	if a, b := got.Payable.amounts(), stored.Payable.amounts(); a != b {
		differs("it bills %s, and the ledger gives %s", b, a)
	}
	return wrong
}

func compareLists(differs func(string, ...any), list string, got, stored []StatementRow) {
	if len(got) != len(stored) {
		differs("it has %d rows of %s, and the ledger gives %d", len(stored), list, len(got))
		return
	}
	for i := range got {
		a, b := &got[i], &stored[i]
		if compareRows(*a, *b) != 0 || a.Lines != b.Lines || a.Events != b.Events || !slices.Equal(a.Usage, b.Usage) {
			differs("%s says %+v, and the ledger gives %+v", item(list, i), *b, *a)
			return
		}
	}
}

func compareTotals(differs func(string, ...any), got, stored []StatementTotal) {
	if len(got) != len(stored) {
		differs("it has totals of %d capabilities, and the ledger gives %d", len(stored), len(got))
		return
	}
	for i := range got {
		a, b := got[i], stored[i]
		a.Unit, a.Decimals = b.Unit, b.Decimals // the lines do not have them
		if a != b {
			differs("its totals of %s are %+v, and the ledger gives %+v", b.Capability, b, a)
		}
	}
}
