package demo

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Model is the name of the demo model. Others are answered, too, so that a program can be tried as it is.
const Model = "demo"

const maxBody = 32 << 20

// Options say how the provider behaves. The zero value is a friendly one.
type Options struct {
	Orders bool   // requests may order what happens: see the package comment
	Finish bool   // an answer goes on, and is billed, when its client has left
	Key    string // the only one that is accepted; empty: any
	Forget bool   // keep no books, for a provider that runs for long
}

// Provider answers calls. Safe for concurrent use.
type Provider struct {
	opts Options

	mu     sync.Mutex
	calls  []*Call
	billed map[string]Usage
	failed map[[sha256.Size]byte]int // requests that were made to fail, and how often
	stored map[string]*response
}

// New returns a provider.
func New(o Options) *Provider {
	return &Provider{opts: o, billed: map[string]Usage{}, failed: map[[sha256.Size]byte]int{}, stored: map[string]*response{}}
}

// object is a JSON object.
type object = map[string]any

// exchange is one request and its answer.
type exchange struct {
	p      *Provider
	w      http.ResponseWriter
	r      *http.Request
	claude bool // speaks as Anthropic
	raw    []byte
	body   object
	call   *Call
	order  order
	alone  bool // the answer is still made when the request has been served
}

// ServeHTTP implements http.Handler.
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{p: p, w: w, r: r, claude: strings.HasPrefix(r.URL.Path, "/v1/messages") || r.Header.Get("Anthropic-Version") != ""}
	x.raw, _ = io.ReadAll(io.LimitReader(r.Body, maxBody)) // one cut short is no JSON
	x.open()
	defer x.close()
	if p.opts.Key != "" && x.call.Key != p.opts.Key {
		x.refuse(http.StatusUnauthorized, "authentication_error", "Incorrect API key provided.")
		return
	}
	if r.Method == http.MethodGet {
		x.get()
		return
	}
	if err := x.readBody(); err != nil || x.body == nil {
		x.refuse(http.StatusBadRequest, "invalid_request_error", "We could not parse the JSON body of your request.")
		return
	}
	x.post()
}

func (x *exchange) open() {
	key, _ := strings.CutPrefix(x.r.Header.Get("Authorization"), "Bearer ")
	if k := x.r.Header.Get("X-Api-Key"); k != "" {
		key = k
	}
	x.call = &Call{Path: x.r.URL.Path, Key: key, Body: sha256.Sum256(x.raw)}
	for name := range x.r.Header {
		x.call.Header = append(x.call.Header, name)
	}
	if !x.p.opts.Forget {
		x.p.note(func() { x.p.calls = append(x.p.calls, x.call) })
	}
}

// close makes sure that no call runs for ever in the books.
func (x *exchange) close() {
	x.p.note(func() {
		if x.call.End == "" && !x.alone {
			x.call.End = endStop
		}
	})
}

func (x *exchange) get() {
	id, isResponse := strings.CutPrefix(x.r.URL.Path, "/v1/responses/")
	switch {
	case isResponse:
		x.response(id)
	case x.r.URL.Path == "/v1/models" && x.claude:
		x.write(object{"data": []any{object{"type": "model", "id": Model, "display_name": "Demo", "created_at": "2026-01-01T00:00:00Z"}}, "has_more": false, "first_id": Model, "last_id": Model})
	case x.r.URL.Path == "/v1/models":
		x.write(object{"object": "list", "data": []any{object{"id": Model, "object": "model", "created": 1767225600, "owned_by": "bursar"}}})
	default:
		x.refuse(http.StatusNotFound, "not_found_error", "Invalid URL (GET "+x.r.URL.Path+")")
	}
}

