package change

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
)

func FuzzDecodeKeepsNumbersExact(f *testing.F) {
	f.Add([]byte(`{"a":1000000000000000001,"b":[1.50,{"c":-1e400}],"d":"1","e":null,"a":2}`))
	f.Add([]byte(`{"a":{"b":1},"a":{"c":2}}`))
	f.Add([]byte(`[1]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var want Object
		d := json.NewDecoder(bytes.NewReader(data))
		d.UseNumber()
		if !json.Valid(data) || d.Decode(&want) != nil || want == nil {
			want = Object{}
		}
		if got := Decode(data); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %#v, want %#v", data, got, want)
		}
	})
}
