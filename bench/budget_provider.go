package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// BudgetModel is the model of the budget cases. Every gateway knows its list prices, which follow in nano-dollars a token.
const (
	BudgetModel       = "gpt-4o"
	budgetInputPrice  = 2_500
	budgetOutputPrice = 10_000
)

// A prompt begins with an order: the response's tokens, and the milliseconds until the first.
const budgetOrder = "[[write %d after %d ]]"

const (
	budgetTokenTime   = 10 * time.Millisecond
	budgetEventTokens = 5
	orderTokens       = 20 // what the order and the message's frame add to a prompt
	promptWord        = " the"
)

// BudgetProvider is a mock of Chat Completions. It obeys an output limit, and bills a call whose client has left for the
// tokens until then. Its zero value is ready.
type BudgetProvider struct {
	billed  atomic.Int64 // nano-dollars
	running atomic.Int64 // calls
}

type budgetRequest struct {
	Stream              bool
	MaxTokens           int64 `json:"max_tokens"`
	MaxCompletionTokens int64 `json:"max_completion_tokens"`
	Messages            []struct{ Content string }
}

// ServeHTTP implements http.Handler.
func (p *BudgetProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const maxBody, maxOutput = 1 << 20, 1 << 16
	p.running.Add(1)
	defer p.running.Add(-1)
	var req budgetRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&req); err != nil || len(req.Messages) != 1 {
		http.Error(w, "want a request of Chat Completions with one message", http.StatusBadRequest)
		return
	}
	prompt := req.Messages[0].Content
	var wanted, silenceMS int64
	if _, err := fmt.Sscanf(prompt, budgetOrder, &wanted, &silenceMS); err != nil || wanted > maxOutput {
		http.Error(w, "the prompt does not say what to write", http.StatusBadRequest)
		return
	}
	s := shape{named: BudgetModel, stream: req.Stream, eventTokens: budgetEventTokens}
	s.input = orderTokens + int64(strings.Count(prompt, promptWord))
	s.output = min(wanted, cmp.Or(req.MaxCompletionTokens, req.MaxTokens, wanted))
	p.billed.Add(s.input * budgetInputPrice)
	if pause.For(r.Context(), time.Duration(silenceMS)*time.Millisecond) {
		p.respond(w, r, s)
	}
}

// respond makes the tokens at a model's pace, also those of a response that is sent whole.
func (p *BudgetProvider) respond(w http.ResponseWriter, r *http.Request, s shape) {
	pieces, conn, began := s.response(), http.NewResponseController(w), time.Now()
	send := func() {
		_, _ = w.Write(pieces[0]) // if the client has left, the request's context ends
		_ = conn.Flush()
		pieces = pieces[1:]
	}
	w.Header().Set("Content-Type", "application/json")
	if s.stream {
		w.Header().Set("Content-Type", "text/event-stream")
		send() // the role
	}
	for made := int64(0); made < s.output; {
		tokens := min(budgetEventTokens, s.output-made)
		made += tokens
		if !pause.For(r.Context(), time.Until(began.Add(time.Duration(made)*budgetTokenTime))) || r.Context().Err() != nil {
			return
		}
		p.billed.Add(tokens * budgetOutputPrice)
		if s.stream {
			send()
		}
	}
	for len(pieces) > 0 {
		send()
	}
}
