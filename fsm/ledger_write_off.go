package fsm

import (
	"context"
	"encoding/hex"
	"errors"
	"path"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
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

func (t *txn) applyWriteOffSegment(c WriteOffSegment) *schema.Error {
	var f schema.Faults
	if f.Check("reason", schema.NameFault("reason", c.Reason)); c.Reason == "" {
		f.Add("reason", "The reason is missing. Say how this ledger file was lost.")
	}
	if err := f.Err(); err != nil {
		return err
	}
	var s schema.Segment
	key := schema.SegmentKey(c.File.Account, c.File.Through)
	switch ok, err := t.Get(key, &s); {
	case err != nil:
		return nil // the whole Apply call fails
	case !ok || s.File != c.File:
		return schema.NotFound("There is no ledger file named %s. To list the files, run `bursar ledger segments`.",
			c.File.Name())
	case s.WrittenOff:
		return nil
	}
	s.WrittenOff, s.Archive = true, ""
	t.put(key, &s)
	if tn := t.s.accounts[c.File.Account]; tn != nil { // a file of rows has none
		tn.mark.AddWriteOff(schema.WriteOffOf(&s))
		t.putMark(tn)
	}
	t.audit(schema.ActionLedgerPrefix+"write_off", c.File.Account, c.File.Name(), nil,
		schema.WriteOffDocument{
			Segment: c.File.Name(), Hash: hex.EncodeToString(c.File.Hash[:]), From: c.File.From,
			Through: c.File.Through, Reason: c.Reason,
		})
	return nil
}

// refusesNew reports whether an event of this time with an unknown ID may have been charged before.
func (t *accountState) refusesNew(at int64) bool {
	return t.closed(at) || slices.ContainsFunc(t.mark.Closed,
		func(s schema.TimeSpan) bool { return s.Overlaps(at, at) })
}

// WriteOffs returns those of an account's write-offs that touch a filter's time, ascending.
func (v *View) WriteOffs(account string, f *ledger.Filter) (all []schema.WriteOff) {
	if tn := v.s.accounts[account]; tn != nil {
		for _, w := range tn.mark.WriteOffs {
			if f.OverlapsTime(w.FirstAt, w.LastAt) {
				all = append(all, w)
			}
		}
	}
	return all
}

// SegmentNamed returns the entry of an account's segment, by the name of its file. Errors: ErrNotFound.
func (m *Machine) SegmentNamed(account, name string) (*schema.Segment, error) {
	_, through, _ := segment.Range(path.Base(name))
	s := new(schema.Segment)
	ok, err := m.get(schema.SegmentKey(account, through), s)
	if err == nil && (!ok || s.File.Name() != name) {
		return nil, schema.NotFound("There is no ledger file named %.200q. To list the files, run `bursar ledger segments`.", name)
	}
	return s, err
}

// ConfirmLost returns nil if no sound copy of a segment exists. Errors: a conflict if there is one or the archive is absent, and a
// *segment.UnavailableError if a source does not answer.
func (m *Machine) ConfirmLost(ctx context.Context, f *segment.File) error {
	switch err := m.segments.Check(ctx, f); {
	case err == nil:
		return schema.Conflict("The ledger file %s is not lost: Bursar found an intact copy. You do not need to write it off.", f.Name())
	case errors.Is(err, segment.ErrArchiveAbsent):
		return schema.Conflict("The ledger file %s cannot be written off until Bursar has checked the archive for a copy. Right now, %v. Ask an operator to reconnect the archive, or to set up a new one if it is permanently gone.", f.Name(), segment.ErrArchiveAbsent)
	case !errors.Is(err, segment.ErrLost):
		return err
	}
	return nil
}
