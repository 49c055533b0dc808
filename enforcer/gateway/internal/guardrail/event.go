package guardrail

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"strings"

	"github.com/aws/smithy-go/eventstream"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

var errFrame = errors.New("its stream has a malformed frame")

// event is one event of a stream.
type event struct {
	*document
	raw  []byte
	own  bool                     // it is an error of the gateway's own, and has no text
	wrap func(data string) []byte // returns the event with other data
}

// bytes returns the event with its texts as they are now.
func (e *event) bytes(dropTokens bool) []byte {
	if data := e.render(dropTokens); data != e.body {
		return e.wrap(data)
	}
	return e.raw
}

// framing cuts a stream into events.
type framing interface {
	write(p []byte)
	// next returns the next event, or nil. At the end of the stream, a last one may lack its end.
	next(ended bool) (*event, error)
}

func readEvent(raw, data []byte, wrap func(string) []byte) (e *event, err error) {
	e = &event{raw: raw, wrap: wrap}
	e.document, err = readBody("", data, place{response: true, streamed: true})
	return e, err
}

// serverSent is the framing of server-sent events.
type serverSent struct{ events provider.Events }

func (s *serverSent) write(p []byte) { s.events.Write(p) }

func (s *serverSent) next(ended bool) (*event, error) {
	raw := s.events.Next()
	if raw == nil && ended {
		raw, s.events = s.events.Rest(), provider.Events{}
	}
	if len(raw) == 0 {
		return nil, nil
	}
	raw = bytes.Clone(raw)
	var others, data []string
	for line := range strings.FieldsFuncSeq(strings.TrimPrefix(string(raw), "\uFEFF"), func(r rune) bool { return r == '\r' || r == '\n' }) {
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "data":
			data = append(data, strings.TrimPrefix(value, " "))
		case "", "event", "id", "retry":
			others = append(others, line+"\n")
		default: // Google's errors, and a whole response under a stream's Content-Type
			if data == nil {
				return readEvent(raw, raw, func(data string) []byte { return []byte(data) })
			}
		}
	}
	if len(data) == 1 && data[0] == "[DONE]" || len(data) == 0 {
		return &event{document: &document{}, raw: raw}, nil
	}
	head := strings.Join(others, "")
	return readEvent(raw, []byte(strings.Join(data, "\n")), func(data string) []byte {
		return []byte(head + "data: " + strings.ReplaceAll(data, "\n", "\ndata: ") + "\n\n")
	})
}

// awsFrames is the framing of Bedrock's streams. The length of a frame has been checked when it was metered.
type awsFrames struct{ buf []byte }

func (f *awsFrames) write(p []byte) { f.buf = append(f.buf, p...) }

func (f *awsFrames) next(ended bool) (*event, error) {
	const minFrame = 16
	if len(f.buf) < minFrame || uint64(len(f.buf)) < uint64(binary.BigEndian.Uint32(f.buf)) {
		if ended && len(f.buf) > 0 {
			return nil, errFrame
		}
		return nil, nil
	}
	size := binary.BigEndian.Uint32(f.buf)
	raw := bytes.Clone(f.buf[:size])
	m, err := eventstream.NewDecoder().Decode(bytes.NewReader(raw), nil)
	if f.buf = f.buf[size:]; err != nil {
		return nil, errFrame
	}
	wrap := func(data string) []byte {
		var b bytes.Buffer
		_ = eventstream.NewEncoder().Encode(&b, eventstream.Message{Headers: m.Headers, Payload: []byte(data)}) // these headers have been read
		return b.Bytes()
	}
	if name := m.Headers.Get(":event-type"); name == nil || name.String() != "chunk" {
		return readEvent(raw, m.Payload, wrap)
	}
	var chunk struct{ Bytes []byte } // the model's own event
	if json.Unmarshal(m.Payload, &chunk) != nil {
		return nil, errFrame
	}
	return readEvent(raw, chunk.Bytes, func(data string) []byte {
		return wrap(`{"bytes":"` + base64.StdEncoding.EncodeToString([]byte(data)) + `"}`)
	})
}
