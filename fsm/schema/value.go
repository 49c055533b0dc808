package schema

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/internal/unpack"
)

// valueVersion is the first byte of a stored value that is encoded in msgpack. If a struct changes so that msgpack
// cannot read old values into it, the struct needs a new version byte and a case in DecodeValue.
const valueVersion = 1

// encoder is a msgpack encoder with its buffer. It writes maps in key order and integers in their
// shortest form, so equal values have equal bytes on every replica.
type encoder struct {
	buf bytes.Buffer
	enc *msgpack.Encoder
}

var encoders = sync.Pool{New: func() any {
	e := &encoder{}
	e.enc = msgpack.NewEncoder(&e.buf)
	return e
}}

// AppendMsgpack appends the msgpack encoding of v to dst, with sorted map keys and the shortest integers.
func AppendMsgpack(dst []byte, v any) ([]byte, error) {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	e.buf.Reset()
	e.enc.Reset(&e.buf)
	e.enc.SetSortMapKeys(true)
	e.enc.UseCompactInts(true)
	if err := e.enc.Encode(v); err != nil {
		return dst, err
	}
	return append(dst, e.buf.Bytes()...), nil
}

// EncodeValue encodes a value for the store, as a version byte followed by msgpack.
func EncodeValue(v any) ([]byte, error) { return AppendMsgpack([]byte{valueVersion}, v) }

// DecodeValue decodes a stored value, whether msgpack or packed, into the struct that into points to. The result shares
// no memory with the input.
func DecodeValue(v []byte, into any) error {
	if len(v) == 0 {
		return fmt.Errorf("stored value is empty")
	}
	switch v[0] {
	case valueVersion:
		return unpack.Msgpack(v[1:], into)
	case PackedVersion:
		return unpackValue(v, into)
	}
	return UnknownFormat("a stored value", v[0])
}

// DecodeItem decodes a stored value for a listing that has no filter. keep says whether to include the item in the
// listing, and is true unless decoding fails.
func DecodeItem[T any](value []byte) (item T, keep bool, err error) {
	err = DecodeValue(value, &item)
	return item, err == nil, err
}

// RowReader reads records from the store. A transaction shows the records as of the log entry that is being applied,
// and the state machine shows the latest records.
type RowReader interface {
	Get(key []byte, into any) (bool, error)
	Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error
}

// GetFunc decodes the value that is stored under a key, and reports whether the key exists.
type GetFunc func(key []byte, into any) (bool, error)

// CutUvarint splits b into a leading length-prefixed string and the rest. ok is false if the length is malformed or
// exceeds the input.
func CutUvarint(b []byte) (head, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, false
	}
	return b[size : size+int(n)], b[size+int(n):], true
}
