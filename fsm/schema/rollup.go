package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
)

// A rollup is the sum of those ledger lines of one account that share a bucket of time, one value
// of a dimension, and a model. Usage is summed in the same Pebble batch that has its
// lines, so a sum and its lines always agree.
//
// Buckets are hours, days and months in the account's time zone. Dimensions are
//
//	entity    every entity of the event's chain. So an entity's sum includes its subtree, as the
//	          tree was when the events were accepted, and the root's row is the account's total
//	type      every entity type in the chain; an event counts once, however many entities of the type it has
//	member    the event's member, if it has one
//	subject   each of its subjects, as name:value
//
// and the breakdowns of rollup_breakdown.go.
//
// An event in a tree of five levels adds to about a dozen rows for each length of bucket, so usage
// is buffered first (fsm/ledger/sum_buffer.go). Rollups follow from the lines, so they are not part
// of the running checksum. That is what allows one write for many entries.

// Bucket is a length of time that usage is summed by.
type Bucket string

// The buckets, in the account's time zone.
const (
	BucketHour  Bucket = "hour"
	BucketDay   Bucket = "day"
	BucketMonth Bucket = "month"

	BucketMinute Bucket = "minute" // has no stored sums
)

const MinuteMS = 60_000

// Period returns the bucket that a time is in, as [start, end). Every unknown length is a minute.
func (b Bucket) Period(zone period.Zone, at int64) (start, end int64) {
	for _, each := range Buckets {
		if each.Bucket == b {
			return zone.Period(each.Every, at)
		}
	}
	start = at / MinuteMS * MinuteMS
	return start, start + MinuteMS
}

// Buckets has the lengths of time into which every line is summed. code is the bucket's byte in a
// key.
var Buckets = [...]struct {
	Bucket Bucket
	Code   byte
	Every  Every
}{{BucketHour, 'h', EveryHour}, {BucketDay, 'd', EveryDay}, {BucketMonth, 'm', EveryMonth}}

// BucketStarts has the start of one of each of the buckets.
type BucketStarts [len(Buckets)]int64

// BucketCode returns a bucket's byte in a key.
func BucketCode(bucket Bucket) (byte, error) {
	for _, b := range Buckets {
		if b.Bucket == bucket {
			return b.Code, nil
		}
	}
	return 0, Invalid("bucket", "Usage cannot be summed by %q. Choose hour, day or month.", bucket)
}

// The dimensions, as bytes in a key.
const (
	DimEntity  = 'e'
	DimType    = 't'
	DimMember  = 'm'
	DimSubject = 's'
)

// Rollup is one row. A sum has 128 bits, because a few lines of up to MaxAmount each need more than
// 63.
type Rollup struct {
	Events int64 // number of events in it
	Sums   []RollupSum
	Last   int64 // time of the latest event, in rows of doubts and of last calls; otherwise 0

	isScratch bool // it refers to the names of what was added, in place of copying them
}

// ResetAsScratch empties r for a sum that is used before what is added to it changes.
func (r *Rollup) ResetAsScratch() { *r = Rollup{Sums: r.Sums[:0], isScratch: true} }

// RollupSum is the sum of one capability: hi·2⁶⁴ + lo in two's complement.
type RollupSum struct {
	Capability string
	Events     int64 // number of events that have the capability
	Hi         int64
	Lo         uint64
}

// Add adds an amount that stands for a number of events: 1 for an event's line, −1 to take one
// back.
func (r *Rollup) Add(capability string, amount, events int64) {
	i := r.Place(capability)
	s := &r.Sums[i]
	s.Events += events
	s.Add(amount>>63, uint64(amount))
}

