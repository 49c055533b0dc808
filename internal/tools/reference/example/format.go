package example

import (
	"bytes"
	"encoding/json/jsontext"
	"strings"
)

// maxLineBytes is the width up to which an object or a list stays on one line.
const maxLineBytes = 96

// Format indents valid JSON. It keeps the order of fields, and writes a short object or list on one line.
func Format(value jsontext.Value) string { return format(value, "", "") }

// format returns a value that begins a line with an indent and a label. The label is a field's name, or empty.
func format(value jsontext.Value, indent, label string) string {
	line := value.Clone()
	_ = line.Format(jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true)) // the value is valid
	whole := indent + label + string(line)
	isObject := line.Kind() == '{'
	canBreak := isObject || line.Kind() == '['
	if !canBreak || len(whole) <= maxLineBytes {
		return whole
	}

	decoder := jsontext.NewDecoder(bytes.NewReader(line))
	_, _ = decoder.ReadToken() // the opening bracket
	var members []string
	for decoder.PeekKind() != '}' && decoder.PeekKind() != ']' {
		memberLabel := ""
		if isObject {
			name, _ := decoder.ReadValue()
			memberLabel = string(name) + ": "
		}
		member, _ := decoder.ReadValue()
		members = append(members, format(member, indent+"  ", memberLabel))
	}
	opening, closing := string(line[:1]), string(line[len(line)-1:])
	return indent + label + opening + "\n" + strings.Join(members, ",\n") + "\n" + indent + closing
}
