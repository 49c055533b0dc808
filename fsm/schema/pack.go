package schema

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"unsafe"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// This file has the building blocks of the packed encoding, which the package comment describes.

// PackedVersion is the first byte of a stored value that uses Bursar's own compact ("packed") encoding instead of
// msgpack.
const PackedVersion = 2

// packable is a stored type that can decode itself from the packed encoding.
type packable interface{ unpack(u *Unpacker) }

// unpackValue decodes a stored value in the packed encoding. The result shares no memory with the input.
func unpackValue(v []byte, into any) error {
	if b, ok := into.(*lease.Budget); ok {
		into = packedBudget{b}
	}
	p, ok := into.(packable)
	if !ok {
		return fmt.Errorf("stored value is packed, and %T is not read so", into)
	}
	u := &Unpacker{Input: v, Pos: 1}
	if _, numbers := into.(*EventRow); !numbers {
		u.Text = string(v)
	}
	p.unpack(u)
	if !u.Done() {
		return fmt.Errorf("stored value of %d bytes is damaged", len(v))
	}
	return nil
}

// Unpacker reads a packed value from front to back. Once it meets bytes that a packer would not have written, every
// further read returns zero, so the caller checks for damage only once, with Done. Each length is checked against the
// remaining input before memory is allocated, so the input's size bounds the memory used.
type Unpacker struct {
	// Input is the whole input.
	Input []byte
	// Pos is the offset in Input of the next byte to read.
	Pos int
	// Text holds the same bytes as Input. Strings are returned as substrings of Text, which saves an allocation for
	// each. Text may be empty if the caller reads no strings.
	Text string
	bad  bool
}

// fail marks the input as damaged, so that every further read returns zero.
func (u *Unpacker) fail() {
	u.bad = true
	u.Pos = len(u.Input)
}

// left returns the number of unread bytes.
func (u *Unpacker) left() int { return len(u.Input) - u.Pos }

func (u *Unpacker) uvarint() uint64 {
	// Nearly all numbers fit into one byte, so that case skips the general varint decoder.
	if u.Pos < len(u.Input) && u.Input[u.Pos] < 0x80 {
		u.Pos++
		return uint64(u.Input[u.Pos-1])
	}
	n, size := binary.Uvarint(u.Input[u.Pos:])
	if size <= 0 || size != uvarintBytes(n) {
		u.fail()
		return 0
	}
	u.Pos += size
	return n
}

// uvarintBytes returns the length in bytes of the shortest varint that encodes n.
func uvarintBytes(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// Varint reads a signed, zigzag-encoded number.
func (u *Unpacker) Varint() int64 {
	n := u.uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

func (u *Unpacker) byte() byte {
	if u.Pos >= len(u.Input) {
		u.fail()
		return 0
	}
	u.Pos++
	return u.Input[u.Pos-1]
}

// flags reads a byte of flags, and marks the input as damaged if a flag outside known is set.
func (u *Unpacker) flags(known byte) byte {
	f := u.byte()
	if f&^known != 0 {
		u.fail()
		return 0
	}
	return f
}

// Number reads an unsigned number, and marks the input as damaged if the number needs more than width bits.
func (u *Unpacker) Number(width int) uint64 {
	n := u.uvarint()
	if n>>width != 0 {
		u.fail()
		return 0
	}
	return n
}

// Count reads the length of a list whose elements take at least size bytes each. It marks the input as damaged if the
// remaining bytes cannot hold that many elements.
func (u *Unpacker) Count(size int) int {
	n := u.uvarint()
	if n > uint64(u.left()/size) {
		u.fail()
		return 0
	}
	return int(n)
}

// take returns the next n bytes of the input without copying them.
func (u *Unpacker) take(n int) []byte {
	if n > u.left() {
		u.fail()
		return nil
	}
	u.Pos += n
	return u.Input[u.Pos-n : u.Pos : u.Pos]
}

// cut returns the next n bytes of the input as a substring of Text, without copying them.
func (u *Unpacker) cut(n int) string {
	if n > u.left() {
		u.fail()
		return ""
	}
	u.Pos += n
	return u.Text[u.Pos-n : u.Pos]
}

// String reads a length-prefixed string.
func (u *Unpacker) String() string { return u.cut(u.Count(1)) }

func (u *Unpacker) hash() (h [32]byte) {
	copy(h[:], u.take(len(h)))
	return h
}

// Within reads a length prefix, skips that many bytes, and returns an Unpacker that reads only the skipped bytes.
func (u *Unpacker) Within() Unpacker {
	n := u.Count(1)
	inner := Unpacker{Input: u.Input[:u.Pos+n], Pos: u.Pos, Text: u.Text, bad: u.bad}
	u.Pos += n
	return inner
}

// Require marks the input as damaged unless ok is true.
func (u *Unpacker) Require(ok bool) {
	if !ok {
		u.fail()
	}
}

// Done reports whether the whole input has been read and no damage was found.
func (u *Unpacker) Done() bool { return !u.bad && u.left() == 0 }

// AppendString appends a length-prefixed string to b.
func AppendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// StringView converts a byte slice to a string without copying. The bytes must not change while the string is in use.
func StringView(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func flagIf(flag byte, is bool) byte {
	if is {
		return flag
	}
	return 0
}

// nearTexts is how many strings of a packed value are remembered, so that a repeated string can be written as a
// back-reference. An account's ID, for example, appears again as the root entity in most events.
const nearTexts = 32

// near remembers the first distinct strings of a packed value, in order of appearance. A new string is written as twice
// its length, followed by its bytes. A repeated string is written as twice its index in the list, plus one.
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

// append appends a string to b: in full the first time, and as a back-reference if the string is remembered.
func (t *near) append(b []byte, s string) []byte {
	if i, found := t.find(s); found {
		return binary.AppendUvarint(b, uint64(i)<<1|1)
	}
	t.add(s)
	return append(binary.AppendUvarint(b, uint64(len(s))<<1), s...)
}

// take reads a string that was written either in full or as a back-reference.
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
		// A string that was already read appears in full again. A packer would have written a back-reference.
		u.fail()
		return ""
	}
	t.add(s)
	return s
}
