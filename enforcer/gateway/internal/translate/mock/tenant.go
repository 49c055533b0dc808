package mock

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// Tenant is one organization at a provider of Responses, Messages and Chat Completions. It reasons in every turn, and
// refuses what another has encrypted. Its cache takes every prompt of Responses, and otherwise what is marked, as Claude's does.
type Tenant struct {
	Name string
	Down atomic.Bool // it responds with 429

	mu      sync.Mutex
	cache   map[[sha256.Size]byte]bool
	bills   []Bill
	refused int
}

// TenantAnswer is the text of every response of a Tenant.
const TenantAnswer = "The turn is served."

// Bill is the input of one response, in tokens of four bytes. Input includes Cached and Written.
type Bill struct {
	Model                  string
	Input, Cached, Written int64
	Thoughts               int // earlier ones that the model has seen
}

// Books returns the bills so far, and how many requests were refused for another's content.
func (t *Tenant) Books() (bills []Bill, refused int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.bills), t.refused
}

// Seal returns encrypted content that only this tenant reads.
func (t *Tenant) Seal() string { return "sealed-by-" + t.Name }

// ServeHTTP implements http.Handler.
func (t *Tenant) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.Header.Get("Upgrade") != "" {
		t.serveSocket(w, q)
		return
	}
	var body object
	api := paths[strings.TrimPrefix(q.URL.Path, "/v1")]
	if json.NewDecoder(q.Body).Decode(&body) != nil || api == "" {
		http.NotFound(w, q)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	status, whole, events := t.respond(api, body)
	if status == http.StatusOK && body["stream"] == true {
		stream(w, api, events)
		return
	}
	w.WriteHeader(status)
	fmt.Fprint(w, whole)
}

func (t *Tenant) serveSocket(w http.ResponseWriter, q *http.Request) {
	conn, err := websocket.Accept(w, q, nil)
	if err != nil {
		return
	}
	defer conn.CloseNow()
	conn.SetReadLimit(16 << 20)
	for {
		var body object
		if wsjson.Read(q.Context(), conn, &body) != nil {
			return
		}
		status, whole, events := t.respond(Responses, body)
		if status != http.StatusOK {
			events = []string{"data: " + whole}
		}
		for _, event := range events {
			_, data, _ := strings.Cut(strings.TrimSpace(event), "data: ")
			_ = conn.Write(q.Context(), websocket.MessageText, []byte(data)) // the next read sees a closed socket
		}
	}
}

func (t *Tenant) respond(api string, body object) (status int, whole string, events []string) {
	failure := func(status int, kind, message string) (int, string, []string) {
		return status, encode(object{"type": "error", "status": status, "error": object{"type": kind, "message": message}}), nil
	}
	if t.Down.Load() {
		return failure(http.StatusTooManyRequests, "rate_limit_error", "Retry later.")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	prompt := piecesOf(body)
	if why := t.unreadable(prompt); why != "" {
		t.refused++
		return failure(http.StatusBadRequest, "invalid_request_error", why)
	}
	bill := t.readAndCache(prompt, api == Responses)
	bill.Model = Text(body, "model")
	bill.Thoughts = strings.Count(encode(prompt), `"`+t.Seal())
	t.bills = append(t.bills, bill)
	a := Answer{Thought: "Let me think.", Signature: t.Seal(), Text: TenantAnswer, id: fmt.Sprint(t.Name, len(t.bills)), bill: &bill}
	whole, events = a.Respond(api, Halves)
	return http.StatusOK, whole, events
}

// piecesOf returns a prompt's tools, blocks and items, in the order in which they are cached.
func piecesOf(body object) (pieces list) {
	add := func(content any) {
		if text, ok := content.(string); ok {
			content = list{object{"type": "text", "text": text}}
		}
		parts, _ := content.(list)
		pieces = append(pieces, parts...)
	}
	for _, field := range []string{"tools", "system", "instructions", "input"} {
		add(body[field])
	}
	for _, message := range Items(body, "messages") {
		add(Dig(message, "content"))
	}
	return pieces
}

// unreadable returns the vendor's words for a prompt with content of another tenant, or nothing.
func (t *Tenant) unreadable(prompt list) string {
	before := ""
	for _, piece := range prompt {
		kind := Text(piece, "type")
		switch sealed := Text(piece, "encrypted_content"); {
		case sealed != "" && sealed != t.Seal():
			return "This item belongs to another resource."
		case kind == "thinking" && Text(piece, "signature") != t.Seal():
			return "messages.1.content.0: Invalid `signature` in `thinking` block"
		case kind == "redacted_thinking" && Text(piece, "data") != "R"+t.Seal():
			return "messages.1.content.0: Invalid `data` in `redacted_thinking` block"
		case Text(piece, "role") == "assistant" && Text(piece, "id") != "" && before != "reasoning":
			return "Item of type 'message' was provided without its required 'reasoning' item."
		}
		before = kind
	}
	return ""
}

func (t *Tenant) readAndCache(prompt list, automatic bool) (b Bill) {
	const leastCached = 1024
	if t.cache == nil {
		t.cache = map[[sha256.Size]byte]bool{}
	}
	var prefix [sha256.Size]byte
	var found int64
	for _, piece := range prompt {
		content, _ := piece.(object)
		content = maps.Clone(content)
		delete(content, "cache_control")
		text := encode(content)
		prefix = sha256.Sum256(append(prefix[:], text...))
		b.Input += int64(len(text) / 4)
		if t.cache[prefix] {
			found = b.Input
		}
		marked := automatic || Dig(piece, "cache_control") != nil
		if marked && b.Input >= leastCached {
			t.cache[prefix], b.Cached, b.Written = true, found, b.Input-found
		}
	}
	if automatic {
		b.Written = 0
	}
	return b
}
