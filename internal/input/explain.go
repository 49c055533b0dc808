package input

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// Explain rewords an error of the JSON or YAML decoder, which names Go's types and the decoder itself.
// Other errors are returned as they are.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		text := fmt.Sprintf("must be %s, not a JSON %s", shapeOf(e.Type), e.Value)
		if e.Field != "" {
			text = e.Field + ": " + text
		}
		return errors.New(text)
	}
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("invalid JSON at byte %d", e.Offset)
	}
	if text, ok := strings.CutPrefix(err.Error(), "json: "); ok {
		return errors.New(text)
	}
	if text, ok := strings.CutPrefix(err.Error(), "yaml: unmarshal errors:\n  "); ok {
		text = yamlMismatch.ReplaceAllStringFunc(text, func(found string) string {
			m := yamlMismatch.FindStringSubmatch(found)
			return "expected " + shapeOfName(m[2]) + ", found " + yamlShapes[m[1]]
		})
		return errors.New(strings.ReplaceAll(text, "\n  ", "; "))
	}
	if text, ok := strings.CutPrefix(err.Error(), "yaml: "); ok {
		return errors.New("invalid YAML: " + text)
	}
	return err
}

var (
	yamlMismatch = regexp.MustCompile("cannot unmarshal !!(str|int|float|bool|seq|map|timestamp)(?: `(?s:.*?)`)? into (.+)")
	yamlShapes   = map[string]string{
		"str": "text", "int": "a number", "float": "a number", "bool": "true or false", "seq": "a list", "map": "an object", "timestamp": "a time",
	}
)

func shapeOf(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return shapeOf(t.Elem())
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return shapeOfName(t.Kind().String())
}

// shapeOfName describes a Go type by its name, which is all that the YAML decoder reports.
func shapeOfName(name string) string {
	switch {
	case strings.HasPrefix(name, "["):
		return "a list"
	case name == "string":
		return "text"
	case name == "bool":
		return "true or false"
	case name == "time.Duration":
		return "a duration such as 30s"
	case name == "time.Time":
		return "a time"
	case strings.HasPrefix(name, "float"):
		return "a number"
	case !strings.Contains(name, ".") && strings.Contains(name, "int") && !strings.Contains(name, "["):
		return "a whole number in range"
	}
	return "an object"
}
