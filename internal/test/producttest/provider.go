package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

const (
	providerKey = "sk-provider"

	promptTokens = 6  // that the provider bills for each request
	answerTokens = 10 // of a response that is not streamed

	// A stream has 50 tokens a second. Its words are one token each, for any tokenizer.
	chunkTokens = 5
	chunkTime   = 100 * time.Millisecond

	gatewayPatience = 2 * time.Minute // with a provider that finishes, once the client has left
)

// deployments are the models that serve names which are not their own.
var deployments = map[string]string{"prod-chat": "large"}

const (
	thinker  = "thinker"  // all its output is reasoning, even if a request turns that off, and costs more than text
	finisher = "finisher" // it is fast, makes its whole output limit, and no disconnect stops it

	plainModel = "gpt-4o" // the built-in facts say that it does not reason
)

// provider speaks OpenAI's Chat Completions, Anthropic's Message Batches and MCP, and keeps its own books.
type provider struct {
	run    *run
	mu     sync.Mutex
	orders map[string]*order // by prompt
}

// order says how the provider treats the requests with one prompt, and has its books of them.
type order struct {
	takes time.Duration // until the response
	fails bool
	word  string // that it says; empty: " the"
	style string // of a stream; see piece

	reasons     bool  // its output is billed as reasoning
	relentless  bool  // see reasonToTheLimit
	beyondLimit int64 // tokens that a relentless one makes besides

	pace   int64 // tokens a second of a response that has its own length; see writeAtPace
	length int64
	goesOn bool // such a response is billed whole after a disconnect

	arrived  oracle.Time // 0: never
	requests int
	model    string   // as requested
	output   int64    // tokens that were generated
	results  []string // of a batch, by custom_id
	ended    bool     // a batch
}

type providerRequest struct {
	Model     string
	MaxTokens int64 `json:"max_tokens"`
	Stream    bool
	// MaxCompletionTokens is the limit that a gateway adds for OpenAI.
	MaxCompletionTokens int64 `json:"max_completion_tokens"`
	Messages            []struct{ Content string }
}

// expect registers an order, and returns a prompt for it.
func (p *provider) expect(o *order) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	prompt := fmt.Sprint("p", len(p.orders))
	p.orders[prompt] = o
	return prompt
}

// books returns a copy of the order with a prompt, after an optional change.
func (p *provider) books(prompt string, change func(*order)) order {
	p.mu.Lock()
	defer p.mu.Unlock()
	if change != nil {
		change(p.orders[prompt])
	}
	return *p.orders[prompt]
}

func (p *provider) accept(q providerRequest) (prompt string, o order) {
	if prompt = strings.TrimRight(q.Messages[0].Content, findingMarks); prompt != q.Messages[0].Content {
		p.run.fail(oracle.WrongAnswer, "the provider got %q, which a guardrail masks or refuses", q.Messages[0].Content)
	}
	return prompt, p.books(prompt, func(o *order) { o.arrived, o.model, o.requests = p.run.now(), q.Model, o.requests+1 })
}

