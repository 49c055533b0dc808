package verify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// blockCheck follows the blocks of the ledger's index. It knows which rows there should be, and the
// time ranges of strides.
type blockCheck struct {
	v      *verifier
	rows   *rowCheck // receives the rows
	block  uint64    // under way
	names  map[string]struct{}
	terms  schema.BlockTerms
	key    []byte
	times  [schema.SpanLevels]schema.TimeSpan
	starts [schema.SpanLevels]bool // the present stride was read from its first line on
}

func newBlockCheck(v *verifier, rows *rowCheck) *blockCheck {
	b := &blockCheck{v: v, rows: rows, names: map[string]struct{}{}}
	for level := range b.times {
		b.times[level] = schema.NoTimes
		b.starts[level] = v.mark.StoredAfter()&(1<<(schema.BlockShift*(level+1))-1) == 0
	}
	return b
}

// add adds a line, and compares the time ranges of the strides that it completes.
func (b *blockCheck) add(seq uint64, l *schema.Line) error {
	if seq <= b.v.mark.Evicted {
		return nil // its segment has its index
	}
	block := schema.BlockOf(seq)
	if block != b.block {
		if err := b.flush(); err != nil {
			return err
		}
		b.block = block
	}
	if !b.v.mark.HasFilter(seq) {
		schema.EachIndexed(&l.Event, func(dimension byte, value string) {
			b.key = append(append(b.key[:0], dimension), value...)
			if _, known := b.names[string(b.key)]; !known {
				b.names[string(b.key)] = struct{}{}
			}
		})
	} else if b.terms.Add(&l.Event); seq%schema.BlockLines == 0 {
		if err := b.filter(); err != nil {
			return err
		}
	}
	for level := range b.times {
		b.times[level] = b.times[level].With(schema.TimeSpan{First: l.Event.At, Last: l.Event.At})
	}
	for level := range b.times {
		if seq&(1<<(schema.BlockShift*(level+1))-1) != 0 {
			return nil
		}
		if err := b.span(level, block>>(schema.BlockShift*level)); err != nil {
			return err
		}
		b.times[level], b.starts[level] = schema.NoTimes, true
	}
	return nil
}

// filter compares the filter of the block that is now complete.
func (b *blockCheck) filter() error {
	want, key := b.terms.Take(nil), schema.FilterKey(b.v.account, b.block)
	if b.rows.naming || schema.FirstLineOf(b.block) <= b.v.mark.Dropped { // the filter may have values of dropped lines
		return nil
	}
	var found []byte
	err := b.v.Scan(key, schema.KeyAfter(key), false, func(_, value []byte) (bool, error) {
		found = bytes.Clone(value)
		return false, nil
	})
	if b.v.out.IndexRows++; err == nil && !bytes.Equal(found, want) {
		b.v.fault(Fault{Kind: FaultIndex, Seq: schema.FirstLineOf(b.block),
			Where: fmt.Sprintf("filter of block %d", b.block),
			Want:  fmt.Sprintf("the hashes of its %d values", len(want)/schema.TermBytes),
			Found: fmt.Sprintf("%d hashes that differ from them", len(found)/schema.TermBytes)})
	}
	return err
}

// span compares the time range of a complete stride.
func (b *blockCheck) span(level int, stride uint64) error {
	if b.rows.naming || !b.starts[level] {
		return nil
	}
	var found schema.TimeSpan
	ok, err := b.v.Get(schema.TimesKey(b.v.account, level, stride), &found)
	if ledger.IsReadFailure(err) {
		return err
	}
	if !ok || err != nil || found != b.times[level] {
		b.v.fault(Fault{Kind: FaultIndex, Where: fmt.Sprintf("times of stride %d of level %d", stride, level),
			Want: fmt.Sprintf("%+v", b.times[level]), Found: fmt.Sprintf("%+v, stored %v", found, ok)})
	}
	return nil
}

