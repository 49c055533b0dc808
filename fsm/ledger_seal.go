package fsm

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Sealing moves an account's lines out of the replicated state into segment files, in two steps:
//
//	SealLines    lists a segment. The leader proposes it once a majority has the file durably
//	EvictLines   deletes sealed lines and their index rows from the store, some thousand at a time
//
// The invariant, for each account: the segments hold exactly the lines after Dropped up to Sealed, besides
// dropped ones in the first. The store holds the lines after both Dropped and Evicted. Evicted ≤ Sealed.
//
// Evicted is the end of a block, and never the last line. So the store always has what the next line is
// chained and indexed from.
//
// Applying never reads a segment. A command that needs sealed lines carries them (ledger_history_command.go).

// ArchiveMark says where a cluster has put a file. A restored cluster has another ID, so it checks every file again.
func ArchiveMark(location, cluster string) string { return location + "\x00" + cluster }

// SealLines lists the segment of an account's next lines.
type SealLines struct {
	Segment schema.Segment `msgpack:"s"`
}

// EvictLines deletes an account's sealed lines up to Through from the store.
type EvictLines struct {
	Account string `msgpack:"a"`
	Through uint64 `msgpack:"t"`
}

// MarkArchived records that an archive has a segment's file.
type MarkArchived struct {
	File    segment.File `msgpack:"f"`
	Archive string       `msgpack:"r"`
}

func (SealLines) kind() kind    { return kindSealLines }
func (EvictLines) kind() kind   { return kindEvictLines }
func (MarkArchived) kind() kind { return kindMarkArchived }

// maxEvictLines bounds one EvictLines, because applying may read each of its lines.
const maxEvictLines = 4096

// evictable returns how far the next EvictLines may go.
func (t *accountState) evictable() uint64 {
	return min(t.mark.Sealed, max(t.ledgerSeq, 1)-1, t.mark.StoredAfter()+maxEvictLines) &^ (schema.BlockLines - 1)
}

func (t *txn) applySealLines(c SealLines) *schema.Error {
	f := &c.Segment.File
	tn, err := t.account(f.Account)
	if err != nil {
		return err
	}
	if f.From != tn.mark.UnsealedAfter()+1 || f.Through < f.From || f.Through > tn.ledgerSeq || f.Bytes <= 0 {
		return schema.Conflict("Bursar could not archive part of the ledger of %[3]s. The records remain in the database. This is an internal error.", f.From, f.Through, message.Account(tn.ID), tn.mark.UnsealedAfter())
	}
	var last schema.Line
	if _, bad := t.Get(schema.LedgerKey(tn.ID, f.Through), &last); bad != nil {
		return nil // the whole Apply call fails
	}
	if last.Hash != c.Segment.LastHash {
		return schema.Conflict("The archive file does not match the ledger of %s at line %d. This is an internal error.", message.Account(tn.ID), f.Through)
	}
	t.put(schema.SegmentKey(tn.ID, f.Through), &c.Segment)
	tn.mark.Sealed = f.Through
	t.putMark(tn)
	return nil
}

func (t *txn) applyEvictLines(c EvictLines) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	from := tn.mark.StoredAfter()
	if c.Through&(schema.BlockLines-1) != 0 || c.Through <= from || c.Through > tn.evictable() {
		return schema.Conflict("Bursar could not move old ledger records of %[2]s out of the database. Nothing was removed. This is an internal error.", c.Through, message.Account(tn.ID), from, tn.mark.Sealed)
	}
	if unfiltered := min(c.Through, tn.mark.Filtered-1); unfiltered > from && t.deleteIndexRows(tn, from, unfiltered) != nil { // 0 wraps around
		return nil // the whole Apply call fails
	}
	// The ranges of successive entries do not overlap: overlapping tombstones slow down every read.
	t.delRange(schema.LedgerKey(tn.ID, from+1), schema.LedgerKey(tn.ID, c.Through+1))
	t.delRange(schema.FilterKey(tn.ID, schema.BlockOf(from+1)), schema.FilterKey(tn.ID, schema.BlockOf(c.Through+1)))
	for level := range schema.SpanLevels {
		if lower, upper := firstNeededStride(level, from), firstNeededStride(level, c.Through); lower < upper {
			t.delRange(schema.TimesKey(tn.ID, level, lower), schema.TimesKey(tn.ID, level, upper))
		}
	}
	tn.mark.Evicted = c.Through
	t.putMark(tn)
	return nil
}

