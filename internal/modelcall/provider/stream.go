package provider

import "bytes"

// Stream reads the events of an answer as they pass. It removes only what the client did not ask
// for.
type Stream struct {
	Answer
	request *Request
	begun   bool // an event with data has come

	frames  *Frames // nil: the provider sends server-sent events
	events  Events
	scratch []byte
	pattern chunkPattern
	speech  int64 // bytes of a Realtime response's audio
	completion
}

// NewStream returns a reader for the answer to r.
func NewStream(r *Request) *Stream { return &Stream{request: r} }

// readEvents reads a whole stream.
func readEvents(r *Request, body []byte) *Answer {
	s, events := NewStream(r), Events{buf: body}
	s.begun = true
	for event := events.Next(); event != nil; event = events.Next() {
		s.Pass(event)
	}
	s.Pass(events.Rest())
	s.Ended = true
	s.endInOrder()
	return &s.Answer
}

// Pass reads one event and returns what the client gets of it: the event itself, or nothing.
func (s *Stream) Pass(event []byte) []byte {
	d := data(event)
	if i := space(event, 0); d == nil && !s.begun && i < len(event) && event[i] == '{' { // JSON under a stream's Content-Type
		s.Answer, s.begun = *ReadAnswer(s.request, event), true
		return event
	}
	if i := space(d, 0); i == len(d) || d[i] != '{' {
		if string(bytes.TrimSpace(d)) == "[DONE]" {
			s.Ended = true
			s.endInOrder()
			s.Told = s.Told || !s.hasOutput && s.report.hasInput() && s.believable(s.request)
		}
		return event
	}
	s.begun = true
	switch e := s.request.Endpoint; {
	case e.format != nil:
		e.format.readEvent(s, nil, d)
	case e.kind == messages:
		s.message(d)
	case e.kind == responses:
		s.response(d)
	case e.kind == realtime:
		s.realtimeEvent(d)
	default:
		return s.chunk(event, d)
	}
	return event
}

// chunk reads an event of a chat, a completion, a picture or a sound.
func (s *Stream) chunk(event, d []byte) []byte {
	if text, ok := s.pattern.match(d); ok {
		s.say(text)
		s.closingUsage = false
		if s.pattern.nullUsage && s.hidesUsage() {
			return withoutUsage(event, d)
		}
		return event
	}
	r, tier, silent := s.request, s.Tier, s.made == 0
	e, err := s.open(d)
	if err != nil && e.output == nil {
		s.sayAll(d)
	}
	s.say(inner(e.delta)) // of a transcript
	own, choices, made := e.usage, 0, s.made
	var delta []byte
	_ = elements(e.output, func(choice []byte) bool {
		var usage []byte
		delta, usage = s.choice(choice)
		choices++
		hasStopped := s.Finished && !s.Failed
		s.hasOutput = s.hasOutput || s.made > 0 || hasStopped || !isOpening(member(choice, "delta"))
		if isNull(e.usage) && r.Choices == 1 { // Moonshot
			e.usage = usage
		}
		return true
	})
	s.closingUsage = choices == 0 && s.hasOutput && !isNull(e.usage)
	if !isNull(e.usage) {
		s.readUsage(r, e)
		s.hasOutput = s.hasOutput || choices > 0
		valid := (s.hasOutput || r.Endpoint.Media()) && s.believable(r) && (s.report.n != [slots]int64{})
		total := s.Finished && (r.Choices == 1 || choices == 0) // beside a choice, vLLM reports only that one's
		s.noteUsage(valid, total || s.Failed || r.Endpoint.Media())
	}
	if !isNull(e.usage) || s.Tier != tier || silent && s.made > 0 {
		s.compose(r)
	}
	if err == nil && choices == 1 && isNull(e.usage) && e.delta == nil && s.made > made && s.finished == 0 {
		s.pattern.learn(d, delta, e.padding, own != nil)
	}
	switch {
	case !s.hidesUsage() || own == nil:
		return event
	case choices == 0 && !isNull(own) && !s.Failed:
		return nil
	}
	return withoutUsage(event, d)
}

// hidesUsage reports whether the usage is taken out of events. A translator tells its own client the usage.
func (s *Stream) hidesUsage() bool { return s.request.HideUsage && !s.request.Translated }

func withoutUsage(event, d []byte) []byte { return bytes.Replace(event, d, without(d, "usage"), 1) }

