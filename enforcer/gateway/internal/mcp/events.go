package mcp

import (
	"bytes"
	"io"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Event is one server-sent event, or a comment that keeps the connection open.
type Event struct {
	Fields  []byte // its lines other than data, each with a line feed
	Data    []byte
	HasData bool
	HasID   bool // a client can resume the stream after it
	other   bool // its type is not message, so clients ignore it
}

// IsMessage reports whether the data is for the client to read.
func (e *Event) IsMessage() bool { return !e.other && len(bytes.Trim(e.Data, spaces)) > 0 }

// AppendTo appends the event as a stream has it.
func (e *Event) AppendTo(b []byte) []byte {
	b = append(b, e.Fields...)
	if e.HasData {
		for line := range bytes.SplitSeq(e.Data, []byte("\n")) {
			b = append(append(append(b, "data: "...), line...), '\n')
		}
	}
	return append(b, '\n')
}

// firstBuffer holds the usual event. A stream that waits has no more.
const firstBuffer = 1 << 10

// Events reads a stream of server-sent events.
type Events struct {
	From   io.Reader
	Limit  int           // bytes of one event
	Memory *bodies.Lease // covers the present event

	buf     []byte // read, and not yet taken
	err     error
	afterCR bool // the last line ended with a carriage return, to which a line feed may belong
}

// Next returns the next event. Errors: io.EOF, bodies.ErrTooLarge, bodies.ErrFull, and the reader's. An event that
// the stream's end cuts short is dropped, unless it has a whole message: the SDK for Go delivers that.
func (s *Events) Next() (e Event, err error) {
	if cap(s.buf) > firstBuffer && len(s.buf) < firstBuffer {
		s.buf = slices.Clone(s.buf)
		s.Memory.Release()
	}
	for size := 0; ; {
		line, err := s.line(size)
		if err == io.EOF && e.IsMessage() && isObject(e.Data) {
			return e, nil
		}
		if err != nil {
			return Event{}, err
		}
		if size += len(line) + 1; size > s.Limit {
			return Event{}, bodies.ErrTooLarge
		}
		switch name, value := provider.EventField(line); {
		case len(line) == 0 && (e.HasData || e.Fields != nil):
			return e, nil
		case len(line) == 0:
			size = 0
		case string(name) == "data" && e.HasData:
			e.Data = append(append(e.Data, '\n'), value...)
		case string(name) == "data":
			e.Data, e.HasData = slices.Clip(value), true
		case len(name) == 0 && !e.HasData && e.Fields == nil: // no blank line need follow a comment
			return Event{Fields: append(slices.Clone(line), '\n')}, nil
		default:
			e.Fields = append(append(e.Fields, line...), '\n')
			if e.HasID = e.HasID || string(name) == "id"; string(name) == "event" {
				e.other = len(value) > 0 && string(value) != "message"
			}
		}
	}
}

// line returns the next line, which later reads do not overwrite. before is how many bytes its event has so far.
func (s *Events) line(before int) ([]byte, error) {
	for searched := 0; ; {
		if s.afterCR && len(s.buf) > 0 {
			s.buf, s.afterCR = bytes.TrimPrefix(s.buf, []byte("\n")), false
		}
		if end := bytes.IndexAny(s.buf[searched:], "\r\n"); end >= 0 {
			end += searched
			line := s.buf[:end]
			s.buf, s.afterCR = s.buf[end+1:], s.buf[end] == '\r'
			return bytes.TrimLeft(line, "\ufeff"), nil // clients skip one at the start of a stream
		}
		switch searched = len(s.buf); {
		case before+searched > s.Limit:
			return nil, bodies.ErrTooLarge
		case s.err == io.EOF && bytes.HasPrefix(s.buf, []byte("data:")):
			line := s.buf
			s.buf = nil
			return line, nil
		case s.err != nil:
			return nil, s.err
		case searched == cap(s.buf):
			capacity := max(firstBuffer, 2*searched)
			if err := s.Memory.Resize(2 * int64(before+capacity)); err != nil { // it is copied on its way out
				return nil, err
			}
			s.buf = append(make([]byte, 0, capacity), s.buf...)
		}
		var n int
		n, s.err = s.From.Read(s.buf[searched:cap(s.buf)])
		s.buf = s.buf[:searched+n]
	}
}
