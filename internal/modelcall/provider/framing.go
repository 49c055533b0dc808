package provider

import (
	"bytes"
	"errors"
	"strings"
)

const typeEvents = "text/event-stream"

var errUnfinished = errors.New("the provider closed the stream before the model had stopped")

// OpenStream returns a reader for the response to r, or nil if its Content-Type is not that of a stream.
func OpenStream(r *Request, header Header) *Stream {
	var s *Stream
	switch contentType := strings.ToLower(header("Content-Type")); {
	case strings.HasPrefix(contentType, typeFrames), r.Stream && r.Endpoint.Dialect == Bedrock: // its clients read nothing else
		s = &Stream{request: r, frames: new(Frames)}
	case strings.HasPrefix(contentType, typeEvents):
		s = NewStream(r)
	default:
		return nil
	}
	s.ReadHeader(r, header)
	return s
}

// ConvertsTo returns the Content-Type of what Feed returns, if that is not the provider's.
func (s *Stream) ConvertsTo() string {
	if s.frames != nil && s.request.Endpoint.Dialect != Bedrock {
		return typeEvents
	}
	return ""
}

// Feed reads the next bytes of the stream, and appends to to the whole events that the client gets. After an
// error, which is fit for the client, the rest of the stream cannot be read.
func (s *Stream) Feed(to, more []byte) ([]byte, error) {
	if s.frames != nil {
		to, err := s.feedFrames(to, more)
		return to, s.broke(err)
	}
	if s.events.Held() > 0 { // only the end of the begun event is copied
		if i := bytes.Index(more, []byte("\n\n")); i >= 0 {
			to, more = s.feedEvents(to, more[:i+2]), more[i+2:]
		}
	}
	return s.feedEvents(to, more), nil
}

func (s *Stream) feedEvents(to, more []byte) []byte {
	borrowed := s.events.Held() == 0
	if borrowed {
		s.events = Events{buf: more}
	} else {
		s.events.Write(more)
	}
	for event := s.events.Next(); event != nil; event = s.events.Next() {
		to = append(to, s.Pass(event)...)
	}
	if borrowed || s.events.Held() == 0 { // between two events, a stream keeps no buffer
		s.events = Events{buf: append([]byte(nil), s.events.Rest()...)}
	}
	return to
}

// Finish is Feed at the end of the stream. It is an error if that has had neither a stop reason nor a last event.
func (s *Stream) Finish(to []byte) ([]byte, error) {
	switch {
	case s.Held() == 0:
	case s.frames != nil:
		return to, s.broke(errCutFrame)
	default:
		to = append(to, s.Pass(s.events.Rest())...)
	}
	if s.finished >= s.request.Choices {
		s.Ended = s.Ended || s.resumed
		s.endInOrder()
	}
	if s.hasEnding() {
		return to, nil
	}
	if s.Held() > 0 { // the caller's error must be an event of its own
		to = append(to, "\n\n"...)
	}
	// Before any output it costs nothing, like an error event. Afterwards it is charged like a broken connection,
	// behind which the provider may go on. So is a background response, which needs no connection.
	s.Failed = s.hasCostNothing() && !s.request.Background
	return to, errUnfinished
}

// hasEnding reports whether a stream has said that it is over.
func (s *Stream) hasEnding() bool {
	switch e := s.request.Endpoint; {
	case e.kind == realtime: // its session ends it
		return true
	case e.Media(): // their last events have no common form
		return s.begun || s.Held() > 0
	}
	return s.Ended || s.Failed || s.Final || s.finished > 0 || s.closingUsage
}

// Held returns how many bytes wait for the end of their event.
func (s *Stream) Held() int {
	if s.frames != nil {
		return s.frames.Held()
	}
	return s.events.Held()
}

// broke marks a response of which a part could not be read. That part may have been output, so it is billed.
func (s *Stream) broke(err error) error {
	if err != nil {
		s.Broken, s.hasOutput = true, true
		s.compose(s.request)
	}
	return err
}
