package report

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxStatementAmounts bounds the amounts in the rows of a statement while it is being added up. An
// encoded Quantity has at least eight bytes, so a statement with more amounts is beyond
// MaxStatementBytes anyway.
const maxStatementAmounts = schema.MaxStatementBytes / 8

// maxExportAmounts is the same for a draft that becomes a CSV file.
const maxExportAmounts = 8 * schema.MaxExportRows

// StatementSum adds up the lines of one statement. The result depends only on these lines and on
// the head that the sum was made for. So anybody who has a ledger's lines can recompute a
// statement; see RecomputeStatement. It is not safe for concurrent use.
type StatementSum struct {
	head                schema.StatementHead // of the statement
	under               func(e *schema.Event) string
	period              struct{ start, end int64 } // the latest month that was looked up
	rows                map[rowKey]*rowSum
	adjusted            int  // rows of adjustments
	amounts             int  // number of amounts in the rows, without adjustments as long as these have reasons
	reasons             bool // adjustments are still told apart by their reasons
	opening             ledger.Sum
	lines               schema.StatementLines
	hash                hash.Hash
	last                uint64 // Seq of the latest line
	tooLarge            *schema.Error
	centers             *costCenters
	markups             markups
	maxRows, maxAmounts int
	daily               bool                     // see StatementDays
	parts               map[string]*StatementSum // by entity; see keepParts
}

// rowKey identifies a row: lines with the same key share one.
type rowKey struct {
	kind   string // empty: usage
	period int64
	entity string
	model  string
	reason string
	group  string
	markup schema.Rate
}

type rowSum struct {
	ledger.Sum
	lines int64
}

// newStatementSum returns an empty sum. under says to which entity a line belongs.
func newStatementSum(
	head schema.StatementHead, under func(e *schema.Event) string, centers *costCenters,
) *StatementSum {
	return &StatementSum{
		head: head, under: under, rows: map[rowKey]*rowSum{}, reasons: true, hash: sha256.New(),
		centers: centers, markups: markupsOf(&head), maxRows: schema.MaxStatementRows, maxAmounts: maxStatementAmounts,
	}
}

// RecomputeStatement returns a sum for a finalized statement. Pass all of the account's lines up to
// Through to Add, and then call Check to compare the two.
func RecomputeStatement(s *schema.Statement) *StatementSum {
	sum, entities := recomputeRows(s), make([]string, len(s.Parts))
	for i := range s.Parts {
		entities[i] = s.Parts[i].Entity
	}
	sum.keepParts(entities)
	return sum
}

// recomputeRows is RecomputeStatement without the parts.
func recomputeRows(s *schema.Statement) *StatementSum {
	head := s.StatementHead
	if head.Layout.EntityType == "" {
		return newStatementSum(head, byDepth(head.Layout), frozenCenters(s.Centers))
	}
	// Entities may get types at any time, so the present tree cannot tell. When the statement was
	// made, a line belonged to the first entity of its chain that had the type. Each such entity
	// has a row.
	had := map[string]bool{}
	for _, rows := range [][]schema.StatementRow{s.Usage, s.Adjustments} {
		for i := range rows {
			had[rows[i].Entity] = true
		}
	}
	return newStatementSum(head, func(e *schema.Event) string {
		return firstOfChain(e, func(id string) bool { return had[id] })
	}, frozenCenters(s.Centers))
}

// firstOfChain returns the first wanted entity of an event's chain, or "".
func firstOfChain(e *schema.Event, wanted func(id string) bool) string {
	if i := slices.IndexFunc(e.Chain, wanted); i >= 0 {
		return e.Chain[i]
	}
	return ""
}

// byDepth returns a function that gives the entity to which an event belongs by its depth. A chain begins with the
// entity that was named first and its ancestors, up to the root.
func byDepth(y schema.StatementLayout) func(*schema.Event) string {
	return func(e *schema.Event) string {
		root := slices.Index(e.Chain, e.Account)
		if root < 0 {
			root = len(e.Chain)
		}
		if i := max(0, root-y.Depth); y.Depth > 0 && i < len(e.Chain) {
			return e.Chain[i]
		}
		return e.Account
	}
}

