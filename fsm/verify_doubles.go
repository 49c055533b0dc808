package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/segment"
)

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
		return &doubleCheck{v: v, after: allLines}
	}
	return &doubleCheck{v: v, after: v.last - min(v.last, maxComparedIDs)}
}

func idHash(l *Line) uint64 { return segment.Key([]byte(l.Event.ID)) }

func (c *doubleCheck) line(l *Line) {
	if l.Kind == KindUsage && l.Seq > c.after {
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
	err := c.v.eachLine(nil, func(seq uint64, l *Line) error {
		lines, suspect := counting[l.Event.ID]
		if !suspect && len(counting) < maxSuspectIDs {
			_, recent := slices.BinarySearch(c.latest, idHash(l))
			suspect = repeated[idHash(l)] || recent && seq <= c.after
		}
		switch {
		case suspect && l.Kind == KindUsage:
			counting[strings.Clone(l.Event.ID)] = append(lines, seq)
		case suspect && l.Kind == KindVoid:
			counting[strings.Clone(l.Event.ID)] = slices.DeleteFunc(lines, func(seq uint64) bool { return seq == l.Corrects })
		}
		return nil
	})
	for _, id := range slices.Sorted(maps.Keys(counting)) {
		if lines := counting[id]; len(lines) > 1 && lines[0] <= c.v.mark.Forgotten {
			c.v.fault(LedgerFault{
				Kind: FaultDouble, Seq: lines[1], EventID: id, Where: "an ID that was used again after the ID window",
				Want: fmt.Sprintf("line %d only; void the other by its seq", lines[0]), Found: fmt.Sprintf("lines %d and %d", lines[0], lines[1]),
			})
		}
	}
	return err
}