// ServeHTTP implements http.Handler.
func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct {
		providerRequest
		Requests []struct {
			CustomID string `json:"custom_id"`
			Params   providerRequest
		}
	}
	w.Header().Set("Content-Type", "application/json")
	batch, isBatch := strings.CutPrefix(r.URL.Path, "/v1/messages/batches/msgbatch_")
	switch {
	case r.Header.Get("Authorization") != "Bearer "+providerKey && r.Header.Get("X-Api-Key") != providerKey:
		w.WriteHeader(http.StatusUnauthorized)
	case r.Method == http.MethodGet && isBatch:
		p.serveBatch(w, batch)
	case r.URL.Path == "/v1/responses":
		p.serveTurn(w, r)
	case r.URL.Path == "/mcp":
		p.serveTool(w, r)
	case json.NewDecoder(r.Body).Decode(&body) != nil:
		w.WriteHeader(http.StatusBadRequest)
	case r.URL.Path == "/v1/chat/completions":
		p.serveChat(w, r, body.providerRequest)
	case r.URL.Path == "/v1/messages":
		w.WriteHeader(statusOverloaded)
		fmt.Fprint(w, anthropicsOverload)
	case r.URL.Path == "/v1/messages/batches":
		prompt, _ := p.accept(body.Requests[0].Params)
		for _, q := range body.Requests {
			p.books(prompt, func(o *order) { o.results = append(o.results, q.CustomID) })
		}
		p.serveBatch(w, prompt)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// finishesUnseen reports whether the model finisher bills a response that never reaches the gateway.
func (o *order) finishesUnseen() bool { return o.fails || o.takes > gatewayPatience }

func (p *provider) serveChat(w http.ResponseWriter, r *http.Request, q providerRequest) {
	prompt, o := p.accept(q)
	if q.Model == finisher && o.finishesUnseen() {
		if p.books(prompt, func(o *order) { o.output = q.MaxTokens }); o.fails { // at a proxy in front of it
			w.WriteHeader(http.StatusGatewayTimeout)
		} else {
			<-r.Context().Done()
		}
		return
	}
	if o.relentless {
		p.reasonToTheLimit(w, prompt, q)
		return
	}
	if o.pace > 0 {
		p.writeAtPace(w, r, prompt, q)
		return
	}
	if time.Sleep(o.takes); o.fails {
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, `{"error":{"message":"The server had an error.","type":"server_error"}}`)
		return
	}
	head := fmt.Sprintf(`"id":"chatcmpl-%s","model":%q`, prompt, cmp.Or(deployments[q.Model], q.Model))
	generate := func(tokens int64) string {
		o = p.books(prompt, func(o *order) { o.output += tokens })
		return strings.Repeat(cmp.Or(o.word, " the"), int(tokens))
	}
	usage := func() string {
		counts := object{"prompt_tokens": promptTokens, "completion_tokens": o.output, "total_tokens": promptTokens + o.output}
		if o.reasons {
			counts["completion_tokens_details"] = object{"reasoning_tokens": o.output}
		}
		return `"usage":` + string(must(json.Marshal(counts)))
	}
	if !q.Stream {
		text := generate(q.MaxTokens)
		fmt.Fprintf(w, `{%s,"object":"chat.completion","choices":[{"index":0,"message":{"role":"assistant","content":%q},"finish_reason":"stop"}],%s}`, head, text, usage())
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	send := func(fields string) {
		fmt.Fprintf(w, "data: {%s,\"object\":\"chat.completion.chunk\",%s}\n\n", head, fields)
		w.(http.Flusher).Flush()
	}
	for o.output < q.MaxTokens {
		first := o.output == 0
		text := generate(min(chunkTokens, q.MaxTokens-o.output))
		for _, event := range piece(o.style, first, text, usage()) {
			send(event)
		}
		select {
		case <-time.After(chunkTime):
		case <-r.Context().Done():
			return
		}
	}
	send(`"choices":[{"index":0,"delta":{},"finish_reason":"length"}]`)
	send(`"choices":[],` + usage())
	fmt.Fprint(w, "data: [DONE]\n\n")
}

// reasonToTheLimit reasons in silence up to the output limit, and bills that whatever happens to the connection.
func (p *provider) reasonToTheLimit(w http.ResponseWriter, prompt string, q providerRequest) {
	if q.MaxTokens == 0 {
		p.run.fail(oracle.Overspend, "the provider got %s without an output limit", prompt)
	}
	q.MaxTokens += p.books(prompt, nil).beyondLimit
	time.Sleep(p.books(prompt, func(o *order) { o.output += q.MaxTokens }).takes)
	end := fmt.Sprintf(`{"model":%q,"choices":[{"index":0,%q:{"role":"assistant"},"finish_reason":"length"}],`+
		`"usage":{"prompt_tokens":%d,"completion_tokens":%d,"completion_tokens_details":{"reasoning_tokens":%[4]d}}}`,
		q.Model, map[bool]string{false: "message", true: "delta"}[q.Stream], promptTokens, q.MaxTokens)
	if q.Stream {
		w.Header().Set("Content-Type", "text/event-stream")
		end = "data: " + end + "\n\ndata: [DONE]\n\n"
	}
	fmt.Fprint(w, end)
}

// writeAtPace makes a response of the order's length, after the time that it takes to begin. A disconnect stops it, and
// what it has made is billed.
func (p *provider) writeAtPace(w http.ResponseWriter, r *http.Request, prompt string, q providerRequest) {
	const every = 50 * time.Millisecond
	o, finish := p.books(prompt, nil), "stop"
	if limit := cmp.Or(q.MaxTokens, q.MaxCompletionTokens); !q.Stream && 0 < limit && limit < o.length {
		o, finish = p.books(prompt, func(o *order) { o.length = limit }), "length"
	}
	send := func(format string, a ...any) {
		fmt.Fprintf(w, "data: "+format+"\n\n", a...)
		w.(http.Flusher).Flush()
	}
	if q.Stream {
		w.Header().Set("Content-Type", "text/event-stream")
	}
	for made, wait := int64(0), o.takes; made < o.length; wait = every {
		select {
		case <-time.After(wait):
		case <-r.Context().Done():
			if o.goesOn {
				p.books(prompt, func(o *order) { o.output = o.length })
			}
			return
		}
		tokens := min(o.length-made, o.pace*int64(every)/int64(time.Second))
		made += tokens
		p.books(prompt, func(o *order) { o.output += tokens })
		if q.Stream {
			send(`{"model":%q,"choices":[{"index":0,"delta":{"content":%q}}]}`, q.Model, strings.Repeat(" the", int(tokens)))
		}
	}
	usage := fmt.Sprintf(`"usage":{"prompt_tokens":%d,"completion_tokens":%d}`, promptTokens, o.length)
	if !q.Stream {
		text := strings.Repeat(" the", int(o.length))
		fmt.Fprintf(w, `{"model":%q,"choices":[{"index":0,"message":{"role":"assistant","content":%q},"finish_reason":%q}],%s}`, q.Model, text, finish, usage)
		return
	}
	send(`{"model":%q,"choices":[{"index":0,"delta":{},"finish_reason":"stop"}],%s}`, q.Model, usage)
	send("[DONE]")
}

// piece returns the events for a piece of a stream's output. The styles are:
//
//	usage_within   each piece has the usage so far
//	usage_between  that follows in an event of its own
//	summary        the model reasons, and only its first piece shows
//	preamble       the model reasons unseen after one piece of text, which has the usage so far
//	unasked        the model reasons unseen, although the request has not asked for that
func piece(style string, first bool, text, usage string) []string {
	delta := func(field string) string { return fmt.Sprintf(`"choices":[{"index":0,"delta":{%q:%q}}]`, field, text) }
	switch {
	case hidesOutput(style) && !first, style == "unasked":
		return nil
	case style == "summary":
		return []string{delta("reasoning")}
	case style == "usage_within", style == "preamble":
		return []string{delta("content") + "," + usage}
	case style == "usage_between":
		return []string{delta("content"), `"choices":[],` + usage}
	}
	return []string{delta("content")}
}

func hidesOutput(style string) bool {
	return style == "summary" || style == "preamble" || style == "unasked"
}

// serveBatch serves a batch, or its results.
func (p *provider) serveBatch(w http.ResponseWriter, path string) {
	prompt, wantsResults := strings.CutSuffix(path, "/results")
	o, out := p.books(prompt, nil), json.NewEncoder(w)
	if wantsResults {
		for _, id := range o.results {
			_ = out.Encode(object{"custom_id": id, "result": object{"type": "succeeded", "message": object{ // the gateway may have gone
				"id": "msg_" + prompt + id, "type": "message", "role": "assistant", "model": o.model, "stop_reason": "end_turn", "content": []object{{"type": "text", "text": "Yes."}},
				"usage": object{"input_tokens": promptTokens, "output_tokens": answerTokens, "service_tier": "batch"},
			}}})
		}
		return
	}
	state := object{
		"id": "msgbatch_" + prompt, "type": "message_batch", "created_at": p.run.midnight.Add(o.arrived),
		"processing_status": "in_progress", "request_counts": object{"processing": len(o.results)},
	}
	if o.ended {
		state["processing_status"], state["request_counts"] = "ended", object{"succeeded": len(o.results)}
		state["results_url"] = "http://provider/v1/messages/batches/msgbatch_" + prompt + "/results"
	}
	_ = out.Encode(state) // likewise
}