// Add counts a line if it belongs to the statement. Lines must come in the order of Seq. Lines that
// belong to other statements may be left out.
func (s *StatementSum) Add(l *schema.Line) error {
	if l.Seq <= s.last {
		return fmt.Errorf("line %d comes after line %d", l.Seq, s.last)
	}
	s.last = l.Seq
	if !s.wants(l) || s.tooLarge != nil { // bounds memory until the caller notices
		return nil
	}
	s.digest(l)
	s.addAmounts(l, 1)
	s.addToParts(l, 1, s.isLate(l))
	return nil
}

// addSegment is Add for all lines of a segment, by its subtotals and its digest. It adds nothing, and returns
// false, unless every line is in the statement's own range, all or none are late, and the subtotals can tell its row.
func (s *StatementSum) addSegment(ledger *ledger.Reader, x *schema.Segment) (added bool, err error) {
	head, f := &s.head, &x.File
	late := x.FirstSettled >= head.To
	if _, bySubject := head.Layout.GroupBy.Subject(); bySubject || head.Entity != "" || f.From <= s.last || f.Through > head.Through ||
		x.FirstAt < head.From || x.LastAt >= head.To || x.LastSettled >= head.To && !late {
		return false, nil
	}
	err = ledger.Subtotals(x, func(l *schema.Line, lines int64) error {
		if late && l.Kind == schema.KindUsage {
			s.lines.Late += uint64(lines)
		}
		s.addAmounts(l, lines)
		s.addToParts(l, lines, late && l.Kind == schema.KindUsage)
		return s.err()
	})
	if s.lines.Count == 0 {
		s.lines.First = f.From
	}
	s.lines.Count, s.lines.Last, s.last = s.lines.Count+f.Lines(), f.Through, f.Through
	if err != nil || s.daily { // the days have no hash
		return true, err
	}
	return true, ledger.HashSegment(s.hash, x)
}

// addAmounts adds a line to its rows, or a subtotal of so many lines.
func (s *StatementSum) addAmounts(l *schema.Line, lines int64) {
	switch e, events := &l.Event, lines*l.EventDelta(); {
	case s.daily:
		s.addDay(l, lines)
	case s.opens(e):
		s.opening.Add(e, events)
	case s.head.Layout.MergeModels && len(s.markups) == 0:
		s.addRow(s.keyOf(l, e), e, events, lines)
	default: // each model may have a row or a markup of its own
		e.EachShare(events, func(share *schema.Event, events int64) {
			s.addRow(s.keyOf(l, share), share, events,
				lines)
		})
	}
}

// opens reports whether an event is from before the account's first statement, and so is not billed.
func (s *StatementSum) opens(e *schema.Event) bool {
	return e.At < s.head.From && s.head.Previous == ""
}

// isLate reports whether a line is usage of the statement's own range that was settled after its end.
func (s *StatementSum) isLate(l *schema.Line) bool {
	return l.Kind == schema.KindUsage && l.Event.At >= s.head.From && l.Settled >= s.head.To
}

// addRow adds lines, or their share of one model, to a row.
func (s *StatementSum) addRow(k rowKey, e *schema.Event, events, lines int64) {
	row := s.rows[k]
	if row == nil {
		row = s.newRow(k)
	}
	before := row.Capabilities()
	row.Add(e, events)
	row.lines += lines
	if k.kind == "" || !s.reasons {
		s.amounts += row.Capabilities() - before
	}
	if s.amounts > s.maxAmounts && s.tooLarge == nil {
		s.tooLarge = schema.StatementTooLarge("The statement would have more than %d amounts in its rows.",
			s.maxAmounts)
	}
}

// wants reports whether the statement accounts for a line.
func (s *StatementSum) wants(l *schema.Line) bool {
	at := l.Event.At
	return l.Seq <= s.head.Through && at < s.head.To && (at >= s.head.From || l.Seq > s.head.After && !s.head.Loose)
}

// digest adds a line to the number and the hash of the statement's lines.
func (s *StatementSum) digest(l *schema.Line) {
	d := &s.lines
	if d.Count == 0 {
		d.First = l.Seq
	}
	d.Count, d.Last = d.Count+1, l.Seq
	if s.isLate(l) {
		d.Late++
	}
	s.hash.Write(l.Hash[:])
}

