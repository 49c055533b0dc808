package input

import "testing"

func TestDecodersErrorsNameNoGoTypes(t *testing.T) {
	type item struct {
		On bool `json:"on" yaml:"on"`
	}
	type file struct {
		Name  string `json:"name" yaml:"name"`
		Items []item `json:"items" yaml:"items"`
	}
	for _, c := range []struct {
		decode     func([]byte, any) error
		text, want string
	}{
		{JSON, `{"items":"x"}`, "items: must be a list, not a JSON string"},
		{JSON, `[]`, "must be an object, not a JSON array"},
		{JSON, `{"other":1}`, `unknown field "other"`},
		{JSON, `{"name" 1}`, "invalid JSON at byte 9"},
		{YAML, "name: [a]\nitems: x", "line 1: expected text, found a list; line 2: expected a list, found text"},
		{YAML, "items: [[a]]", "line 1: expected an object, found a list"},
		{YAML, "name: a\n\tb", "invalid YAML: line 2: found a tab character that violates indentation"},
		{YAMLAsJSON, "name: [a]", "name: must be text, not a JSON array"},
	} {
		if err := c.decode([]byte(c.text), new(file)); err == nil || err.Error() != c.want {
			t.Errorf("%q: %v, want %s", c.text, err, c.want)
		}
	}
}
