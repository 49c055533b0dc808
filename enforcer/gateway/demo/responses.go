package demo

import (
	"context"
	"net/http"
	"strings"
)

// response is one that can be asked for again.
type response struct {
	x      *exchange
	status string // in_progress, completed, incomplete, failed, cancelled
	text   string
}

// respond serves POST /v1/responses.
func (x *exchange) respond(stream bool) {
	if before, _ := x.body["previous_response_id"].(string); before != "" {
		s := x.stored(before)
		if s == nil {
			x.refuse(http.StatusBadRequest, "invalid_request_error", "Previous response with id '"+before+"' not found.")
			return
		}
		x.order.in += s.x.call.Usage.Input + s.x.call.Usage.Output // billed again, though the request does not hold it
	}
	x.begin("resp_")
	s := &response{x: x, status: "in_progress"}
	x.p.note(func() { x.p.stored[x.call.ID] = s })
	most := x.number(mostOutput, "max_output_tokens")
	if stream {
		s.stream(most)
		return
	}
	if x.body["background"] == true {
		x.alone = true
		x.r = x.r.WithContext(context.WithoutCancel(x.r.Context()))
		x.write(s.object())
		go func() { s.end(x.make(most, func(piece string) error { s.say(piece); return nil })) }()
		return
	}
	text, end, ok := x.whole(most)
	if ok {
		s.say(text)
		s.end(end)
		x.write(s.object())
	}
}

func (s *response) say(piece string) { s.x.p.note(func() { s.text += piece }) }

// end closes the response; only one that has ended tells its usage.
func (s *response) end(end string) {
	s.x.p.note(func() {
		s.status = map[string]string{endStop: "completed", endLength: "incomplete", endHangup: "cancelled"}[end]
		if s.status == "" {
			s.status = "failed"
		}
	})
	s.x.done(end, !s.x.order.nousage)
}

func (s *response) object() object {
	s.x.p.mu.Lock()
	defer s.x.p.mu.Unlock()
	u, c := s.x.call.Usage, s.x.call
	o := object{"id": c.ID, "object": "response", "created_at": now(), "status": s.status, "model": c.Model, "error": nil, "incomplete_details": nil,
		"parallel_tool_calls": true, "tool_choice": "auto", "tools": []any{}, "output": []any{}, "usage": nil}
	if s.status == "in_progress" {
		return o
	}
	o["output"] = []any{s.item("completed", s.text)}
	if !s.x.order.nousage {
		o["usage"] = object{"input_tokens": u.Input, "input_tokens_details": object{"cached_tokens": u.Cached}, "output_tokens": u.Output,
			"output_tokens_details": object{"reasoning_tokens": u.Reasoning}, "total_tokens": u.Input + u.Output}
	}
	return o
}

func (s *response) item(status, text string) object {
	return object{"id": strings.Replace(s.x.call.ID, "resp", "msg", 1), "type": "message", "status": status, "role": "assistant", "content": []any{part(text)}}
}

func part(text string) object {
	return object{"type": "output_text", "annotations": []any{}, "logprobs": []any{}, "text": text}
}

func (s *response) stream(most int64) {
	seq := 0
	send := func(kind string, o object) error {
		o["type"], o["sequence_number"] = kind, seq
		seq++
		return s.x.send(kind, o)
	}
	in := func(o object) object {
		o["item_id"], o["output_index"], o["content_index"] = strings.Replace(s.x.call.ID, "resp", "msg", 1), 0, 0
		return o
	}
	send("response.created", object{"response": s.object()})
	item := s.item("in_progress", "")
	item["content"] = []any{}
	send("response.output_item.added", object{"output_index": 0, "item": item})
	send("response.content_part.added", in(object{"part": part("")}))
	end := s.x.make(most, func(piece string) error {
		s.say(piece)
		return send("response.output_text.delta", in(object{"delta": piece, "logprobs": []any{}}))
	})
	s.end(end)
	switch end {
	case endCut, endHangup:
		s.x.hang(end)
	case endFail:
		send("error", object{"code": "server_error", "message": "The server had an error while processing your request.", "param": nil})
		return
	}
	send("response.output_text.done", in(object{"text": s.text, "logprobs": []any{}}))
	send("response.content_part.done", in(object{"part": part(s.text)}))
	send("response.output_item.done", object{"output_index": 0, "item": s.item("completed", s.text)})
	o := s.object()
	send("response."+s.status, object{"response": o})
}

func (x *exchange) stored(id string) (s *response) {
	x.p.note(func() {
		if s = x.p.stored[id]; s != nil && s.x.call.Key != x.call.Key {
			s = nil
		}
	})
	return s
}

// response serves GET /v1/responses/{id}.
func (x *exchange) response(id string) {
	s := x.stored(id)
	if s == nil {
		x.refuse(http.StatusNotFound, "invalid_request_error", "Response with id '"+id+"' not found.")
		return
	}
	x.write(s.object())
}
