package schema

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"unsafe"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// LineReader reads only the part of a stored ledger line that a backfill or a filter needs, many
// times faster than decoding the line. Applying waits for a backfill, and a filter skips most
// lines. The fields point into the value and are valid until the next read.
type LineReader struct {
	Settled int64
	At      int64
	Chain   []string
	Usage   []Quantity
	Model   string
	Key     string
	Member  string
	Parts   []CallPart

	Subjects Subjects

	Unattributed, Unpriced, Uncertain bool

	Basis Basis

	packed *PackedLine // memory for the present line
}

// msgpackScanner reads a msgpack value from front to back.
type msgpackScanner struct {
	rest []byte // of the value
	bad  bool   // the value ended too soon, or held something unexpected
}

var ErrLine = errors.New("a ledger line is damaged")

func (l *LineReader) Read(value []byte) error {
	if len(value) == 0 || value[0] != PackedVersion {
		return ErrLine
	}
	return l.readPacked(value)
}

// Decode decodes a stored line. The line is valid until the next call, its texts for ever.
func (p *PackedLine) Decode(value []byte) (*Line, error) {
	p.line = Line{}
	if len(value) == 0 || value[0] != PackedVersion {
		return nil, ErrLine
	}
	p.Unpacker = Unpacker{B: value, Pos: 1, Text: string(value)}
	p.line.unpackHead(&p.Unpacker)
	p.mem.Reset()
	p.near.n = 0
	x := eventUnpacker{Unpacker: &p.Unpacker, mem: &p.mem, near: &p.near}
	x.event(&p.line.Event)
	if !p.Done() {
		return nil, ErrLine
	}
	return &p.line, nil
}

// StringView returns b as a text that shares its memory. It is valid as long as b does not change.
func StringView(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// The format: https://github.com/msgpack/msgpack/blob/master/spec.md

// take returns the next n bytes.
func (l *msgpackScanner) take(n uint64) []byte {
	if n > uint64(len(l.rest)) {
		l.bad, l.rest = true, nil
		return nil
	}
	b := l.rest[:n]
	l.rest = l.rest[n:]
	return b
}

// code returns the byte that says what follows, or nil if there is none.
func (l *msgpackScanner) code() byte {
	if b := l.take(1); b != nil {
		return b[0]
	}
	return 0xc0
}

// unsigned reads a number of 1, 2, 4 or 8 bytes.
func (l *msgpackScanner) unsigned(size uint64) uint64 {
	var full [8]byte
	copy(full[8-size:], l.take(size))
	return binary.BigEndian.Uint64(full[:])
}

// length reads the head of a map or a list. fix is the code of an empty short one, and wide that of
// one whose length has 16 bits; the next code has 32 bits. Nil counts as empty.
func (l *msgpackScanner) length(fix, wide byte) uint64 {
	switch c := l.code(); {
	case c&0xf0 == fix:
		return uint64(c & 0x0f)
	case c == wide:
		return l.unsigned(2)
	case c == wide+1:
		return l.unsigned(4)
	case c != 0xc0:
		l.bad = true
	}
	return 0
}

func (l *msgpackScanner) text() []byte {
	switch c := l.code(); {
	case c&0xe0 == 0xa0:
		return l.take(uint64(c & 0x1f))
	case c >= 0xd9 && c <= 0xdb:
		return l.take(l.unsigned(1 << (c - 0xd9)))
	}
	l.bad = true
	return nil
}

func (l *msgpackScanner) flag() bool {
	c := l.code()
	l.bad = l.bad || c != 0xc2 && c != 0xc3
	return c == 0xc3
}

func (l *msgpackScanner) number() int64 {
	switch c := l.code(); {
	case c < 0x80, c >= 0xe0:
		return int64(int8(c))
	case c >= 0xcc && c <= 0xcf:
		if n := l.unsigned(1 << (c - 0xcc)); n <= math.MaxInt64 {
			return int64(n)
		}
	case c >= 0xd0 && c <= 0xd3:
		size := uint64(1) << (c - 0xd0)
		shift := 64 - 8*size
		return int64(l.unsigned(size)<<shift) >> shift
	}
	l.bad = true
	return 0
}

// BackfillTarget is a new assignment that counts what its present period has used already.
type BackfillTarget struct {
	Change     int // index in the changes
	Capability string
	Start, End int64
}

func (l *LineReader) Add(target BackfillTarget, used map[int]int64) {
	if l.At < target.Start || l.At >= target.End {
		return
	}
	used[target.Change] = saturate.Add(used[target.Change],
		AmountInPeriod(l.Usage, target.Capability, target.Start, target.End))
}

// UsedBy returns the sum of each target, by index of change. fits is false if one is missing, as after the end of a period.
func (h *SealedLines) UsedBy(targets map[string][]BackfillTarget) (used map[int]int64, fits bool) {
	if h == nil {
		return nil, false
	}
	used = map[int]int64{}
	for entity, list := range targets {
		for _, target := range list {
			i := slices.IndexFunc(h.Used, func(s BackfillSum) bool {
				return s.Key() == BackfillKey{
					Entity: entity, capability: target.Capability, start: target.Start, end: target.End,
				}
			})
			if i < 0 {
				return nil, false
			}
			used[target.Change] = h.Used[i].Amount
		}
	}
	return used, true
}

// IsBackfilledByDefault reports whether createIfSummed has made an assignment. It then has a ResumedUsage.
func (a *Assignment) IsBackfilledByDefault() bool {
	return a.Backfill && a.ID == FollowerID(a.CreatedAt, a.Num)
}