// Place returns where a capability's sum is, and begins that if there is none.
func (r *Rollup) Place(capability string) int {
	i := len(r.Sums)
	for i > 0 && r.Sums[i-1].Capability >= capability { // a new one is usually the last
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

func (s *RollupSum) Add(hi int64, lo uint64) {
	sum, carry := bits.Add64(s.Lo, lo, 0)
	s.Hi, s.Lo = s.Hi+hi+int64(carry), sum
}

// Amount returns the sum, or false if it does not fit into an int64.
func (s *RollupSum) Amount() (int64, bool) {
	return int64(s.Lo), s.Hi == int64(s.Lo)>>63
}

// Merge adds another row to r.
func (r *Rollup) Merge(o *Rollup) {
	r.Events += o.Events
	r.Last = max(r.Last, o.Last)
	for i, s := range o.Sums {
		if i >= len(r.Sums) || r.Sums[i].Capability != s.Capability { // usually both have the same ones
			i = r.Place(s.Capability)
		}
		r.Sums[i].Events += s.Events
		r.Sums[i].Add(s.Hi, s.Lo)
	}
}

// A stored row: version u8 | last varint, only with timedRollup | events varint | number of sums uvarint | per sum:
// length of the capability uvarint, the capability, events varint, hi varint, lo u64.
const (
	rollupVersion = 1
	timedRollup   = 2
)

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

var ErrRollup = errors.New("a rollup is damaged")

// DecodeRollup decodes a stored row. The result does not refer to v.
func DecodeRollup(v []byte) (*Rollup, error) {
	r := &Rollup{}
	if err := r.MergeStored(v); err != nil {
		return nil, err
	}
	return r, nil
}

// MergeStored adds a stored row to r, without referring to it afterwards. It allocates only for a
// capability that r does not have yet. After an error, r must be thrown away.
func (r *Rollup) MergeStored(v []byte) error {
	events, i := int64(0), 0
	last, err := EachStoredSum(v, &events, func(capability []byte, s RollupSum) {
		if i >= len(r.Sums) || r.Sums[i].Capability != string(capability) { // usually both have the same ones
			i = r.Place(StringView(capability))
		}
		r.Sums[i].Events += s.Events
		r.Sums[i].Add(s.Hi, s.Lo)
		i++
	})
	r.Events += events
	r.Last = max(r.Last, last)
	return err
}

// CutRollupHead returns a stored row's latest time, and what follows that.
func CutRollupHead(v []byte) (last int64, rest []byte, err error) {
	if len(v) > 0 && v[0] == rollupVersion {
		return 0, v[1:], nil
	}
	if len(v) > 0 && v[0] == timedRollup {
		if last, size := binary.Varint(v[1:]); size > 0 {
			return last, v[1+size:], nil
		}
	}
	return 0, nil, ErrRollup
}

// EachStoredSum reads a stored row: its number of events, and each of its sums. The capability's
// name is valid during the call only.
func EachStoredSum(v []byte, events *int64, f func(capability []byte, s RollupSum)) (last int64, err error) {
	last, rest, err := CutRollupHead(v)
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
		if size <= 0 || n > uint64(len(rest)-size) { // each element takes at least one byte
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
			return 0, ErrRollup
		}
		s.Lo, rest = binary.BigEndian.Uint64(rest), rest[8:]
		f(capability, s)
	}
	if bad || len(rest) > 0 {
		return 0, ErrRollup
	}
	return last, nil
}

// RollupPrefix appends the start of the keys of one account, bucket length and dimension.
func RollupPrefix(dst []byte, account string, bucket, dimension byte) []byte {
	dst = append(append(append(dst, TableRollup), account...), 0)
	return append(dst, bucket, dimension)
}

// AppendRollupRow appends the rest of a key: the bucket's start, the value, the model.
func AppendRollupRow(dst []byte, start int64, value, model string) []byte {
	return RollupName{Value: value, Model: model}.appendRow(dst, start)
}

// RollupName is what the rows of one value and model have in common.
type RollupName struct {
	Dimension           byte
	Place, Value, Model string // only a breakdown has a place
}

func (n RollupName) AppendKey(dst []byte, account string, bucket byte, start int64) []byte {
	return n.appendRow(RollupPrefix(dst, account, bucket, n.Dimension), start)
}

func (n RollupName) appendRow(dst []byte, start int64) []byte {
	return n.AppendValueAndModel(AppendRollupStart(dst, start))
}

func (n RollupName) AppendValueAndModel(dst []byte) []byte {
	dst = AppendRollupValue(dst, n.Place, n.Value)
	return append(append(dst, endOfValue...), n.Model...)
}

func AppendRollupStart(dst []byte, start int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(start)^(1<<63))
}

// AppendRollupValue appends a value, after its place if it has one. It need not be an id (a member is any text), so a
// NUL in it is escaped.
func AppendRollupValue(dst []byte, place, value string) []byte {
	if place != "" {
		dst = append(AppendRollupValue(dst, "", place), 0, 0xff)
	}
	for nul := strings.IndexByte(value, 0); nul >= 0; nul = strings.IndexByte(value, 0) {
		dst, value = append(append(dst, value[:nul+1]...), 0xff), value[nul+1:]
	}
	return append(dst, value...)
}

// SplitRollupRow reverses AppendRollupRow. row is the key without its prefix.
func SplitRollupRow(row []byte) (start int64, value, model string, ok bool) {
	if len(row) < 8 {
		return 0, "", "", false
	}
	start = int64(binary.BigEndian.Uint64(row) ^ (1 << 63))
	value, model, ok = strings.Cut(string(row[8:]), endOfValue)
	return start, unescapeRollupValue(value), model, ok
}

// endOfValue stands between a key's value and its model.
const endOfValue = "\x00\x01"

func unescapeRollupValue(stored string) string { return strings.ReplaceAll(stored, "\x00\xff", "\x00") }

// RollupStart returns the start of a row's bucket. row is the key without its prefix.
func RollupStart(row []byte) (int64, bool) {
	if len(row) < 8 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(row) ^ (1 << 63)), true
}

// Interval is a span of time, [start, end) in Unix milliseconds.
type Interval struct{ Start, End int64 }

// Cancels reports whether everything that was added has been subtracted again.
func (r *Rollup) Cancels() bool {
	for _, s := range r.Sums {
		if s.Hi != 0 || s.Lo != 0 || s.Events != 0 {
			return false
		}
	}
	return r.Events == 0
}

// String writes a row for a person.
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
