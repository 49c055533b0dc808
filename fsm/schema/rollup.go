package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// A rollup is the sum of an account's ledger lines that share a bucket of time, a model, and one value of a dimension
// (a property to group by, such as the member). Usage is summed in the same Pebble batch that writes the lines, so a
// sum and its lines always agree.
//
// Buckets are hours, days and months in the account's time zone. The dimensions are these, and the breakdowns of
// rollup_breakdown.go:
//
//	entity    the event's entities and all their ancestors. So an entity's sum includes its subtree, as the
//	          tree was when the events were accepted, and the root's row is the account's total
//	type      the type of each such entity; an event counts once, however many entities of the type it has
//	member    the event's member, if the event has a member
//	subject   each of the event's tags, as name:value
//
// An event in a tree of five levels adds to about a dozen rows for each length of bucket, so usage is buffered first
// (fsm/ledger/sum_buffer.go). Rollups can be recomputed from the lines, so the replicas' running checksum leaves them
// out. That allows one write of a rollup for many Raft entries.

// Rollup is the total usage of a set of ledger lines, such as an entity's calls to one model on one day.
type Rollup struct {
	// Events is the number of events that were summed.
	Events int64
	Sums   []RollupSum
	// Last is the time of the latest summed event, in Unix milliseconds. Only two kinds of rollup set it: sums of
	// events with an uncertain cost or no price, and records of an API key's or a member's latest call.
	Last int64

	// isScratch is true if the rollup does not copy the metric names (capabilities) of the usage that is added to it,
	// and so shares their memory.
	isScratch bool
}

// ResetAsScratch empties the rollup for temporary use. The rollup then no longer copies the metric names of the usage
// that is added to it, so the rollup is valid only while the memory of those names is unchanged.
func (r *Rollup) ResetAsScratch() { *r = Rollup{Sums: r.Sums[:0], isScratch: true} }

// AddEvent adds a ledger line's usage to the rollup. events is the line's effect on the number of events; see
// Line.EventDelta.
func (r *Rollup) AddEvent(e *Event, events int64) {
	r.Events += events
	for _, q := range e.Usage {
		r.Add(q.Capability, q.Amount, events)
	}
}

// Add adds an amount to the sum of one capability (a metric, such as usd). events is added to the count of events that
// report the capability: 1 for a new event, -1 for a voided event, and 0 for a changed amount.
func (r *Rollup) Add(capability string, amount, events int64) {
	i := r.IndexOf(capability)
	s := &r.Sums[i]
	s.Events += events
	s.Add(amount>>63, uint64(amount))
}

// IndexOf returns the index in Sums of a capability (a metric, such as usd). If the capability is missing, IndexOf
// first inserts a zero sum at its sorted position.
func (r *Rollup) IndexOf(capability string) int {
	i := len(r.Sums)
	// The search runs backwards, because a new capability usually sorts last.
	for i > 0 && r.Sums[i-1].Capability >= capability {
		i--
	}
	if i < len(r.Sums) && r.Sums[i].Capability == capability {
		return i
	}
	if !r.isScratch {
		capability = strings.Clone(capability)
	}
	r.Sums = slices.Insert(r.Sums, i, RollupSum{Capability: capability})
	return i
}

// Merge adds another rollup to this rollup.
func (r *Rollup) Merge(other *Rollup) {
	r.Events += other.Events
	r.Last = max(r.Last, other.Last)
	for i, s := range other.Sums {
		// Usually both rollups list the same capabilities, and no search is needed.
		if i >= len(r.Sums) || r.Sums[i].Capability != s.Capability {
			i = r.IndexOf(s.Capability)
		}
		r.Sums[i].Events += s.Events
		r.Sums[i].Add(s.Hi, s.Lo)
	}
}

// IsZero reports whether all the rollup's sums and counts are zero, as after every event in the rollup was voided.
func (r *Rollup) IsZero() bool {
	for _, s := range r.Sums {
		if s.Hi != 0 || s.Lo != 0 || s.Events != 0 {
			return false
		}
	}
	return r.Events == 0
}

// String describes the rollup for a person: the number of events, and then each capability's sum and events.
func (r *Rollup) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "events %d", r.Events)
	for _, sum := range r.Sums {
		if n, fits := sum.Amount(); fits {
			fmt.Fprintf(&s, ", %s %d of %d", sum.Capability, n, sum.Events)
		} else {
			fmt.Fprintf(&s, ", %s %d·2^64+%d of %d", sum.Capability, sum.Hi, sum.Lo, sum.Events)
		}
	}
	return s.String()
}

// RollupSum is a Rollup's total for one capability (a metric, such as usd). The value is Hi·2⁶⁴ + Lo, in two's
// complement. A sum needs 128 bits, because a few ledger lines of up to MaxAmount each would overflow an int64.
type RollupSum struct {
	Capability string
	// Events is the number of summed events that report an amount for this metric.
	Events int64
	Hi     int64
	Lo     uint64
}

