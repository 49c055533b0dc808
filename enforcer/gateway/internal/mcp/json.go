package mcp

import (
	"bytes"
	"encoding/json"
	"iter"
	"slices"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// Except isObject, these functions take JSON that json.Valid has accepted. What they return is part of it.

const spaces = " \t\r\n"

// isObject reports whether b is one JSON object.
func isObject(b []byte) bool { return json.Valid(b) && bytes.TrimLeft(b, spaces)[0] == '{' }

// items yields the members of an object, each as its name and its value, or the elements of an array with a nil name.
// Of any other value it yields nothing.
func items(b []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		b := bytes.TrimLeft(b, spaces)
		if len(b) == 0 || b[0] != '{' && b[0] != '[' {
			return
		}
		var name []byte
		for i, start, depth := 1, 1, 0; ; i++ {
			switch c := b[i]; {
			case c == '"':
				i = jsonstring.End(b, i) - 1
			case c == '{' || c == '[':
				depth++
			case depth > 0 && (c == '}' || c == ']'):
				depth--
			case depth > 0:
			case c == ':':
				name, start = bytes.Trim(b[start:i], spaces), i+1
			case c == ',' || c == '}' || c == ']':
				if value := bytes.Trim(b[start:i], spaces); len(value) == 0 || !yield(name, value) || c != ',' {
					return
				}
				start = i + 1
			}
		}
	}
}

func isString(value []byte) bool { return len(value) > 0 && value[0] == '"' }

// text returns the text of a string, or "" for any other value.
func text(value []byte) (s string) {
	switch {
	case !isString(value):
	case bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value):
		s = string(value[1 : len(value)-1])
	default:
		_ = json.Unmarshal(value, &s) // it is valid
	}
	return s
}

// maxOpenNames bounds the members of an object and of those around it, whose names are compared in memory.
const maxOpenNames = 1 << 16

// checkNames refuses a message in which some object has a name twice.
func checkNames(b []byte) *Error {
	var names []string // of all open objects
	var starts []int   // where each one's begin
	for i, last := 0, []byte(nil); i < len(b); i++ {
		switch b[i] {
		case '"':
			end := jsonstring.End(b, i)
			i, last = end-1, b[i:end]
		case ':':
			if names = append(names, text(last)); len(names) > maxOpenNames {
				return badRequest(codeInvalidRequest, "An object of the message has more than %d members. Send fewer, or a list.", maxOpenNames)
			}
		case '{':
			starts = append(starts, len(names))
		case '}':
			start := starts[len(starts)-1]
			own := names[start:]
			slices.Sort(own)
			for k := 1; k < len(own); k++ {
				if own[k] == own[k-1] {
					return ambiguous(own[k])
				}
			}
			names, starts = names[:start], starts[:len(starts)-1]
		}
	}
	return nil
}

// edit replaces a value, which is a part of some JSON.
type edit struct{ value, by []byte }

// splice returns b with edits, which are in its order; b itself if there are none.
func splice(b []byte, edits []edit) []byte {
	if len(edits) == 0 {
		return b
	}
	out, done := make([]byte, 0, len(b)), 0
	for _, e := range edits {
		at := cap(b) - cap(e.value) // both end where their memory ends
		out, done = append(append(out, b[done:at]...), e.by...), at+len(e.value)
	}
	return append(out, b[done:]...)
}
