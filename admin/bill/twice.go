package bill

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/bursar-dev/bursar/internal/message"
)

// digest has a hash of each day's rows. It depends on what they say, and not on their order or on
// how the file spells them. Rows that are all zero are not in it.
type digest map[int64]uint64

func (d digest) add(x *Row, columns []Column) {
	for i := range x.Amounts {
		if a := &x.Amounts[i]; a.Sign() != 0 {
			var room [128]byte
			key := append(append(append(room[:0], x.Model...), byte(a.Sign()+1)), columns[i].Capability...)
			key = append(key, x.Member...)
			for _, word := range a.n.Bits() {
				key = binary.LittleEndian.AppendUint64(key, uint64(word))
			}
			d[x.Day] += xxhash.Sum64(key)
		}
	}
}

func (d digest) equal(other digest) bool { return len(d) > 0 && maps.Equal(d, other) }

// CheckOverlap refuses a bill that has the same rows as another on some day, which would count twice. Bills that only share
// days, as those of two workspaces do, pass.
func (s *Summary) CheckOverlap(other *Summary, name string, days *Calendar) error {
	var same []int64
	for day, hash := range s.days {
		if h, ok := other.days[day]; ok && h == hash {
			same = append(same, day)
		}
	}
	if len(same) == 0 {
		return nil
	}
	return message.New("This file and %s have identical costs on %d of the days from %s to %s, so those costs would be counted twice. "+
		"Remove the repeated days from one file. If they are separate charges, combine the two files into one.",
		name, len(same), days.Label(slices.Min(same)), days.Label(slices.Max(same)))
}
