package provider

import (
	"bytes"
	"strings"
)

// The endpoints that a WebSocket opens. Each response on one is a call.
var (
	responsesSocket = &Endpoint{Path: "/v1/responses", kind: responses, socket: true}
	realtimeSocket  = &Endpoint{Path: "/v1/realtime", kind: realtime, socket: true}
)

// MatchSocket returns the endpoint that a WebSocket at this path of OpenAI's or Azure's is for, or nil. The body of its call is the
// client's response.create message, and the response is always a stream.
func MatchSocket(path string) *Endpoint {
	for _, e := range []*Endpoint{responsesSocket, realtimeSocket} {
		switch path {
		case e.Path:
			return e
		case "/openai" + e.Path, "/openai" + strings.TrimPrefix(e.Path, "/v1"):
			return e.in(CloudAzure, "")
		}
	}
	return nil
}

// completeTurn is complete for a call on a socket.
func (r *Request) completeTurn() error {
	if r.Background {
		return refuse("background", "A response on a WebSocket cannot be made in the background. Leave background out, or use HTTP.")
	}
	r.Stream = true
	if r.warmsUp { // it has no output, and a limit of 0 would stand for none
		r.Limit, r.Reasoning = 1, ReasoningOff
	}
	return nil
}

// WarmsUp reports whether a turn on a socket only has its input read, for a later turn to continue.
func (r *Request) WarmsUp() bool { return r.warmsUp && r.Endpoint.socket }

// Message is one message of a WebSocket. It refers to the bytes that it was read from.
type Message struct {
	Type string

	frame   []byte
	members map[string][]byte // nil: the provider has sent it, and they are looked for as needed
}

// messageNames decide what a client's message does.
var messageNames = []string{"type", "stream_id", "event_id", "audio", "session", "response", "item"}

// ReadMessage reads the top level of a client's message. It refuses one whose type parsers may differ about. The error is
// a *BodyError.
func ReadMessage(frame []byte) (Message, error) {
	m := Message{frame: frame, members: map[string][]byte{}}
	var names fieldNames
	var refusal error
	err := members(frame, func(raw, value []byte) bool {
		var name string
		name, refusal = names.add(raw, messageNames)
		m.members[name] = value
		return refusal == nil
	})
	switch m.Type = m.Text("type"); {
	case refusal != nil:
		return m, refusal
	case err != nil:
		return m, refuse("", "The message is not a JSON object.")
	case m.Type == "":
		return m, refuse("type", "Missing required parameter: 'type'.")
	}
	return m, nil
}

// ReadEvent reads a provider's message.
func ReadEvent(frame []byte) Message { return Message{Type: string(typeOf(frame)), frame: frame} }

// Value returns the JSON of a member, or of a member of that; nil if there is none, or it is null.
func (m Message) Value(name string, path ...string) []byte {
	value := m.members[name]
	if m.members == nil {
		value = member(m.frame, name)
	}
	if value = at(value, path...); isNull(value) {
		return nil
	}
	return value
}

// Text is Value for a string.
func (m Message) Text(name string, path ...string) string { return unquote(m.Value(name, path...)) }

// Number is Value for a count.
func (m Message) Number(name string, path ...string) int64 { return integer(m.Value(name, path...)) }

// EventData returns the JSON of one server-sent event; nil for a comment.
func EventData(event []byte) []byte {
	if d := data(event); bytes.HasPrefix(d[space(d, 0):], []byte("{")) {
		return d
	}
	return nil
}
