package translate

import (
	"bytes"
	"errors"
	"iter"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// A body is indexed in one pass and never decoded. Its strings, schemas and numbers are copied as they came, so a
// translation takes linear time and rounds no number. That pass also checks the grammar: a second one by jsontext
// makes an event of a stream take nearly three times as long.

// Bounds of a JSON text.
const (
	maxDepth  = 256
	maxValues = 2 << 20
)

var (
	errSyntax  = errors.New("it is not valid JSON")
	errComplex = errors.New("it has over 2,097,152 JSON values, or is nested over 256 levels deep")
)

// text is the content of a JSON string, still escaped. Texts can be joined as they are.
type text []byte

// raw is a valid JSON value.
type raw []byte

// document is a JSON text with its index. The names of an object's members are nodes, too.
type document struct {
	b       []byte
	nodes   []node
	trusted bool // its strings are known to be valid
	err     error

	escapedNames bool // some member's name has an escape, so names must be decoded to be compared
}

// node is a value's place in the text, and the number of the first node after its contents.
type node struct{ start, end, next int32 }

// value is a part of a document. The zero value is one that is missing, and has no members or elements.
type value struct {
	d *document
	i int32
}

// parse indexes b, which must stay unchanged while its values are used.
func parse(b []byte) (value, error) { return new(document).parse(b) }

// parse reuses the document's memory, so its earlier values end.
func (d *document) parse(b []byte) (value, error) {
	d.b, d.nodes, d.err, d.escapedNames = b, d.nodes[:0], errSyntax, false
	if end := d.value(d.space(0), 0); end < 0 || d.space(end) != len(b) {
		return value{}, d.err
	}
	return value{d, 0}, nil
}

func (d *document) space(i int) int {
	for i < len(d.b) && (d.b[i] == ' ' || d.b[i] == '\n' || d.b[i] == '\r' || d.b[i] == '\t') {
		i++
	}
	return i
}

func (d *document) is(i int, c byte) bool { return i >= 0 && i < len(d.b) && d.b[i] == c }

// value indexes the value at i. It returns the place after it, or -1.
func (d *document) value(i, depth int) (end int) {
	n := len(d.nodes)
	if depth > maxDepth || n >= maxValues {
		d.err = errComplex
		return -1
	}
	if i >= len(d.b) {
		return -1
	}
	d.nodes = append(d.nodes, node{start: int32(i)})
	switch c := d.b[i]; {
	case c == '{' || c == '[':
		end = d.contents(i, depth)
	case c != '"':
		end = scalarEnd(d.b, i)
	case d.trusted:
		end = jsonstring.End(d.b, i)
	default:
		end = validStringEnd(d.b, i)
	}
	d.nodes[n].end, d.nodes[n].next = int32(end), int32(len(d.nodes))
	return end
}

func (d *document) contents(i, depth int) int {
	closing := d.b[i] + 2 // in ASCII, of both brackets
	if i = d.space(i + 1); d.is(i, closing) {
		return i + 1
	}
	for {
		if closing == '}' {
			name := i
			if !d.is(i, '"') {
				return -1
			}
			if i = d.value(i, depth+1); i < 0 {
				return -1
			}
			d.escapedNames = d.escapedNames || bytes.IndexByte(d.b[name:i], '\\') >= 0
			if i = d.space(i); !d.is(i, ':') {
				return -1
			}
			i = d.space(i + 1)
		}
		if i = d.value(i, depth+1); i < 0 {
			return -1
		}
		switch i = d.space(i); {
		case d.is(i, closing):
			return i + 1
		case !d.is(i, ','):
			return -1
		}
		i = d.space(i + 1)
	}
}

// validStringEnd is jsonstring.End for a string that has not been validated. It returns -1 if the string has a control
// character or a malformed escape.
func validStringEnd(b []byte, i int) int {
	for i++; i < len(b); i++ {
		switch c := b[i]; {
		case c == '"':
			return i + 1
		case c < ' ':
			return -1
		case c != '\\':
		case i+1 < len(b) && unescapes[b[i+1]] != 0:
			i++
		case codeUnit(b[i:]) >= 0:
			i += 5
		default:
			return -1
		}
	}
	return -1
}

var unescapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// codeUnit returns the number of the \uXXXX with which b begins, or -1.
func codeUnit(b []byte) (r rune) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return -1
	}
	for _, c := range b[2:6] {
		switch lower := c | 0x20; {
		case c >= '0' && c <= '9':
			r = r<<4 | rune(c-'0')
		case lower >= 'a' && lower <= 'f':
			r = r<<4 | rune(lower-'a'+10)
		default:
			return -1
		}
	}
	return r
}

func scalarEnd(b []byte, i int) int {
	for _, word := range [...]string{"null", "true", "false"} {
		if b[i] == word[0] && bytes.HasPrefix(b[i:], []byte(word)) {
			return i + len(word)
		}
	}
	skip := func(one, other byte) bool {
		found := i < len(b) && (b[i] == one || b[i] == other)
		if found {
			i++
		}
		return found
	}
	digits := func() bool {
		start := i
		for i < len(b) && b[i] >= '0' && b[i] <= '9' {
			i++
		}
		return i > start
	}
	if skip('-', '-'); !skip('0', '0') && !digits() || skip('.', '.') && !digits() {
		return -1
	}
	if skip('e', 'E') {
		if skip('+', '-'); !digits() {
			return -1
		}
	}
	return i
}

