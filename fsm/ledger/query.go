package ledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// MaxPage is the largest number of items that one page of a query returns.
const MaxPage = 1_000

// MaxScan bounds the ledger lines that a query examines for one page, and separately the query's steps in the index.
const MaxScan = 10_000

// PageSize clamps a requested page size to the range from 1 to MaxPage.
func PageSize(limit int) int { return min(max(limit, 1), MaxPage) }

// List returns one page of the lines that pass any of the filters. No line may pass two filters. after is 0 for the
// first page, and otherwise the previous page's next. Only a next of 0 marks the end: a page may be short or empty.
func (r *Reader) List(filters []Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	limit = PageSize(limit)
	return mergedPage(filters, limit, func(f *Filter) ([]schema.Line, uint64, error) {
		if f.EventID != "" {
			return r.eventPage(f, after, limit)
		}
		return r.Page(f, after, limit)
	})
}

// mergedPage reads one page of lines for each filter, and merges the pages. The merged page ends no later than the
// earliest cursor of any page, so that the next page misses no line.
func mergedPage(
	filters []Filter, limit int, page func(*Filter) ([]schema.Line, uint64, error),
) (items []schema.Line, next uint64, err error) {
	order := func(a, b uint64) int { return cmp.Compare(b, a) }
	if filters[0].OldestFirst {
		order = cmp.Compare[uint64]
	}
	for i := range filters {
		lines, end, err := page(&filters[i])
		if err != nil || len(filters) == 1 {
			return lines, end, err
		}
		if items = append(items, lines...); end != 0 && (next == 0 || order(end, next) < 0) {
			next = end
		}
	}
	items = slices.DeleteFunc(items, func(l schema.Line) bool { return next != 0 && order(l.Seq, next) > 0 })
	slices.SortFunc(items, func(a, b schema.Line) int { return order(a.Seq, b.Seq) })
	if len(items) > limit {
		items, next = items[:limit], items[limit-1].Seq
	}
	return items, next, nil
}

// eventPage returns one page of an event's own line and the lines that correct the event. It does not use the ledger's
// index.
func (r *Reader) eventPage(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	seq, err := r.EventLine(f.EventID)
	seq = cmp.Or(seq, schema.BookingLine(f.EventID))
	if err != nil || seq == 0 {
		return nil, 0, err
	}
	seqs := []uint64{seq}
	lower, upper := schema.PrefixRange(schema.CorrectionPrefix(r.account, seq))
	err = r.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		seqs = append(seqs, binary.BigEndian.Uint64(key[len(key)-8:]))
		return len(seqs) < MaxScan, nil
	})
	if err != nil {
		return nil, 0, err
	}
	if !f.OldestFirst {
		slices.Reverse(seqs)
	}
	for _, seq := range seqs {
		if after != 0 && (seq == after || (seq < after) == f.OldestFirst) {
			continue
		}
		if len(items) == limit {
			return items, items[limit-1].Seq, nil
		}
		var line schema.Line
		ok, err := r.Line(seq, &line)
		if err != nil {
			return nil, 0, err
		}
		if ok && line.Event.ID == f.EventID && f.Match(&line.Event) {
			items = append(items, line)
		}
	}
	return items, 0, nil
}

// ledgerQuery reads one page of the lines in the store. The query uses the ledger's index to skip blocks of 64 lines
// that cannot match. It moves in the filter's direction: newest first, unless OldestFirst is set.
type ledgerQuery struct {
	snapshot kv.Reader
	account  string
	filter   *Filter
	limit    int
	// If visit is set, matching lines are passed to visit instead of being added to the page.
	visit  func(*schema.Line) error
	packed schema.LineDecoder

	// first and last are the sequence numbers of the oldest and newest line in the store. last is 0 if there are no
	// lines.
	first uint64
	last  uint64
	// parts holds an index iterator for each value that the filter requires. keys holds each iterator's key prefix.
	parts []kv.Iterator
	keys  [][]byte
	// steps counts the steps that the query has taken in the index.
	steps int
	lines kv.Iterator
	// read counts the lines that the query has examined.
	read int
	// texts holds the strings that must occur in the stored bytes of a matching line.
	texts [][]byte
	line  schema.LineReader

	mark schema.LedgerMark
	// terms holds the hashes of the values that the filter requires, such as the model. A block of lines whose index
	// record lacks any of these hashes is skipped.
	terms []uint64
	// filters iterates over the index records that list the hashes of each block's values. It is nil if terms is empty.
	filters kv.Iterator
}

