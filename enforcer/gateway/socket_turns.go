package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// On a socket of the Responses API, each response.create is a turn: an ordinary call whose body is that message.
// Turns with the same stream_id form a lane, and run one after the other.
//
// Each lane has its own socket at a provider. So closing that cuts one response and no other, and a response that
// is not stored can be continued only in the lane that has made it.
const (
	maxLanes     = 33 // as OpenAI has them: 32 with a name, and one without
	maxLaneName  = 256
	maxLaneTurns = 16 // that wait in one lane

	paramParent = "previous_response_id"
)

var errTooManyTurns = &gatewayError{message: fmt.Sprintf("Too many requests are waiting on this WebSocket. At most %d can wait per stream_id, or fewer if they are large. Retry when others have ended.", maxLaneTurns)}

// turns is a client's socket of the Responses API.
type turns struct {
	*clientSocket
	lanes   map[string]*lane // only the reader of the socket touches it
	running sync.WaitGroup
}

// lane is the carrier of its turns.
type lane struct {
	*clientSocket
	name   string
	line   socket.Line
	queue  chan turn
	turns  atomic.Int64 // that run or wait
	warmed int64        // tokens of the last turn, if it was a warm-up; its usage may not have them
}

type turn struct {
	frame   []byte
	memory  *bodies.Lease
	waiting int64 // what it has of Gateway.waiting
}

func (g *Gateway) serveTurns(client *clientSocket, w http.ResponseWriter, r *http.Request) {
	var err error
	if client.conn, err = accept(w, r); err != nil {
		return
	}
	s := &turns{clientSocket: client, lanes: map[string]*lane{}}
	s.activity = socket.Watch(g.sockets.draining, &g.running, func(why error) { s.close(socket.GoingAway, why) })
	defer s.running.Wait()
	defer s.leave()
	if err := s.read(s.take, s.refuse); err != nil {
		s.close(socket.TooLarge, err)
	}
}

func (s *turns) close(status socket.Status, why error) {
	_ = s.conn.Send(s.refusal(why).bytes()) // the client may have left
	s.conn.Close(status, "")
}

// leave ends the turns as a disconnect ends calls.
func (s *turns) leave() {
	s.left()
	s.activity.Stop()
	s.conn.Abort()
	for _, l := range s.lanes {
		close(l.queue)
	}
}

func (s *turns) refuse(m provider.Message, why error) {
	refusal := s.refusal(why)
	if name := m.Text("stream_id"); len(name) <= maxLaneName {
		refusal.Lane = name
	}
	_ = s.conn.Send(refusal.bytes()) // the next read sees that the client has left
}

func (s *turns) take(m provider.Message, frame []byte, memory *bodies.Lease) {
	var err error
	switch m.Type {
	case "response.create":
		if err = s.enqueue(m, turn{frame: frame, memory: memory}); err == nil {
			return
		}
	case "response.interrupt":
		err = s.interrupt(m)
	case "response.steer":
		err = s.refuseSteering(m)
	default:
		err = unknownMessage(m)
	}
	if err != nil {
		s.refuse(m, err)
	}
	memory.Release()
}

func (s *turns) enqueue(m provider.Message, t turn) error {
	if s.activity.Draining() {
		return socket.ErrDraining
	}
	l, err := s.laneOf(m)
	if err != nil {
		return err
	}
	if l.turns.Load() > 0 {
		t.waiting = int64(cap(t.frame))
	}
	if len(l.queue) == maxLaneTurns || !s.g.waiting.Take(s.account, t.waiting, s.g.maxWaitingBytes()) {
		return errTooManyTurns
	}
	s.activity.Begin()
	l.turns.Add(1)
	l.queue <- t
	return nil
}

