package batchmock

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// The tokens of every result that succeeds.
const (
	Input  = 10
	Output = 20
)

// page is the length of a page of batches. It is short, so that tests turn pages.
const page = 2

// Provider is an http.Handler. The zero value is ready.
type Provider struct {
	mu      sync.Mutex
	files   map[string][]byte
	batches []*batch
	billed  int
}

type object = map[string]any

type request struct {
	CustomID     string `json:"custom_id"`
	Body, Params struct{ Model string }
}

type batch struct {
	id, input        string // input is empty for Anthropic's
	metadata         object
	created          time.Time
	requests         []request
	ended, cancelled bool
	succeeded        int
}

// End ends all batches that run.
func (p *Provider) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		p.end(b)
	}
}

// Billed returns how many requests have succeeded.
func (p *Provider) Billed() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.billed
}

// Models returns the model of every request of every batch.
func (p *Provider) Models() (all []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		for _, r := range b.requests {
			all = append(all, r.Body.Model+r.Params.Model)
		}
	}
	return all
}

// end makes the results. Of a batch that is cancelled, only the first request has run.
func (p *Provider) end(b *batch) {
	if b.ended {
		return
	}
	var output, errs bytes.Buffer
	for i, r := range slices.Backward(b.requests) {
		outcome := "succeeded"
		switch {
		case b.cancelled && i > 0:
			outcome = "canceled"
		case strings.HasPrefix(r.CustomID, "fail"):
			outcome = "errored"
		case strings.HasPrefix(r.CustomID, "late"):
			outcome = "expired"
		default:
			b.succeeded++
		}
		to, line := &output, resultOf(b, i, outcome)
		if b.input != "" && outcome != "succeeded" {
			to = &errs
		}
		_ = json.NewEncoder(to).Encode(line) // a buffer takes all
	}
	b.ended, p.billed = true, p.billed+b.succeeded
	p.files["file-out-"+b.id], p.files["file-err-"+b.id] = output.Bytes(), errs.Bytes()
}

func resultOf(b *batch, i int, outcome string) object {
	r, id := b.requests[i], fmt.Sprint(b.id, "_", i)
	switch {
	case b.input == "" && outcome == "succeeded":
		return object{"custom_id": r.CustomID, "result": object{"type": outcome, "message": object{
			"id": "msg_" + id, "type": "message", "role": "assistant", "model": r.Params.Model, "stop_reason": "end_turn",
			"content": []object{{"type": "text", "text": "Hi"}}, "usage": object{"input_tokens": Input, "output_tokens": Output, "service_tier": "batch"},
		}}}
	case b.input == "":
		return object{"custom_id": r.CustomID, "result": object{"type": outcome}}
	case outcome == "succeeded":
		return object{"custom_id": r.CustomID, "error": nil, "response": object{"status_code": http.StatusOK, "body": object{
			"id": "chatcmpl-" + id, "object": "chat.completion", "model": r.Body.Model, "service_tier": "default",
			"choices": []object{{"message": object{"content": "Hi"}}}, "usage": object{"prompt_tokens": Input, "completion_tokens": Output},
		}}}
	case outcome == "errored":
		return object{"custom_id": r.CustomID, "response": object{"status_code": http.StatusBadRequest, "body": object{"error": object{"message": "no"}}}}
	}
	return object{"custom_id": r.CustomID, "response": nil, "error": object{"code": "batch_" + outcome}}
}

