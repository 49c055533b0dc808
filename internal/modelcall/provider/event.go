package provider

import (
	"bytes"
	"iter"
	"slices"
)

// Events cuts a stream of server-sent events into events, each with the blank line that ends it. It
// changes no byte: what Next returns, one after the other, and Rest is what was written.
type Events struct {
	buf  []byte
	from int // begin of what has not been returned
	seen int // up to here there is no end of an event
}

// Write takes the next bytes of the stream.
func (e *Events) Write(p []byte) {
	if e.from > 0 { // what Next returned is no longer needed
		e.buf = e.buf[:copy(e.buf, e.buf[e.from:])]
		e.seen -= e.from
		e.from = 0
	}
	e.buf = append(e.buf, p...)
}

// Next returns the next whole event, or nil. It is valid until the next Write.
func (e *Events) Next() []byte {
	for i := e.seen; i < len(e.buf); {
		n := lineBreak(e.buf[i:])
		if n < 0 {
			e.seen = len(e.buf)
			return nil
		}
		line := i + n
		after, whole := lineEnd(e.buf, line)
		if !whole {
			e.seen = line
			return nil
		}
		if after < len(e.buf) && (e.buf[after] == '\r' || e.buf[after] == '\n') {
			end, whole := lineEnd(e.buf, after)
			if !whole {
				e.seen = line
				return nil
			}
			event := e.buf[e.from:end]
			e.from, e.seen = end, end
			return event
		}
		if after == len(e.buf) {
			e.seen = line
			return nil
		}
		i = after
	}
	e.seen = len(e.buf)
	return nil
}

// lineBreak returns the index of the first \r or \n, or -1. It is several times as fast as bytes.IndexAny. It looks at a
// window at a time, so that a text with only one of the two is not searched to its end for each line.
func lineBreak(b []byte) int {
	const window = 512
	for from := 0; from < len(b); from += window {
		part := b[from:min(from+window, len(b))]
		n := bytes.IndexByte(part, '\n')
		if n >= 0 {
			part = part[:n]
		}
		if r := bytes.IndexByte(part, '\r'); r >= 0 {
			return from + r
		}
		if n >= 0 {
			return from + n
		}
	}
	return -1
}

// lineEnd returns the index after the line end that begins at i: \n, \r\n or \r. A \r at the very end
// may be half of one.
func lineEnd(b []byte, i int) (after int, whole bool) {
	if b[i] == '\n' {
		return i + 1, true
	}
	if i+1 == len(b) {
		return i + 1, false
	}
	if b[i+1] == '\n' {
		return i + 2, true
	}
	return i + 1, true
}

// Rest returns what came after the last whole event, and Held how much that is.
func (e *Events) Rest() []byte { return e.buf[e.from:] }
func (e *Events) Held() int    { return len(e.buf) - e.from }

// SniffLen is the most bytes that Sniff needs.
const SniffLen = 64

var byteOrderMark = []byte("\xef\xbb\xbf")

// Sniff reports whether a body that begins with head is a stream of events, whatever its Content-Type
// says. If it is not sure, it needs more of the body.
func Sniff(head []byte) (stream, sure bool) {
	head = head[:min(len(head), SniffLen)]
	line := bytes.TrimLeft(bytes.TrimPrefix(head, byteOrderMark), " \t\r\n")
	short := bytes.HasPrefix(byteOrderMark, head)
	for _, field := range [...]string{"data:", "event:", "id:", "retry:", ":"} {
		if bytes.HasPrefix(line, []byte(field)) {
			return true, true
		}
		short = short || bytes.HasPrefix([]byte(field), line)
	}
	return false, !short || len(head) == SniffLen
}

// EventLines yields the lines of an event that are not empty, without their ends.
func EventLines(event []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := bytes.TrimPrefix(event, byteOrderMark); len(rest) > 0; {
			if rest[0] == '\n' || rest[0] == '\r' {
				rest = rest[1:]
				continue
			}
			end := lineBreak(rest)
			if end < 0 {
				end = len(rest)
			}
			if !yield(rest[:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}

// EventField cuts a line of an event into a field's name and its value. A comment has no name. The value of a line
// without a colon is nil.
func EventField(line []byte) (name, value []byte) {
	name, value, hasColon := bytes.Cut(line, []byte{':'})
	if !hasColon {
		return line, nil
	}
	return name, bytes.TrimPrefix(value, []byte(" "))
}

// SplitEvent returns the name of an event, and the text of its data lines; nil: it has none. Nearly all events have
// one such line, of which data is then a part.
func SplitEvent(event []byte) (name, data []byte) {
	for line := range EventLines(event) {
		switch field, value := EventField(line); {
		case value == nil:
		case string(field) == "event":
			name = bytes.TrimSpace(value)
		case string(field) == "data" && data == nil:
			data = value
		case string(field) == "data":
			data = append(append(slices.Clip(data), '\n'), value...)
		}
	}
	return name, data
}

// data returns the text of an event's data lines.
func data(event []byte) []byte {
	_, data := SplitEvent(event)
	return data
}