// open finds the first and last line in the store, and opens the iterators over the lines and the index.
func (q *ledgerQuery) open() error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableLedger, q.account))
	err := store.Scan(q.snapshot, lower, upper, true, func(key, _ []byte) (bool, error) {
		q.last = binary.BigEndian.Uint64(key[len(key)-8:])
		return false, nil
	})
	if err != nil || q.last == 0 {
		q.first = 1
		return err
	}
	if _, err := store.Get(q.snapshot, schema.LedgerMarkKey(q.account), &q.mark); err != nil {
		return err
	}
	q.first = q.mark.StoredAfter() + 1
	q.texts = q.filter.texts(q.account)
	if q.lines, err = q.snapshot.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper}); err != nil {
		return err
	}
	if q.terms = q.filter.terms(q.account); len(q.terms) > 0 {
		lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableFilter, q.account))
		if q.filters, err = q.snapshot.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper}); err != nil {
			return err
		}
	}
	for _, prefix := range q.filter.prefixes(q.account) {
		lower, upper := schema.PrefixRange(prefix)
		it, err := q.snapshot.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper})
		if err != nil {
			return err
		}
		q.parts, q.keys = append(q.parts, it), append(q.keys, prefix)
	}
	return nil
}

func (q *ledgerQuery) close() (err error) {
	for _, it := range append(q.parts, q.lines, q.filters) {
		if it != nil {
			err = errors.Join(err, it.Close())
		}
	}
	return err
}

// page reads the matching lines that follow the cursor after. next is the following page's cursor, or 0 at the end.
func (q *ledgerQuery) page(after uint64) (items []schema.Line, next uint64, err error) {
	seq := q.start(after)
	for seq >= q.first && seq <= q.last {
		block, ok, err := q.find(schema.BlockOf(seq))
		if err != nil || !ok {
			return items, 0, err
		}
		if block < schema.BlockOf(q.first) {
			break
		}
		if block != schema.BlockOf(seq) {
			seq = q.entry(block)
		}
		if q.read >= MaxScan || q.steps >= MaxScan {
			return items, q.before(seq), nil
		}
		if items, next, err = q.readBlock(seq, items); next != 0 || err != nil {
			return items, next, err
		}
		if seq = schema.FirstLineOf(block + 1); !q.filter.OldestFirst {
			seq = schema.FirstLineOf(block) - 1
		}
	}
	return items, 0, nil
}

// readBlock appends the matching lines from line seq to the end of that line's block. If the page fills up first, next
// is the cursor of the following page. Otherwise next is 0.
func (q *ledgerQuery) readBlock(seq uint64, items []schema.Line) (_ []schema.Line, next uint64, err error) {
	block, step := schema.BlockOf(seq), q.lines.Next
	ok := false
	if q.filter.OldestFirst {
		ok = q.lines.SeekGE(schema.LedgerKey(q.account, seq))
	} else {
		ok, step = q.lines.SeekLT(schema.LedgerKey(q.account, seq+1)), q.lines.Prev
	}
	for ; ok; ok = step() {
		key := q.lines.Key()
		if at := binary.BigEndian.Uint64(key[len(key)-8:]); schema.BlockOf(at) != block || at > q.last {
			break
		} else if len(items) == q.limit {
			return items, q.before(at), nil
		}
		q.read++
		value, err := q.lines.ValueAndErr()
		if err != nil {
			return nil, 0, err
		}
		if items, err = q.take(value, items); err != nil {
			return nil, 0, err
		}
	}
	return items, 0, q.lines.Error()
}

// take appends a stored line to items if the line passes the filter. If the query has a visit function, that function
// gets the line instead.
func (q *ledgerQuery) take(value []byte, items []schema.Line) ([]schema.Line, error) {
	for _, text := range q.texts {
		if !bytes.Contains(value, text) {
			return items, nil
		}
	}
	if q.visit != nil {
		l, err := q.packed.Decode(value)
		if err != nil || !q.filter.Match(&l.Event) {
			return items, err
		}
		return items, q.visit(l)
	}
	if err := q.line.Read(value); err != nil || !q.filter.matchStored(&q.line) {
		return items, err
	}
	var line schema.Line
	err := schema.DecodeValue(value, &line)
	return append(items, line), err
}

// start returns the sequence number of the first line to examine after a page cursor.
func (q *ledgerQuery) start(after uint64) uint64 {
	switch {
	case q.filter.OldestFirst:
		return max(after+1, q.first)
	case after == 0 || after > q.last:
		return q.last
	}
	return after - 1
}

// before returns the page cursor that makes the next page begin at line seq: the preceding line in reading order.
func (q *ledgerQuery) before(seq uint64) uint64 {
	if q.filter.OldestFirst {
		return seq - 1
	}
	return seq + 1
}

// entry returns the first line that the query reads in a block of 64: the oldest if OldestFirst, or else the newest.
func (q *ledgerQuery) entry(block uint64) uint64 {
	if q.filter.OldestFirst {
		return schema.FirstLineOf(block)
	}
	return min(q.last, schema.FirstLineOf(block)+schema.BlockLines-1)
}