// deleteIndexRows deletes the index of the lines in (after, through], whose blocks have no filters.
func (t *txn) deleteIndexRows(tn *accountState, after, through uint64) error {
	var packed schema.LineDecoder
	var key []byte
	rows := map[string]struct{}{}
	err := t.Scan(schema.LedgerKey(tn.ID, after+1), schema.LedgerKey(tn.ID, through+1), false,
		func(_, value []byte) (bool, error) {
			l, err := packed.Decode(value)
			if err != nil {
				return false, err
			}
			schema.EachIndexed(&l.Event, func(dimension byte, value string) {
				key = append(append(append(schema.AppendAccount(key[:0], schema.TableIndex, tn.ID), dimension),
					value...), 0)
				key = binary.BigEndian.AppendUint64(key, schema.BlockOf(l.Seq))
				if _, known := rows[string(key)]; !known {
					rows[string(key)] = struct{}{}
				}
			})
			return true, nil
		})
	for _, row := range sorting.Keys(rows) {
		t.del([]byte(row))
	}
	return err
}

func (t *txn) applyMarkArchived(c MarkArchived) *schema.Error {
	var s schema.Segment
	key := schema.SegmentKey(c.File.Account, c.File.Through)
	switch ok, err := t.Get(key, &s); {
	case err != nil:
		return nil // the whole Apply call fails
	case !ok || s.File != c.File:
		return schema.NotFound("There is no ledger file named %s. To list the files, run `bursar ledger segments`.",
			c.File.Name())
	}
	s.Archive = c.Archive
	t.put(key, &s)
	return nil
}

// LedgerExtent says where an account's lines are.
type LedgerExtent struct {
	Account string
	Dropped uint64 // lines up to this one are gone
	Sealed  uint64 // lines up to this one are in segments, or gone
	Last    uint64
}

// Ledgers returns the extent of each ledger that has had a line, in no particular order. Sealed rows count
// as the ledger of segment.Rows, because their files are kept like all others.
func (v *View) Ledgers() (all []LedgerExtent) {
	for id, tn := range v.s.accounts {
		if tn.ledgerSeq > 0 {
			all = append(all, LedgerExtent{id, tn.mark.Dropped, tn.mark.UnsealedAfter(), tn.ledgerSeq})
		}
	}
	if n := v.s.sealedRows; n > 0 {
		all = append(all, LedgerExtent{Account: segment.Rows, Sealed: n, Last: n})
	}
	return all
}

// NextEviction returns the EvictLines that is due for an account, or nil.
func (v *View) NextEviction(account string) *EvictLines {
	tn := v.s.accounts[account]
	if tn == nil || tn.evictable() <= tn.mark.StoredAfter() {
		return nil
	}
	return &EvictLines{Account: account, Through: tn.evictable()}
}

// SegmentFiles returns this node's directory of segments.
func (m *Machine) SegmentFiles() *segment.Dir { return m.segments }

// ListSegments lists an account's segments, the oldest first. It continues after the one that ends with line after.
func (m *Machine) ListSegments(
	account string, after uint64, limit int,
) (items []schema.Segment, next uint64, err error) {
	limit = ledger.PageSize(limit)
	err = ledger.EachSegment(machineRows{m}, account, after+1, func(s *schema.Segment) (bool, error) {
		if len(items) == limit {
			next = items[limit-1].File.Through
			return false, nil
		}
		items = append(items, *s)
		return true, nil
	})
	return items, next, err
}

// PruneSegments deletes the files of an account that the list does not have and can never have: those of
// dropped lines, and those that lost to another segment of the same lines. It returns the list, without the
// segments that are written off.
func (m *Machine) PruneSegments(account string) (listed []schema.Segment, err error) {
	var decided uint64
	var files []segment.File
	m.View(func(v *View) { // before the list is read, so that the list has every segment up to there
		if tn := v.s.accounts[account]; tn != nil {
			decided = tn.mark.UnsealedAfter()
		} else if account == segment.Rows {
			decided = v.s.sealedRows
		}
	})
	err = ledger.EachSegment(machineRows{m}, account, 0, func(s *schema.Segment) (bool, error) {
		if files = append(files, s.File); !s.WrittenOff {
			listed = append(listed, *s)
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	return listed, m.segments.Prune(account, decided, files)
}

// OldestUnsealed returns when the account's first unsealed line was settled. ok is false if there is none.
func (m *Machine) OldestUnsealed(x LedgerExtent) (settled int64, ok bool, err error) {
	var l schema.Line
	ok, err = m.get(schema.LedgerKey(x.Account, x.Sealed+1), &l)
	return l.Settled, ok, err
}

// BuildSegment writes an account's next unsealed lines to a file on this node, and reads it back. It changes
// nothing in the state: propose SealLines for that. It fails if the lines do not continue the hash chain.
func (m *Machine) BuildSegment(ctx context.Context, account string) (s *schema.Segment, err error) {
	err = m.readHistory(ctx, account, func(h *ledger.Reader) error {
		s, err = h.BuildSegment()
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("seal lines of account %q: %w", account, err)
	}
	return s, nil
}
