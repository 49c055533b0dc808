package extproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Path is that of the gRPC method.
const Path = "/envoy.service.ext_proc.v3.ExternalProcessor/Process"

const (
	headersWait = 10 * time.Second // for the first message
	bodyWait    = 5 * time.Minute  // for all of the request's body
	writeWait   = 30 * time.Second
	maxRefusal  = 64 << 10 // bytes of an error's body
)

// Code is a status of gRPC.
type Code int

// The codes with which a stream ends. At any but the first, Envoy fails the request.
const (
	codeOK             Code = 0
	PermissionDenied   Code = 7
	FailedPrecondition Code = 9
	Aborted            Code = 10
	Unimplemented      Code = 12
	Unauthenticated    Code = 16
)

// Error ends a stream with a code. Envoy logs its message.
type Error struct {
	Code    Code
	Message string
}

func (e *Error) Error() string { return e.Message }

var errMode = &Error{FailedPrecondition, "Envoy's filter is not configured as Bursar needs. Set processing_mode as in deploy/envoy-ext-proc.yaml: SEND for all headers and trailers, FULL_DUPLEX_STREAMED for both bodies, and no observability_mode."}

// Stream is one HTTP request that Envoy carries. Its methods are for the handler's goroutine; the bodies may be read by others.
type Stream struct {
	w        http.ResponseWriter
	ctx      context.Context // ends when Envoy has given the request up
	cancel   context.CancelFunc
	messages chan *message

	request, response direction
	forwarded         bool           // the request's headers have been answered
	failure           *http.Response // the upstream's error, with its body in failureBody
	failureBody       []byte
	writer
}

// direction is the request or the response, as Envoy has sent it.
type direction struct {
	header         http.Header // nil: it has not come
	body, trailers part
	hasBody        bool

	mu          sync.Mutex
	ended       bool
	hasTrailers bool
}

// Open begins to serve a gRPC request. End must follow.
func Open(w http.ResponseWriter, r *http.Request) *Stream {
	s := &Stream{w: w, messages: make(chan *message), header: http.Header{}}
	s.request.body, s.request.trailers = requestBody, requestTrailers
	s.response.body, s.response.trailers = responseBody, responseTrailers
	s.ctx, s.cancel = context.WithCancel(r.Context())
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Trailer", "Grpc-Status, Grpc-Message")
	go s.read(r.Body)
	return s
}

func (s *Stream) read(from io.Reader) {
	defer s.cancel()
	for {
		m, err := readMessage(from)
		if err != nil {
			return
		}
		select {
		case s.messages <- m:
		case <-s.ctx.Done():
			return
		}
	}
}

// End ends the stream. why is nil if the handler has responded in full. Unless that has reached Envoy, the status is an error.
func (s *Stream) End(why error) {
	defer s.cancel()
	if why == nil {
		why = s.finish()
	}
	status := &Error{Code: codeOK}
	if why != nil && !errors.As(why, &status) {
		status = &Error{Aborted, why.Error()}
	}
	_ = s.send() // the headers, if nothing has been sent: the status must be a trailer
	s.w.Header().Set("Grpc-Status", strconv.Itoa(int(status.Code)))
	s.w.Header().Set("Grpc-Message", strings.ReplaceAll(url.QueryEscape(status.Message), "+", " "))
}

// Request waits for the request's headers. Its context ends when Envoy gives it up. RemoteAddr is the attribute source.address.
// It returns nil without an error if the stream has only a response: one that Envoy has made itself, for a request that
// it has refused.
func (s *Stream) Request() (*http.Request, error) {
	ctx, cancel := context.WithTimeout(s.ctx, headersWait)
	defer cancel()
	m, err := s.next(ctx)
	switch {
	case err != nil:
		return nil, err
	case !m.fullDuplex || m.observes || m.part != requestHeaders && m.part != responseHeaders:
		return nil, errMode
	case m.part == responseHeaders:
		s.forwarded = true
		s.response.begin(m)
		return nil, nil
	}
	s.request.begin(m)
	target, err := url.ParseRequestURI(m.header.Get(":path"))
	if err != nil {
		target = new(url.URL) // which nothing serves
	}
	r := &http.Request{
		Method: m.header.Get(":method"), URL: target, Host: m.header.Get(":authority"), Header: withoutPseudo(m.header), RemoteAddr: m.source,
		ProtoMajor: 2, ContentLength: -1, Body: &body{stream: s, of: &s.request, ctx: s.ctx, until: time.Now().Add(bodyWait)},
	}
	if declared, err := strconv.ParseInt(r.Header.Get("Content-Length"), 10, 64); err == nil {
		r.ContentLength = declared
	}
	return r.WithContext(s.ctx), nil
}

func withoutPseudo(h http.Header) http.Header {
	plain := make(http.Header, len(h))
	for name, values := range h {
		if !strings.HasPrefix(name, ":") {
			plain[name] = values
		}
	}
	return plain
}

