package provider

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"
)

// withoutBulk is Outline for a decoded value.
func withoutBulk(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = withoutBulk(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = withoutBulk(v[name])
			if slices.Contains(bulkyNames, name) {
				v[name] = nil
			}
		}
	}
	return v
}

func FuzzAnOutlineLacksOnlyTheBulk(f *testing.F) {
	f.Add(`{"data":[{"embedding" : [1, [2], {"a":"]\"}"}],"index":0},{"embedding":"A,B"}],"usage":{"prompt_tokens":3}}`, 7)
	f.Add(`{"a \"values":[1],"b":"\"values\":[2] \\","values":1}`, 1)
	f.Add(`[{"logprobs":null},"b64_json",{"b64_json":{"values":[]}}]`, 3)
	f.Add(`{"values":]]}`, 2)
	f.Fuzz(func(t *testing.T, text string, size int) {
		var o Outline
		for piece := range slices.Chunk([]byte(text), max(1, size)) {
			o.Add(piece)
		}
		var want, got any
		hasEscapedName := bytes.Contains([]byte(text), []byte(`\u`)) // which is kept, as no provider writes one
		if json.Unmarshal([]byte(text), &want) != nil || hasEscapedName {
			return
		}
		if err := json.Unmarshal(o.Bytes(), &got); err != nil || !reflect.DeepEqual(got, withoutBulk(want)) {
			t.Errorf("%s has the outline %s: %v", text, o.Bytes(), err)
		}
	})
}

func TestAnOutlineHidesACostOnlyFromTheClient(t *testing.T) {
	const text = `{"data":[{"embedding":[1]}],"usage":{"cost": 0.25,"cost_details":{"a":"b}"},"prompt_tokens":3,"total_cost":"1"}}`
	for size := 1; size < len(text); size++ {
		o, passed := Outline{HidesCost: true}, []byte(text)
		for piece := range slices.Chunk(passed, size) {
			o.Add(piece)
		}
		const want = `{"data":[{"embedding":[1]}],"usage":{"cost":0,"cost_details":0,"prompt_tokens":3,"total_cost":0}}`
		if got := bytes.ReplaceAll(passed, []byte(" "), nil); string(got) != want || !bytes.Contains(o.Bytes(), []byte(`"cost":0.25,`)) {
			t.Fatalf("in pieces of %d, the client gets %s, and the outline is %s", size, passed, o.Bytes())
		}
	}
}
