package socket

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

const (
	// MaxMessage bounds a message in either direction, like the body of a request.
	MaxMessage = 32 << 20

	// A client that sends faster is read more slowly. Audio in pieces of 20 ms takes a tenth of this.
	messagesASecond = 500
	burst           = 2 * time.Second

	writeWait   = 30 * time.Second // until a peer that takes nothing counts as one that has left
	dialWait    = 30 * time.Second
	smallBuffer = 2 << 10 // holds most messages
	maxGathered = 32 << 10
)

// Status is the code with which a socket is closed.
type Status = websocket.StatusCode

// The codes of RFC 6455 that the gateway closes with.
const (
	Normal    = websocket.StatusNormalClosure
	GoingAway = websocket.StatusGoingAway
	Refused   = websocket.StatusPolicyViolation
	TooLarge  = websocket.StatusMessageTooBig
	Failed    = websocket.StatusInternalError
)

// ErrBinary says that a message is not text. The socket can be read on.
var ErrBinary = errors.New("the message is binary")

// Conn is a WebSocket. One goroutine may read it, and any number write.
type Conn struct {
	ws      *websocket.Conn
	client  *gatherer     // nil: the peer is a provider
	writing chan struct{} // a lock
	due     time.Time     // when the messages so far would have come at the highest rate
	small   [smallBuffer]byte
}

func newConn(ws *websocket.Conn, client *gatherer) *Conn {
	ws.SetReadLimit(-1) // Read has the bound
	return &Conn{ws: ws, client: client, writing: make(chan struct{}, 1)}
}

// Accept upgrades a client's request, whose origin has been checked. After an error it has responded.
func Accept(w http.ResponseWriter, r *http.Request, subprotocols ...string) (*Conn, error) {
	h := &hijacker{ResponseWriter: w}
	ws, err := websocket.Accept(h, r, &websocket.AcceptOptions{Subprotocols: subprotocols, InsecureSkipVerify: true})
	if err != nil {
		return nil, err
	}
	return newConn(ws, h.conn), nil
}

// Dial opens a socket at the URL of r, with its headers. If the provider refuses, it returns only the response.
func Dial(over http.RoundTripper, r *http.Request) (*Conn, *http.Response, error) {
	// Without r's values: its trace would take the handshake for a request that may be billed.
	ctx, cancel := context.WithTimeout(context.Background(), dialWait)
	defer cancel()
	defer context.AfterFunc(r.Context(), cancel)()
	header := r.Header.Clone()
	header.Del("Content-Type")
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	ws, resp, err := websocket.Dial(ctx, r.URL.String(), &websocket.DialOptions{HTTPClient: &http.Client{Transport: over, CheckRedirect: stay}, HTTPHeader: header})
	switch {
	case err == nil:
		return newConn(ws, nil), resp, nil
	case resp != nil && resp.StatusCode >= http.StatusMultipleChoices:
		resp.ContentLength = -1 // only its start has been read
		resp.Header.Del("Content-Length")
		return nil, resp, nil
	}
	return nil, nil, err
}

// Read returns the next message, which is valid until the next Read. A large one counts in memory, which the caller
// releases. Errors: ErrBinary and bodies.ErrFull, after which the message is lost; any other ends the socket.
func (c *Conn) Read(memory *bodies.Lease) ([]byte, error) {
	c.pace()
	kind, r, err := c.ws.Reader(context.Background())
	if err != nil {
		return nil, err
	}
	n, err := io.ReadFull(r, c.small[:])
	message := c.small[:n]
	switch err {
	case io.EOF, io.ErrUnexpectedEOF:
		err = nil
	case nil:
		message, err = memory.ReadAll(io.MultiReader(bytes.NewReader(message), r), -1, MaxMessage)
	}
	if errors.Is(err, bodies.ErrFull) {
		if _, rest := io.CopyN(io.Discard, r, MaxMessage); rest != io.EOF {
			err = bodies.ErrTooLarge
		}
	}
	if err == nil && kind != websocket.MessageText {
		err = ErrBinary
	}
	return message, err
}

// Keep returns a message of Read so that it stays valid.
func (c *Conn) Keep(message []byte) []byte {
	if cap(message) <= smallBuffer {
		return bytes.Clone(message)
	}
	return message
}

// pace waits until a client may have sent another message.
func (c *Conn) pace() {
	if c.client == nil {
		return
	}
	now := time.Now()
	if c.due.Before(now) {
		c.due = now
	}
	c.due = c.due.Add(time.Second / messagesASecond)
	if ahead := c.due.Sub(now) - burst; ahead > 0 {
		time.Sleep(ahead)
	}
}

// Send writes messages. A client gets them in one write. After an error the socket is closed.
func (c *Conn) Send(messages ...[]byte) (err error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	if c.client == nil {
		defer time.AfterFunc(writeWait, c.Abort).Stop()
	} else if len(messages) > 1 {
		c.client.gather()
	}
	for i, message := range messages {
		if c.client != nil && i == len(messages)-1 {
			c.client.flushWithNext()
		}
		if err = c.ws.Write(context.Background(), websocket.MessageText, message); err != nil {
			go c.Abort()
			return err
		}
	}
	return nil
}

// Close closes the socket in order. It waits a few seconds for the peer to agree.
func (c *Conn) Close(status Status, reason string) { _ = c.ws.Close(status, reason) } // the peer may have left

// Abort closes the connection at once.
func (c *Conn) Abort() { _ = c.ws.CloseNow() } // it may be closed already

// CloseReason returns what a peer that has closed the socket has said, if err is that.
func CloseReason(err error) (status Status, reason string, ok bool) {
	closed, ok := errors.AsType[websocket.CloseError](err)
	return closed.Code, closed.Reason, ok
}

// hijacker puts a gatherer between the WebSocket and a client's connection.
type hijacker struct {
	http.ResponseWriter
	conn *gatherer
}

func (h *hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.conn = &gatherer{Conn: conn}
	buffers.Writer.Reset(h.conn)
	return h.conn, buffers, nil
}

// gatherer joins the writes of several messages, each of which would be a system call.
type gatherer struct {
	net.Conn

	mu        sync.Mutex
	gathering bool
	held      *bytes.Buffer // nil between two gatherings
}

var gathered = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func (g *gatherer) gather() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gathering = true
}

func (g *gatherer) flushWithNext() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gathering = false
}

// Write has one caller at a time: the WebSocket's lock of frames is held.
func (g *gatherer) Write(p []byte) (int, error) {
	g.mu.Lock()
	gathering := g.gathering
	g.mu.Unlock()
	if g.held == nil && (!gathering || len(p) > maxGathered) {
		return len(p), g.write(p)
	}
	if g.held == nil {
		g.held = gathered.Get().(*bytes.Buffer)
	}
	if len(p) > maxGathered {
		return len(p), errors.Join(g.flush(), g.write(p))
	}
	if g.held.Write(p); gathering && g.held.Len() < maxGathered {
		return len(p), nil
	}
	return len(p), g.flush()
}

func (g *gatherer) flush() error {
	err := g.write(g.held.Bytes())
	g.held.Reset()
	gathered.Put(g.held)
	g.held = nil
	return err
}

func (g *gatherer) write(p []byte) error {
	_ = g.SetWriteDeadline(time.Now().Add(writeWait)) // the write fails if the connection is closed
	_, err := g.Conn.Write(p)
	return err
}
