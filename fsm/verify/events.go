package verify

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// historyCheck checks the rows that map event IDs and correction IDs to ledger lines. These rows make each event and
// each correction count only once.
type historyCheck struct {
	v *verifier
	// rows checks the stored rows that map event IDs to ledger lines. It does not check the rows of corrections.
	rows *rowCheck
}

// line checks the rows that must point to one ledger line: the event ID's row, or the rows of a correction.
func (h *historyCheck) line(seq uint64, l *schema.Line) error {
	switch {
	case l.Kind == schema.KindUsage:
		return h.rows.event(seq, &l.Event)
	case h.rows.naming, l.IsBooking():
		return nil
	}
	return h.correction(seq, l)
}

// correction checks a correction line. The correction's ID must map to the line, a row must link the corrected line to
// the correction, and the corrected line must record the same event.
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
	// If retention has dropped the corrected line, the row that linked it to this correction is gone too. So nothing is
	// left to check.
	if l.Corrects <= v.mark.Dropped {
		return nil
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

// links reports each row that links a ledger line to a correction which is missing or corrects another line.
func (h *historyCheck) links() error {
	v := h.v
	lower, upper := schema.CorrectionPrefix(v.account, v.mark.Dropped+1), schema.CorrectionPrefix(v.account, ^uint64(0))
	return v.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		correction, corrected := binary.BigEndian.Uint64(key[len(key)-8:]), binary.BigEndian.Uint64(key[len(key)-16:])
		if v.mark.IsLost(correction) {
			return true, v.step()
		}
		var l schema.Line
		ok, err := v.line(correction, &l)
		if ledger.IsReadFailure(err) {
			return false, err
		}
		if !ok || err != nil || l.Corrects != corrected {
			v.fault(Fault{
				Kind: FaultCorrection, Seq: correction,
				Where: fmt.Sprintf("the row that leads from line %d to its correction, line %d", corrected, correction),
				Want:  "a correction of it", Found: "another line, or none",
			})
		}
		return true, v.step()
	})
}

// records reports whether the ledger line with the given sequence number is the usage line of the given event ID.
func (v *verifier) records(seq uint64, id string) bool {
	var l schema.Line
	ok, err := v.line(seq, &l)
	return err == nil && ok && l.Kind == schema.KindUsage && l.Event.ID == id
}

const (
	// maxComparedIDs is how many recent ledger lines are searched for duplicate event IDs, at 8 bytes of memory each.
	maxComparedIDs = 1 << 23
	// maxSuspectIDs limits how many possibly duplicated event IDs are tracked while the ledger lines are read again.
	maxSuspectIDs = 1 << 14
)

// doubleCheck finds event IDs that are charged in more than one ledger line.
//
// The state forgets old event IDs, and a forgotten ID counts again if it is sent with another time (see
// fsm/event_ids.go). No stored row reveals such a duplicate. So doubleCheck compares the ID of each of the latest
// maxComparedIDs lines with the IDs of all earlier lines.
type doubleCheck struct {
	v *verifier
	// after is the sequence number of the last line that is too old to have its event ID's hash kept in memory.
	after uint64
	// latest holds the hashes of the event IDs of the most recent usage lines.
	latest []uint64
}

func newDoubleCheck(v *verifier) *doubleCheck {
	// If the store has forgotten no remaining line's event ID, the check of the event ID rows (rowCheck) finds any
	// duplicate. So keep no hashes of IDs.
	if v.mark.Forgotten <= v.mark.Dropped {
		return &doubleCheck{v: v, after: ledger.AllLines}
	}
	return &doubleCheck{v: v, after: v.lastSeq - min(v.lastSeq, maxComparedIDs)}
}

func idHash(l *schema.Line) uint64 { return segment.Key([]byte(l.Event.ID)) }

func (c *doubleCheck) line(l *schema.Line) {
	if l.Kind == schema.KindUsage && l.Seq > c.after {
		c.latest = append(c.latest, idHash(l))
	}
}

// compare reports the event IDs that were charged again after the store had forgotten them. It reads the ledger lines
// again only if two recent IDs have the same hash, or if the ledger has older lines whose hashes were not kept.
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
	// counting maps each suspect event ID to the sequence numbers of the ID's usage lines that were not voided.
	counting := map[string][]uint64{}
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
	for _, id := range sorting.Keys(counting) {
		if lines := counting[id]; len(lines) > 1 && lines[0] <= c.v.mark.Forgotten {
			c.v.fault(Fault{
				Kind: FaultDuplicateEvent, Seq: lines[1], EventID: id,
				Where: "an ID that was used again after the ID window",
				Want:  fmt.Sprintf("line %d only; void the other by its seq", lines[0]),
				Found: fmt.Sprintf("lines %d and %d", lines[0], lines[1]),
			})
		}
	}
	return err
}