// find returns the first block of lines, from block on, that the index does not rule out. ok is false if no block is
// left. After MaxScan steps, find returns the block that it has reached.
func (q *ledgerQuery) find(block uint64) (found uint64, ok bool, err error) {
	for {
		if block > schema.BlockOf(q.last) || block < schema.BlockOf(q.first) {
			return 0, false, nil
		}
		began, seek := block, q.seekRows
		if q.mark.HasFilter(schema.FirstLineOf(block)) {
			seek = q.seekFilter
		}
		if block, ok, err = seek(block); err != nil || !ok {
			return 0, false, err
		}
		if block, ok, err = q.inTime(block); err != nil || !ok {
			return 0, false, err
		}
		if q.steps++; block == began || q.steps >= MaxScan {
			return block, true, nil
		}
	}
}

// seekFilter returns the first block of lines, from block on, whose index record lists the hash of every value that the
// query requires. After ruling out schema.FiltersPerStep blocks, seekFilter returns the next block untested.
func (q *ledgerQuery) seekFilter(block uint64) (found uint64, ok bool, err error) {
	complete := q.last >> schema.BlockShift
	if q.filters == nil || block >= complete {
		return block, true, nil
	}
	it, key := q.filters, schema.FilterKey(q.account, block)
	step := it.Next
	if q.filter.OldestFirst {
		ok = it.SeekGE(key)
	} else {
		ok, step = it.SeekLT(schema.KeyAfter(key)), it.Prev
	}
	for read := 0; ok; read, ok = read+1, step() {
		filter, err := it.ValueAndErr()
		if err != nil || read == schema.FiltersPerStep || schema.FilterHas(filter, q.terms) {
			return binary.BigEndian.Uint64(it.Key()[len(key)-8:]), err == nil, err
		}
	}
	if q.filter.OldestFirst {
		return complete, true, it.Error()
	}
	return schema.BlockOf(q.mark.Filtered) - 1, q.mark.Filtered > 1, it.Error()
}

// seekRows skips blocks of lines that lack a value which the filter requires. It serves older blocks, for which the
// index has one row per value. A newer block has a single record with its values' hashes, which seekFilter reads.
func (q *ledgerQuery) seekRows(block uint64) (found uint64, ok bool, err error) {
	for i := range q.parts {
		if block, ok, err = q.seek(i, block); err != nil || !ok {
			return schema.BlockOf(q.mark.Filtered), q.filter.OldestFirst && q.mark.Filtered != 0, err
		}
	}
	return block, true, nil
}

// seek returns the first block of lines, from block on, that the index lists under the filter's i-th required value.
func (q *ledgerQuery) seek(i int, block uint64) (found uint64, ok bool, err error) {
	it := q.parts[i]
	key := binary.BigEndian.AppendUint64(slices.Clone(q.keys[i]), block)
	if q.filter.OldestFirst {
		ok = it.SeekGE(key)
	} else {
		ok = it.SeekLT(schema.KeyAfter(key))
	}
	if ok {
		return binary.BigEndian.Uint64(it.Key()[len(q.keys[i]):]), true, nil
	}
	return 0, false, it.Error()
}

// inTime returns the first block, from block on, that may contain lines in the filter's time range.
func (q *ledgerQuery) inTime(block uint64) (found uint64, ok bool, err error) {
	if q.filter.From == 0 && q.filter.To == 0 {
		return block, true, nil
	}
	for block <= schema.BlockOf(q.last) {
		over, err := q.outOfTime(block)
		if err != nil {
			return 0, false, err
		}
		if over < 0 {
			return block, true, nil
		}
		stride := block >> (schema.BlockShift * over)
		switch {
		case q.filter.OldestFirst:
			block = (stride + 1) << (schema.BlockShift * over)
		case stride == 0:
			return 0, false, nil
		default:
			block = stride<<(schema.BlockShift*over) - 1
		}
		q.steps++
	}
	return block, block <= schema.BlockOf(q.last), nil
}

// outOfTime returns the level of the widest run of blocks around block that has no line in the filter's time range. A
// run of level n has 64^n blocks. The result is -1 if even the block itself cannot be ruled out.
func (q *ledgerQuery) outOfTime(block uint64) (int, error) {
	for level := schema.SpanLevels - 1; level >= 0; level-- {
		var s schema.TimeSpan
		ok, err := store.Get(q.snapshot, schema.TimesKey(q.account, level, block>>(schema.BlockShift*level)), &s)
		if err != nil {
			return 0, err
		}
		if ok && (q.filter.From != 0 && s.Last < q.filter.From || q.filter.To != 0 && s.First >= q.filter.To) {
			return level, nil
		}
	}
	return -1, nil
}
