package mock

import (
	"encoding/json"
	"strconv"
	"strings"
)

type (
	object = map[string]any
	list   = []any
)

func encode(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// Dig follows a path such as choices.0.message through decoded JSON. It returns nil where that leads nowhere.
func Dig(v any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		switch x := v.(type) {
		case object:
			v = x[key]
		case list:
			i, _ := strconv.Atoi(key)
			if i >= len(x) {
				return nil
			}
			v = x[i]
		default:
			return nil
		}
	}
	return v
}

// Text returns the string at a path, or nothing.
func Text(v any, path string) string { s, _ := Dig(v, path).(string); return s }

// Items returns the array at a path, or nothing.
func Items(v any, path string) []any { l, _ := Dig(v, path).(list); return l }
