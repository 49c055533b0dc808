package input

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// A field that is null counts as left out. In a list or a map of numbers nothing can be left out, and the decoders
// would read null as 0.

const nullIsNoNumber = "null is not a number: give one, or leave it out"

func isNumber(t reflect.Type) bool { return IsInteger(t) || t.Kind() == reflect.Float64 }

// refuseNulls returns an error if valid JSON for a value of type as has null in a list or a map of numbers.
func refuseNulls(text []byte, as reflect.Type) error {
	var tree any
	if !bytes.Contains(text, []byte("null")) || json.Unmarshal(text, &tree) != nil {
		return nil
	}
	t := typer{tag: "json", fields: map[reflect.Type]map[string]reflect.Type{}}
	if path, found := t.nullNumber(tree, as); found {
		return fmt.Errorf("%.100s: %s", strings.TrimPrefix(path, "."), nullIsNoNumber)
	}
	return nil
}

// nullNumber returns the path to the first such null below a value.
func (t *typer) nullNumber(value any, as reflect.Type) (path string, found bool) {
	for as.Kind() == reflect.Pointer {
		as = as.Elem()
	}
	item := func(value any) (string, bool) {
		if value == nil {
			return "", isNumber(as.Elem())
		}
		return t.nullNumber(value, as.Elem())
	}
	switch value := value.(type) {
	case []any:
		for i := 0; i < len(value) && as.Kind() == reflect.Slice; i++ {
			if path, found = item(value[i]); found {
				return fmt.Sprintf("[%d]%s", i, path), true
			}
		}
	case map[string]any:
		for _, name := range sorting.Keys(value) {
			if as.Kind() == reflect.Map {
				path, found = item(value[name])
			} else if as.Kind() == reflect.Struct && t.fieldsOf(as)[strings.ToLower(name)] != nil { // JSON's decoder ignores case
				path, found = t.nullNumber(value[name], t.fieldsOf(as)[strings.ToLower(name)])
			}
			if found {
				return "." + name + path, true
			}
		}
	}
	return "", false
}