func (d *direction) begin(m *message) { d.header, d.hasBody, d.ended = m.header, !m.last, m.last }

func (d *direction) end() (ended, hasTrailers bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ended, d.hasTrailers
}

func (s *Stream) next(ctx context.Context) (*message, error) {
	select {
	case m := <-s.messages:
		return m, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// body reads one direction's body. An empty Read waits for the next piece.
type body struct {
	stream *Stream
	of     *direction
	ctx    context.Context
	until  time.Time // zero: it may take as long as ctx
	closed context.CancelFunc
	unread []byte
}

func (b *body) Read(p []byte) (int, error) {
	for len(b.unread) == 0 {
		if ended, _ := b.of.end(); ended {
			return 0, io.EOF
		}
		if err := b.receive(); err != nil {
			return 0, err
		}
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

func (b *body) receive() error {
	ctx := b.ctx
	if !b.until.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, b.until)
		defer cancel()
	}
	m, err := b.stream.next(ctx)
	switch {
	case err != nil:
		return err
	case m.part == b.of.body || m.part == b.of.trailers:
		b.of.mu.Lock()
		defer b.of.mu.Unlock()
		b.unread, b.of.ended, b.of.hasTrailers = m.body, m.last, m.part == b.of.trailers
	case m.part != requestBody: // Envoy may repeat the end of a large request
		return fmt.Errorf("the body has broken off: %w", io.ErrUnexpectedEOF)
	}
	return nil
}

func (b *body) Close() error {
	if b.closed != nil {
		b.closed()
	}
	return nil
}

// Forward has Envoy send the request with another header, target and body, and returns the response. The request's own body must
// have been read. ctx must end soon after that of the request. It tells the trace of ctx when the request has gone out.
//
// Envoy sends a request once. A second Forward gets the first one's error again.
func (s *Stream) Forward(ctx context.Context, header http.Header, target string, content []byte) (*http.Response, error) {
	if s.failure != nil {
		return s.failed(), nil
	}
	ended, hasTrailers := s.request.end()
	if s.forwarded || !ended {
		return nil, errors.New("the request has been sent, or has not been read")
	}
	s.forwarded, header = true, header.Clone()
	header[":path"] = []string{target}
	answers := [][]byte{headersAnswer(requestHeaders, s.request.header, header)}
	if s.request.hasBody {
		answers = append(answers, pieces(requestBody, content, !hasTrailers)...)
	}
	if hasTrailers {
		answers = append(answers, trailersAnswer(requestTrailers))
	}
	err := errors.Join(s.ctx.Err(), ctx.Err())
	if err == nil {
		err = s.send(answers...)
	}
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.WroteRequest != nil {
		trace.WroteRequest(httptrace.WroteRequestInfo{Err: err})
	}
	for err == nil && s.response.header == nil {
		var m *message
		if m, err = s.next(ctx); err == nil && m.part == responseHeaders {
			s.response.begin(m)
		} else if err == nil && m.part != requestBody {
			err = errMode
		}
	}
	if err != nil {
		return nil, err
	}
	resp := s.Response(ctx)
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	s.failure = resp
	s.failureBody, _ = io.ReadAll(io.LimitReader(resp.Body, maxRefusal)) // what has come is all that can be passed on
	return s.failed(), nil
}

func (s *Stream) failed() *http.Response {
	resp := *s.failure
	resp.Header, resp.Body, resp.ContentLength = resp.Header.Clone(), io.NopCloser(bytes.NewReader(s.failureBody)), int64(len(s.failureBody))
	return &resp
}

// Response returns the response whose headers have come.
func (s *Stream) Response(ctx context.Context) *http.Response {
	status, err := strconv.Atoi(s.response.header.Get(":status"))
	if err != nil || status < http.StatusOK || status > 599 {
		status = http.StatusBadGateway
	}
	ctx, closed := context.WithCancel(ctx)
	return &http.Response{StatusCode: status, Header: withoutPseudo(s.response.header), ContentLength: -1, Body: &body{stream: s, of: &s.response, ctx: ctx, closed: closed}}
}

// pieces returns the messages for a part of a body. last: the body ends with it, and has no trailers.
func pieces(p part, content []byte, last bool) (answers [][]byte) {
	for len(content) > maxPiece {
		answers, content = append(answers, bodyAnswer(p, content[:maxPiece], false)), content[maxPiece:]
	}
	if len(content) > 0 || last {
		answers = append(answers, bodyAnswer(p, content, last))
	}
	return answers
}

func (s *Stream) send(answers ...[]byte) error {
	conn := http.NewResponseController(s.w)
	defer conn.SetWriteDeadline(time.Time{})
	for _, answer := range answers {
		_ = conn.SetWriteDeadline(time.Now().Add(writeWait)) // a server always can
		if _, err := s.w.Write(framed(answer)); err != nil {
			return err
		}
	}
	return conn.Flush()
}
