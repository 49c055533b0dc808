package schema

import (
	"encoding/binary"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
)

// The key of a rollup is:
//
//	TableRollup | account | 0 | bucket's code | dimension | bucket's start u64 | value | 0 1 | model
//
// The sign bit of the start is flipped, so that keys sort by time. A NUL byte in the value is written as 0 0xff.

// Bucket is a length of time by which usage is summed, such as an hour.
type Bucket string

// The lengths of buckets. Hours, days and months follow the account's time zone.
const (
	BucketHour  Bucket = "hour"
	BucketDay   Bucket = "day"
	BucketMonth Bucket = "month"

	// BucketMinute has no stored sums. A query adds up minutes from the ledger lines.
	BucketMinute Bucket = "minute"
)

// MinuteMS is one minute in milliseconds.
const MinuteMS = 60_000

// Buckets lists the lengths of time by which stored usage is summed. Code is a length's byte in a rollup's key.
var Buckets = [...]struct {
	Bucket Bucket
	Code   byte
	Every  Every
}{{BucketHour, 'h', EveryHour}, {BucketDay, 'd', EveryDay}, {BucketMonth, 'm', EveryMonth}}

// BucketStarts holds the start of an hour, a day and a month, in the order of Buckets, in Unix milliseconds.
type BucketStarts [len(Buckets)]int64

// Interval is a span of time, [start, end) in Unix milliseconds.
type Interval struct{ Start, End int64 }

// Period returns the bucket that contains a time, as [start, end) in Unix milliseconds. Any Bucket other than hour, day
// or month is treated as a minute.
func (b Bucket) Period(zone period.Zone, at int64) (start, end int64) {
	for _, each := range Buckets {
		if each.Bucket == b {
			return zone.Period(each.Every, at)
		}
	}
	start = at / MinuteMS * MinuteMS
	return start, start + MinuteMS
}

// BucketCode returns the byte that stands for a bucket in a rollup's key, or an error if the bucket has no stored sums.
func BucketCode(bucket Bucket) (byte, error) {
	for _, b := range Buckets {
		if b.Bucket == bucket {
			return b.Code, nil
		}
	}
	return 0, Invalid("bucket", "Usage cannot be summed by %q. Choose hour, day or month.", bucket)
}

// The dimensions of rollups. A dimension is a property by which usage is grouped and summed, such as the member. Each
// constant is the byte that stands for the dimension in a rollup's key.
const (
	DimEntity  = 'e'
	DimType    = 't'
	DimMember  = 'm'
	DimSubject = 's'
)

// RollupName identifies a series of usage sums over time. It names a dimension (a property to group by, such as the
// member), one value of the dimension, and a model.
type RollupName struct {
	Dimension byte
	// Place names the entity or member whose usage the rollup subdivides, such as the team in a team's usage by
	// provider. Place is empty for the plain sums by entity, type, member and tag.
	Place, Value, Model string
}

// AppendKey appends the key of the named rollup for one bucket. bucket is a code from Buckets.
func (n RollupName) AppendKey(dst []byte, account string, bucket byte, start int64) []byte {
	return n.appendRow(RollupPrefix(dst, account, bucket, n.Dimension), start)
}

func (n RollupName) appendRow(dst []byte, start int64) []byte {
	return n.AppendValueAndModel(AppendRollupStart(dst, start))
}

// AppendValueAndModel appends the end of a rollup's key, which follows the bucket's start time.
func (n RollupName) AppendValueAndModel(dst []byte) []byte {
	dst = AppendRollupValue(dst, n.Place, n.Value)
	return append(append(dst, endOfValue...), n.Model...)
}

// RollupPrefix appends the prefix that the keys of all rollups of one account, bucket length and dimension share.
func RollupPrefix(dst []byte, account string, bucket, dimension byte) []byte {
	dst = append(append(append(dst, TableRollup), account...), 0)
	return append(dst, bucket, dimension)
}

// AppendRollupRow appends the part of a rollup's key that follows RollupPrefix: the start time, value and model.
func AppendRollupRow(dst []byte, start int64, value, model string) []byte {
	return RollupName{Value: value, Model: model}.appendRow(dst, start)
}

// AppendRollupStart appends a bucket's start time to a rollup's key, in a form that sorts by time.
func AppendRollupStart(dst []byte, start int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(start)^(1<<63))
}

// AppendRollupValue appends a dimension's value, such as a provider's name, to a rollup's key. A nonempty place, which
// is the entity or member whose usage is subdivided, precedes the value. NUL bytes are escaped, because a value such as
// a member's name can be any text.
func AppendRollupValue(dst []byte, place, value string) []byte {
	if place != "" {
		dst = append(AppendRollupValue(dst, "", place), 0, 0xff)
	}
	for nul := strings.IndexByte(value, 0); nul >= 0; nul = strings.IndexByte(value, 0) {
		dst, value = append(append(dst, value[:nul+1]...), 0xff), value[nul+1:]
	}
	return append(dst, value...)
}

// endOfValue separates the dimension's value from the model in a rollup's key.
const endOfValue = "\x00\x01"

func unescapeRollupValue(stored string) string { return strings.ReplaceAll(stored, "\x00\xff", "\x00") }

// SplitRollupRow parses a rollup's key into the bucket's start, the value and the model. row is the key without its
// RollupPrefix.
func SplitRollupRow(row []byte) (start int64, value, model string, ok bool) {
	if len(row) < 8 {
		return 0, "", "", false
	}
	start = int64(binary.BigEndian.Uint64(row) ^ (1 << 63))
	value, model, ok = strings.Cut(string(row[8:]), endOfValue)
	return start, unescapeRollupValue(value), model, ok
}

// RollupStart returns the bucket's start time from a rollup's key. row is the key without its RollupPrefix.
func RollupStart(row []byte) (int64, bool) {
	if len(row) < 8 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(row) ^ (1 << 63)), true
}
