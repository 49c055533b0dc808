package bodies

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/client/internal/jsonbound"
)

// What decoding allocates at most, for valid UTF-8.
const (
	decodeCopies = 2   // of a string: unescaped, and its own
	valueBytes   = 256 // of a value: a small map, or its place in a slice that grows
)

// Decode is json.Unmarshal for a body with at most maxValues values. The lease first grows by what that can allocate.
// Errors: ErrTooLarge, ErrFull, json.Unmarshal's.
func (l *Lease) Decode(body []byte, v any, maxValues int) error {
	values := jsonbound.Values(body)
	if values > maxValues {
		return ErrTooLarge
	}
	if err := l.Grow(decodeCopies*int64(len(body)) + valueBytes*int64(values)); err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
