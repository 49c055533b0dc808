package takeover

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

const frameBytes = 32 << 10 // a chunk that fits goes out in one write

var frames = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, frameBytes) }}

// Rest is the rest of a response.
type Rest struct {
	// Write writes it; each write is flushed. A panic breaks the response off, as in a handler.
	Write func(io.Writer)
	// Wait bounds each write.
	Wait time.Duration
	// Left is called if the client closes the connection, also after the response.
	Left func()
}

// Continue takes over a response of which a piece has been written and flushed, and has rest written by a new goroutine. The
// handler must then return, which ends the request's context. It must not have closed the request's body. Trailers are not sent.
//
// It does nothing and returns false unless the server is a Server, the protocol HTTP/1.1, the response chunked, and the
// request of a declared length and read to its end.
func Continue(w http.ResponseWriter, r *http.Request, rest Rest) bool {
	server, ok := r.Context().Value(serverKey{}).(*Server)
	if !ok || !isChunked(w.Header(), r) || !wasRead(r) {
		return false
	}
	control := http.NewResponseController(w)
	if control.Flush() != nil { // Hijack drops what is buffered
		return false
	}
	conn, buffers, err := control.Hijack()
	if err != nil {
		return false
	}
	next, _ := buffers.Peek(buffers.Reader.Buffered()) // of a client that does not wait for responses
	next = append([]byte(nil), next...)
	if r, ok := conn.(interface{ unwrap() (net.Conn, []byte) }); ok {
		var unread []byte
		conn, unread = r.unwrap()
		next = append(next, unread...)
	}
	s := &stream{server: server, conn: conn, wait: rest.Wait, last: r.Close, ended: make(chan struct{})}
	server.streams.Add(1)
	server.note(conn, false)
	go s.watch(next, rest.Left)
	go s.run(rest.Write)
	return true
}

func isChunked(h http.Header, r *http.Request) bool {
	return r.ProtoMajor == 1 && r.ProtoMinor == 1 && r.Method != http.MethodHead &&
		h["Content-Length"] == nil && h["Transfer-Encoding"] == nil && h["Connection"] == nil
}

// wasRead reports whether a request's body is at its end. A rest would pass for the next request. With the response's
// header, net/http closes a body whose end it reaches, but also a chunked one that is malformed.
func wasRead(r *http.Request) bool {
	if r.ContentLength < 0 {
		return false
	}
	_, err := r.Body.Read(nil)
	return err == io.EOF || err == http.ErrBodyReadAfterClose
}

// stream is a response that was taken over.
type stream struct {
	server *Server
	conn   net.Conn
	wait   time.Duration
	last   bool  // the client has asked to close the connection after it
	err    error // of a write; nothing is written after one

	ended chan struct{}
	kept  bool // once ended: the connection can take another request
}

func (s *stream) run(write func(io.Writer)) {
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			s.server.logf("panic serving %v: %v\n%s", s.conn.RemoteAddr(), p, debug.Stack())
		}
		if s.kept {
			s.server.note(s.conn, true)
		} else {
			_ = s.conn.SetReadDeadline(time.Unix(1, 0)) // wakes the watcher; only a closed one fails
		}
		close(s.ended)
		s.server.streams.Add(-1)
	}()
	write(s)
	s.chunk(nil)
	s.kept = s.err == nil && !s.last
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (int, error) {
	if len(p) > 0 { // an empty chunk is the end
		s.chunk(p)
	}
	if s.err != nil {
		return 0, s.err
	}
	return len(p), nil
}

func (s *stream) chunk(p []byte) {
	if s.err != nil {
		return
	}
	w := frames.Get().(*bufio.Writer)
	w.Reset(s.conn)
	// Flush returns the errors of all these.
	_ = s.conn.SetWriteDeadline(time.Now().Add(s.wait))
	_, _ = w.Write(append(strconv.AppendInt(w.AvailableBuffer(), int64(len(p)), 16), "\r\n"...))
	_, _ = w.Write(p)
	_, _ = w.WriteString("\r\n")
	s.err = w.Flush()
	_ = s.conn.SetWriteDeadline(time.Time{})
	w.Reset(nil)
	frames.Put(w)
}

// watch waits for the client to leave or to begin its next request.
func (s *stream) watch(next []byte, left func()) {
	const lineBreak = "\r\n" // old clients send one after a body
	var one [1]byte
	for next = bytes.TrimLeft(next, lineBreak); len(next) == 0; next = bytes.TrimLeft(one[:], lineBreak) {
		if _, err := io.ReadFull(s.conn, one[:]); err != nil {
			left()
			break
		}
	}
	if <-s.ended; !s.kept {
		next = nil
	}
	s.server.release(s.conn, next)
}
