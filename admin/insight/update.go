package insight

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A thread is judged hour by hour. A call that follows all others of its hour is simply added. After a late event or a
// correction the hour is read from the ledger again, and so is each later one, until one ends as it did before.

// update is one step of an account.
type update struct {
	progress
	ctx     context.Context
	ledger  *ledger.Reader
	prices  pricer
	anew    bool // the stored rows are of another ledger or time zone
	threads map[threadID][]call

	rows    *bbolt.Bucket      // as they were before the step
	changed map[string][]byte  // by key; nil: deleted
	added   map[string]amounts // to sums, by key
}

func newUpdate(ctx context.Context, m *fsm.Machine, l *ledger.Reader, p progress) *update {
	return &update{
		progress: p, ctx: ctx, ledger: l, prices: pricer{m: m},
		threads: map[threadID][]call{}, changed: map[string][]byte{}, added: map[string]amounts{},
	}
}

// eachCall visits the calls of threads that pass a filter, from after a line up to the progress.
func (u *update) eachCall(f ledger.Filter, after uint64, visit func(threadID, call)) error {
	f.MetadataKey, f.SkipWrittenOff = MetadataThread, true
	return u.ledger.Walk(&f, after, u.Through, readLines, func(l *schema.Line) error {
		if id, ok := threadOf(&l.Event); ok {
			visit(id, callOf(l))
		}
		return pause.Step(u.ctx)
	})
}

// apply judges what was gathered, and writes the rows.
func (u *update) apply(rows *bbolt.Bucket) error {
	u.rows = rows
	byFirstLine := func(a, b threadID) int { return cmp.Compare(u.threads[a][0].seq, u.threads[b][0].seq) }
	for _, id := range sorting.CollectBy(maps.Keys(u.threads), byFirstLine) { // neighbors share a price book
		if err := u.judgeThread(id, u.threads[id]); err != nil {
			return err
		}
	}
	for key, more := range u.added {
		u.changed[key] = nil
		if sum := decodeAmounts(rows.Get([]byte(key))).plus(1, more); sum != (amounts{}) {
			u.changed[key] = sum.encode()
		}
	}
	u.changed[keyProgress] = encode(u.progress)
	for _, key := range sorting.Keys(u.changed) { // in any other order, bbolt moves a page's keys for each
		var err error
		if value := u.changed[key]; value == nil {
			err = rows.Delete([]byte(key))
		} else {
			err = rows.Put([]byte(key), value)
		}
		if err = cmp.Or(err, pause.Step(u.ctx)); err != nil {
			return err
		}
	}
	return nil
}

func byTime(a, b call) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.seq, b.seq)) }

func (u *update) judgeThread(id threadID, calls []call) error {
	sorting.By(calls, byTime)
	session, fresh := calls[0].session, map[int64][]call{}
	for _, c := range calls {
		hour, _ := schema.BucketHour.Period(u.ledger.Zone(), c.at)
		fresh[hour] = append(fresh[hour], c)
	}
	var was, is ends // before an hour: as it was judged, and as it is now
	for _, hour := range u.hoursOf(id, slices.Sorted(maps.Keys(fresh))) {
		key, row := timedKey(tableThreadHours, hour, id[:]), threadHour{}
		stored := u.rows.Get(key)
		if err := cmp.Or(decode(stored, &row), pause.Step(u.ctx)); err != nil {
			return err
		}
		next := fresh[hour]
		disturbs := func(c call) bool { return c.corrects != 0 || c.at < row.LastAt }
		isStale := stored != nil && (!slices.Equal(was, is) || slices.ContainsFunc(next, disturbs))
		if stored != nil {
			was = slices.Clone(row.Ends)
		}
		if isStale {
			var err error
			if next, err = u.readHour(id, session, hour); err != nil {
				return err
			}
			u.takeBack(hour, &row)
		}
		if stored == nil || isStale {
			row = threadHour{Ends: is, Cells: map[string]amounts{}}
			u.changed[string(hourOfThreadKey(id, hour))] = []byte{}
		}
		if len(next) > 0 || isStale {
			if err := u.add(hour, &row, next); err != nil {
				return err
			}
			u.changed[string(key)] = encode(&row)
		}
		is = row.Ends
	}
	return nil
}

// hoursOf adds to some ascending hours those that a thread has after the first of them, and the one before it.
func (u *update) hoursOf(id threadID, hours []int64) []int64 {
	first := hourOfThreadKey(id, hours[0])
	prefix, cursor := first[:len(first)-8], u.rows.Cursor()
	if key, _ := lastBefore(cursor, first); bytes.HasPrefix(key, prefix) {
		first = key
	}
	for key, _ := cursor.Seek(first); bytes.HasPrefix(key, prefix); key, _ = cursor.Next() {
		hours = append(hours, timeOf(key[len(prefix):]))
	}
	slices.Sort(hours)
	return slices.Compact(hours)
}

// readHour returns all calls of a thread in an hour, in order.
func (u *update) readHour(id threadID, session string, hour int64) (calls []call, err error) {
	_, next := schema.BucketHour.Period(u.ledger.Zone(), hour)
	err = u.eachCall(ledger.Filter{Subject: session, From: hour, To: next}, 0, func(of threadID, c call) {
		if of == id {
			calls = append(calls, c)
		}
	})
	sorting.By(calls, byTime)
	return calls, err
}

func (u *update) takeBack(hour int64, row *threadHour) {
	u.addToSums(hour, -1, row.Cells)
	for _, key := range row.Misses {
		u.changed[string(key)] = nil
	}
	if row.Break != nil {
		u.changed[string(row.Break)] = nil
	}
}

// add judges calls that follow those of a row.
func (u *update) add(hour int64, row *threadHour, calls []call) error {
	cells := map[string]amounts{}
	for _, c := range corrected(calls) {
		if err := cmp.Or(u.prices.price(&c), pause.Step(u.ctx)); err != nil {
			return err
		}
		v := row.Ends.judge(&c)
		c.cell[byCause] = v.cause
		name, line := c.cell.String(), binary.BigEndian.AppendUint64(nil, c.seq)
		cells[name] = cells[name].plus(1, v.amounts)
		row.Cells[name] = row.Cells[name].plus(1, v.amounts)
		row.LastAt = c.at
		if v.cause == "" {
			continue
		}
		key := timedKey(tableMisses, c.at, line)
		row.Misses = append(row.Misses, key)
		u.changed[string(key)] = encodeMiss(name, v.amounts)
		if v.broken > 0 && row.Break == nil {
			row.Break = timedKey(tableBreaks, c.at, line)
			u.changed[string(row.Break)] = encodeMiss(name, amounts{excess: v.broken})
		}
	}
	u.addToSums(hour, 1, cells)
	return nil
}

func (u *update) addToSums(hour, sign int64, cells map[string]amounts) {
	for bucket, tables := range sumTables {
		start, _ := bucket.Period(u.ledger.Zone(), hour)
		for name, more := range cells {
			plain := string(timedKey(tables.plain, start, []byte(name[:strings.LastIndex(name, separator)])))
			whole := string(timedKey(tables.withSubjects, start, []byte(name)))
			u.added[plain] = u.added[plain].plus(sign, more)
			u.added[whole] = u.added[whole].plus(sign, more)
		}
	}
}