// keyOf returns the row of e, which is the line's event or one model's share of it.
func (s *StatementSum) keyOf(l *schema.Line, e *schema.Event) rowKey {
	k := rowKey{group: s.groupOf(e), entity: s.under(e), markup: s.markups.rate(e)}
	if !s.head.Layout.MergeModels {
		k.model = e.Model
	}
	isSpend := l.Kind == schema.KindUsage || l.Kind == schema.KindBill
	switch {
	case isSpend && e.At >= s.head.From:
		return k
	case isSpend:
		k.kind = schema.AdjustmentLate
	case l.Kind == schema.KindManual:
		k.kind = schema.KindAdjust
	default:
		k.kind = l.Kind
	}
	if e.At < s.period.start || e.At >= s.period.end {
		_, s.period.start, s.period.end = period.MonthAt(s.head.Zone(), e.At)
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
	if s.reasons && s.adjusted > schema.MaxReasonRows {
		s.forgetReasons()
		k.reason = ""
		row = s.rows[k]
	}
	if len(s.rows) > s.maxRows && s.tooLarge == nil {
		s.tooLarge = schema.StatementTooLarge("The statement would have more than %d rows.", s.maxRows)
	}
	return row
}

func (s *StatementSum) forgetReasons() {
	s.reasons = false
	merged := make(map[rowKey]*rowSum, len(s.rows))
	for k, row := range s.rows {
		k.reason = ""
		if same := merged[k]; same != nil {
			same.Merge(&row.Sum)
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
		s.amounts += row.Capabilities()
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
func (s *StatementSum) finish(opening []schema.StatementTotal) (*schema.Statement, error) {
	if err := s.err(); err != nil {
		return nil, err
	}
	out := &schema.Statement{StatementHead: s.head}
	out.Lines = s.lines
	out.Lines.Hash = [32]byte(s.hash.Sum(nil))
	var usage, adjustments ledger.Sum
	for k, sum := range s.rows {
		row, err := sum.row(k)
		if err != nil {
			return nil, err
		}
		if k.kind == "" {
			out.Usage = append(out.Usage, row)
			usage.Merge(&sum.Sum)
			continue
		}
		out.Adjustments = append(out.Adjustments, row)
		adjustments.Merge(&sum.Sum)
	}
	sorting.By(out.Usage, compareRows)
	sorting.By(out.Adjustments, compareRows)
	before := s.opening
	for i := range opening {
		before.Add(&schema.Event{Usage: []schema.Quantity{{
			Capability: opening[i].Capability, Amount: opening[i].Closing,
		}}}, 0)
	}
	var err error
	out.Totals, err = totalsOf(&before, &usage, &adjustments)
	if err != nil {
		return nil, err
	}
	return out, out.ComputePayable()
}

func (r *rowSum) row(k rowKey) (schema.StatementRow, error) {
	row := schema.StatementRow{
		Kind: k.kind, Period: k.period, Entity: k.entity, Model: k.model, Reason: k.reason, Group: k.group, Markup: k.markup,
		Lines: r.lines, Events: r.Events(), Usage: make([]schema.Quantity, 0, r.Capabilities()),
	}
	for _, a := range r.Amounts() {
		if a.TooLarge {
			return row, schema.SumTooLarge(a.Capability)
		}
		row.Usage = append(row.Usage, a.Quantity)
	}
	return row, nil
}

func compareRows(a, b schema.StatementRow) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Period, b.Period), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Entity, b.Entity),
		cmp.Compare(a.Model, b.Model), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Markup, b.Markup))
}

// totalsOf returns a total for every capability in any of the sums.
func totalsOf(opening, usage, adjustments *ledger.Sum) (totals []schema.StatementTotal, err error) {
	var closing ledger.Sum
	parts := [...]*ledger.Sum{opening, usage, adjustments, &closing}
	for _, part := range parts[:3] {
		closing.Merge(part)
	}
	place := map[string]int{}
	for i, a := range closing.Amounts() {
		totals, place[a.Capability] = append(totals, schema.StatementTotal{Capability: a.Capability}), i
	}
	for i, part := range parts {
		for _, a := range part.Amounts() {
			if a.TooLarge {
				return nil, schema.SumTooLarge(a.Capability)
			}
			t := &totals[place[a.Capability]]
			*[...]*int64{&t.Opening, &t.Usage, &t.Adjustments, &t.Closing}[i] = a.Amount
		}
	}
	return totals, nil
}

// groupOf returns the one group of an event, or "".
func (s *StatementSum) groupOf(e *schema.Event) string {
	by := s.head.Layout.GroupBy
	if name, ok := by.Subject(); ok {
		return string(e.Subjects.Get(name))
	}
	if by == "" {
		return ""
	}
	return s.centers.of(e)
}
