package schema

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/internal/unpack"
)

// valueVersion is the first byte of a stored value in msgpack. Packed values begin with
// PackedVersion. If msgpack cannot read an old value into a changed struct, the struct needs a new
// version and a case in DecodeValue.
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

// AppendMsgpack appends v to dst.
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

// EncodeValue encodes a stored value.
func EncodeValue(v any) ([]byte, error) { return AppendMsgpack([]byte{valueVersion}, v) }

// DecodeValue decodes a stored value into the struct that into points to. The result does not refer
// to v.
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

// RowReader reads stored values: a txn as of its entry, a Machine as of now.
type RowReader interface {
	Get(key []byte, into any) (bool, error)
	Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error
}

// GetFunc reads one stored value.
type GetFunc func(key []byte, into any) (bool, error)

// CutUvarint splits a length-prefixed string off b.
func CutUvarint(b []byte) (head, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, false
	}
	return b[size : size+int(n)], b[size+int(n):], true
}

// DecodeItem picks every value.
func DecodeItem[T any](value []byte) (item T, keep bool, err error) {
	err = DecodeValue(value, &item)
	return item, err == nil, err
}