func (b *batch) object() object {
	total := len(b.requests)
	if b.input == "" {
		o := object{"id": b.id, "type": "message_batch", "created_at": b.created, "expires_at": b.created.Add(24 * time.Hour),
			"processing_status": "in_progress", "request_counts": object{"processing": total}, "results_url": nil}
		if b.ended {
			o["processing_status"], o["request_counts"] = "ended", object{"succeeded": b.succeeded, "errored": total - b.succeeded}
			o["results_url"] = "https://provider.invalid/v1/messages/batches/" + b.id + "/results"
		}
		return o
	}
	o := object{"id": b.id, "object": "batch", "created_at": b.created.Unix(), "input_file_id": b.input, "metadata": b.metadata,
		"status": "in_progress", "request_counts": object{"total": total, "completed": b.succeeded}}
	if b.ended {
		o["status"] = map[bool]string{false: "completed", true: "cancelled"}[b.cancelled]
	}
	if b.succeeded > 0 {
		o["output_file_id"] = "file-out-" + b.id
		o["usage"] = object{"input_tokens": b.succeeded * Input, "output_tokens": b.succeeded * Output, "total_tokens": b.succeeded * (Input + Output)}
	}
	if b.ended && b.succeeded < total {
		o["error_file_id"] = "file-err-" + b.id
	}
	return o
}

// ServeHTTP implements http.Handler.
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // what is cut off is refused below
	r.Body = io.NopCloser(bytes.NewReader(body))
	switch answer := p.answer(r).(type) {
	case nil:
		http.NotFound(w, r)
	case []byte:
		_, _ = w.Write(answer) // the client may have gone
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // likewise
	}
}

func (p *Provider) answer(r *http.Request) any {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.files == nil {
		p.files = map[string][]byte{}
	}
	path, anthropic := strings.CutPrefix(strings.TrimPrefix(r.URL.Path, "/v1/"), "messages/")
	parts := append(strings.Split(path, "/"), "", "")
	id, verb := parts[1], parts[2]
	i := slices.IndexFunc(p.batches, func(b *batch) bool { return b.id == id })
	switch {
	case parts[0] == "files":
		return p.file(r, id, verb)
	case id == "" && r.Method == http.MethodPost:
		return p.create(r)
	case id == "":
		return p.list(anthropic, r.FormValue("after")+r.FormValue("after_id"))
	case i < 0:
		return nil
	case r.Method == http.MethodDelete:
		p.batches = slices.Delete(p.batches, i, i+1)
		return object{"id": id, "message_batch_id": id, "type": "message_batch_deleted"}
	case verb == "results":
		return p.files["file-out-"+id]
	case verb == "cancel":
		p.batches[i].cancelled = true
		p.end(p.batches[i])
	}
	return p.batches[i].object()
}

func (p *Provider) file(r *http.Request, id, verb string) any {
	if r.Method == http.MethodPost {
		f, _, err := r.FormFile("file")
		if err != nil {
			return nil
		}
		id = fmt.Sprint("file-", len(p.files))
		p.files[id], _ = io.ReadAll(f) // it is in memory
	}
	content, ok := p.files[id]
	switch {
	case !ok:
		return nil
	case verb == "content":
		return content
	case r.Method == http.MethodDelete:
		p.files[id] = nil // its id stays taken
	}
	return object{"id": id, "object": "file", "purpose": "batch", "deleted": r.Method == http.MethodDelete}
}

func (p *Provider) create(r *http.Request) any {
	var order struct {
		File     string `json:"input_file_id"`
		Metadata object
		Requests []request
	}
	if json.NewDecoder(r.Body).Decode(&order) != nil {
		return nil
	}
	for line := range bytes.Lines(p.files[order.File]) {
		var q request
		if json.Unmarshal(line, &q) == nil {
			order.Requests = append(order.Requests, q)
		}
	}
	b := &batch{id: fmt.Sprint("batch_", len(p.files)), input: order.File, metadata: order.Metadata, created: time.Now(), requests: order.Requests}
	p.files["file-out-"+b.id], p.batches = nil, append(p.batches, b)
	return b.object()
}

func (p *Provider) list(anthropic bool, after string) any {
	data := []object{}
	for _, b := range slices.Backward(p.batches) {
		if b.id == after {
			data = data[:0]
		} else if anthropic == (b.input == "") {
			data = append(data, b.object())
		}
	}
	return object{"data": data[:min(len(data), page)], "has_more": len(data) > page}
}
