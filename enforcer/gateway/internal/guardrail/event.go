package guardrail

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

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
	for line := range provider.EventLines(raw) {
		switch name, value := provider.EventField(line); string(name) {
		case "data":
			data = append(data, string(value))
		case "", "event", "id", "retry":
			others = append(others, string(line)+"\n")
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

// awsFrames is the framing of Bedrock's streams.
type awsFrames struct{ frames provider.Frames }

func (f *awsFrames) write(p []byte) { f.frames.Write(p) }

func (f *awsFrames) next(ended bool) (*event, error) {
	frame, err := f.frames.Next()
	isCut := frame.Raw == nil && ended && f.frames.Held() > 0
	if err != nil || isCut {
		return nil, errFrame
	}
	if frame.Raw == nil {
		return nil, nil
	}
	raw := bytes.Clone(frame.Raw)
	wrap := func(data string) []byte { return provider.WithPayload(raw, []byte(data)) }
	if !frame.IsChunk() {
		return readEvent(raw, frame.Payload, wrap)
	}
	var chunk struct{ Bytes []byte } // the model's own event
	if json.Unmarshal(frame.Payload, &chunk) != nil {
		return nil, errFrame
	}
	return readEvent(raw, chunk.Bytes, func(data string) []byte {
		return wrap(`{"bytes":"` + base64.StdEncoding.EncodeToString([]byte(data)) + `"}`)
	})
}
