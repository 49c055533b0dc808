package provider

import (
	"bytes"
	"strings"
)

// Stream reads the events of an answer as they pass. It removes only what the client did not ask
// for.
type Stream struct {
	Answer
	request *Request
}

// NewStream returns a reader for the answer to r.
func NewStream(r *Request) *Stream { return &Stream{request: r} }

// Pass reads one event and returns what the client gets of it: the event itself, or nothing.
func (s *Stream) Pass(event []byte) []byte {
	d := data(event)
	if len(d) == 0 || d[0] != '{' {
		if string(bytes.TrimSpace(d)) == "[DONE]" {
			s.Ended = true
		}
		return event
	}
	switch s.request.Endpoint.kind {
	case messages:
		s.message(d)
	case responses:
		s.response(d)
	default:
		return s.chunk(event, d)
	}
	return event
}

// chunk reads an event of a chat, a completion, a picture or a sound.
func (s *Stream) chunk(event, d []byte) []byte {
	s.describe(d)
	var choices, usage []byte
	_ = members(d, func(name, value []byte) bool {
		switch string(name) {
		case "choices":
			choices = value
		case "usage":
			usage = value
		case "delta": // of a transcript
			if len(value) > 2 && value[0] == '"' {
				s.say(value[1 : len(value)-1])
			}
		case "error":
			s.Failed = !isNull(value)
		}
		return true
	})
	empty, ended := true, true
	_ = elements(choices, func(choice []byte) bool {
		empty = false
		ended = s.request.Choices == 1 && !isNull(member(choice, "finish_reason"))
		if delta := member(choice, "delta"); delta != nil {
			s.sayAll(delta)
		} else if text := member(choice, "text"); len(text) > 2 {
			s.say(text[1 : len(text)-1])
		}
		return true
	})
	if !isNull(usage) {
		s.Usage, s.Told, s.Final = s.request.Endpoint.usage(usage), true, ended // some servers tell it with each piece
	}
	switch {
	case !s.request.HideUsage || usage == nil:
		return event
	case empty && !isNull(usage):
		return nil
	}
	return bytes.Replace(event, d, without(d, "usage"), 1)
}

// response reads an event of the Responses API.
func (s *Stream) response(d []byte) {
	kind := unquote(member(d, "type"))
	if strings.HasSuffix(kind, ".delta") {
		if delta := member(d, "delta"); len(delta) > 2 && delta[0] == '"' && !strings.Contains(kind, "audio") {
			s.say(delta[1 : len(delta)-1])
		}
		return
	}
	if kind == "error" {
		s.Failed = true
		return
	}
	r := member(d, "response")
	if r == nil {
		return
	}
	s.describe(r)
	switch kind {
	case "response.completed", "response.incomplete", "response.failed", "response.cancelled":
		s.Ended, s.Failed = true, kind == "response.failed"
		if u := member(r, "usage"); !isNull(u) {
			s.Usage, s.Told = openAIUsage(u), true
			s.countSearches(member(r, "output"))
		}
	}
}

// message reads an event of Anthropic's.
func (s *Stream) message(d []byte) {
	switch unquote(member(d, "type")) {
	case "message_start":
		m := member(d, "message")
		s.describe(m)
		s.Usage = anthropicUsage(member(m, "usage"), Usage{})
		s.Tier = unquote(at(m, "usage", "service_tier"))
	case "content_block_start":
		s.sayAll(member(d, "content_block"))
	case "content_block_delta":
		s.sayAll(member(d, "delta"))
	case "message_delta":
		if u := member(d, "usage"); !isNull(u) {
			s.Usage, s.Told = anthropicUsage(u, s.Usage), true
			s.Final = true
		}
	case "message_stop":
		s.Ended = true
	case "error":
		s.Failed = true
	}
}
