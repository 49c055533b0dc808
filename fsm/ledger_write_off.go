package fsm

import (
	"context"
	"encoding/hex"
	"errors"
	"path"
	"slices"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
)

// A write-off accepts that a segment is lost for good. Its entry stays in the list, but nothing looks for its file
// any more. Balances and stored sums keep what its lines have added.
//
// The hazards: a total that leaves the lines out without saying so, and an event of theirs that is sent again.
//
// The invariants:
//   - Reading a written-off line is a conflict that names the write-off. Only a reader that sets
//     LedgerFilter.SkipWrittenOff goes on, and that reader states the write-offs which it has passed.
//   - The IDs of written-off events stay in the state. Where some had left it already, new IDs of their time are refused.

// WriteOffSegment writes a segment off. The proposer has found that no sound copy exists.
type WriteOffSegment struct {
	File   segment.File `msgpack:"f"`
	Reason string       `msgpack:"r"`
}

func (WriteOffSegment) kind() kind { return kindWriteOffSegment }

// WriteOff describes consecutive lines that are written off.
type WriteOff struct {
	From    uint64 `msgpack:"f"`
	Through uint64 `msgpack:"t"`
	FirstAt int64  `msgpack:"a"` // the earliest time of their events, in Unix milliseconds
	LastAt  int64  `msgpack:"b"` // the latest
}

func writeOffOf(s *Segment) WriteOff {
	return WriteOff{s.File.From, s.File.Through, s.FirstAt, s.LastAt}
}

// text names the lines within a sentence.
func (w WriteOff) text() *message.Text {
	return message.New("calls from %[3]s to %[4]s", w.From, w.Through, message.Time(w.FirstAt), message.Time(w.LastAt))
}

func (w WriteOff) refusal() *Error {
	return conflict("This request needs the records of %s, which were permanently lost. Choose another time range, or view hourly usage totals, which still include those calls.", w.text())
}

type writeOffDocument struct {
	Segment string `json:"segment,omitempty"`
	Hash    string `json:"hash,omitempty"`
	From    uint64 `json:"from_seq"`
	Through uint64 `json:"through_seq"`
	Reason  string `json:"reason,omitempty"`
}

func (t *txn) applyWriteOffSegment(c WriteOffSegment) *Error {
	var f Faults
	if f.check("reason", nameFault("reason", c.Reason)); c.Reason == "" {
		f.Add("reason", "The reason is missing. Say how this ledger file was lost.")
	}
	if err := f.Err(); err != nil {
		return err
	}
	var s Segment
	key := segmentKey(c.File.Account, c.File.Through)
	switch ok, err := t.get(key, &s); {
	case err != nil:
		return nil // the whole Apply call fails
	case !ok || s.File != c.File:
		return notFound("There is no ledger file named %s. To list the files, run `bursar ledger segments`.", c.File.Name())
	case s.WrittenOff:
		return nil
	}
	s.WrittenOff, s.Archive = true, ""
	t.put(key, &s)
	if tn := t.s.accounts[c.File.Account]; tn != nil { // a file of rows has none
		tn.mark.writeOff(writeOffOf(&s))
		t.putMark(tn)
	}
	t.audit(actionLedgerPrefix+"write_off", c.File.Account, c.File.Name(), nil,
		writeOffDocument{c.File.Name(), hex.EncodeToString(c.File.Hash[:]), c.File.From, c.File.Through, c.Reason})
	return nil
}

// writeOff adds a write-off. It replaces the lists, because readers share them with copies of the mark.
func (k *ledgerMark) writeOff(w WriteOff) {
	if someForgotten := w.From <= k.Forgotten && w.FirstAt <= k.ForgottenAt; someForgotten {
		k.Closed = append(slices.Clip(k.Closed), timeSpan{w.FirstAt, min(w.LastAt, k.ForgottenAt)})
	}
	var before, after []WriteOff
	for _, x := range k.WriteOffs {
		switch {
		case x.Through+1 < w.From:
			before = append(before, x)
		case x.From > w.Through+1:
			after = append(after, x)
		default:
			w = WriteOff{min(x.From, w.From), max(x.Through, w.Through), min(x.FirstAt, w.FirstAt), max(x.LastAt, w.LastAt)}
		}
	}
	k.WriteOffs = slices.Concat(before, []WriteOff{w}, after)
}

