package translate

import (
	"strconv"
	"strings"
)

// writer appends JSON from templates, and sets the commas between them.
type writer struct{ b []byte }

// put appends a template in which each % stands for the next argument. A string or a text is put into quotes; a raw or
// a value stays as it is, or is null.
func (w *writer) put(template string, args ...any) {
	if n := len(w.b); n > 0 && template[0] != '}' && template[0] != ']' {
		if last := w.b[n-1]; last != '{' && last != '[' && last != ':' && last != ' ' {
			w.b = append(w.b, ',')
		}
	}
	for _, arg := range args {
		i := strings.IndexByte(template, '%')
		w.b, template = append(w.b, template[:i]...), template[i+1:]
		switch v := arg.(type) {
		case string:
			w.b = append(appendEscaped(append(w.b, '"'), v), '"')
		case text:
			w.b = append(append(append(w.b, '"'), v...), '"')
		case raw:
			w.raw(v)
		case value:
			w.raw(v.raw())
		case int:
			w.b = strconv.AppendInt(w.b, int64(v), 10)
		case int64:
			w.b = strconv.AppendInt(w.b, v, 10)
		case bool:
			w.b = strconv.AppendBool(w.b, v)
		default:
			panic("translate: a template has an argument of an unknown type")
		}
	}
	w.b = append(w.b, template...)
}

func (w *writer) raw(v raw) {
	if len(v) == 0 {
		v = raw("null")
	}
	w.b = append(w.b, v...)
}

// optional appends a member if its value is set.
func (w *writer) optional(name string, v value) {
	if v.set() {
		w.put(`%:%`, name, v)
	}
}

// optionalText appends a member if its text is not empty.
func (w *writer) optionalText(name string, t text) {
	if len(t) > 0 {
		w.put(`%:%`, name, t)
	}
}

// event begins a server-sent event. name may be empty.
func (w *writer) event(name string) {
	if name != "" {
		w.b = append(append(append(w.b, "event: "...), name...), '\n')
	}
	w.b = append(w.b, "data: "...)
}

func (w *writer) endEvent() { w.b = append(w.b, "\n\n"...) }

func appendEscaped[T ~string | ~[]byte](b []byte, s T) []byte {
	const hex = "0123456789abcdef"
	from := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b, from = append(b, s[from:i]...), i+1
		switch {
		case c >= ' ':
			b = append(b, '\\', c)
		case c == '\n':
			b = append(b, '\\', 'n')
		default:
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(b, s[from:]...)
}

func escaped[T ~string | ~[]byte](s T) text {
	return appendEscaped(make([]byte, 0, len(s)+len(s)/8), s)
}

// orNull returns a JSON string, or null for an empty one.
func orNull(s string) raw {
	if s == "" {
		return nil
	}
	return append(appendEscaped([]byte{'"'}, s), '"')
}

// compact returns a value without the white space between its tokens.
func compact(v value) raw {
	if !v.isObject() && !v.isArray() {
		return v.raw()
	}
	w := writer{make([]byte, 0, len(v.raw()))}
	w.compact(v)
	return w.b
}

func (w *writer) compact(v value) {
	switch {
	case v.isObject():
		w.put(`{`)
		for name, member := range v.members() {
			w.put(`%:`, name)
			w.compact(member)
		}
		w.put(`}`)
	case v.isArray():
		w.put(`[`)
		for element := range v.elements() {
			w.compact(element)
		}
		w.put(`]`)
	default:
		w.put(`%`, v)
	}
}
