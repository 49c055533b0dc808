package mcp

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"iter"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// Except isObject, these functions take valid JSON. What they return is part of it.

const spaces = " \t\r\n"

var (
	// grammarOnly accepts all that the grammar allows, and namesOnce all of that but a repeated name.
	grammarOnly = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}
	namesOnce   = []jsontext.Options{jsontext.AllowInvalidUTF8(true)}
)

// isObject reports whether b is one JSON object.
func isObject(b []byte) bool {
	return jsontext.Value(b).Kind() == '{' && jsontext.Value(b).IsValid(grammarOnly...)
}

// items yields the members of an object, each as its name and its value, or the elements of an array without a name.
// Of any other value it yields nothing.
func items(b []byte) iter.Seq2[string, []byte] {
	return func(yield func(name string, value []byte) bool) {
		// Each walk ends at once if the value is of another kind.
		_ = jsonscan.Members(b, func(name, value []byte) bool { return yield(jsonscan.Name(name), value) })
		_ = jsonscan.Elements(b, func(value []byte) bool { return yield("", value) })
	}
}

func isString(value []byte) bool { return len(value) > 0 && value[0] == '"' }

// maxOpenNames bounds the members of an object and of those around it, whose names are compared in memory.
const maxOpenNames = 1 << 16

// checkNames refuses a message in which some object has a name twice.
func checkNames(b []byte) *Error {
	hasFewNames := bytes.Count(b, []byte(":")) <= maxOpenNames
	if hasFewNames && jsontext.Value(b).IsValid(namesOnce...) { // faster than the walk, which finds the fault
		return nil
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(b), namesOnce...) // it reads a Buffer in place
	for openNames := int64(0); openNames <= maxOpenNames; {
		container, tokens := d.StackIndex(d.StackDepth()) // names and values so far
		token, err := d.ReadToken()
		if repeated, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return ambiguous(repeated.JSONPointer.LastToken())
		}
		switch {
		case err != nil: // the end
			return nil
		case token.Kind() == '}':
			openNames -= tokens / 2
		case container == '{' && tokens%2 == 0:
			openNames++
		}
	}
	return badRequest(codeInvalidRequest, "A JSON object in the message has more than %d fields. Send fewer fields, or use an array.", maxOpenNames)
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
