package fsm

import (
	"cmp"
	"context"
	"encoding/base64"
	"maps"
	"slices"
)

// BucketMinute has no stored rollups. Machine.Minutes adds it up from the ledger's lines.
const BucketMinute Bucket = "minute"

const minuteMS = 60_000

// Bounds of one call of Machine.Minutes.
const (
	maxMinuteHours = 25 // the longest day
	maxMinuteLines = 250_000
	maxMinuteRows  = 100_000 // about 50 MB
)

// Minutes holds rollups by minute in memory. Several queries can share one reading of the lines.
type Minutes struct {
	m       *Machine
	account string
	plans   []*usageScan // of the queries that the rows are for
	rows    map[minuteRow]*rollup
	order   []minuteRow
}

// minuteRow names a rollup of a minute.
type minuteRow struct {
	start        int64
	value, model string
	dimension    byte
}

// compare orders the rows of a dimension like stored rollups.
func (a minuteRow) compare(b minuteRow) int {
	return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.value, b.value), cmp.Compare(a.model, b.model))
}

// Minutes reads the lines that q selects by time, entity, member, subject and model. The result answers q,
// the other queries, and narrower ones. An entity counts under the type that it has now. Errors:
// *Error with CodeInvalid for a wrong query or one beyond the bounds, CodeConflict if retention has
// dropped lines of that time.
func (m *Machine) Minutes(ctx context.Context, account string, q UsageQuery, others ...UsageQuery) (*Minutes, error) {
	if q.From <= 0 || q.To > q.From+maxMinuteHours*60*minuteMS {
		return nil, invalid("from", "must be given, and at most %d hours before to, for sums by minute", maxMinuteHours)
	}
	x := &Minutes{m: m, account: account, rows: map[minuteRow]*rollup{}}
	for _, each := range append([]UsageQuery{q}, others...) {
		each.From, each.To = q.From, q.To
		s := &usageScan{m: m, account: account, q: &each}
		if err := s.plan(); err != nil {
			return nil, err
		}
		x.plans = append(x.plans, s)
	}
	last, err := minuteAfter(q.After)
	if err != nil {
		return nil, err
	}
	up := func(at int64) int64 { return (at + minuteMS - 1) / minuteMS * minuteMS }
	f := LedgerFilter{Entity: q.Entity, Member: q.Member, Subject: q.Subject, Model: q.Model, From: max(up(q.From), last.start), To: up(q.To), OldestFirst: true}
	if err := x.read(ctx, f); err != nil {
		return nil, err
	}
	// Retention is looked at last, so that lines which were dropped meanwhile are noticed.
	var kept RetentionState
	if m.View(func(v *View) { kept, err = v.Retention(account) }); err != nil {
		return nil, err
	}
	if kept.Dropped != 0 && f.From <= kept.DroppedUntil {
		return nil, conflict("minutes are added up from lines, and retention has dropped lines until %s; ask for whole hours or a later time", timestamp(kept.DroppedUntil))
	}
	x.order = slices.SortedFunc(maps.Keys(x.rows), minuteRow.compare)
	return x, nil
}

// read adds every line that passes a filter.
func (x *Minutes) read(ctx context.Context, f LedgerFilter) error {
	for after, read := uint64(0), 0; ; {
		lines, next, err := x.m.ListLedger(x.account, f, after, MaxPage)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		var kinds []string
		for i := range lines {
			kinds = kinds[:0]
			x.m.View(func(v *View) {
				if tn := v.s.accounts[x.account]; tn != nil {
					kinds = tn.typesOf(kinds, lines[i].Event.Chain)
				}
			})
			lines[i].Event.eachShare(lines[i].counts(), func(e *Event, events int64) {
				x.add(e, events, dimEntity, e.Chain...)
				x.add(e, events, dimType, kinds...)
				x.add(e, events, dimMember, e.Member)
				for pair := range e.Subjects.Pairs() {
					x.add(e, events, dimSubject, view(pair))
				}
			})
		}
		if read += len(lines); read > maxMinuteLines || len(x.rows) > maxMinuteRows {
			return invalid("bucket", "is minute, which adds up at most %d lines into %d sums; choose hours, a shorter time, one entity or one model", maxMinuteLines, maxMinuteRows)
		}
		if after = next; next == 0 {
			return nil
		}
	}
}

// add adds a share of a line once to the row of each value that a query needs.
func (x *Minutes) add(e *Event, events int64, dimension byte, values ...string) {
	for i, value := range values {
		row := minuteRow{e.At / minuteMS * minuteMS, value, e.Model, dimension}
		if value == "" || slices.Index(values, value) < i || !slices.ContainsFunc(x.plans, row.answers) {
			continue
		}
		if x.rows[row] == nil {
			x.rows[row] = &rollup{}
		}
		x.rows[row].addEvent(e, events)
	}
}

// answers reports whether a scan reads the row.
func (a minuteRow) answers(s *usageScan) bool {
	return a.dimension == s.dimension && s.reads(a.value)
}

// Usage is Machine.Usage for all the minutes that were read.
func (x *Minutes) Usage(q UsageQuery) (rows []UsageRow, next string, err error) {
	s := &usageScan{m: x.m, account: x.account, q: &q}
	last, err := minuteAfter(q.After)
	if err = cmp.Or(err, s.plan()); err != nil {
		return nil, "", err
	}
	for _, row := range x.order {
		if !row.answers(s) || row.compare(last) <= 0 || !s.wants(row.value, row.model) {
			continue
		}
		if !s.sameGroup(row.start, row.value, row.model) {
			if err := s.close(); err != nil {
				return nil, "", err
			}
			if len(s.rows) >= pageSize(q.Limit) {
				return s.rows, base64.RawURLEncoding.EncodeToString(appendRollupRow(nil, last.start, last.value, last.model)), nil
			}
			s.at, s.sum = UsageRow{Bucket: row.start, Entity: row.value, Model: row.model}, &rollup{}
		}
		s.sum.merge(x.rows[row])
		last = row
	}
	if err := s.close(); err != nil {
		return nil, "", err
	}
	return s.rows, "", nil
}

// minuteAfter returns the last row of the page before. It is zero for the first page.
func minuteAfter(cursor string) (minuteRow, error) {
	key, bad := base64.RawURLEncoding.DecodeString(cursor)
	start, value, model, ok := splitRollupRow(key)
	if cursor != "" && (bad != nil || !ok) {
		return minuteRow{}, invalid("after", "is not the next of a page of this query")
	}
	return minuteRow{start: start, value: value, model: model}, nil
}
