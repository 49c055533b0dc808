package provider

import (
	"bytes"
	"encoding/json"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// These functions walk over JSON without copying it. They take any bytes without a panic, and read
// valid JSON exactly as encoding/json does. A request's body has been validated before; a
// provider's answer has not.

func members(b []byte, f func(name, value []byte) bool) error { return jsonscan.Members(b, f) }
func elements(b []byte, f func(value []byte) bool) error      { return jsonscan.Elements(b, f) }
func next(b []byte, i int, closing byte) int                  { return jsonscan.Next(b, i, closing) }
func space(b []byte, i int) int                               { return jsonscan.Space(b, i) }
func valueEnd(b []byte, i int) int                            { return jsonscan.ValueEnd(b, i) }
func member(b []byte, name string) []byte                     { return jsonscan.Member(b, name) }
func unquote(value []byte) string                             { return jsonscan.Text(value) }
func ends(c byte) bool                                        { return jsonscan.Ends(c) }

// eachString calls f for each string in b that is a value, however deep, with the last name before it; both without
// quotes and as escaped as they came. It returns how many names, numbers and words there are besides. One pass.
func eachString(b []byte, f func(name, s []byte)) (others int64) {
	var name []byte
	for i := 0; i < len(b); {
		if b[i] != '"' {
			start := i
			for i < len(b) && !ends(b[i]) {
				i++
			}
			if i > start {
				others++
			} else {
				i++
			}
			continue
		}
		end := jsonstring.End(b, i)
		if end < 0 {
			return others
		}
		s := b[i+1 : end-1]
		if i = space(b, end); i < len(b) && b[i] == ':' {
			name = s
			others++
			continue
		}
		f(name, s)
	}
	return others
}

// without returns the object b without a member of that name; b itself if it has none.
func without(b []byte, name string) []byte {
	from, to := -1, 0
	_ = members(b, func(n, v []byte) bool {
		if string(n) != name {
			return true
		}
		from, to = cap(b)-cap(n)-1, cap(b)-cap(v)+len(v) // all three end where their memory ends
		return false
	})
	if from < 0 {
		return b
	}
	if i := space(b, to); i < len(b) && b[i] == ',' {
		to = i + 1
	} else {
		for i := from - 1; i > 0 && b[i] != '{'; i-- {
			if b[i] == ',' {
				from = i
				break
			}
		}
	}
	return append(append(make([]byte, 0, len(b)), b[:from]...), b[to:]...)
}

// at follows names from object to object.
func at(b []byte, path ...string) []byte {
	for _, name := range path {
		b = member(b, name)
	}
	return b
}

// unescaped returns the text of a string that is given without its quotes; s itself if it has no escape.
func unescaped(s []byte) []byte {
	if bytes.IndexByte(s, '\\') < 0 {
		return s
	}
	return []byte(unquote(bytes.Join([][]byte{{'"'}, s, {'"'}}, nil)))
}

// inner returns a JSON string without its quotes and as escaped as it came; of any other value nothing.
func inner(value []byte) []byte {
	if len(value) < 2 || value[0] != '"' {
		return nil
	}
	return value[1 : len(value)-1]
}

// integer returns a JSON number that is whole and not negative; of any other value 0.
func integer(value []byte) int64 {
	const most = 1 << 53 // no amount of tokens is near it
	n := int64(0)
	for _, c := range value {
		if c < '0' || c > '9' || n > most/10 {
			return whole(value, most)
		}
		n = n*10 + int64(c-'0')
	}
	return n
}

// whole is integer for numbers written otherwise, as 1e3 or 7.0.
func whole(value []byte, most float64) int64 {
	var f float64
	if json.Unmarshal(value, &f) != nil || f < 0 || f > most || f != float64(int64(f)) {
		return 0
	}
	return int64(f)
}

func isTrue(value []byte) bool { return string(value) == "true" }
func isNull(value []byte) bool { return value == nil || string(value) == "null" }
