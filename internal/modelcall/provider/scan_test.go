package provider

import (
	"bytes"
	"encoding/json"
	"testing"
)

// What is valid JSON is read as encoding/json reads it, and nothing else breaks the scanner.
func FuzzMembers(f *testing.F) {
	for _, s := range []string{`{}`, `{"a":1}`, ` { "a" : [1,{"b":"\\\""}] , "c":null}`, `{"a":"}","b":{"c":"]"}}`, `{"a":`, `{"a":1,}`, `[1, [2], "x"]`, "{\"\\u0061\":true}", `{"a" 1}`, "{\"\xff\":1}"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var got [][2]string
		err := members(b, func(name, value []byte) bool {
			got = append(got, [2]string{string(name), string(value)})
			return true
		})
		_ = elements(b, func([]byte) bool { return true })
		eachString(b, func(_, _ []byte) {})
		if !json.Valid(b) || b[space(b, 0)] != '{' {
			return
		}
		if err != nil {
			t.Fatalf("%q: %v", b, err)
		}
		d := json.NewDecoder(bytes.NewReader(b))
		d.Token()
		for i := 0; d.More(); i++ {
			name, _ := d.Token()
			var value json.RawMessage
			if err := d.Decode(&value); err != nil {
				t.Fatal(err)
			}
			if i >= len(got) || unquote([]byte(`"`+got[i][0]+`"`)) != name || got[i][1] != string(value) {
				t.Fatalf("%q: member %d is %q: %q, read as %v", b, i, name, value, got)
			}
		}
		for _, m := range got {
			rest := without(b, m[0])
			if !json.Valid(rest) {
				t.Fatalf("%q without %q is %q", b, m[0], rest)
			}
		}
	})
}

// A stream is cut into events without a byte changed, however it arrives.
func FuzzEvents(f *testing.F) {
	f.Add([]byte("data: 1\n\ndata: 2\n\n"), uint8(3))
	f.Add([]byte("event: a\r\ndata: 1\r\n\r\n: ping\r\n\r\n"), uint8(1))
	f.Add([]byte("data: 1\r\rdata"), uint8(7))
	f.Add([]byte("data: 1\r\n\r\n\n\r\r\n\n"), uint8(0))
	f.Fuzz(func(t *testing.T, b []byte, size uint8) {
		step := int(size%16) + 1
		cut := func(step int) (events [][]byte, rest []byte) {
			var e Events
			for i := 0; i < len(b); i += step {
				e.Write(b[i:min(i+step, len(b))])
				for event := e.Next(); event != nil; event = e.Next() {
					events = append(events, bytes.Clone(event))
				}
			}
			return events, bytes.Clone(e.Rest())
		}
		whole, _ := cut(len(b) + 1)
		pieces, rest := cut(step)
		if joined := append(bytes.Join(pieces, nil), rest...); !bytes.Equal(joined, b) {
			t.Fatalf("%q in steps of %d became %q", b, step, joined)
		}
		if len(whole) != len(pieces) {
			t.Fatalf("%q is %d events at once and %d in steps of %d", b, len(whole), len(pieces), step)
		}
		s := NewStream(&Request{Endpoint: Find("/v1/chat/completions"), HideUsage: true})
		for _, event := range pieces {
			s.Pass(event)
		}
	})
}

func TestLineBreakIsTheFirstOfEither(t *testing.T) {
	const size = 1100 // over two windows
	places := []int{0, 1, 510, 511, 512, 513, 1023, 1024, size - 1, size}
	for _, r := range places {
		for _, n := range places {
			b := bytes.Repeat([]byte{'x'}, size+1)
			b[r], b[n] = '\r', '\n'
			if got, want := lineBreak(b[:size]), bytes.IndexAny(b[:size], "\r\n"); got != want {
				t.Errorf(`\r at %d and \n at %d: got %d, want %d`, r, n, got, want)
			}
		}
	}
}