// raw returns the value as it came; nil if it is missing.
func (v value) raw() raw {
	if v.d == nil {
		return nil
	}
	n := v.d.nodes[v.i]
	return v.d.b[n.start:n.end:n.end]
}

func (v value) first() byte {
	if v.d == nil {
		return 'n'
	}
	return v.d.b[v.d.nodes[v.i].start]
}

// set reports whether the value is neither missing nor null.
func (v value) set() bool      { return v.first() != 'n' }
func (v value) isTrue() bool   { return v.first() == 't' }
func (v value) isFalse() bool  { return v.first() == 'f' }
func (v value) isString() bool { return v.first() == '"' }
func (v value) isObject() bool { return v.first() == '{' }
func (v value) isArray() bool  { return v.first() == '[' }
func (v value) isNumber() bool { return v.first() == '-' || v.first() >= '0' && v.first() <= '9' }

// empty reports whether the value says nothing: null, false, 0, or without contents.
func (v value) empty() bool {
	switch {
	case v.isObject(), v.isArray():
		return v.size() == 1
	case v.isNumber():
		return v.float() == 0
	}
	return !v.isTrue() && len(v.text()) == 0
}

// size returns the number of values and names in a value, with itself; 0 if it is missing.
func (v value) size() int {
	if v.d == nil {
		return 0
	}
	return int(v.d.nodes[v.i].next - v.i)
}

// text returns the content of a string, and nil for any other value.
func (v value) text() text {
	if !v.isString() {
		return nil
	}
	b := v.raw()
	return text(b[1 : len(b)-1 : len(b)-1])
}

// word returns the decoded content of a string. Use it to compare: it does not copy a string without escapes.
func (v value) word() []byte { return v.text().decoded() }

func (v value) str() string { return string(v.word()) }

func (v value) float() float64 {
	f, _ := strconv.ParseFloat(string(v.raw()), 64) // what is no number is 0
	return f
}

// count returns a number that is whole and not negative, and 0 for any other value.
func (v value) count() int64 {
	const most = 1 << 50
	if !v.isNumber() {
		return 0
	}
	if f := v.float(); f > 0 && f < most && f == float64(int64(f)) {
		return int64(f)
	}
	return 0
}

// get follows names from object to object. Of a name that stands twice the last counts.
func (v value) get(path ...string) value {
	for _, name := range path {
		if !v.isObject() {
			return value{}
		}
		d, found := v.d, value{}
		for i := v.i + 1; i < d.nodes[v.i].next; i = d.nodes[i+1].next {
			if key := d.b[d.nodes[i].start+1 : d.nodes[i].end-1]; string(key) == name || d.escapedNames && string(text(key).decoded()) == name {
				found = value{d, i + 1}
			}
		}
		v = found
	}
	return v
}

// or returns other if v is not set.
func (v value) or(other value) value {
	if v.set() {
		return v
	}
	return other
}

// members yields the names and values of an object.
func (v value) members() iter.Seq2[value, value] {
	return func(yield func(value, value) bool) {
		for i := v.i + 1; v.isObject() && i < v.d.nodes[v.i].next; i = v.d.nodes[i+1].next {
			if !yield(value{v.d, i}, value{v.d, i + 1}) {
				return
			}
		}
	}
}

// elements yields the elements of an array.
func (v value) elements() iter.Seq[value] {
	return func(yield func(value) bool) {
		for i := v.i + 1; v.isArray() && i < v.d.nodes[v.i].next; i = v.d.nodes[i].next {
			if !yield(value{v.d, i}) {
				return
			}
		}
	}
}

// head returns the first element of an array.
func (v value) head() value {
	if !v.isArray() || v.empty() {
		return value{}
	}
	return value{v.d, v.i + 1}
}

// after returns the element of an array that follows one.
func (v value) after(element value) value {
	if next := v.d.nodes[element.i].next; next < v.d.nodes[v.i].next {
		return value{v.d, next}
	}
	return value{}
}

// decoded returns the text without its escapes; t itself if it has none.
func (t text) decoded() []byte {
	i := bytes.IndexByte(t, '\\')
	if i < 0 {
		return t
	}
	out := make([]byte, 0, len(t))
	for ; i >= 0 && i+1 < len(t); i = bytes.IndexByte(t, '\\') {
		out, t = append(out, t[:i]...), t[i:]
		r := codeUnit(t)
		if r < 0 {
			out, t = append(out, unescapes[t[1]]), t[2:]
			continue
		}
		if t = t[6:]; utf16.IsSurrogate(r) {
			if r = utf16.DecodeRune(r, codeUnit(t)); r != utf8.RuneError {
				t = t[6:]
			}
		}
		out = utf8.AppendRune(out, r)
	}
	return append(out, t...)
}

// blank reports whether the text has only white space.
func (t text) blank() bool {
	for len(t) > 1 && (t[0] == ' ' || t[0] == '\\' && (t[1] == 'n' || t[1] == 't' || t[1] == 'r')) { // code begins so, and need not be decoded
		if t[0] == '\\' {
			t = t[1:]
		}
		t = t[1:]
	}
	if len(t) > 0 && t[0] > ' ' && t[0] < utf8.RuneSelf && t[0] != '\\' {
		return false
	}
	return len(bytes.TrimSpace(t.decoded())) == 0
}