// laneOf returns a turn's lane. Each after the first counts as another socket of the account.
func (s *turns) laneOf(m provider.Message) (*lane, error) {
	name := m.Text("stream_id")
	if name == "" && m.Value("stream_id") != nil || len(name) > maxLaneName {
		return nil, &provider.BodyError{Param: "stream_id", Message: fmt.Sprintf("stream_id must be a string of 1 to %d bytes.", maxLaneName)}
	}
	if l := s.lanes[name]; l != nil {
		return l, nil
	}
	if len(s.lanes) == maxLanes {
		return nil, &provider.BodyError{Param: "stream_id", Message: fmt.Sprintf("This WebSocket already has %d streams, which is the limit. Reuse a stream_id, or open another WebSocket.", maxLanes)}
	}
	share := min(1, int64(len(s.lanes)))
	if !s.g.sockets.open.Take(s.account, share, maxSockets) {
		return nil, errTooManySockets
	}
	l := &lane{clientSocket: s.clientSocket, name: name, line: socket.Line{Memory: s.lease()}, queue: make(chan turn, maxLaneTurns)}
	s.lanes[name] = l
	s.running.Go(func() {
		defer s.g.sockets.open.Give(s.account, share)
		defer l.line.Close()
		for t := range l.queue {
			l.run(t)
		}
	})
	return l, nil
}

// interrupt passes on Codex's request to end a response early. Only what Codex sends goes out: the provider's error about
// anything else would look like the end of that response.
func (s *turns) interrupt(m provider.Message) error {
	const discard = "discard_partial_items"
	out := map[string]string{"type": m.Type, "response_id": m.Text("response_id")}
	if m.Value("mode") != nil {
		out["mode"] = discard
	}
	if out["response_id"] == "" || out["mode"] != m.Text("mode") {
		return badBody("The event response.interrupt must have a response_id. If it has the field mode, the value must be %s.", discard)
	}
	message, _ := json.Marshal(out) // strings do not fail
	for _, l := range s.lanes {
		l.line.Interrupt(out["response_id"], message)
	}
	return nil
}

// refuseSteering answers as the provider does for a model without steering. That would begin a response that no turn has reserved.
func (s *turns) refuseSteering(m provider.Message) error {
	message, err := json.Marshal(map[string]any{
		"type": "response.steer.failed", "sequence_number": 0,
		"steer": map[string]any{paramParent: m.Text(paramParent), "input": json.RawMessage(m.Value("input"))},
		"error": map[string]string{
			"type": "invalid_request_error", "code": "steering_not_supported",
			"message": "Bursar's gateway does not support steering a response while it runs. Send the input with response.create once the response has ended.",
		},
	})
	if err != nil {
		return badBody("The message is not valid JSON.")
	}
	_ = s.conn.Send(message) // the next read sees that the client has left
	return nil
}

// run takes a turn from its start to its last message.
func (l *lane) run(t turn) {
	defer l.activity.End()
	defer l.turns.Add(-1)
	l.g.waiting.Give(l.account, t.waiting)
	t.memory.Release() // the call counts its own copy
	if l.calls.Context().Err() != nil {
		return
	}
	r := l.calls.WithContext(l.calls.Context())
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(t.frame)), int64(len(t.frame))
	w := &turnWriter{refusalRecorder: newRefusalRecorder(), lane: l}
	w.events = socket.Messages{To: l.conn, Edit: w.edit}
	c := &call{w: w, r: r, via: l}
	var parentLost bool
	whole := l.g.respondCarried(w, r, l.endpoint, func() (*providerAttempt, error) {
		a, err := l.g.serveCall(c, l.endpoint)
		w.attempt = a
		if parentLost = l.losesParent(c, a, err); err == nil && a.Succeeded() {
			if l.warmed = 0; c.request.WarmsUp() {
				l.warmed = c.request.Input + c.request.Past
			}
		}
		return a, err
	})
	var m errorMessage
	switch {
	case !whole:
		m = l.refusal(&badProviderError{message: "The provider's connection has ended in the middle of this response. Retry the request."})
	case w.streams():
		return
	default:
		m = w.message()
	}
	if m.Lane = l.name; parentLost {
		m.Status, m.Error["code"], m.Error["param"] = http.StatusBadRequest, codeParentLost, paramParent
	}
	_ = l.conn.Send(m.bytes()) // the reader of the socket sees that the client has left
}