// dropWriteOffs forgets what retention has overtaken.
func (k *ledgerMark) dropWriteOffs() {
	k.WriteOffs = slices.DeleteFunc(slices.Clone(k.WriteOffs), func(w WriteOff) bool { return w.Through <= k.Dropped })
	k.Closed = slices.DeleteFunc(slices.Clone(k.Closed), func(s timeSpan) bool { return s.Last <= k.DroppedLast })
}

func (k *ledgerMark) isWrittenOff(seq uint64) bool {
	return slices.ContainsFunc(k.WriteOffs, func(w WriteOff) bool { return seq >= w.From && seq <= w.Through })
}

// isLost reports whether a line is written off and has left the store.
func (k *ledgerMark) isLost(seq uint64) bool { return seq <= k.Evicted && k.isWrittenOff(seq) }

// refusesNew reports whether an event of this time with an unknown ID may have been charged before.
func (t *accountState) refusesNew(at int64) bool {
	return t.closed(at) || slices.ContainsFunc(t.mark.Closed, func(s timeSpan) bool { return s.overlaps(at, at) })
}

// WriteOffs returns those of an account's write-offs that touch a filter's time, ascending.
func (v *View) WriteOffs(account string, f *LedgerFilter) (all []WriteOff) {
	if tn := v.s.accounts[account]; tn != nil {
		for _, w := range tn.mark.WriteOffs {
			if f.touches(w.FirstAt, w.LastAt) {
				all = append(all, w)
			}
		}
	}
	return all
}

// WriteOffsOf returns the write-offs that may have lines of a statement.
func (l *Reader) WriteOffsOf(s *StatementHead) []WriteOff { return l.mark.writeOffsOf(s) }

func (k *ledgerMark) writeOffsOf(s *StatementHead) (all []WriteOff) {
	for _, w := range k.WriteOffs {
		inRange, adjusts := w.LastAt >= s.From, !s.Loose && w.Through > s.After
		if w.From <= s.Through && w.FirstAt < s.To && (inRange || adjusts) {
			all = append(all, w)
		}
	}
	return all
}

// SegmentNamed returns the entry of an account's segment, by the name of its file. Errors: ErrNotFound.
func (m *Machine) SegmentNamed(account, name string) (*Segment, error) {
	_, through, _ := segment.Range(path.Base(name))
	s := new(Segment)
	ok, err := m.get(segmentKey(account, through), s)
	if err == nil && (!ok || s.File.Name() != name) {
		return nil, notFound("There is no ledger file named %.200q. To list the files, run `bursar ledger segments`.", name)
	}
	return s, err
}

// ConfirmLost returns nil if no sound copy of a segment exists. Errors: a conflict if there is one or the archive is absent, and a
// *segment.UnavailableError if a source does not answer.
func (m *Machine) ConfirmLost(ctx context.Context, f *segment.File) error {
	switch err := m.segments.Check(ctx, f); {
	case err == nil:
		return conflict("The ledger file %s is not lost: Bursar found an intact copy. You do not need to write it off.", f.Name())
	case errors.Is(err, segment.ErrArchiveAbsent):
		return conflict("The ledger file %s cannot be written off until Bursar has checked the archive for a copy. Right now, %v. Ask an operator to reconnect the archive, or to set up a new one if it is permanently gone.", f.Name(), segment.ErrArchiveAbsent)
	case !errors.Is(err, segment.ErrLost):
		return err
	}
	return nil
}