func (x *exchange) post() {
	stream, _ := x.body["stream"].(bool)
	x.p.note(func() { x.call.Model, _ = x.body["model"].(string); x.call.Stream = stream })
	if x.body["stream_options"] != nil && !stream {
		x.refuse(http.StatusBadRequest, "invalid_request_error", "The 'stream_options' parameter is only allowed when 'stream' is enabled.")
		return
	}
	var err error
	if x.order, err = x.readOrder(); err != nil {
		x.refuse(http.StatusBadRequest, "invalid_request_error", err.Error())
		return
	}
	if x.order.status > 0 && x.fails() {
		x.refuse(x.order.status, "api_error", "As ordered.")
		return
	}
	switch x.r.URL.Path {
	case "/v1/chat/completions", "/v1/completions":
		x.chat(stream)
	case "/v1/responses":
		x.respond(stream)
	case "/v1/messages":
		x.message(stream)
	case "/v1/messages/count_tokens":
		x.write(object{"input_tokens": x.order.in})
	case "/v1/embeddings":
		x.embed()
	case "/v1/images/generations":
		x.media(stream, "image_generation.completed", picture())
	case "/v1/images/edits", "/v1/images/variations":
		x.media(stream, "image_edit.completed", picture())
	case "/v1/audio/transcriptions", "/v1/audio/translations":
		x.media(stream, "transcript.text.done", object{"text": say(0, x.order.out)})
	case "/v1/audio/speech":
		x.speak()
	case "/v1/moderations":
		x.write(object{"id": newID("modr-"), "model": x.call.Model, "results": []any{object{"flagged": false, "categories": object{}, "category_scores": object{}}}})
	default:
		x.refuse(http.StatusNotFound, "invalid_request_error", "Invalid URL (POST "+x.r.URL.Path+")")
	}
}

// fails tells whether this very request is to fail once more.
func (x *exchange) fails() (fails bool) {
	x.p.note(func() {
		x.p.failed[x.call.Body]++
		fails = x.order.times == 0 || x.p.failed[x.call.Body] <= x.order.times
	})
	return fails
}

// bill adds to what the call costs.
func (x *exchange) bill(u Usage) {
	x.p.note(func() {
		x.call.Usage.add(u)
		if !x.p.opts.Forget {
			sum := x.p.billed[x.call.Model]
			sum.add(u)
			x.p.billed[x.call.Model] = sum
		}
	})
}

// begin bills the request and its input.
func (x *exchange) begin(prefix string) {
	x.p.note(func() { x.call.ID, x.call.Status = newID(prefix), http.StatusOK })
	x.bill(Usage{Requests: 1, Input: x.order.in, Cached: x.order.cached})
}

// done closes the call in the books, before its last byte is sent.
func (x *exchange) done(end string, told bool) {
	x.p.note(func() { x.call.End, x.call.Told = end, told })
}

// hang breaks the connection.
func (x *exchange) hang(end string) {
	x.done(end, false)
	panic(http.ErrAbortHandler)
}

func (x *exchange) embed() {
	inputs, many := x.body["input"].([]any)
	if !many {
		inputs = []any{x.body["input"]}
	}
	var data []any
	for i := range inputs {
		data = append(data, object{"object": "embedding", "index": i, "embedding": []float32{0.6, 0.8}})
	}
	x.begin("embd-")
	x.done(endStop, true)
	x.write(object{"object": "list", "data": data, "model": x.call.Model, "usage": object{"prompt_tokens": x.order.in, "total_tokens": x.order.in}})
}

func (x *exchange) refuse(status int, kind, message string) {
	x.p.note(func() { x.call.Status, x.call.End = status, endFail })
	x.w.Header().Set("Content-Type", "application/json")
	if status == http.StatusTooManyRequests {
		x.w.Header().Set("Retry-After-Ms", "10")
	}
	x.w.WriteHeader(status)
	x.encode(x.failure(kind, message))
}

func (x *exchange) failure(kind, message string) object {
	if x.claude {
		return object{"type": "error", "error": object{"type": kind, "message": message}}
	}
	return object{"error": object{"message": message, "type": kind, "param": nil, "code": nil}}
}

func (x *exchange) write(v object) {
	x.w.Header().Set("Content-Type", "application/json")
	x.encode(v)
}

func (x *exchange) encode(v object) { _ = json.NewEncoder(x.w).Encode(v) } // a client that has left misses it

// send writes one server-sent event; without a name that line is left out.
func (x *exchange) send(name string, v object) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if name != "" {
		name = "event: " + name + "\n"
	}
	return x.sendText(name + "data: " + string(b) + "\n\n")
}

func (x *exchange) sendText(s string) error {
	x.w.Header().Set("Content-Type", "text/event-stream")
	if _, err := io.WriteString(x.w, s); err != nil {
		return err
	}
	return http.NewResponseController(x.w).Flush()
}

func newID(prefix string) string { return prefix + strings.ToLower(rand.Text()) }

func now() int64 { return time.Now().Unix() }

// number returns a number of the body, or def.
func (x *exchange) number(def int64, names ...string) int64 {
	for _, name := range names {
		if n, ok := x.body[name].(float64); ok {
			return int64(n)
		}
	}
	return def
}

var errOrder = fmt.Errorf("the order is wrong; see the package comment of enforcer/gateway/demo")