// flush passes on the rows of the block that has been read.
func (b *blockCheck) flush() (err error) {
	for name := range b.names {
		b.key = append(append(schema.AppendAccount(b.key[:0], schema.TableIndex, b.v.account), name...), 0)
		b.key = binary.BigEndian.AppendUint64(b.key, b.block)
		if err = b.rows.index(b.key, name, b.block); err != nil {
			break
		}
	}
	clear(b.names)
	b.terms.Hashes = b.terms.Hashes[:0] // of a block whose last line is missing
	return err
}

// rowCheck compares the rows of the ledger's index, and those of event ids, with the rows that the
// lines require. It compares fingerprints first. If these differ, a second pass over the lines
// names each missing and each surplus row.
type rowCheck struct {
	v      *verifier
	d      *printer
	want   struct{ index, events print }
	naming bool

	stored  uint64 // rows of the index, without filters
	indexed uint64 // rows of the index that are wanted and there, when naming
	value   [40]byte
}

func newRowCheck(v *verifier) *rowCheck { return &rowCheck{v: v, d: newPrinter()} }

// index notes that the index should have a row. name is its dimension and value.
func (c *rowCheck) index(key []byte, name string, block uint64) error {
	if !c.naming {
		c.want.index.add(c.d.pair(key, nil))
		return nil
	}
	there := false
	err := c.v.Scan(key, schema.KeyAfter(key), false,
		func(_, _ []byte) (bool, error) { there = true; return false, nil })
	switch {
	case err != nil:
		return err
	case there:
		c.indexed++
	default:
		c.v.fault(Fault{
			Kind: FaultIndex, Seq: schema.FirstLineOf(block),
			Where: fmt.Sprintf("block %d under %c %q", block, name[0], name[1:]), Want: "a row", Found: "none",
		})
	}
	return nil
}

// event notes that an event's id should lead to a line.
func (c *rowCheck) event(seq uint64, e *schema.Event) error {
	if seq <= c.v.mark.Forgotten && !schema.KeepsID(e) {
		return nil
	}
	if !c.naming {
		c.want.events.add(c.d.pair([]byte(e.ID), c.leads(seq, &e.Hash)))
		return nil
	}
	v := c.v
	var row schema.EventRow
	ok, err := v.Get(schema.EventKey(v.account, e.ID), &row)
	bad := Fault{
		Kind: FaultEvent, Seq: seq, EventID: e.ID, Where: "the row of the event id",
		Want: fmt.Sprintf("line %d, body %x", seq, e.Hash),
	}
	switch {
	case ledger.IsReadFailure(err):
		return err
	case err != nil:
		bad.Found = err.Error()
	case !ok:
		bad.Found = "none: the event would count again"
	case row.Seq != seq && v.records(row.Seq, e.ID):
		bad.Kind, bad.Where = FaultDouble, "two lines of one event"
		bad.Want, bad.Found = fmt.Sprintf("line %d only", row.Seq), fmt.Sprintf("lines %d and %d", row.Seq, seq)
	case row.Seq != seq || row.Hash != e.Hash:
		bad.Found = fmt.Sprintf("line %d, body %x", row.Seq, row.Hash)
	default:
		return nil
	}
	v.fault(bad)
	return nil
}

// leads returns what an id leads to, as the value in a fingerprint. It is valid until the next
// call.
func (c *rowCheck) leads(seq uint64, body *[32]byte) []byte {
	return append(binary.BigEndian.AppendUint64(c.value[:0], seq), body[:]...)
}

// compare compares the rows, after all lines were read.
func (c *rowCheck) compare() error {
	index, err := c.storedIndex()
	if err != nil {
		return err
	}
	events, err := c.storedEvents()
	if err != nil || index == c.want.index && events == c.want.events {
		return err
	}
	return c.name()
}

