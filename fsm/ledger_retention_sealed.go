package fsm

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// SealedDrop is what retention needs to know of lines that have left the store. A segment leaves the list
// with its last line. Until then readers pass over its dropped lines.
type SealedDrop struct {
	After       uint64   `msgpack:"f"` // the lines follow this one
	Hash        [32]byte `msgpack:"h"` // of the last one
	LastAt      int64    `msgpack:"a"` // the latest time of their events
	LastSettled int64    `msgpack:"s"`
	Events      []string `msgpack:"e,omitempty"` // their IDs
	Corrections []string `msgpack:"c,omitempty"`
}

func (t *txn) dropSealed(tn *accountState, d *retiring, c *DropLines) *schema.Error {
	s := c.Sealed
	if s == nil || s.After != tn.mark.Dropped || c.Through > min(d.limit, tn.mark.Evicted) || !d.isDue(s.LastSettled, s.LastAt) {
		return schema.Conflict("Old records cannot be removed from the ledger of %[2]s yet, because the account's retention settings require some of them to be kept.", c.Through, message.Account(tn.ID))
	}
	for _, id := range s.Events {
		var row schema.EventRow
		if ok, _ := t.Get(schema.EventKey(tn.ID, id), &row); ok && row.Seq <= c.Through { // a forgotten ID may have been used again
			t.del(schema.EventKey(tn.ID, id))
		}
	}
	for _, id := range s.Corrections {
		t.del(schema.CorrectionIDKey(tn.ID, id))
	}
	latest := s.LastAt
	if tn.mark.Dropped > 0 {
		latest = max(latest, tn.mark.DroppedLast)
	}
	t.dropped(tn, c.Through, s.Hash, latest)
	return nil
}

// nextSealedDrop is NextDrop for the sealed lines up to through. It ends before a segment that it cannot read.
func (m *Machine) nextSealedDrop(d *retiring, through uint64, mayEnd func(seq uint64) bool) (due *DropLines, err error) {
	err = m.readHistory(context.Background(), d.account, func(h *ledger.Reader) error {
		young := false
		err := ledger.EachSegment(h, d.account, d.mark.Dropped+1,
			func(s *schema.Segment) (bool, error) { young = s.FirstSettled > d.cutoff; return false, nil })
		if err != nil || young || h.Mark().Dropped != d.mark.Dropped {
			return err
		}
		s := SealedDrop{After: d.mark.Dropped, LastAt: period.MinTime}
		return h.Each(&ledger.Filter{}, s.After, through, func(l *schema.Line) error {
			if !d.isDue(l.Settled, l.Event.At) {
				return ledger.ErrStopScan
			}
			s.Hash, s.LastAt, s.LastSettled = l.Hash, max(s.LastAt, l.Event.At), max(s.LastSettled, l.Settled)
			if l.Kind == schema.KindUsage {
				s.Events = append(s.Events, l.Event.ID)
			} else {
				s.Corrections = append(s.Corrections, l.Correction)
			}
			if mayEnd(l.Seq) {
				due = &DropLines{Account: d.account, Through: l.Seq, Sealed: new(s)}
			}
			return nil
		})
	})
	if due == nil && !errors.Is(err, ledger.ErrStopScan) {
		return nil, err
	}
	return due, nil
}

// nextUnreadDrop is NextDrop for a first segment whose file cannot be read. Its entry in the list tells whether all its
// lines are due, and the state has the IDs that must go with them.
func (m *Machine) nextUnreadDrop(d *retiring, s *schema.Segment) (*DropLines, error) {
	if s.File.Through > d.limit || !d.isDue(s.LastSettled, s.LastAt) {
		return nil, nil
	}
	drop := &SealedDrop{After: d.mark.Dropped, LastAt: s.LastAt, LastSettled: s.LastSettled}
	through := min(s.File.Through, d.mark.Evicted, (drop.After+schema.MaxDropLines)&^(schema.BlockLines-1))
	if through == s.File.Through { // the hashes before are unknown, and unused: the rest is due at once
		drop.Hash = s.LastHash
	}
	var err error
	if drop.Events, err = m.idsOfLines(schema.AccountPrefix(schema.TableEvent, d.account), drop.After,
		through); err != nil {
		return nil, err
	}
	if drop.Corrections, err = m.idsOfLines(schema.AccountPrefix(schema.TableCorrectionID, d.account), drop.After,
		through); err != nil {
		return nil, err
	}
	return &DropLines{Account: d.account, Through: through, Sealed: drop}, nil
}

// idsOfLines returns the IDs below a prefix that lead to the lines in (after, through]. The rows of events and of
// corrections have one form.
func (m *Machine) idsOfLines(prefix []byte, after, through uint64) (ids []string, err error) {
	lower, upper := schema.PrefixRange(prefix)
	err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var row schema.EventRow
		err := schema.DecodeValue(value, &row)
		if row.Seq > after && row.Seq <= through {
			ids = append(ids, string(key[len(prefix):]))
		}
		return true, err
	})
	return ids, err
}
