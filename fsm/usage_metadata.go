package fsm

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
)

// centerRow identifies a sum by cost center. Its JSON is the cursor of a page.
type centerRow struct {
	Start        int64
	Value, Model string
}

func (a centerRow) compare(b centerRow) int {
	return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Value, b.Value), cmp.Compare(a.Model, b.Model))
}

// ByMetadata reports whether a query groups by a key of entity metadata, which only Machine.UsageByMetadata answers.
func (q *UsageQuery) ByMetadata() bool {
	return slices.ContainsFunc(q.GroupBy, func(d Dimension) bool { _, ok := d.Metadata(); return ok })
}

// metadataKey checks a query by metadata and returns its key.
func (q *UsageQuery) metadataKey() (string, error) {
	own := slices.DeleteFunc(slices.Clone(q.GroupBy), func(d Dimension) bool { return d == ByModel || d == ByCapability })
	switch {
	case len(own) != 1:
		return "", invalid("group_by", "can have only model and capability beside metadata:KEY")
	case groupFault(own[0]) != "":
		return "", invalid("group_by", "%s", groupFault(own[0]))
	case q.EntityType != "":
		return "", invalid("entity_type", "does not go with sums by metadata")
	case q.From >= q.To:
		return "", invalid("to", "is not after from")
	}
	if q.Subject != "" {
		if err := CheckSubjectFilter(q.Subject); err != nil {
			return "", err
		}
	}
	key, _ := own[0].Metadata()
	return key, nil
}

// UsageByMetadata is Machine.Usage for a query by cost center. Each line counts once, under the value
// of its nearest entity that has the key, or under "". The rollups count a line for every entity of its
// chain, so this adds up the subtotals of segments, and lines.
func (m *Machine) UsageByMetadata(ctx context.Context, account string, q UsageQuery) (rows []UsageRow, next string, err error) {
	key, err := q.metadataKey()
	if err != nil {
		return nil, "", err
	}
	var last centerRow
	if q.After != "" {
		text, err := base64.RawURLEncoding.DecodeString(q.After)
		if err != nil || json.Unmarshal(text, &last) != nil {
			return nil, "", invalid("after", "is not the next of a page of this query")
		}
		q.From = max(q.From, last.Start)
	}
	sums, err := m.sumCenters(ctx, account, key, &q)
	if err != nil {
		return nil, "", err
	}
	for _, k := range slices.SortedFunc(maps.Keys(sums), centerRow.compare) {
		if q.After != "" && k.compare(last) <= 0 {
			continue
		}
		if len(rows) >= pageSize(q.Limit) {
			text, err := json.Marshal(last)
			return rows, base64.RawURLEncoding.EncodeToString(text), err
		}
		last = k
		sum, err := sums[k].row(rowKey{})
		if err != nil {
			return nil, "", err
		}
		usage := slices.DeleteFunc(sum.Usage, func(x Quantity) bool { return q.Capability != "" && x.Capability != q.Capability })
		row := UsageRow{Bucket: k.Start, Metadata: k.Value, Model: k.Model, Usage: usage, Events: sum.Events}
		if slices.Contains(q.GroupBy, ByCapability) {
			for i := range usage {
				row.Capability, row.Usage = usage[i].Capability, usage[i:i+1]
				rows = append(rows, row)
			}
		} else if len(usage) > 0 || q.Capability == "" {
			rows = append(rows, row)
		}
	}
	return rows, "", nil
}

func (m *Machine) sumCenters(ctx context.Context, account, key string, q *UsageQuery) (map[centerRow]*rowSum, error) {
	f := LedgerFilter{Entity: q.Entity, Member: q.Member, Subject: q.Subject, Model: q.Model, From: q.From, OldestFirst: true}
	zone := ""
	m.View(func(v *View) {
		if a := v.Account(account); a != nil {
			zone = a.Zone()
		}
		if q.To < v.Now() { // a later end needs no bound, and may be beyond the calendar
			_, f.To = bucketOf(q.Bucket, zone, q.To-1)
		}
	})
	sums, centers, byModel := map[centerRow]*rowSum{}, m.presentCenters(account, key), slices.Contains(q.GroupBy, ByModel)
	var start, end int64
	err := m.addUp(ctx, account, &f, q.Bucket, func(l *Line, lines int64) error {
		if at := l.Event.At; at < start || at >= end {
			start, end = bucketOf(q.Bucket, zone, at)
		}
		l.Event.eachShare(lines*l.counts(), func(e *Event, events int64) {
			if start < q.From || start >= q.To || q.Model != "" && e.Model != q.Model {
				return
			}
			k := centerRow{Start: start, Value: centers.of(e)}
			if byModel {
				k.Model = e.Model
			}
			if sums[k] == nil {
				sums[k] = &rowSum{}
			}
			sums[k].addEvent(e, events)
		})
		if len(sums) > maxMinuteRows {
			return invalid("from", "is too early: sums by metadata have at most %d rows; choose a shorter time or a longer bucket", maxMinuteRows)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	// Retention is looked at last, so that lines which were dropped meanwhile are noticed.
	var kept RetentionState
	if m.View(func(v *View) { kept, err = v.Retention(account) }); err == nil && kept.Dropped != 0 && f.From <= kept.DroppedUntil {
		return nil, conflict("sums by metadata are added up from lines, and retention has dropped lines until %s; ask for a later time", timestamp(kept.DroppedUntil))
	}
	return sums, err
}

// maxReportLines bounds the lines that a report reads one by one. Those in subtotals do not count.
const maxReportLines = 10_000_000

// addUp passes to visit the subtotals and lines that a report with a filter and a bucket needs.
func (m *Machine) addUp(ctx context.Context, account string, f *LedgerFilter, bucket Bucket, visit func(l *Line, lines int64) error) error {
	read := 0
	bounded := func(l *Line, lines int64) error {
		if l.Seq != 0 {
			read++
		}
		if read > maxReportLines {
			return invalid("from", "is too early: this query would read more than %d lines one by one; choose a shorter time, or query the archive with the views of `bursar ledger sql`", maxReportLines)
		}
		return visit(l, lines)
	}
	return m.readHistory(ctx, account, func(h *history) error {
		if bucket == BucketMinute {
			return h.each(f, 0, allLines, func(l *Line) error { return bounded(l, 1) })
		}
		return h.eachTotal(f, allLines, bounded)
	})
}
