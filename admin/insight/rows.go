package insight

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Each account has a bucket of the file. A key is a table's byte, a time, and what the comment says.
const (
	tableThreadHours = 't' // a thread → threadHour
	tableMisses      = 'x' // a line → its cell and amounts
	tableBreaks      = 'b' // the same, for the first call of a thread's hour that shows a broken cache

	tableHoursOfThread = 'i' // has the thread before the time, and no value
	keyProgress        = "p"
)

// sumTables have a cell → amounts. Most reports need no subjects, and so read far fewer rows.
var sumTables = map[schema.Bucket]struct{ plain, withSubjects byte }{
	schema.BucketHour: {'h', 'H'}, schema.BucketDay: {'d', 'D'}, schema.BucketMonth: {'m', 'M'},
}

const (
	timedTables = "txbhHdDmM"
	timedPrefix = 1 + 8
)

func timedKey(table byte, at int64, rest []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{table}, uint64(max(at, 0))), rest...)
}

func timeOf(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

func hourOfThreadKey(id threadID, hour int64) []byte {
	return binary.BigEndian.AppendUint64(append([]byte{tableHoursOfThread}, id[:]...), uint64(hour))
}

// The fields of a cell.
const (
	byCause = iota
	byMember
	byKey
	byModel
	byProvider
	byChain    // with a line break before and after each entity
	bySubjects // as schema.Subjects
	cellFields
)

const (
	separator     = "\x00"
	maxFieldBytes = 4096 // so that a cell fits into a key
)

// cell is all by which reports filter and group calls.
type cell [cellFields]string

func cellOf(e *schema.Event) cell {
	c := cell{
		byMember:   modelname.Fold(e.Member),
		byKey:      keyOf(e),
		byModel:    e.Model,
		byProvider: e.Metadata[schema.MetadataProvider],
		byChain:    "\n" + strings.Join(e.Chain, "\n") + "\n",
		bySubjects: string(e.Subjects),
	}
	for i, field := range c {
		c[i] = strings.ReplaceAll(field[:min(len(field), maxFieldBytes)], separator, " ")
	}
	return c
}

func (c cell) String() string { return strings.Join(c[:], separator) }

// storedCell is a cell within the bytes of a row.
type storedCell [cellFields][]byte

func (c *storedCell) split(b []byte) (rest []byte) {
	for i := range c {
		c[i], b, _ = bytes.Cut(b, []byte(separator))
	}
	return b
}

// The fields of amounts. All but misses and missedTokens are nano-dollars.
const (
	spent = iota
	judged
	misses
	missedTokens
	excess
	with5m
	with1h
	amountFields
)

type amounts [amountFields]int64

func (a amounts) plus(sign int64, b amounts) amounts {
	for i := range a {
		a[i] += sign * b[i]
	}
	return a
}

func (a amounts) encode() (b []byte) {
	for _, n := range a {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func decodeAmounts(b []byte) (a amounts) {
	for i := range a {
		n, length := binary.Varint(b)
		a[i], b = n, b[length:]
	}
	return a
}

// threadHour is what one hour of a thread has added, so that it can be taken back.
type threadHour struct {
	Ends   ends // after its last call
	LastAt int64
	Cells  map[string]amounts
	Misses [][]byte // keys of tableMisses
	Break  []byte   // a key of tableBreaks, or nil
}

// encodeMiss returns the value for one call. In tableBreaks, its excess is that of its conversation's latest calls.
func encodeMiss(cell string, a amounts) []byte { return append([]byte(cell+separator), a.encode()...) }

// progress is how far an account has been judged.
type progress struct {
	Through uint64   // the last line
	Hash    [32]byte // of that line; zero: unknown
	Zone    string
	Since   int64 // the start of an hour; earlier calls are not covered
}

func encode(row any) []byte {
	var b bytes.Buffer
	e := msgpack.NewEncoder(&b)
	e.UseArrayEncodedStructs(true)
	e.UseCompactInts(true)
	_ = e.Encode(row) // numbers and strings, into memory
	return b.Bytes()
}

// decode leaves the row as it is if there is no value.
func decode(value []byte, row any) error {
	if value == nil {
		return nil
	}
	if err := msgpack.Unmarshal(value, row); err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return nil
}
