package mock

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/aws/smithy-go/eventstream"
)

// Provider serves all five APIs at their usual paths. It reasons before each tool call, and wants that reasoning back.
type Provider struct {
	// Answer plays the model. It may return ErrTooLong.
	Answer func(*Request) (Answer, error)
	// Refused is told of each request that breaks a rule.
	Refused func(err error, body []byte)

	Billed     atomic.Int64 // answers
	overflowed atomic.Bool
}

// ErrTooLong has the provider say, in its own words, that the input exceeds the context window.
var ErrTooLong = errors.New("the input is too long")

// Overflowed reports whether Answer has returned ErrTooLong. From then on, a client may rewrite its history.
func (p *Provider) Overflowed() bool { return p.overflowed.Load() }

var tooLong = map[string]string{
	Chat:      `{"error":{"message":"This model's maximum context length is 200000 tokens. However, your messages resulted in 200345 tokens."}}`,
	Responses: `{"error":{"message":"Your input exceeds the context window of this model.","code":"context_length_exceeded"}}`,
	Messages:  `{"type":"error","error":{"type":"invalid_request_error","message":"prompt is too long: 200345 tokens > 200000 maximum"}}`,
	Gemini:    `{"error":{"code":400,"message":"The input token count (200345) exceeds the maximum number of tokens allowed (200000).","status":"INVALID_ARGUMENT"}}`,
	Converse:  `{"message":"Input is too long for requested model."}`,
}

// paths has the API of each path, by its end.
var paths = map[string]string{
	"/chat/completions": Chat, "/responses": Responses, "/messages": Messages,
	":generateContent": Gemini, ":streamGenerateContent": Gemini, "/converse": Converse, "/converse-stream": Converse,
}

// ServeHTTP implements http.Handler.
func (p *Provider) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	name := ""
	for end, api := range paths {
		if strings.HasSuffix(q.URL.Path, end) {
			name = api
		}
	}
	body, err := io.ReadAll(q.Body)
	if err != nil || name == "" {
		http.NotFound(w, q)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	r, err := Read(name, q.URL.Path, body)
	if err == nil {
		err = r.checkReasoning(p.overflowed.Load())
	}
	if err != nil {
		p.Refused(err, body)
		http.Error(w, encode(object{"error": object{"message": err.Error()}}), http.StatusBadRequest)
		return
	}
	a, err := p.Answer(r)
	if err != nil {
		p.overflowed.Store(true)
		http.Error(w, tooLong[name], http.StatusBadRequest)
		return
	}
	if len(a.Calls) > 0 {
		a.Signature = r.signature(len(r.Items))
		a.Thought, a.thinksInParts = a.Signature, r.is("stral")
	}
	p.Billed.Add(1)
	if whole, events := a.Respond(name, Halves); r.body["stream"] == true || strings.Contains(q.URL.Path, "stream") {
		stream(w, name, events)
	} else {
		fmt.Fprint(w, whole)
	}
}

// signature returns the signature of reasoning that follows n items.
func (r *Request) signature(n int) string {
	sum := sha256.Sum256([]byte(encode(list{r.Tools, r.Items[:n]})))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// checkReasoning wants each turn with calls to begin with its reasoning, after the same tools and items as when it was made.
// rewritten waives the second.
func (r *Request) checkReasoning(rewritten bool) error {
	first := 0 // of the turn
	for i, item := range r.Items {
		switch {
		case item.Role != "assistant":
			first = i + 1
		case item.Kind != KindCall:
		case r.Items[first].Kind != KindThought:
			return fmt.Errorf("the reasoning before the call %s has not come back", item.ID)
		case r.Items[first].Text != r.signature(first) && !rewritten:
			return fmt.Errorf("the signature before the call %s is not valid for what comes before it", item.ID)
		}
	}
	return nil
}

func stream(w http.ResponseWriter, api string, events []string) {
	if w.Header().Set("Content-Type", "text/event-stream"); api == Converse {
		w.Header().Set("Content-Type", "application/vnd.amazon.eventstream")
	}
	for _, event := range events {
		if api == Converse {
			name, data, _ := strings.Cut(strings.TrimPrefix(event, "event: "), "\ndata: ")
			m := eventstream.Message{Payload: []byte(strings.TrimSpace(data))}
			m.Headers.Set(":event-type", eventstream.StringValue(name))
			m.Headers.Set(":message-type", eventstream.StringValue("event"))
			_ = eventstream.NewEncoder().Encode(w, m) // the gateway may have gone
		} else {
			fmt.Fprint(w, event)
		}
		_ = http.NewResponseController(w).Flush() // likewise
	}
}
