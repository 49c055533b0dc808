package socket

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Line is a socket at a provider's Responses API, which is opened when a turn needs it. It carries one turn at a time.
//
// Invariant: the socket stays open only while all that the provider does on it belongs to a turn that is being read. It
// is closed when a turn is given up, after an error, and if a response begins that nobody has asked for.
type Line struct {
	Memory *bodies.Lease // like that of each message

	mu   sync.Mutex
	conn *Conn  // nil: there is none
	peer string // of conn
	turn *turn  // nil: the line is idle
}

// turn is one response on a Line. Line.mu guards all but events.
type turn struct {
	events  *Events
	id      string         // of the response, once it has begun
	begun   bool           // an event has come
	refusal *http.Response // if the first event was an error with a status
}

// To returns the transport for a turn. A POST's body goes out as a message, and the events come back as a stream. Other
// requests go by HTTP. peer tells providers and their credentials apart.
func (l *Line) To(peer string, over http.RoundTripper) http.RoundTripper {
	return lineTransport{l, peer, over}
}

type lineTransport struct {
	*Line
	to   string
	over http.RoundTripper
}

// RoundTrip implements http.RoundTripper. It tells the request's trace whether the message has gone out.
func (t lineTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return t.over.RoundTrip(r)
	}
	message := make([]byte, r.ContentLength)
	_, err := io.ReadFull(r.Body, message)
	if r.Body.Close(); err != nil {
		return nil, err
	}
	this := &turn{events: NewEvents(t.Memory.Another())}
	conn := t.reuse(t.to, this)
	reused := conn != nil
	if !reused {
		var refusal *http.Response
		if conn, refusal, err = Dial(t.over, r); conn == nil {
			return refusal, err
		}
		t.adopt(conn, t.to, this)
	}
	body := &turnBody{this.events, t.Line, this, context.AfterFunc(r.Context(), func() { t.giveUp(this, r.Context().Err()) })}
	err = conn.Send(message)
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil && trace.GotConn != nil && trace.WroteRequest != nil {
		trace.GotConn(httptrace.GotConnInfo{Reused: reused})
		trace.WroteRequest(httptrace.WroteRequestInfo{Err: err})
	}
	if err == nil {
		_, err = body.Read(nil)
	}
	if refusal := t.refusalOf(this); refusal != nil {
		refusal.Request = r
		return refusal, body.Close()
	}
	if err != nil {
		body.Close()
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: body, ContentLength: -1, Request: r}, nil
}

type turnBody struct {
	*Events
	line   *Line
	turn   *turn
	forget func() bool
}

func (b *turnBody) Close() error {
	b.forget()
	b.line.giveUp(b.turn, io.ErrClosedPipe)
	return b.Events.Close()
}

// reuse begins a turn on the open socket, or returns nil if there is none to that peer.
func (l *Line) reuse(peer string, t *turn) *Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.peer != peer || l.turn != nil {
		l.closeLocked(io.ErrClosedPipe)
	}
	if l.conn != nil {
		l.turn = t
	}
	return l.conn
}

func (l *Line) adopt(conn *Conn, peer string, t *turn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn, l.peer, l.turn = conn, peer, t
	go l.read(conn)
}

func (l *Line) refusalOf(t *turn) *http.Response {
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.refusal
}

// giveUp cuts a turn off, unless it has ended.
func (l *Line) giveUp(t *turn, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.turn == t {
		l.closeLocked(why)
	}
}

// Close closes the socket. A later turn opens another.
func (l *Line) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closeLocked(io.ErrClosedPipe)
}

func (l *Line) closeLocked(why error) {
	if l.turn != nil {
		l.turn.events.End(why)
		go l.conn.Abort()
	} else if l.conn != nil {
		go l.conn.Close(Normal, "")
	}
	l.conn, l.turn = nil, nil
}

// Interrupt sends a message to the provider if the line is making the response of that id.
func (l *Line) Interrupt(id string, message []byte) {
	l.mu.Lock()
	conn, running := l.conn, l.turn != nil && l.turn.id == id
	l.mu.Unlock()
	if running {
		_ = conn.Send(message) // the turn fails if the socket has
	}
}

// read reads a socket until it is closed. An idle one must be read, too, so that it answers pings.
func (l *Line) read(conn *Conn) {
	memory := l.Memory.Another()
	for open := true; open; memory.Release() {
		message, err := conn.Read(memory)
		open = l.received(conn, message, err)
	}
}

// received reports whether the socket is still the line's.
func (l *Line) received(conn *Conn, message []byte, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != conn {
		return false
	}
	if err != nil {
		l.closeLocked(fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err))
		return false
	}
	event, t := provider.ReadEvent(message), l.turn
	if t == nil {
		if event.Type == "error" || event.Type == "response.created" {
			l.closeLocked(nil)
		}
		return l.conn != nil
	}
	switch event.Type {
	case "error":
		if status := int(event.Number("status")); !t.begun && status >= http.StatusBadRequest && status < 600 {
			t.refusal = asResponse(status, message)
		}
		t.events.AddLast(message)
		l.closeLocked(nil)
	case "response.completed", "response.incomplete", "response.failed", "response.cancelled":
		t.events.AddLast(message)
		l.turn = nil
	case "response.created":
		t.id = event.Text("response", "id")
		fallthrough
	default:
		if err := t.events.Add(message); err != nil {
			l.closeLocked(err)
		}
	}
	t.begun = true
	return l.conn != nil
}

// asResponse returns an error event as HTTP has it. Its body has the error under the same name.
func asResponse(status int, event []byte) *http.Response {
	body := bytes.Clone(event)
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body))}
}
