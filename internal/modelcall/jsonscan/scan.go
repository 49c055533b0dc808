package jsonscan

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// ErrInvalid ends a walk over something else than the expected object or array.
var ErrInvalid = errors.New("not valid JSON")

// Members calls f for each member of the object in b until f returns false. The name is without its quotes and as
// escaped as it came; the value has no space around it. Both are parts of b.
func Members(b []byte, f func(name, value []byte) bool) error {
	i := Space(b, 0)
	if i >= len(b) || b[i] != '{' {
		return ErrInvalid
	}
	for i = Space(b, i+1); i < len(b) && b[i] != '}'; {
		end := jsonstring.End(b, i)
		if end < 0 {
			return ErrInvalid
		}
		name := b[i+1 : end-1]
		if i = Space(b, end); i >= len(b) || b[i] != ':' {
			return ErrInvalid
		}
		start := Space(b, i+1)
		if end = ValueEnd(b, start); end < 0 {
			return ErrInvalid
		}
		if !f(name, b[start:end]) {
			return nil
		}
		if i = Next(b, end, '}'); i < 0 {
			return ErrInvalid
		}
	}
	if i >= len(b) {
		return ErrInvalid
	}
	return nil
}

// Member returns the value of one member of the object in b, the last if there are several; nil: none.
func Member(b []byte, name string) (value []byte) {
	_ = Members(b, func(n, v []byte) bool { // what is no object has no members
		if string(n) == name {
			value = v
		}
		return true
	})
	return value
}

// Text returns the text of a string, and "" for any other value.
func Text(value []byte) string {
	isQuoted := len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"'
	if !isQuoted {
		return ""
	}
	if bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value) {
		return string(value[1 : len(value)-1])
	}
	var s string
	_ = json.Unmarshal(value, &s) // one that is malformed is none
	return s
}

// Name returns the text of a name that Members has given.
func Name(name []byte) string {
	if bytes.IndexByte(name, '\\') < 0 && utf8.Valid(name) {
		return string(name)
	}
	return Text(slices.Concat([]byte(`"`), name, []byte(`"`)))
}

// Elements calls f for each element of the array in b until f returns false.
func Elements(b []byte, f func(value []byte) bool) error {
	i := Space(b, 0)
	if i >= len(b) || b[i] != '[' {
		return ErrInvalid
	}
	for i = Space(b, i+1); i < len(b) && b[i] != ']'; {
		end := ValueEnd(b, i)
		if end < 0 {
			return ErrInvalid
		}
		if !f(b[i:end]) {
			return nil
		}
		if i = Next(b, end, ']'); i < 0 {
			return ErrInvalid
		}
	}
	if i >= len(b) {
		return ErrInvalid
	}
	return nil
}

// Next returns where the next member or element begins, or the closing bracket; -1 if neither comes.
func Next(b []byte, i int, closing byte) int {
	if i = Space(b, i); i >= len(b) {
		return -1
	}
	switch b[i] {
	case closing:
		return i
	case ',':
		return Space(b, i+1)
	}
	return -1
}

// Space returns the first index from i on that has no white space.
func Space(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\n' || b[i] == '\r' || b[i] == '\t') {
		i++
	}
	return i
}

// ValueEnd returns the index after the value that begins at i, or -1.
func ValueEnd(b []byte, i int) int {
	if i >= len(b) {
		return -1
	}
	switch b[i] {
	case '"':
		return jsonstring.End(b, i)
	case '{', '[':
		return nestedEnd(b, i)
	}
	start := i
	for i < len(b) && !Ends(b[i]) {
		i++
	}
	if i == start {
		return -1
	}
	return i
}

// Ends reports whether c ends a number or a word such as true.
func Ends(c byte) bool {
	switch c {
	case ' ', '\n', '\r', '\t', ',', ':', ']', '}', '[', '{', '"':
		return true
	}
	return false
}

// nestedEnd returns the index after the object or array that begins at i, or -1.
func nestedEnd(b []byte, i int) int {
	depth := 0
	for i < len(b) {
		switch b[i] {
		case '"':
			if i = jsonstring.End(b, i); i < 0 {
				return -1
			}
			continue
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
		i++
	}
	return -1
}