func (s *Stream) choice(choice []byte) (delta, usage []byte) {
	var text []byte
	made, finished := s.made, false
	_ = members(choice, func(name, value []byte) bool {
		switch string(name) {
		case "finish_reason":
			finished = !isEmpty(value)
		case "delta":
			delta = value
		case "text":
			text = value
		case "usage":
			usage = value
		}
		return true
	})
	if delta != nil {
		s.sayDelta(delta)
	} else {
		s.say(inner(text))
	}
	s.noteChoice(made, finished)
	s.Thinking = s.Thinking && !s.Finished
	return delta, usage
}

// response reads an event of the Responses API.
func (s *Stream) response(d []byte) {
	r, kind := s.request, typeOf(d)
	if bytes.HasSuffix(kind, []byte(".delta")) {
		s.Queued = false
		s.hasOutput = s.hasOutput || string(member(d, "delta")) != `""`
		if !bytes.Contains(kind, []byte("audio")) {
			s.Thinking = bytes.Contains(kind, []byte("reasoning"))
			s.say(inner(member(d, "delta")))
		}
		return
	}
	switch string(kind) {
	case "error", "":
		s.Failed = s.Failed || len(kind) > 0 || isError(member(d, "error"))
		return
	case "response.output_item.added", "response.output_item.done":
		s.Queued = false
		s.item(member(d, "item"), string(kind) == "response.output_item.done")
	case "response.completed", "response.incomplete", "response.failed", "response.cancelled":
		e, err := s.open(member(d, "response"))
		s.Ended, s.Broken, s.Thinking = true, err != nil, false
		s.Failed = string(kind) == "response.failed"
		s.Queued = s.Queued && string(kind) == "response.cancelled"
		s.readOutput(r, e)
		s.readUsage(r, e)
		if s.made == 0 && (s.report.n[slotOutput] == 0 || !s.believable(r)) {
			s.sayAll(e.output)
		}
		s.Told = s.believable(r)
	case "response.created", "response.queued", "response.in_progress":
		e, _ := s.open(member(d, "response")) // what is malformed names nothing
		s.Queued = string(e.status) == `"queued"`
	default:
		return
	}
	s.compose(r)
}

// item reads an item of the Responses API when it begins, and when it is done.
func (s *Stream) item(item []byte, done bool) {
	kind := typeOf(item)
	s.hasOutput = s.hasOutput || done || string(kind) != "message"
	s.Thinking = !done && string(kind) == "reasoning"
	if done {
		s.tools.readItem(s.request, item)
	}
	switch {
	case string(kind) != "image_generation_call":
	case done:
		s.tools.drawing = max(0, s.tools.drawing-1)
	default:
		s.tools.drawing++
	}
}

// message reads an event of Anthropic's.
func (s *Stream) message(d []byte) {
	r := s.request
	switch string(typeOf(d)) {
	case "message_start":
		e, _ := s.open(member(d, "message")) // what is malformed reports nothing
		s.readUsage(r, e)
		s.keepObject(keptStart, e.usage)
		s.onlyOpened = true
		s.compose(r)
	case "content_block_start":
		block := member(d, "content_block")
		s.hasOutput = s.hasOutput || !isOpening(block)
		s.Thinking = bytes.HasSuffix(typeOf(block), []byte("thinking"))
		if !bytes.HasSuffix(typeOf(block), []byte("_tool_result")) { // a hosted tool or an advisor has made that
			s.sayAll(block)
		}
		if s.readBlock(r, block) {
			s.compose(r)
		}
	case "content_block_delta":
		made := s.made
		s.sayAll(member(d, "delta"))
		s.noteChoice(made, false)
	case "content_block_stop":
		s.Thinking = false
	case "message_delta":
		s.readStop(at(d, "delta", "stop_details"))
		s.noteChoice(s.made, s.refused || !isEmpty(at(d, "delta", "stop_reason")))
		if usage := member(d, "usage"); !isNull(usage) {
			s.readMainUsage(r, usage)
			// Without an output of its own, the event would leave that of message_start standing.
			valid := s.believable(r) && (s.made == 0 || isNonZero(member(usage, "output_tokens")) || len(s.iterations) > 0)
			s.noteUsage(valid, s.Finished)
			s.Final, s.onlyOpened = s.Finished, false
		}
		s.compose(r)
	case "message_stop":
		s.Ended = true
		s.endInOrder()
	case "error":
		s.Failed = true
	}
}
