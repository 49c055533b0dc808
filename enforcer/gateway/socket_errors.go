package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// At these codes of OpenAI's, Codex opens another socket and sends its whole conversation, without a word to its user.
const (
	codeParentLost  = "previous_response_not_found"
	codeSocketEnded = "websocket_connection_limit_reached"
)

// refusalRecorder keeps a response that is a refusal.
type refusalRecorder struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func newRefusalRecorder() *refusalRecorder { return &refusalRecorder{header: http.Header{}} }

func (r *refusalRecorder) Header() http.Header    { return r.header }
func (r *refusalRecorder) WriteHeader(status int) { r.status = status }

func (r *refusalRecorder) Write(p []byte) (int, error) {
	r.body.Write(p[:min(len(p), max(0, maxErrorHead-r.body.Len()))])
	return len(p), nil
}

// errorMessage is a refusal as a message. Codex reads the headers at the top, and OpenAI's SDK those in the error.
type errorMessage struct {
	Type    string            `json:"type"`
	EventID string            `json:"event_id,omitempty"`
	Status  int               `json:"status"`
	Error   map[string]any    `json:"error"`
	Headers map[string]string `json:"headers,omitempty"`
	Lane    string            `json:"stream_id,omitempty"`
}

func (r *refusalRecorder) message() errorMessage {
	var body struct{ Error map[string]any }
	if json.Unmarshal(r.body.Bytes(), &body) != nil || body.Error == nil { // a proxy's page
		body.Error = map[string]any{"type": "server_error", "message": "The provider has responded with " + cmp.Or(http.StatusText(r.status), "an error") + "."}
	}
	m := errorMessage{Type: "error", Status: r.status, Error: body.Error, Headers: map[string]string{}}
	for name := range r.header {
		if !strings.HasPrefix(name, "Content-") && name != "X-Accel-Buffering" {
			m.Headers[strings.ToLower(name)] = r.header.Get(name)
		}
	}
	if len(m.Headers) > 0 {
		m.Error["headers"] = m.Headers
	}
	return m
}

func (m errorMessage) bytes() []byte {
	b, _ := json.Marshal(m) // it was read from JSON
	return b
}

// refusal returns the message for what an HTTP client would be refused with.
func (s *clientSocket) refusal(why error) errorMessage {
	w := newRefusalRecorder()
	switch {
	case errors.Is(why, socket.ErrIdle), errors.Is(why, socket.ErrDraining):
		s.g.refuse(w, s.calls, s.endpoint.Dialect, provider.BadRequest, "", "The gateway is closing this WebSocket, because "+why.Error()+". Open a new connection.")
		m := w.message()
		m.Error["code"] = codeSocketEnded
		return m
	default:
		s.g.deny(w, s.calls, s.endpoint.Dialect, why)
	}
	w.header.Del("Connection")
	return w.message()
}

// cutKinds has the refusals with which the gateway ends a stream, by their code in its last event.
var cutKinds = map[string]provider.Kind{
	"insufficient_quota": provider.NoBudget, "rate_limit_exceeded": provider.TooFast, "permission_denied": provider.NotAllowed,
	"invalid_request": provider.BadRequest, "unavailable": provider.NoDecision, "provider_unavailable": provider.BadProvider,
}

// withStatus returns the error event of a stream in the form of a socket, which has a status. Codex would retry without one.
// A provider has the same codes, and its spent credit must not pass for the caller's budget, so cut says who has ended the stream.
func (s *clientSocket) withStatus(event provider.Message, header http.Header, cut bool) (m errorMessage, ok bool) {
	kind, ok := cutKinds[event.Text("code")]
	if own := cut || kind == provider.BadProvider; !ok || !own || event.Value("status") != nil {
		return m, false
	}
	resp := client.Refusal(s.calls, s.endpoint.Dialect, kind, "", event.Text("message"))
	forAgent(resp, true)
	w := newRefusalRecorder()
	w.header.Set(client.HeaderEvent, header.Get(client.HeaderEvent))
	maps.Copy(w.header, resp.Header)
	w.WriteHeader(resp.StatusCode)
	_, _ = io.Copy(w, resp.Body) // both are in memory
	return w.message(), true
}
