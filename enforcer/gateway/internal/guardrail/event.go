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
	own  bool                                 // it is an error of the gateway's own, and has no text
	wrap func(raw []byte, data string) []byte // returns the event with other data
}

// bytes returns the event with its texts as they are now.
func (e *event) bytes(dropTokens bool) []byte {
	if data := e.render(dropTokens); data != e.body {
		return e.wrap(e.raw, data)
	}
	return e.raw
}

// framing cuts a stream into events.
type framing interface {
	write(p []byte)
	// next returns the next event, or nil. At the end of the stream, a last one may lack its end.
	next(ended bool) (*event, error)
}

func readEvent(raw, data []byte, wrap func([]byte, string) []byte) (e *event, err error) {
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
	data := make([][]byte, 0, 1)
	for line := range provider.EventLines(raw) {
		name, value := provider.EventField(line)
		if string(name) == "data" {
			data = append(data, value)
		} else if len(data) == 0 && !isEventField(name) { // Google's errors, and a whole response under a stream's Content-Type
			return readEvent(raw, raw, func(_ []byte, data string) []byte { return []byte(data) })
		}
	}
	switch {
	case len(data) == 0, len(data) == 1 && string(data[0]) == "[DONE]":
		return &event{document: &document{}, raw: raw}, nil
	case len(data) == 1:
		return readEvent(raw, data[0], withData)
	}
	return readEvent(raw, bytes.Join(data, []byte("\n")), withData)
}

// isEventField reports whether a line with a name is a comment or one of the standard's fields other than data.
func isEventField(name []byte) bool {
	return len(name) == 0 || string(name) == "event" || string(name) == "id" || string(name) == "retry"
}

// withData returns a server-sent event with other data.
func withData(raw []byte, data string) (event []byte) {
	for line := range provider.EventLines(raw) {
		if name, _ := provider.EventField(line); isEventField(name) {
			event = append(append(event, line...), '\n')
		}
	}
	return append(event, "data: "+strings.ReplaceAll(data, "\n", "\ndata: ")+"\n\n"...)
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
	wrap := func(raw []byte, data string) []byte { return provider.WithPayload(raw, []byte(data)) }
	if !frame.IsChunk() {
		return readEvent(raw, frame.Payload, wrap)
	}
	var chunk struct{ Bytes []byte } // the model's own event
	if json.Unmarshal(frame.Payload, &chunk) != nil {
		return nil, errFrame
	}
	return readEvent(raw, chunk.Bytes, func(raw []byte, data string) []byte {
		return wrap(raw, `{"bytes":"`+base64.StdEncoding.EncodeToString([]byte(data))+`"}`)
	})
}
