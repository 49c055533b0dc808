package provider

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/aws/smithy-go/eventstream"
)

// AWS's event stream is a series of frames. Numbers are big-endian.
//
//	length of the frame (4) · length of the headers (4) · CRC-32 of both (4) · headers · payload · CRC-32 of all before (4)
const (
	typeFrames = "application/vnd.amazon.eventstream"
	preludeLen = 12
	minFrame   = preludeLen + 4
	maxFrame   = 24<<20 + 128<<10 + minFrame // what botocore takes
)

var (
	errFrame    = errors.New("the provider sent a malformed frame")
	errCutFrame = errors.New("the provider's stream ended within a frame")
)

// Frames cuts an event stream into frames, in place. AWS's decoder copies and allocates for each header, which
// costs more than all else that is done with an event. FuzzFrames holds this one to it.
type Frames struct {
	buf  []byte
	from int // begin of what has not been returned
}

// Frame is one frame of an event stream. It is valid until the next Write.
type Frame struct {
	Raw     []byte
	Failed  bool   // it is an exception or an error
	Name    []byte // of the event or the exception
	Payload []byte
}

// Write takes the next bytes of the stream.
func (f *Frames) Write(p []byte) {
	f.buf, f.from = append(f.buf[:copy(f.buf, f.buf[f.from:])], p...), 0
}

// Held returns how many bytes came after the last whole frame.
func (f *Frames) Held() int { return len(f.buf) - f.from }

// Next returns the next frame; one without Raw if it has not come whole. The length is checked before it is
// waited for.
func (f *Frames) Next() (Frame, error) {
	b := f.buf[f.from:]
	if len(b) < preludeLen {
		return Frame{}, nil
	}
	size := binary.BigEndian.Uint32(b)
	if size < minFrame || size > maxFrame || crc32.ChecksumIEEE(b[:8]) != binary.BigEndian.Uint32(b[8:]) {
		return Frame{}, errFrame
	}
	if len(b) < int(size) {
		return Frame{}, nil
	}
	body, headersLen := b[preludeLen:size-4], binary.BigEndian.Uint32(b[4:])
	if headersLen > uint32(len(body)) || crc32.ChecksumIEEE(b[:size-4]) != binary.BigEndian.Uint32(b[size-4:]) {
		return Frame{}, errFrame
	}
	read := Frame{Raw: b[:size], Failed: true, Payload: body[headersLen:]}
	for headers := body[:headersLen]; len(headers) > 0; {
		name, value, rest, ok := cutHeader(headers)
		if !ok {
			return Frame{}, errFrame
		}
		switch headers = rest; string(name) {
		case ":message-type":
			read.Failed = string(value) != "event"
		case ":event-type", ":exception-type", ":error-code":
			read.Name = value
		}
	}
	f.from += int(size)
	return read, nil
}

// valueSizes are the bytes of a header's value, by its type: true, false, four integers, bytes, a string, a time
// and a UUID. -1: two bytes before it have its length.
var valueSizes = [...]int{0, 0, 1, 2, 4, 8, -1, -1, 8, 16}

// cutHeader reads the first header in b: the length of its name (1), its name, its type (1) and its value.
func cutHeader(b []byte) (name, value, rest []byte, ok bool) {
	end := 1 + int(b[0])
	if len(b) <= end || int(b[end]) >= len(valueSizes) {
		return nil, nil, nil, false
	}
	name, size, rest := b[1:end], valueSizes[b[end]], b[end+1:]
	if size < 0 && len(rest) >= 2 {
		size, rest = int(binary.BigEndian.Uint16(rest)), rest[2:]
	}
	if size < 0 || size > len(rest) {
		return nil, nil, nil, false
	}
	return name, rest[:size], rest[size:], true
}

// IsChunk reports whether the frame wraps the model's own event, as those of InvokeModel do.
func (f Frame) IsChunk() bool { return string(f.Name) == "chunk" }

// AppendChunk appends the event that a chunk wraps.
func (f Frame) AppendChunk(to []byte) ([]byte, error) {
	return base64.StdEncoding.AppendDecode(to, unescaped(inner(member(f.Payload, "bytes"))))
}

// WithPayload returns a frame with the headers of raw, which Frames has read, and another payload.
func WithPayload(raw, payload []byte) []byte {
	m, _ := eventstream.NewDecoder().Decode(bytes.NewReader(raw), nil) // it has been read
	return encodeFrame(eventstream.Message{Headers: m.Headers, Payload: payload})
}

func exceptionFrame(name string, payload []byte) []byte {
	m := eventstream.Message{Payload: payload}
	m.Headers.Set(":message-type", eventstream.StringValue("exception"))
	m.Headers.Set(":exception-type", eventstream.StringValue(name))
	m.Headers.Set(":content-type", eventstream.StringValue(typeJSON))
	return encodeFrame(m)
}

func encodeFrame(m eventstream.Message) []byte {
	var b bytes.Buffer
	_ = eventstream.NewEncoder().Encode(&b, m) // a buffer and short headers do not fail
	return b.Bytes()
}

// feedFrames is Feed for AWS's framing.
func (s *Stream) feedFrames(to, more []byte) ([]byte, error) {
	s.frames.Write(more)
	for {
		f, err := s.frames.Next()
		if err != nil || f.Raw == nil {
			if s.frames.Held() == 0 { // between two frames, a stream keeps no buffer
				*s.frames = Frames{}
			}
			return to, err
		}
		if to, err = s.passFrame(to, f); err != nil {
			return to, err
		}
	}
}

// passFrame reads a frame, and appends what the client gets of it: the frame, or for a client of
// Anthropic's the event in it.
func (s *Stream) passFrame(to []byte, f Frame) ([]byte, error) {
	e := s.request.Endpoint
	var chunk []byte
	switch {
	case f.Failed:
		s.Failed = true
	case f.IsChunk():
		var err error
		s.scratch, err = f.AppendChunk(s.scratch[:0])
		if chunk = s.scratch; err != nil || len(chunk) == 0 {
			return to, errFrame
		}
		s.invokedChunk(chunk)
	case e.format != nil:
		e.format.readEvent(s, f.Name, f.Payload)
	}
	switch {
	case e.Dialect == Bedrock && s.request.Translated:
		return appendFrameAsEvent(to, f)
	case e.Dialect == Bedrock:
		return append(to, f.Raw...), nil
	case f.Failed:
		kind := BadProvider
		if string(f.Name) == "throttlingException" || string(f.Name) == "serviceUnavailableException" {
			kind = NoDecision // overloaded
		}
		return append(to, ErrorEvent(s.request, kind, string(f.Name)+": "+errorMessage(f.Payload))...), nil
	case chunk == nil:
		return to, nil
	}
	return appendEvent(to, typeOf(chunk), chunk)
}
