package socketmock

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// serveInteraction streams an interaction in the events of google-genai 3.12.0, or shows a stored one.
func (p *Provider) serveInteraction(w http.ResponseWriter, q *http.Request) {
	if id, isStored := strings.CutPrefix(q.URL.Path, "/v1/interactions/"); isStored {
		p.serveStored(w, id)
		return
	}
	var body struct {
		Model        string
		Stream       bool
		Input, Tools json.RawMessage
		Previous     string `json:"previous_interaction_id"`
		Tier         string `json:"service_tier"`
		Config       struct {
			Limit int64 `json:"max_output_tokens"`
		} `json:"generation_config"`
	}
	d := json.NewDecoder(q.Body)
	d.DisallowUnknownFields()
	if d.Decode(&body) != nil || body.Model == "" || !body.Stream {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	send := func(kind string, event object) {
		event["event_type"] = kind
		data, _ := json.Marshal(event) // it has only plain values
		fmt.Fprintf(w, "event: %s\ndata: %s\n\n", kind, data)
		_ = http.NewResponseController(w).Flush() // the context ends if the client has left
	}
	var parent *response
	p.with(func() { parent = p.stored[body.Previous] })
	m := message{Model: body.Model, Input: body.Input}
	m.Tools, m.Limit = body.Tools, body.Config.Limit
	r := p.begin(m, parent)
	send("interaction.created", object{"interaction": object{"id": r.ID, "model": r.Model, "status": "in_progress"}})
	send("step.start", object{"index": 0, "step": object{"type": "model_output"}})
	p.generate(q.Context(), r, m, func(event object) {
		if text, ok := event["delta"]; ok {
			send("step.delta", object{"index": 0, "delta": object{"type": "text", "text": text}})
		}
	})
	send("step.stop", object{"index": 0})
	usage := object{"total_input_tokens": r.Usage["input_tokens"], "total_output_tokens": r.Usage["output_tokens"]}
	send("interaction.completed", object{"interaction": object{"id": r.ID, "model": r.Model, "status": r.status, "usage": usage}})
	fmt.Fprint(w, "event: done\ndata: [DONE]\n\n")
}
