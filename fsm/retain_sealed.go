package fsm

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/fsm/period"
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

// Needs implements Versioned.
func (c DropLines) Needs() Version {
	if c.Sealed != nil {
		return Version5
	}
	return Version1
}

func (t *txn) dropSealed(tn *tenant, d *retiring, c *DropLines) *Error {
	s := c.Sealed
	if s == nil || s.After != tn.mark.Dropped || c.Through > min(d.limit, tn.mark.Evicted) || s.LastSettled > d.cutoff || s.LastAt >= d.before {
		return conflict("lines up to %d of account %q may not be dropped yet", c.Through, tn.ID)
	}
	for _, id := range s.Events {
		var row dedup
		if ok, _ := t.get(eventKey(tn.ID, id), &row); ok && row.Seq <= c.Through { // a forgotten ID may have been used again
			t.del(eventKey(tn.ID, id))
		}
	}
	for _, id := range s.Corrections {
		t.del(correctionIDKey(tn.ID, id))
	}
	latest := s.LastAt
	if tn.mark.Dropped > 0 {
		latest = max(latest, tn.mark.DroppedLast)
	}
	t.dropped(tn, c.Through, s.Hash, latest)
	return nil
}

// errEnough ends a walk over lines early.
var errEnough = errors.New("enough lines were read")

// nextSealedDrop is NextDrop for the sealed lines up to through.
func (m *Machine) nextSealedDrop(d *retiring, through uint64) (due *DropLines, err error) {
	err = m.readHistory(context.Background(), d.account, func(h *history) error {
		young := false
		err := eachSegment(h, d.account, d.mark.Dropped+1, func(s *Segment) (bool, error) { young = s.FirstSettled > d.cutoff; return false, nil })
		if err != nil || young || h.mark.Dropped != d.mark.Dropped {
			return err
		}
		s := SealedDrop{After: d.mark.Dropped, LastAt: period.MinTime}
		return h.each(&LedgerFilter{}, s.After, through, func(l *Line) error {
			if l.Settled > d.cutoff || l.Event.At >= d.before {
				return errEnough
			}
			s.Hash, s.LastAt, s.LastSettled = l.Hash, max(s.LastAt, l.Event.At), max(s.LastSettled, l.Settled)
			if l.Kind == KindUsage {
				s.Events = append(s.Events, l.Event.ID)
			} else {
				s.Corrections = append(s.Corrections, l.Correction)
			}
			if l.Seq&(blockLines-1) == 0 {
				due = &DropLines{Account: d.account, Through: l.Seq, Sealed: new(s)}
			}
			return nil
		})
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	return due, nil
}
