package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// script answers as a provider. body is that of the request.
type script func(w http.ResponseWriter, q *http.Request, body string)

// scripted is a rig with a budget in dollars, whose provider follows a script.
type scripted struct {
	*rig
	script atomic.Pointer[script]
	posts  atomic.Int64
}

func newScripted(t *testing.T, on network, budget int64, s script, change ...func(*Provider)) *scripted {
	r := &scripted{rig: newRigOn(t, on, 0, demo.Options{}, nil)}
	r.node.inDollars(budget)
	r.follow(s)
	url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		if q.Method == http.MethodPost {
			r.posts.Add(1)
		}
		(*r.script.Load())(w, q, string(body))
	}))
	both := Fixed{{ID: "open", Kind: KindOpenAI, BaseURL: url + "/v1"}, {ID: "claude", Kind: KindAnthropic, BaseURL: url}}
	for _, f := range change {
		f(&both[0])
		f(&both[1])
	}
	r.open(t.TempDir(), both)
	return r
}

func (r *scripted) follow(s script) { r.script.Store(&s) }

// says answers with a body in one piece.
func says(format string, a ...any) script {
	return func(w http.ResponseWriter, _ *http.Request, _ string) { fmt.Fprintf(w, format, a...) }
}

// send writes events of a stream.
func send(w http.ResponseWriter, events ...string) {
	w.Header().Set("Content-Type", "text/event-stream")
	for _, e := range events {
		fmt.Fprintf(w, "data: %s\n\n", e)
	}
	http.NewResponseController(w).Flush()
}

// lasts waits for d, or until the gateway hangs up, and returns how long that was.
func lasts(q *http.Request, d time.Duration) time.Duration {
	began := time.Now()
	select {
	case <-q.Context().Done():
	case <-time.After(d):
	}
	return time.Since(began)
}

// giveUp makes a call whose client disconnects after a while.
func (r *rig) giveUp(path, body string, after time.Duration) {
	ctx, cancel := context.WithTimeout(r.Context(), after)
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer acme")
	if a, err := r.http.Do(q); err == nil {
		io.Copy(io.Discard, a.Body)
		a.Body.Close()
	}
}

func (r *rig) get(path string) (int, http.Header, string) {
	r.Helper()
	q, _ := http.NewRequest(http.MethodGet, r.url+path, nil)
	return r.do(q)
}

const (
	hello       = `"messages":[{"role":"user","content":"Hello"}]`
	chatReply   = `{"id":"c","model":%q,"choices":[{"message":{"content":"Hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":20%s}}`
	messageFrom = `{"type":"message_start","message":{"id":"msg_1","content":[],"usage":{"input_tokens":%d,"cache_read_input_tokens":%d,"cache_creation_input_tokens":%d,"output_tokens":1}}}`
	messageTo   = `{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":%d}}`
	messageText = `{"type":"content_block_delta","delta":{"type":"text_delta","text":"Done."}}`
	messageStop = `{"type":"message_stop"}`
)
