package unpack

import "testing"

func TestALengthThatIsALieTakesNoMemory(t *testing.T) {
	for text, ok := range map[string]bool{"\xdd\xff\xff\xff\xff": false, "\x91\xdf\xff\xff\xff\xff": false, "\xdd\x00\x00\x00\x01\x07": true, "\xa1\xdd": true} {
		var v any
		if err := Msgpack([]byte(text), &v); (err == nil) != ok {
			t.Errorf("%x: %v, %v", text, v, err)
		}
	}
}
