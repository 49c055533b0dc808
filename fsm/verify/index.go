package verify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// blockCheck recomputes the ledger's index, which describes blocks of 64 lines (see fsm/schema/line_index.go). A block
// has either one filter with the hashes of its lines' values (such as models), or one index row for each value. The
// index also stores the range of event times of each stride: a run of 64 lines at level 0, 64² at level 1, and so on.
type blockCheck struct {
	v *verifier
	// rows compares the expected index rows with the stored index rows.
	rows *rowCheck
	// block is the number of the block of 64 lines that is being read.
	block uint64
	names map[string]struct{}
	terms schema.BlockTerms
	key   []byte
	times [schema.SpanLevels]schema.TimeSpan
	// starts records, for each level of the index (runs of 64 lines, 64² lines, and so on), whether the current run was
	// read from its first line. The time range of a partly read run cannot be checked.
	starts [schema.SpanLevels]bool
}

func newBlockCheck(v *verifier, rows *rowCheck) *blockCheck {
	b := &blockCheck{v: v, rows: rows, names: map[string]struct{}{}}
	for level := range b.times {
		b.times[level] = schema.NoTimes
		b.starts[level] = v.mark.StoredAfter()&(1<<(schema.BlockShift*(level+1))-1) == 0
	}
	return b
}

// add adds a ledger line to the recomputed index. If the line completes a run of 64 lines, 64² lines and so on, add
// compares what the stored index says about that run.
func (b *blockCheck) add(seq uint64, l *schema.Line) error {
	// A line that has left the store is indexed by its segment file, and not by the store's index.
	if seq <= b.v.mark.Evicted {
		return nil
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
		b.times[level] = b.times[level].Union(schema.TimeSpan{First: l.Event.At, Last: l.Event.At})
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

// filter compares the hashes that the index stores for a completed block of 64 lines with the hashes of the values in
// those lines, such as their models and members.
func (b *blockCheck) filter() error {
	want, key := b.terms.Take(nil), schema.FilterKey(b.v.account, b.block)
	// Skip a block that retention has partly dropped, because the block's filter may include values of dropped lines.
	if b.rows.naming || schema.FirstLineOf(b.block) <= b.v.mark.Dropped {
		return nil
	}
	var found []byte
	err := b.v.Scan(key, schema.KeyAfter(key), false, func(_, value []byte) (bool, error) {
		found = bytes.Clone(value)
		return false, nil
	})
	if b.v.report.IndexRows++; err == nil && !bytes.Equal(found, want) {
		b.v.fault(Fault{Kind: FaultIndex, Seq: schema.FirstLineOf(b.block),
			Where: fmt.Sprintf("filter of block %d", b.block),
			Want:  fmt.Sprintf("the hashes of its %d values", len(want)/schema.TermBytes),
			Found: fmt.Sprintf("%d hashes that differ from them", len(found)/schema.TermBytes)})
	}
	return err
}

// span compares the stored range of event times of a completed run of lines with the recomputed range. A run has 64
// lines at level 0, 64² at level 1, and so on. stride is the run's number within its level.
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

// flush passes the index rows that the current block's lines require to rowCheck, and clears the block's state.
func (b *blockCheck) flush() (err error) {
	for name := range b.names {
		b.key = append(append(schema.AppendAccount(b.key[:0], schema.TableIndex, b.v.account), name...), 0)
		b.key = binary.BigEndian.AppendUint64(b.key, b.block)
		if err = b.rows.index(b.key, name, b.block); err != nil {
			break
		}
	}
	clear(b.names)
	// Discard the hashes of a block whose last line is missing, so that they do not count toward the next block.
	b.terms.Hashes = b.terms.Hashes[:0]
	return err
}

// rowCheck compares the stored index rows and event ID rows with the rows that the ledger lines require. It first
// compares fingerprints. If the fingerprints differ, a second pass over the lines reports each missing or superfluous
// row.
type rowCheck struct {
	v       *verifier
	printer *printer
	want    struct{ index, events print }
	// naming is true during the second pass over the lines, which looks up each row to identify the faulty rows.
	naming bool

	// stored is the number of index rows in the store, not counting the records that list a whole block's hashes.
	stored uint64
	// indexed is the number of required index rows that the second pass has found in the store.
	indexed uint64
	value   [40]byte
}

func newRowCheck(v *verifier) *rowCheck { return &rowCheck{v: v, printer: newPrinter()} }

// index records that the ledger lines require the index row with the given key. The first pass over the lines adds the
// row to the expected fingerprint, and the second pass reports a fault if the store lacks the row. name is one byte
// that says which field is indexed, such as the model, followed by the field's value.
func (c *rowCheck) index(key []byte, name string, block uint64) error {
	if !c.naming {
		c.want.index.add(c.printer.pair(key, nil))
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

// event adds the row that must map an event's ID to the event's ledger line to the expected fingerprint. In the second
// pass it looks the row up instead. An ID that the state may have forgotten needs no row.
func (c *rowCheck) event(seq uint64, e *schema.Event) error {
	if seq <= c.v.mark.Forgotten && !schema.KeepsID(e) {
		return nil
	}
	if !c.naming {
		c.want.events.add(c.printer.pair([]byte(e.ID), c.leads(seq, &e.Hash)))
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
		bad.Kind, bad.Where = FaultDuplicateEvent, "two lines of one event"
		bad.Want, bad.Found = fmt.Sprintf("line %d only", row.Seq), fmt.Sprintf("lines %d and %d", row.Seq, seq)
	case row.Seq != seq || row.Hash != e.Hash:
		bad.Found = fmt.Sprintf("line %d, body %x", row.Seq, row.Hash)
	default:
		return nil
	}
	v.fault(bad)
	return nil
}

// leads encodes what an event ID's row points to, as input for a fingerprint: the ledger line's sequence number and the
// hash of the event's body. The result is valid until the next call.
func (c *rowCheck) leads(seq uint64, body *[32]byte) []byte {
	return append(binary.BigEndian.AppendUint64(c.value[:0], seq), body[:]...)
}

// compare compares the expected and the stored fingerprints after all ledger lines were read. If the fingerprints
// differ, compare starts the second pass, which identifies the faulty rows.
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

// storedIndex returns the fingerprint of the account's stored index rows.
func (c *rowCheck) storedIndex() (p print, err error) {
	err = c.eachIndexRow(func(key []byte, _ uint64) error {
		c.v.report.IndexRows, c.stored = c.v.report.IndexRows+1, c.stored+1
		p.add(c.printer.pair(key, nil))
		return nil
	})
	return p, err
}

// eachIndexRow calls visit with each of the account's index rows whose block still has ledger lines in the store.
func (c *rowCheck) eachIndexRow(visit func(key []byte, block uint64) error) error {
	v := c.v
	live := schema.BlockOf(v.mark.StoredAfter() + 1)
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableIndex, v.account))
	return v.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		if block := binary.BigEndian.Uint64(key[len(key)-8:]); block >= live {
			if err := visit(key, block); err != nil {
				return false, err
			}
		}
		return true, v.step()
	})
}

