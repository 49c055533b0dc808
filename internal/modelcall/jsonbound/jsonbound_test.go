package jsonbound

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func count(v any) int {
	n := 1
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			n += count(element)
		}
	case map[string]any:
		for _, member := range v {
			n += count(member)
		}
	}
	return n
}

func FuzzValuesCountsEveryValue(f *testing.F) {
	for _, seed := range []string{`0`, `[]`, `{"a":[1,{"b":null}],"c":"\\"}`, `["\",",1,2]`, `["\\",1,2]`, `"\`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var v any
		if got := Values(data); json.Unmarshal(data, &v) == nil && got < count(v) {
			t.Errorf("%s has %d values, and %d are counted", data, count(v), got)
		}
	})
}

func TestMeasure(t *testing.T) {
	for body, want := range map[string]Shape{
		`0`:                                   {Values: 1},
		`{ }`:                                 {Values: 1, Depth: 1},
		`{"a":[ ],"b":"[[,"}`:                 {Values: 3, Depth: 2},
		`{"a":[{},{},{}]}`:                    {Values: 5, Depth: 3, Longest: List{At: 5, Items: 3}},
		`{"a":[[1,2,3]],"b":[1,2]}`:           {Values: 9, Depth: 3, Longest: List{At: 19, Items: 2}},
		`{"a":{"x":1,"y":2,"z":3},"b":["]"]}`: {Values: 7, Depth: 2, Longest: List{At: 29, Items: 1}},
	} {
		if got := Measure([]byte(body)); got != want {
			t.Errorf("%s: %+v, want %+v", body, got, want)
		}
	}
}

func TestOnlyValuesCountTowardsTheLimit(t *testing.T) {
	var list []string
	if err := Unmarshal([]byte(`["`+strings.Repeat(`\",[{`, 100)+`"]`), &list, 2); err != nil || len(list) != 1 {
		t.Errorf("one long string: %d elements, %v", len(list), err)
	}
	list = nil
	if err := Unmarshal([]byte(`["",""]`), &list, 2); !errors.Is(err, ErrTooMany) || list != nil {
		t.Errorf("a value too many: %d elements, %v", len(list), err)
	}
}
