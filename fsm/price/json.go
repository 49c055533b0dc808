package price

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/jsonescape"
	"github.com/bursar-dev/bursar/internal/message"
)

// MaxMapBytes bounds the text of a price map.
const MaxMapBytes = 32 << 20

// Document returns the text of a price map, if it is one JSON object in UTF-8. The error is of type Faults.
func Document(data []byte) ([]byte, error) {
	fault := func(at int, format string, args ...any) ([]byte, error) {
		return nil, Faults{{Line: lineAt(data, at), Syntax: true, Message: message.New(format, args...)}}
	}
	if len(data) > MaxMapBytes {
		return nil, Faults{{Message: message.New("It is larger than %d MiB. Split it, and import the pieces one at a time, merging each with the existing prices.", MaxMapBytes>>20)}}
	}
	for at := 0; at < len(data); {
		r, size := utf8.DecodeRune(data[at:])
		if r == utf8.RuneError && size == 1 {
			return fault(at, "It is not valid UTF-8. Save it in that encoding.")
		}
		at += size
	}
	if !json.Valid(data) {
		err, at := json.Unmarshal(data, new(struct{})), 0
		if s, ok := errors.AsType[*json.SyntaxError](err); ok {
			at = max(0, int(s.Offset)-1)
		}
		if strings.Contains(err.Error(), "after top-level value") {
			return fault(at, "More text follows the closing brace. Remove it.")
		}
		return fault(at, "It is not valid JSON: %v.", err)
	}
	if rest := bytes.TrimSpace(data); rest[0] != '{' {
		return fault(bytes.IndexByte(data, rest[0]), "It must be an object of models, such as {\"gpt-4o\": {\"input_cost_per_token\": 2.5e-06}}.")
	}
	if !jsonescape.Whole(data) {
		return nil, Faults{{Syntax: true, Message: message.New("It has an incomplete Unicode character, such as \\ud83d without the \\u code that must follow. Complete or remove that character.")}}
	}
	return data, nil
}

func lineAt(data []byte, at int) int { return 1 + bytes.Count(data[:min(at, len(data))], []byte("\n")) }

// value is a piece of a valid JSON document, and where it begins.
type value struct {
	text json.RawMessage
	at   int
}

func (v value) null() bool   { return string(v.text) == "null" }
func (v value) number() bool { return v.text[0] == '-' || v.text[0] >= '0' && v.text[0] <= '9' }

// members calls f for each member of an object, in order, including repeated ones. It reports
// whether v is an object.
func (v value) members(f func(name string, member value)) bool {
	d := json.NewDecoder(bytes.NewReader(v.text))
	if first, _ := d.Token(); first != json.Delim('{') {
		return false
	}
	for d.More() {
		name, err := d.Token()
		var member value
		if err != nil || d.Decode(&member.text) != nil {
			return false
		}
		member.at = v.at + int(d.InputOffset()) - len(member.text)
		f(name.(string), member) // within an object, the token after More is a key
	}
	return true
}

// AppendJSON appends entries as a price map, from which ParseMap makes the same entries. Prices are
// in plain decimal notation.
func AppendJSON(b []byte, entries []Entry) []byte {
	b = append(b, '{')
	for i := range entries {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendValue(b, entries[i].Name), ':')
		b = entries[i].AppendJSON(b)
	}
	return append(b, '}')
}

// AppendJSON appends the object that a price map has for the entry.
func (e *Entry) AppendJSON(b []byte) []byte {
	b = append(b, '{')
	next := func(name string) {
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		b = append(appendValue(b, name), ':')
	}
	optional := func(name string, v any, length int) {
		if length > 0 {
			next(name)
			b = appendValue(b, v)
		}
	}
	optional(fieldProvider, e.Provider, len(e.Provider))
	optional(fieldAliases, e.Aliases, len(e.Aliases))
	optional(fieldAliasOf, e.AliasOf, len(e.AliasOf))
	for _, object := range []string{"", searchContext, providerEntry} {
		opened := false
		for _, p := range e.Prices {
			name := p.Field.String()
			if before(name, '.') != object {
				continue
			}
			if object != "" && !opened {
				next(object)
				b, opened = append(b, '{'), true
			}
			next(strings.TrimPrefix(name, object+"."))
			b = p.Value.Append(b)
		}
		if opened {
			b = append(b, '}')
		}
	}
	if e.OffPeak != nil {
		next(fieldOffPeak)
		b = e.OffPeak.appendJSON(b)
	}
	if len(e.Schedule) > 0 {
		next(fieldSchedule)
		b = appendSchedule(b, e.Schedule)
	}
	optional(fieldSearchUnit, e.SearchUnit, len(e.SearchUnit))
	optional(fieldGaps, e.Gaps, len(e.Gaps))
	optional(fieldRetiresOn, e.RetiresOn, len(e.RetiresOn))
	for key, value := range e.Facts.pairs {
		next(key)
		b = append(b, value...)
	}
	return append(b, '}')
}

func appendValue(b []byte, v any) []byte {
	text, _ := json.Marshal(v) // strings can be encoded
	return append(b, text...)
}
