package verify

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// historyCheck compares with the lines the rows by which events and corrections are found, and
// which make them count once.
type historyCheck struct {
	v    *verifier
	rows *rowCheck // receives the events
}

// line checks the rows of one line.
func (h *historyCheck) line(seq uint64, l *schema.Line) error {
	switch {
	case l.Kind == schema.KindUsage:
		return h.rows.event(seq, &l.Event)
	case h.rows.naming, l.IsBooking():
		return nil
	}
	return h.correction(seq, l)
}

func (h *historyCheck) correction(seq uint64, l *schema.Line) error {
	v := h.v
	bad := func(where, want, found string) {
		v.fault(Fault{Kind: FaultCorrection, Seq: seq, EventID: l.Event.ID, Where: where, Want: want, Found: found})
	}
	var row schema.CorrectionRow
	switch ok, err := v.Get(schema.CorrectionIDKey(v.account, l.Correction), &row); {
	case ledger.IsReadFailure(err):
		return err
	case err != nil:
		bad(fmt.Sprintf("the row of correction %q", l.Correction), fmt.Sprintf("line %d", seq), err.Error())
	case !ok || row.Seq != seq:
		bad(fmt.Sprintf("the row of correction %q", l.Correction), fmt.Sprintf("line %d", seq), fmt.Sprintf("line %d, stored %v", row.Seq, ok))
	}
	if l.Corrects <= v.mark.Dropped {
		return nil // the event's line was dropped, and with it the row that led here
	}
	var link bool
	switch ok, err := v.Get(schema.CorrectionKey(v.account, l.Corrects, seq), &link); {
	case ledger.IsReadFailure(err):
		return err
	case err != nil || !ok:
		bad(fmt.Sprintf("the row that leads from line %d to its correction", l.Corrects), "a row", "none")
	}
	if !v.mark.IsLost(l.Corrects) && !v.records(l.Corrects, l.Event.ID) {
		bad("the line that is corrected", fmt.Sprintf("line %d of event %q", l.Corrects, l.Event.ID), "another or none")
	}
	return nil
}

// links finds rows that lead to missing corrections.
func (h *historyCheck) links() error {
	v := h.v
	lower, upper := schema.CorrectionPrefix(v.account, v.mark.Dropped+1), schema.CorrectionPrefix(v.account, ^uint64(0))
	return v.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		by, of := binary.BigEndian.Uint64(key[len(key)-8:]), binary.BigEndian.Uint64(key[len(key)-16:])
		if v.mark.IsLost(by) {
			return true, v.step()
		}
		var l schema.Line
		ok, err := v.line(by, &l)
		if ledger.IsReadFailure(err) {
			return false, err
		}
		if !ok || err != nil || l.Corrects != of {
			v.fault(Fault{
				Kind: FaultCorrection, Seq: by, Where: fmt.Sprintf("the row that leads from line %d to its correction, line %d", of, by), Want: "a correction of it", Found: "another line, or none",
			})
		}
		return true, v.step()
	})
}

// records reports whether a line records the event.
func (v *verifier) records(seq uint64, id string) bool {
	var l schema.Line
	ok, err := v.line(seq, &l)
	return err == nil && ok && l.Kind == schema.KindUsage && l.Event.ID == id
}

// An ID that has left the state counts again if it comes with another time (event_ids.go). No row shows that, so the
// lines are compared with each other: each of the latest maxComparedIDs with all lines before it.

const (
	maxComparedIDs = 1 << 23 // of 8 bytes each
	maxSuspectIDs  = 1 << 14
)

// doubleCheck finds the IDs that count in more than one line.
type doubleCheck struct {
	v      *verifier
	after  uint64   // the latest lines follow this one
	latest []uint64 // the hashes of their IDs
}

func newDoubleCheck(v *verifier) *doubleCheck {
	if v.mark.Forgotten <= v.mark.Dropped { // the state has every ID, and rowCheck compares those
		return &doubleCheck{v: v, after: ledger.AllLines}
	}
	return &doubleCheck{v: v, after: v.last - min(v.last, maxComparedIDs)}
}

func idHash(l *schema.Line) uint64 { return segment.Key([]byte(l.Event.ID)) }

func (c *doubleCheck) line(l *schema.Line) {
	if l.Kind == schema.KindUsage && l.Seq > c.after {
		c.latest = append(c.latest, idHash(l))
	}
}

// compare reads the lines again only if two hashes are equal, or if there are older lines than the latest.
func (c *doubleCheck) compare() error {
	slices.Sort(c.latest)
	repeated := map[uint64]bool{}
	for i := 1; i < len(c.latest); i++ {
		if c.latest[i] == c.latest[i-1] {
			repeated[c.latest[i]] = true
		}
	}
	if len(c.latest) == 0 || len(repeated) == 0 && c.after <= c.v.mark.Dropped {
		return nil
	}
	counting := map[string][]uint64{} // by ID: its lines that are not void
	err := c.v.eachLine(nil, func(seq uint64, l *schema.Line) error {
		lines, suspect := counting[l.Event.ID]
		if !suspect && len(counting) < maxSuspectIDs {
			_, recent := slices.BinarySearch(c.latest, idHash(l))
			suspect = repeated[idHash(l)] || recent && seq <= c.after
		}
		switch {
		case suspect && l.Kind == schema.KindUsage:
			counting[strings.Clone(l.Event.ID)] = append(lines, seq)
		case suspect && l.Kind == schema.KindVoid:
			counting[strings.Clone(l.Event.ID)] = slices.DeleteFunc(lines, func(seq uint64) bool { return seq == l.Corrects })
		}
		return nil
	})
	for _, id := range slices.Sorted(maps.Keys(counting)) {
		if lines := counting[id]; len(lines) > 1 && lines[0] <= c.v.mark.Forgotten {
			c.v.fault(Fault{
				Kind: FaultDouble, Seq: lines[1], EventID: id, Where: "an ID that was used again after the ID window",
				Want: fmt.Sprintf("line %d only; void the other by its seq", lines[0]), Found: fmt.Sprintf("lines %d and %d", lines[0], lines[1]),
			})
		}
	}
	return err
}
