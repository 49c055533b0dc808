package provider

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// Nearly all of an agent's request is long strings. The pass that validates the body reads each of them once, and
// notes where it ends, its tokens and its hash. The walks after it jump over them.

// longString is the length from which a string is worth an entry in a layout.
const longString = 256

// layout is what validation has found out about a body. The zero value knows nothing, and works for any bytes.
type layout struct {
	size    int         // the capacity of the body. Its parts end where its memory ends, which gives their places
	texts   []longText  // the long strings that are values, in order
	members []topMember // of the body, up to one more than maxNames
	source  *source     // while a translated body is read

	resumption *resumption // while Conversations reads the body
}

type longText struct {
	span          // with its quotes
	tokens int64  // as Estimate counts them; negative: not counted
	hash   uint64 // of the inside, taken while that is in the processor's cache; 0: not taken
}

type topMember struct{ name, value span }

// validText is validString for a value. A long text is read by the table that also estimates it. A string that begins
// with neither blanks nor escapes is often an image, which needs no estimate.
func (l *layout) validText(b []byte, i int) (end int) {
	plain := plainEnd(b[:min(len(b), i+longString)], i+1)
	if mayBeImage := plain-i == longString && bytes.IndexByte(b[i:plain], ' ') < 0; mayBeImage {
		plain = plainEnd(b, plain)
	}
	if plain == len(b) {
		return -1
	}
	if plain-i >= longString || b[plain] != '"' {
		if known, ok := l.source.find(b, i); ok {
			l.texts = append(l.texts, known)
			return known.end
		}
	}
	tokens := int64(-1)
	if b[plain] == '"' {
		end = plain + 1
	} else if end = jsonstring.End(b, i); end-i < longString || plain-i > longString {
		end = validString(b, plain-1) // it skips the first byte, as a quote
	} else if quarters, last := jsonLanes().run(b[i+1 : end-1]); last>>8 < states {
		tokens = wholeTokens(quarters)
	} else {
		return -1
	}
	if end-i >= longString {
		l.texts = append(l.texts, longText{span{i, end}, tokens, maphash.Bytes(prefixSeed, b[i+1:end-1])})
	}
	return end
}

// textCursor finds the long strings of one part of the body, for a walk from its beginning to its end.
type textCursor struct {
	offset int // of the part
	ahead  []longText
}

// cursor returns a cursor for a part of the body's memory.
func (l *layout) cursor(part []byte) textCursor {
	offset := l.size - cap(part)
	i, _ := slices.BinarySearchFunc(l.texts, offset, func(t longText, at int) int { return cmp.Compare(t.start, at) })
	return textCursor{offset, l.texts[i:]}
}

// stringEnd is stringEnd. It also returns what is known of the string.
func (c *textCursor) stringEnd(part []byte, i int) (end int, known longText) {
	for len(c.ahead) > 0 && c.ahead[0].start < c.offset+i {
		c.ahead = c.ahead[1:]
	}
	if len(c.ahead) > 0 && c.ahead[0].start == c.offset+i {
		return c.ahead[0].end - c.offset, c.ahead[0]
	}
	return jsonstring.End(part, i), longText{tokens: -1}
}

// eachParameter is eachField for the body.
func (r *Request) eachParameter(decisive []string, read func(name string, value []byte) error) error {
	var names fieldNames
	for _, m := range r.prompt.layout.members {
		name, err := names.add(r.body[m.name.start+1:m.name.end-1], decisive)
		if err == nil {
			err = read(name, r.part(m.value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasParameter reports whether the body has a member, however its name is escaped.
func (r *Request) hasParameter(name string) bool {
	return slices.ContainsFunc(r.prompt.layout.members, func(m topMember) bool { return unquote(r.part(m.name)) == name })
}
