package schema

import (
	"encoding/binary"
	"math/bits"
)

// Values that are written very often, in the log, in the store and in an outbox, have a packed
// form:
//
//	number   varint of encoding/binary, in its shortest form; signed ones zigzag
//	text     length, bytes
//	flags    u8; a flag that is set announces a field that is not zero
//	list     number of elements, elements
//
// Equal values have equal bytes, and no other bytes are accepted: what can be decoded encodes to
// the same bytes again. So replicas agree on what is damaged, and a test can compare bytes.

// Unpacker reads a packed value from front to back. After the first thing that a packer would not
// write, every read returns zero, and bad is set. So the caller checks for errors once, at the end.
// A length is compared with the rest of the input before anything is allocated for it, so the
// input's size bounds memory.
type Unpacker struct {
	B    []byte // all of it
	Pos  int    // what comes next
	Text string // a copy of b, of which texts are parts; empty: the caller only reads bytes
	bad  bool
}

// fail marks the value as damaged. Every further read returns zero.
func (u *Unpacker) fail() {
	u.bad = true
	u.Pos = len(u.B)
}

// left returns how many bytes are not read yet.
func (u *Unpacker) left() int { return len(u.B) - u.Pos }

func (u *Unpacker) uvarint() uint64 {
	if u.Pos < len(u.B) && u.B[u.Pos] < 0x80 { // nearly all
		u.Pos++
		return uint64(u.B[u.Pos-1])
	}
	n, size := binary.Uvarint(u.B[u.Pos:])
	if size <= 0 || size != uvarintBytes(n) {
		u.fail()
		return 0
	}
	u.Pos += size
	return n
}

// uvarintBytes is the length of a number's shortest form.
func uvarintBytes(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

func (u *Unpacker) Varint() int64 {
	n := u.uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

func (u *Unpacker) byte() byte {
	if u.Pos >= len(u.B) {
		u.fail()
		return 0
	}
	u.Pos++
	return u.B[u.Pos-1]
}

// flags reads a set of flags. Only known ones may be set.
func (u *Unpacker) flags(known byte) byte {
	f := u.byte()
	if f&^known != 0 {
		u.fail()
		return 0
	}
	return f
}

// Number reads a number that fits into width bits.
func (u *Unpacker) Number(width int) uint64 {
	n := u.uvarint()
	if n>>width != 0 {
		u.fail()
		return 0
	}
	return n
}

// Count reads the length of a list whose elements take at least size bytes each.
func (u *Unpacker) Count(size int) int {
	n := u.uvarint()
	if n > uint64(u.left()/size) {
		u.fail()
		return 0
	}
	return int(n)
}

// take returns the next n bytes. They are part of the input.
func (u *Unpacker) take(n int) []byte {
	if n > u.left() {
		u.fail()
		return nil
	}
	u.Pos += n
	return u.B[u.Pos-n : u.Pos : u.Pos]
}

// cut returns the next n bytes as a text that shares the copy's memory.
func (u *Unpacker) cut(n int) string {
	if n > u.left() {
		u.fail()
		return ""
	}
	u.Pos += n
	return u.Text[u.Pos-n : u.Pos]
}

func (u *Unpacker) String() string { return u.cut(u.Count(1)) }

func (u *Unpacker) hash() (h [32]byte) {
	copy(h[:], u.take(len(h)))
	return h
}

// Must fails unless ok holds.
func (u *Unpacker) Must(ok bool) {
	if !ok {
		u.fail()
	}
}

// Done reports whether the whole input was read and is sound.
func (u *Unpacker) Done() bool { return !u.bad && u.left() == 0 }

func AppendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// nearTexts is how many texts of a value are remembered, so that repeats can refer to them. An
// account, for example, is repeated as its root entity, and in most chains.
const nearTexts = 32

// near has the first texts of a value, in order of appearance. A text is written as
//
//	number   2 · length, bytes        if it is not among them
//	number   2 · index + 1            if it is
type near struct {
	n    int
	list [nearTexts]string
}

func (t *near) find(s string) (index int, found bool) {
	for i := range t.list[:t.n] {
		if t.list[i] == s {
			return i, true
		}
	}
	return 0, false
}

func (t *near) add(s string) {
	if t.n < nearTexts {
		t.list[t.n] = s
		t.n++
	}
}

// append appends s, in full or as a reference.
func (t *near) append(b []byte, s string) []byte {
	if i, found := t.find(s); found {
		return binary.AppendUvarint(b, uint64(i)<<1|1)
	}
	t.add(s)
	return append(binary.AppendUvarint(b, uint64(len(s))<<1), s...)
}

// take reads what append has written.
func (t *near) take(u *Unpacker) string {
	head := u.uvarint()
	if head&1 == 1 {
		if head>>1 >= uint64(t.n) {
			u.fail()
			return ""
		}
		return t.list[head>>1]
	}
	if head>>1 > uint64(u.left()) {
		u.fail()
		return ""
	}
	s := u.cut(int(head >> 1))
	if _, found := t.find(s); found {
		u.fail() // a packer would have written a reference
		return ""
	}
	t.add(s)
	return s
}
