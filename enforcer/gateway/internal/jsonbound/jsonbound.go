package jsonbound

import (
	"encoding/json"
	"errors"
)

// ErrTooMany says that a document has more values than its limit.
var ErrTooMany = errors.New("the JSON has too many values")

// Values returns how many values a document has at most. It allocates nothing, and does not validate.
func Values(data []byte) int {
	values, inString := 1, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == ',', c == '[', c == '{':
			values++
		}
	}
	return values
}

// Unmarshal is json.Unmarshal for a document with at most maxValues values. Errors: ErrTooMany, json.Unmarshal's.
func Unmarshal(data []byte, v any, maxValues int) error {
	if Values(data) > maxValues {
		return ErrTooMany
	}
	return json.Unmarshal(data, v)
}
