package fsm

import (
	"encoding/binary"
	"errors"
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
// and the breakdowns of ledger_rollup_breakdown.go.
//
// An event in a tree of five levels adds to about a dozen rows for each length of bucket, so usage
// is buffered first (ledger_rollup_buffer.go). Rollups follow from the lines, so they are not part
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

const minuteMS = 60_000

// Period returns the bucket that a time is in, as [start, end). Every unknown length is a minute.
func (b Bucket) Period(zone period.Zone, at int64) (start, end int64) {
	for _, each := range buckets {
		if each.bucket == b {
			return zone.Period(each.every, at)
		}
	}
	start = at / minuteMS * minuteMS
	return start, start + minuteMS
}

// buckets has the lengths of time into which every line is summed. code is the bucket's byte in a
// key.
var buckets = [...]struct {
	bucket Bucket
	code   byte
	every  Every
}{{BucketHour, 'h', EveryHour}, {BucketDay, 'd', EveryDay}, {BucketMonth, 'm', EveryMonth}}

// bucketStarts has the start of one of each of the buckets.
type bucketStarts [len(buckets)]int64

// codeOf returns a bucket's byte in a key.
func codeOf(bucket Bucket) (byte, error) {
	for _, b := range buckets {
		if b.bucket == bucket {
			return b.code, nil
		}
	}
	return 0, Invalid("bucket", "Usage cannot be summed by %q. Choose hour, day or month.", bucket)
}

// The dimensions, as bytes in a key.
const (
	dimEntity  = 'e'
	dimType    = 't'
	dimMember  = 'm'
	dimSubject = 's'
)

// rollup is one row. A sum has 128 bits, because a few lines of up to MaxAmount each need more than
// 63.
type rollup struct {
	events int64 // number of events in it
	sums   []rollupSum
	last   int64 // time of the latest event, in rows of doubts and of last calls; otherwise 0

	isScratch bool // it refers to the names of what was added, in place of copying them
}

// resetAsScratch empties r for a sum that is used before what is added to it changes.
func (r *rollup) resetAsScratch() { *r = rollup{sums: r.sums[:0], isScratch: true} }

// rollupSum is the sum of one capability: hi·2⁶⁴ + lo in two's complement.
type rollupSum struct {
	capability string
	events     int64 // number of events that have the capability
	hi         int64
	lo         uint64
}

// add adds an amount that stands for a number of events: 1 for an event's line, −1 to take one
// back.
func (r *rollup) add(capability string, amount, events int64) {
	i := r.place(capability)
	s := &r.sums[i]
	s.events += events
	s.add(amount>>63, uint64(amount))
}

// place returns where a capability's sum is, and begins that if there is none.
func (r *rollup) place(capability string) int {
	i := len(r.sums)
	for i > 0 && r.sums[i-1].capability >= capability { // a new one is usually the last
		i--
	}
	if i < len(r.sums) && r.sums[i].capability == capability {
		return i
	}
	if !r.isScratch {
		capability = strings.Clone(capability)
	}
	r.sums = slices.Insert(r.sums, i, rollupSum{capability: capability})
	return i
}

func (s *rollupSum) add(hi int64, lo uint64) {
	sum, carry := bits.Add64(s.lo, lo, 0)
	s.hi, s.lo = s.hi+hi+int64(carry), sum
}

// amount returns the sum, or false if it does not fit into an int64.
func (s *rollupSum) amount() (int64, bool) {
	return int64(s.lo), s.hi == int64(s.lo)>>63
}

// merge adds another row to r.
func (r *rollup) merge(o *rollup) {
	r.events += o.events
	r.last = max(r.last, o.last)
	for i, s := range o.sums {
		if i >= len(r.sums) || r.sums[i].capability != s.capability { // usually both have the same ones
			i = r.place(s.capability)
		}
		r.sums[i].events += s.events
		r.sums[i].add(s.hi, s.lo)
	}
}

// A stored row: version u8 | last varint, only with timedRollup | events varint | number of sums uvarint | per sum:
// length of the capability uvarint, the capability, events varint, hi varint, lo u64.
const (
	rollupVersion = 1
	timedRollup   = 2
)

func (r *rollup) append(dst []byte) []byte {
	if r.last == 0 {
		dst = append(dst, rollupVersion)
	} else {
		dst = binary.AppendVarint(append(dst, timedRollup), r.last)
	}
	dst = binary.AppendVarint(dst, r.events)
	dst = binary.AppendUvarint(dst, uint64(len(r.sums)))
	for _, s := range r.sums {
		dst = binary.AppendUvarint(dst, uint64(len(s.capability)))
		dst = append(dst, s.capability...)
		dst = binary.AppendVarint(dst, s.events)
		dst = binary.AppendVarint(dst, s.hi)
		dst = binary.BigEndian.AppendUint64(dst, s.lo)
	}
	return dst
}

var errRollup = errors.New("a rollup is damaged")

// decodeRollup decodes a stored row. The result does not refer to v.
func decodeRollup(v []byte) (*rollup, error) {
	r := &rollup{}
	if err := r.mergeStored(v); err != nil {
		return nil, err
	}
	return r, nil
}

// mergeStored adds a stored row to r, without referring to it afterwards. It allocates only for a
// capability that r does not have yet. After an error, r must be thrown away.
func (r *rollup) mergeStored(v []byte) error {
	events, i := int64(0), 0
	last, err := eachStoredSum(v, &events, func(capability []byte, s rollupSum) {
		if i >= len(r.sums) || r.sums[i].capability != string(capability) { // usually both have the same ones
			i = r.place(view(capability))
		}
		r.sums[i].events += s.events
		r.sums[i].add(s.hi, s.lo)
		i++
	})
	r.events += events
	r.last = max(r.last, last)
	return err
}

// cutRollupHead returns a stored row's latest time, and what follows that.
func cutRollupHead(v []byte) (last int64, rest []byte, err error) {
	if len(v) > 0 && v[0] == rollupVersion {
		return 0, v[1:], nil
	}
	if len(v) > 0 && v[0] == timedRollup {
		if last, size := binary.Varint(v[1:]); size > 0 {
			return last, v[1+size:], nil
		}
	}
	return 0, nil, errRollup
}

// eachStoredSum reads a stored row: its number of events, and each of its sums. The capability's
// name is valid during the call only.
func eachStoredSum(v []byte, events *int64, f func(capability []byte, s rollupSum)) (last int64, err error) {
	last, rest, err := cutRollupHead(v)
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
		var s rollupSum
		size := length()
		capability := rest[:size]
		rest = rest[size:]
		s.events, s.hi = number(), number()
		if len(rest) < 8 {
			return 0, errRollup
		}
		s.lo, rest = binary.BigEndian.Uint64(rest), rest[8:]
		f(capability, s)
	}
	if bad || len(rest) > 0 {
		return 0, errRollup
	}
	return last, nil
}