// losesParent reports whether a turn has failed only because it continues a response at one provider. With the whole
// conversation, the client could be served by another.
func (l *lane) losesParent(c *call, a *providerAttempt, err error) bool {
	if missing, ok := errors.AsType[*noObjectError](err); ok {
		return missing.param == paramParent
	}
	if elsewhere, ok := errors.AsType[*noProviderError](err); ok {
		return elsewhere.param == paramParent
	}
	if c.request == nil || c.request.PreviousParam != paramParent {
		return false
	}
	if err != nil { // a fallback that the policy names cannot be served where the parent is
		return len(c.tried) > 0 && c.said != c.tried[len(c.tried)-1]
	}
	others, _ := l.g.socketRoutes(l.account, l.endpoint, c.said) // without any, there is no other
	return a.mayFailOver && len(others) > 1
}

func (l *lane) transport() string { return transportWebSocket }

func (l *lane) gaps() gaps { return gaps{} }

func (l *lane) routes(c *call) ([]route, error) {
	to, err := l.g.socketRoutes(c.who.Account, l.endpoint, c.request.Model)
	if err == nil {
		to, err = l.g.placeNative(c, to)
	}
	if c.request.PreviousParam == paramParent {
		c.request.Past = max(c.request.Past, l.warmed)
	}
	return to, err
}

func (l *lane) base(to route) http.RoundTripper {
	peer := to.scope() + "\x00" + to.ID + "\x00" + to.BaseURL + "\x00" + to.Credential
	return l.g.sources.signing(to.Provider, l.line.To(peer, l.g.network(to)))
}

// turnWriter sends the events of a turn as messages, and keeps a refusal.
type turnWriter struct {
	*refusalRecorder
	lane    *lane
	events  socket.Messages
	attempt *providerAttempt // whose response it streams
}

func (w *turnWriter) streams() bool { return w.status == http.StatusOK }

// WriteHeader sends Codex its budget before the turn's events.
func (w *turnWriter) WriteHeader(status int) {
	w.refusalRecorder.WriteHeader(status)
	if w.streams() && w.header.Get(headerCodexUsed) != "" {
		_ = w.lane.conn.Send(budgetEvent(w.header, w.lane.name)) // the next write sees that the client has left
	}
}

func (w *turnWriter) Write(p []byte) (int, error) {
	if w.streams() {
		return w.events.Write(p)
	}
	return w.refusalRecorder.Write(p)
}

// edit gives the errors that the gateway has put into the stream the form of a socket, and the first event Bursar's headers.
func (w *turnWriter) edit(message []byte) []byte {
	event := provider.ReadEvent(message)
	if event.Type == "response.created" && event.Value("headers") == nil {
		return withHeaders(message, w.header)
	}
	if event.Type == eventCodexLimits { // a provider's is about the account that pays
		return budgetEvent(w.header, w.lane.name)
	}
	if event.Type != "error" {
		return message
	}
	a := w.attempt
	m, own := w.lane.withStatus(event, w.header, a.endedByGateway() || a.scanned != nil && a.scanned.Refusal() != nil)
	if !own {
		return message
	}
	m.Lane = w.lane.name
	return m.bytes()
}

func withHeaders(event []byte, header http.Header) []byte {
	own := map[string]string{}
	for name := range header {
		if strings.HasPrefix(name, "Bursar-") {
			own[strings.ToLower(name)] = header.Get(name)
		}
	}
	members, ended := bytes.CutSuffix(bytes.TrimSpace(event), []byte("}"))
	if !ended {
		return event
	}
	encoded, _ := json.Marshal(own) // strings do not fail
	return slices.Concat(members, []byte(`,"headers":`), encoded, []byte("}"))
}