// storedIndex returns the fingerprint of the index.
func (c *rowCheck) storedIndex() (p print, err error) {
	return p, c.eachIndexRow(func(key []byte, _ uint64) error {
		c.v.out.IndexRows, c.stored = c.v.out.IndexRows+1, c.stored+1
		p.add(c.d.pair(key, nil))
		return nil
	})
}

// eachIndexRow calls f with the rows of blocks that still have lines.
func (c *rowCheck) eachIndexRow(f func(key []byte, block uint64) error) error {
	v := c.v
	live := schema.BlockOf(v.mark.StoredAfter() + 1)
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableIndex, v.account))
	return v.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		if block := binary.BigEndian.Uint64(key[len(key)-8:]); block >= live {
			if err := f(key, block); err != nil {
				return false, err
			}
		}
		return true, v.step()
	})
}

// storedEvents returns the fingerprint of the event ids.
func (c *rowCheck) storedEvents() (p print, err error) {
	return p, c.eachEventRow(func(id []byte, row *schema.EventRow, damage error) {
		if damage != nil { // no line leads to none
			p.add(c.d.pair(id, nil))
			return
		}
		c.v.out.Events++
		p.add(c.d.pair(id, c.leads(row.Seq, &row.Hash)))
	})
}

func (c *rowCheck) eachEventRow(f func(id []byte, row *schema.EventRow, damage error)) error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableEvent, c.v.account))
	return c.v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var row schema.EventRow
		err := schema.DecodeValue(value, &row)
		if err == nil && c.v.mark.IsLost(row.Seq) {
			return true, c.v.step()
		}
		if err != nil || !schema.IsRecalled(value) || c.v.mark.Forgotten < max(row.Seq, 1) { // no line requires a recalled row
			f(key[len(lower):], &row, err)
		}
		return true, c.v.step()
	})
}

// name compares row by row.
func (c *rowCheck) name() error {
	v := c.v
	c.naming = true
	blocks := newBlockCheck(v, c)
	history := &historyCheck{v: v, rows: c}
	err := v.eachLine(nil, func(seq uint64, l *schema.Line) error {
		return errors.Join(blocks.add(seq, l),
			history.line(seq, l))
	})
	if err = errors.Join(err, blocks.flush()); err != nil {
		return err
	}
	if c.indexed != c.stored {
		if err := c.eachIndexRow(c.unwanted); err != nil {
			return err
		}
	}
	return c.eachEventRow(func(id []byte, row *schema.EventRow, damage error) {
		switch {
		case damage != nil:
			v.fault(Fault{
				Kind: FaultEvent, EventID: string(id), Where: "the row of the event id", Found: damage.Error(),
			})
		case !v.records(row.Seq, string(id)):
			v.fault(Fault{
				Kind: FaultEvent, Seq: row.Seq, EventID: string(id), Where: "the row of the event id",
				Want: "a line that records it", Found: fmt.Sprintf("line %d, which does not, or is missing", row.Seq),
			})
		}
	})
}

// unwanted names a row of the index to which no line of its block belongs.
func (c *rowCheck) unwanted(key []byte, block uint64) error {
	v := c.v
	name := key[len(schema.AccountPrefix(schema.TableIndex, v.account)) : len(key)-9]
	found := false
	var line schema.PackedLine
	err := v.Scan(schema.LedgerKey(v.account, schema.FirstLineOf(block)),
		schema.LedgerKey(v.account, schema.FirstLineOf(block+1)), false, func(_, value []byte) (bool, error) {
			if l, err := line.Decode(value); err == nil {
				schema.EachIndexed(&l.Event, func(dimension byte, value string) {
					found = found || len(name) > 0 && dimension == name[0] && bytes.Equal([]byte(value), name[1:])
				})
			}
			return !found, nil
		})
	if err == nil && !found {
		v.fault(Fault{
			Kind: FaultIndex, Seq: schema.FirstLineOf(block), Where: fmt.Sprintf("block %d under %q", block, name),
			Want: "no row", Found: "a row",
		})
	}
	return err
}
