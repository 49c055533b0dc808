package fsm

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/internal/unpack"
)

// valueVersion is the first byte of a stored value in msgpack. Packed values begin with
// packedVersion. If msgpack cannot read an old value into a changed struct, the struct needs a new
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

// appendMsgpack appends v to dst.
func appendMsgpack(dst []byte, v any) ([]byte, error) {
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

// encodeValue encodes a stored value.
func encodeValue(v any) ([]byte, error) { return appendMsgpack([]byte{valueVersion}, v) }

// DecodeValue decodes a stored value into the struct that into points to. The result does not refer
// to v.
func DecodeValue(v []byte, into any) error {
	if len(v) == 0 {
		return fmt.Errorf("stored value is empty")
	}
	switch v[0] {
	case valueVersion:
		return unpack.Msgpack(v[1:], into)
	case packedVersion:
		return unpackValue(v, into)
	}
	return UnknownFormat("a stored value", v[0])
}