// rollupPrefix appends the start of the keys of one account, bucket length and dimension.
func rollupPrefix(dst []byte, account string, bucket, dimension byte) []byte {
	dst = append(append(append(dst, tableRollup), account...), 0)
	return append(dst, bucket, dimension)
}

// appendRollupRow appends the rest of a key: the bucket's start, the value, the model.
func appendRollupRow(dst []byte, start int64, value, model string) []byte {
	return rollupName{value: value, model: model}.appendRow(dst, start)
}

// rollupName is what the rows of one value and model have in common.
type rollupName struct {
	dimension           byte
	place, value, model string // only a breakdown has a place
}

func (n rollupName) appendKey(dst []byte, account string, bucket byte, start int64) []byte {
	return n.appendRow(rollupPrefix(dst, account, bucket, n.dimension), start)
}

func (n rollupName) appendRow(dst []byte, start int64) []byte {
	return n.appendValueAndModel(appendRollupStart(dst, start))
}

func (n rollupName) appendValueAndModel(dst []byte) []byte {
	dst = appendRollupValue(dst, n.place, n.value)
	return append(append(dst, endOfValue...), n.model...)
}

func appendRollupStart(dst []byte, start int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(start)^(1<<63))
}

// appendRollupValue appends a value, after its place if it has one. It need not be an id (a member is any text), so a
// NUL in it is escaped.
func appendRollupValue(dst []byte, place, value string) []byte {
	if place != "" {
		dst = append(appendRollupValue(dst, "", place), 0, 0xff)
	}
	for nul := strings.IndexByte(value, 0); nul >= 0; nul = strings.IndexByte(value, 0) {
		dst, value = append(append(dst, value[:nul+1]...), 0xff), value[nul+1:]
	}
	return append(dst, value...)
}

// splitRollupRow reverses appendRollupRow. row is the key without its prefix.
func splitRollupRow(row []byte) (start int64, value, model string, ok bool) {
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
