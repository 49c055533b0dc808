package change

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"strings"
)

// Object is a JSON object whose numbers keep their digits.
type Object = map[string]any

// Decode returns an empty object for anything but an object.
func Decode(data []byte) (o Object) {
	if jsonv2.Unmarshal(data, &o, exactNumbers) != nil || o == nil {
		return Object{}
	}
	return o
}

// exactNumbers decodes as json.Decoder.UseNumber does, without that decoder's copies of the text.
var exactNumbers = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(
	func(d *jsontext.Decoder, into *any) error {
		if d.PeekKind() != '0' {
			return errors.ErrUnsupported // the usual decoding goes on
		}
		digits, err := d.ReadValue()
		*into = json.Number(digits)
		return err
	},
)))

// Encode writes a wire type, or a part of an Object.
func Encode(value any) json.RawMessage {
	data, _ := json.Marshal(value) // both can always be written
	return data
}

// ObjectOf returns a wire type as an Object, or a deep copy of an Object.
func ObjectOf(wire any) Object { return Decode(Encode(wire)) }

// Text returns a value if it is a text, and otherwise "".
func Text(value any) string {
	s, _ := value.(string)
	return s
}

// Texts returns the texts in a list.
func Texts(value any) []string { return listOf[string](value) }

// Objects returns the objects in a list.
func Objects(value any) []Object { return listOf[Object](value) }

func listOf[T any](value any) (all []T) {
	list, _ := value.([]any)
	for _, item := range list {
		if x, ok := item.(T); ok {
			all = append(all, x)
		}
	}
	return all
}

// At returns the value at a path such as models.block, or nil.
func At(o Object, path string) any {
	name, rest, nested := strings.Cut(path, ".")
	if inner, _ := o[name].(Object); nested {
		return At(inner, rest)
	}
	return o[name]
}

// plain returns a text as it is, and any other value as JSON.
func plain(value any) string {
	if s, ok := value.(string); ok || value == nil {
		return s
	}
	return string(Encode(value))
}

// isEmpty reports whether a value is null, or has no characters, items or fields.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case Object:
		return len(value) == 0
	}
	return value == nil || value == ""
}

// Says reports whether a value of the setting differs from leaving the setting out. Go programs send false and 0 for
// what they do not set, so these count only where the declaration can leave them out, and as amounts.
func (s *Setting) Says(value any) bool {
	if value != false && value != json.Number("0") {
		return !isEmpty(value)
	}
	switch s.Type.Kind() {
	case reflect.Pointer, reflect.Map, reflect.String: // a json.Number is left out by being empty
		return true
	case reflect.Interface: // it is not declared
		return value != false
	}
	return s.CapabilityOf("any", "any") != ""
}

// IsUnlimited reports whether an object has null for an amount that may be null.
func (s *Setting) IsUnlimited(o Object) bool {
	value, given := o[s.Name]
	return given && value == nil && s.Tag("unit") == "capability" && s.Type.Kind() == reflect.Pointer
}

// without returns the items of a list that another lacks.
func without(list, other any) (rest []any) {
	items, _ := list.([]any)
	others, _ := other.([]any)
	has := make(map[string]bool, len(others))
	for _, item := range others {
		has[plain(item)] = true
	}
	for _, item := range items {
		if !has[plain(item)] {
			rest = append(rest, item)
		}
	}
	return rest
}
