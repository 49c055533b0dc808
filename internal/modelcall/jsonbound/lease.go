package jsonbound

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// What decoding allocates at most, for valid UTF-8.
const (
	decodeCopies = 2   // of a string: unescaped, and its own
	valueBytes   = 256 // of a value: a small map, or its place in a slice that grows
)

// DecodedBytes returns what json.Unmarshal may allocate for a body with so many values.
func DecodedBytes(body []byte, values int) int64 {
	return decodeCopies*int64(len(body)) + valueBytes*int64(values)
}

// UnmarshalWithin is json.Unmarshal for a body with at most maxValues values. l first grows by what that can allocate.
// Errors: bodies.ErrTooLarge, bodies.ErrFull, json.Unmarshal's.
func UnmarshalWithin(l *bodies.Lease, body []byte, v any, maxValues int) error {
	values := Values(body)
	if values > maxValues {
		return bodies.ErrTooLarge
	}
	if err := l.Grow(DecodedBytes(body, values)); err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