// Add adds the 128-bit number hi·2⁶⁴ + lo to the sum.
func (s *RollupSum) Add(hi int64, lo uint64) {
	sum, carry := bits.Add64(s.Lo, lo, 0)
	s.Hi, s.Lo = s.Hi+hi+int64(carry), sum
}

// Amount returns the sum, or false if it does not fit into an int64.
func (s *RollupSum) Amount() (int64, bool) {
	return int64(s.Lo), s.Hi == int64(s.Lo)>>63
}

// The first byte of a stored Rollup is one of these versions. The whole encoding is:
//
//	version u8 | last varint, only with timedRollup | events varint | number of sums uvarint | the sums
//	each sum:  length of the capability uvarint | capability | events varint | hi varint | lo u64
const (
	rollupVersion = 1
	timedRollup   = 2
)

// ErrDamagedRollup means that a stored Rollup cannot be decoded.
var ErrDamagedRollup = errors.New("a rollup is damaged")

// Append appends the rollup's stored encoding to dst.
func (r *Rollup) Append(dst []byte) []byte {
	if r.Last == 0 {
		dst = append(dst, rollupVersion)
	} else {
		dst = binary.AppendVarint(append(dst, timedRollup), r.Last)
	}
	dst = binary.AppendVarint(dst, r.Events)
	dst = binary.AppendUvarint(dst, uint64(len(r.Sums)))
	for _, s := range r.Sums {
		dst = binary.AppendUvarint(dst, uint64(len(s.Capability)))
		dst = append(dst, s.Capability...)
		dst = binary.AppendVarint(dst, s.Events)
		dst = binary.AppendVarint(dst, s.Hi)
		dst = binary.BigEndian.AppendUint64(dst, s.Lo)
	}
	return dst
}

// DecodeRollup decodes a stored Rollup. The result shares no memory with the stored bytes.
func DecodeRollup(stored []byte) (*Rollup, error) {
	r := &Rollup{}
	if err := r.MergeStored(stored); err != nil {
		return nil, err
	}
	return r, nil
}

// MergeStored adds an encoded Rollup to this rollup, and keeps no reference to the stored bytes. It allocates only for
// a capability that this rollup lacks. After an error, this rollup must be discarded.
func (r *Rollup) MergeStored(stored []byte) error {
	events, i := int64(0), 0
	last, err := EachStoredSum(stored, &events, func(capability []byte, s RollupSum) {
		// Usually both rollups list the same capabilities, and no search is needed.
		if i >= len(r.Sums) || r.Sums[i].Capability != string(capability) {
			i = r.IndexOf(StringView(capability))
		}
		r.Sums[i].Events += s.Events
		r.Sums[i].Add(s.Hi, s.Lo)
		i++
	})
	r.Events += events
	r.Last = max(r.Last, last)
	return err
}

// CutRollupHead splits an encoded Rollup into the time of its latest event, which may be 0, and the remaining bytes.
func CutRollupHead(stored []byte) (last int64, rest []byte, err error) {
	if len(stored) > 0 && stored[0] == rollupVersion {
		return 0, stored[1:], nil
	}
	if len(stored) > 0 && stored[0] == timedRollup {
		if last, size := binary.Varint(stored[1:]); size > 0 {
			return last, stored[1+size:], nil
		}
	}
	return 0, nil, ErrDamagedRollup
}

// EachStoredSum decodes a stored Rollup without building it. It sets events to the number of events, calls f with each
// sum, and returns the time of the latest event. The capability's name is valid only during the call of f.
func EachStoredSum(stored []byte, events *int64, f func(capability []byte, s RollupSum)) (last int64, err error) {
	last, rest, err := CutRollupHead(stored)
	if err != nil {
		return 0, err
	}
	bad := false
	number := func() int64 {
		n, size := binary.Varint(rest)
		if size <= 0 {
			bad, rest = true, nil
			return 0
		}
		rest = rest[size:]
		return n
	}
	length := func() uint64 {
		n, size := binary.Uvarint(rest)
		// Each element takes at least one byte, so a valid length cannot exceed the remaining bytes.
		if size <= 0 || n > uint64(len(rest)-size) {
			bad, rest = true, nil
			return 0
		}
		rest = rest[size:]
		return n
	}
	*events = number()
	for n := length(); n > 0 && !bad; n-- {
		var s RollupSum
		size := length()
		capability := rest[:size]
		rest = rest[size:]
		s.Events, s.Hi = number(), number()
		if len(rest) < 8 {
			return 0, ErrDamagedRollup
		}
		s.Lo, rest = binary.BigEndian.Uint64(rest), rest[8:]
		f(capability, s)
	}
	if bad || len(rest) > 0 {
		return 0, ErrDamagedRollup
	}
	return last, nil
}
