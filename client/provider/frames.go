package provider

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"

	"github.com/aws/aws-sdk-go-v2/aws/protocol/eventstream"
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

// frames cuts an event stream into frames. It changes no byte.
type frames struct {
	buf  []byte
	from int // begin of what has not been returned

	reader  bytes.Reader
	decoder eventstream.Decoder
	payload []byte
}

// frame is valid until the next one is read.
type frame struct {
	raw     []byte
	failed  bool   // it is an exception or an error
	name    []byte // of the event or the exception
	payload []byte
}

func (f *frames) write(p []byte) {
	f.buf, f.from = append(f.buf[:copy(f.buf, f.buf[f.from:])], p...), 0
}

func (f *frames) held() int { return len(f.buf) - f.from }

// next returns the next frame; one without raw if it has not come whole. The length is checked before it is
// waited for.
func (f *frames) next() (frame, error) {
	b := f.buf[f.from:]
	if len(b) < preludeLen {
		return frame{}, nil
	}
	size := binary.BigEndian.Uint32(b)
	if size < minFrame || size > maxFrame || crc32.ChecksumIEEE(b[:8]) != binary.BigEndian.Uint32(b[8:]) {
		return frame{}, errFrame
	}
	if len(b) < int(size) {
		return frame{}, nil
	}
	f.reader.Reset(b[:size])
	m, err := f.decoder.Decode(&f.reader, f.payload)
	if err != nil {
		return frame{}, errFrame
	}
	f.from, f.payload = f.from+int(size), m.Payload
	text := func(name string) string {
		s, _ := m.Headers.Get(name).(eventstream.StringValue)
		return string(s)
	}
	name := cmp.Or(text(":event-type"), text(":exception-type"), text(":error-code"))
	return frame{b[:size], text(":message-type") != "event", []byte(name), m.Payload}, nil
}

func exceptionFrame(name string, payload []byte) []byte {
	m := eventstream.Message{Payload: payload}
	m.Headers.Set(":message-type", eventstream.StringValue("exception"))
	m.Headers.Set(":exception-type", eventstream.StringValue(name))
	m.Headers.Set(":content-type", eventstream.StringValue(typeJSON))
	var b bytes.Buffer
	_ = eventstream.NewEncoder().Encode(&b, m) // a buffer and short headers do not fail
	return b.Bytes()
}

// feedFrames is Feed for AWS's framing.
func (s *Stream) feedFrames(to, more []byte) ([]byte, error) {
	s.frames.write(more)
	for {
		f, err := s.frames.next()
		if err != nil || f.raw == nil {
			return to, err
		}
		if to, err = s.passFrame(to, f); err != nil {
			return to, err
		}
	}
}

// passFrame reads a frame, and appends what the client gets of it: the frame, or for a client of
// Anthropic's the event in it.
func (s *Stream) passFrame(to []byte, f frame) ([]byte, error) {
	e := s.request.Endpoint
	var chunk []byte
	switch {
	case f.failed:
		s.Failed = true
	case string(f.name) == "chunk":
		var err error
		s.scratch, err = base64.StdEncoding.AppendDecode(s.scratch[:0], unescaped(inner(member(f.payload, "bytes"))))
		if chunk = s.scratch; err != nil || len(chunk) == 0 {
			return to, errFrame
		}
		s.invokedChunk(chunk)
	case e.format != nil:
		e.format.readEvent(s, f.name, f.payload)
	}
	switch {
	case e.Dialect == Bedrock:
		return append(to, f.raw...), nil
	case f.failed:
		kind := BadProvider
		if string(f.name) == "throttlingException" || string(f.name) == "serviceUnavailableException" {
			kind = NoDecision // overloaded
		}
		return append(to, ErrorEvent(s.request, kind, string(f.name)+": "+errorMessage(f.payload))...), nil
	case chunk == nil:
		return to, nil
	}
	if bytes.IndexByte(chunk, '\n') >= 0 || bytes.IndexByte(chunk, '\r') >= 0 { // a line end would end the event
		var line bytes.Buffer
		if json.Compact(&line, chunk) != nil {
			return to, errFrame
		}
		chunk = line.Bytes()
	}
	to = append(append(to, "event: "...), typeOf(chunk)...)
	return append(append(append(to, "\ndata: "...), chunk...), "\n\n"...), nil
}
