package socketmock

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/coder/websocket"
)

// response is one of the Responses API. Provider.mu guards its bill and status.
type response struct {
	*Bill
	status    string
	interrupt context.CancelFunc
}

func (r *response) json() object {
	o := object{"id": r.ID, "object": "response", "created_at": 1, "model": r.Model, "status": r.status, "output": []object{}, "usage": nil}
	if input, output := r.Usage["input_tokens"], r.Usage["output_tokens"]; r.Ended {
		o["usage"] = object{
			"input_tokens": input, "output_tokens": output, "total_tokens": input + output,
			"input_tokens_details": object{"cached_tokens": 0}, "output_tokens_details": object{"reasoning_tokens": 0},
		}
	}
	return o
}

// responses is one socket of the Responses API.
type responses struct {
	*socket
	known map[string]*response // that it has made
}

func (s *responses) take(m message) {
	var parent *response
	s.with(func() {
		if parent = s.known[m.Parent]; parent == nil {
			parent = s.stored[m.Parent]
		}
	})
	switch {
	case m.Type == "response.interrupt" && s.known[m.ResponseID] != nil:
		s.known[m.ResponseID].interrupt()
	case m.Type != "response.create":
		s.refuse(m, "invalid_type", "Unknown type: "+m.Type)
	case m.Model == "" || m.Background:
		s.refuse(m, "invalid_request", "A turn needs a model, and cannot be made in the background.")
	case m.Parent != "" && parent == nil:
		s.refuse(m, "previous_response_not_found", "Previous response with id '"+m.Parent+"' not found.")
	default:
		ctx, interrupt := context.WithCancel(s.ctx)
		r := s.begin(m, parent)
		r.interrupt, s.known[r.ID] = interrupt, r
		go s.generate(ctx, r, m, func(event object) {
			if m.Lane != "" {
				event["stream_id"] = m.Lane
			}
			if s.send(event); event["delta"] != nil && strings.Contains(string(m.Input), "[[close]]") {
				interrupt()
				_ = s.conn.Close(websocket.StatusInternalError, "") // the client may have left
			}
		})
	}
}

func (p *Provider) begin(m message, parent *response) *response {
	r := &response{Bill: p.bill("resp_", m.Model, map[string]int64{"input_tokens": tokens(string(m.Input) + string(m.Instructions) + string(m.Tools))}), status: "in_progress"}
	p.mu.Lock()
	defer p.mu.Unlock()
	if parent != nil {
		r.Usage["input_tokens"] += parent.Usage["input_tokens"] + parent.Usage["output_tokens"]
	}
	if p.stored == nil {
		p.stored = map[string]*response{}
	}
	if m.Store == nil || *m.Store {
		p.stored[r.ID] = r
	}
	return r
}

// generate makes a response until ctx ends.
func (p *Provider) generate(ctx context.Context, r *response, m message, send func(event object)) {
	var sequence int
	event := func(kind string, o object) {
		o["type"], o["sequence_number"] = kind, sequence
		sequence++
		send(o)
	}
	state := func() (o object) {
		p.with(func() { o = r.json() })
		return o
	}
	event("response.created", object{"response": state()})
	want, status, made := p.output(string(m.Input)), "completed", int64(0)
	if m.Limit > 0 && m.Limit < want {
		want, status = m.Limit, "incomplete"
	}
	if m.Generate == nil || *m.Generate {
		item := object{"type": "message", "id": "msg_" + r.ID, "role": "assistant", "status": "in_progress", "content": []object{}}
		event("response.output_item.added", object{"output_index": 0, "item": item})
		for goesOn := true; made < want && goesOn; goesOn = p.pause(ctx) {
			made++
			p.with(func() { r.Usage["output_tokens"] = made })
			event("response.output_text.delta", object{"item_id": item["id"], "output_index": 0, "content_index": 0, "delta": " the"})
		}
		if made < want {
			status = "incomplete"
		}
		item["status"], item["content"] = status, []object{{"type": "output_text", "text": strings.Repeat(" the", int(made)), "annotations": []object{}}}
		event("response.output_item.done", object{"output_index": 0, "item": item})
	}
	p.with(func() { r.status, r.Ended = status, true })
	event("response."+status, object{"response": state()})
}

// serveStream serves a streamed call by HTTP.
func (p *Provider) serveStream(w http.ResponseWriter, r *http.Request) {
	var m message
	if json.NewDecoder(r.Body).Decode(&m) != nil || m.Model == "" {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	p.generate(r.Context(), p.begin(m, nil), m, func(event object) {
		data, _ := json.Marshal(event) // it has only plain values
		fmt.Fprintf(w, "event: %s\ndata: %s\n\n", event["type"], data)
		_ = http.NewResponseController(w).Flush() // the context ends if the client has left
	})
}

func (p *Provider) serveStored(w http.ResponseWriter, id string) {
	var state object
	p.with(func() {
		if r := p.stored[id]; r != nil {
			state = r.json()
		}
	})
	if w.Header().Set("Content-Type", "application/json"); state == nil {
		w.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(w).Encode(state) // the client may have left
}