// storedEvents returns the fingerprint of the account's stored event ID rows.
func (c *rowCheck) storedEvents() (p print, err error) {
	err = c.eachEventRow(func(id []byte, row *schema.EventRow, damage error) {
		// Give an undecodable row an empty value. No ledger line produces that value, so the fingerprints will differ.
		if damage != nil {
			p.add(c.printer.pair(id, nil))
			return
		}
		c.v.report.Events++
		p.add(c.printer.pair(id, c.leads(row.Seq, &row.Hash)))
	})
	return p, err
}

func (c *rowCheck) eachEventRow(visit func(id []byte, row *schema.EventRow, damage error)) error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableEvent, c.v.account))
	return c.v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var row schema.EventRow
		err := schema.DecodeValue(value, &row)
		if err == nil && c.v.mark.IsLost(row.Seq) {
			return true, c.v.step()
		}
		// Skip a row that only caches an old event ID which was found again in a segment file. The ID's ledger line
		// requires no row, so the expected fingerprint lacks it.
		if err != nil || !schema.IsRecalled(value) || c.v.mark.Forgotten < max(row.Seq, 1) {
			visit(key[len(lower):], &row, err)
		}
		return true, c.v.step()
	})
}

// name identifies the faulty rows after the fingerprints have differed. It reads the ledger lines again, and reports
// each missing, wrong or superfluous index row and event ID row.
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

// unwanted reports a fault for a stored index row if no ledger line in the row's block has the indexed value.
func (c *rowCheck) unwanted(key []byte, block uint64) error {
	v := c.v
	name := key[len(schema.AccountPrefix(schema.TableIndex, v.account)) : len(key)-9]
	found := false
	var line schema.LineDecoder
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
