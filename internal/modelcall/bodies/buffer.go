package bodies

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"
)

// The sizes of buffers that are reused. A conversation's next request is a little longer, and usually fits the same size.
const (
	bufferStep = 64 << 10
	maxBuffer  = largeBytes
)

var buffers [maxBuffer / bufferStep]sync.Pool // of *[]byte; the i-th has i+1 steps

// Buffer is the memory of one large request, which a later request reuses. A nil Buffer does nothing.
//
// The hazard: whoever reads the body after that reads another account's prompt. A transport may still be sending a
// request whose response has come, and may close a body while it reads it.
//
// Invariant: the memory is reused only after its owner has released it, every reader has come to its end, and nobody has
// called Keep. Otherwise it is left to the collector.
type Buffer struct {
	bytes *[]byte
	users atomic.Int64
}

// NewBuffer returns a buffer for a body of the declared length, or nil if that is not worth it.
func NewBuffer(declared int64) *Buffer {
	if declared < bufferStep/2 || declared >= maxBuffer {
		return nil
	}
	b := new(Buffer)
	b.users.Store(1)
	return b
}

// ReadInto has the next body that l reads begin in b.
func (l *Lease) ReadInto(b *Buffer) { l.next = b }

// take returns empty memory of exactly that capacity, so that nothing of an earlier body can be reached.
func (b *Buffer) take(capacity int64) []byte {
	if b == nil || capacity > maxBuffer {
		return make([]byte, 0, capacity)
	}
	size := (capacity - 1) / bufferStep
	if b.bytes, _ = buffers[size].Get().(*[]byte); b.bytes == nil {
		b.bytes = new(make([]byte, (size+1)*bufferStep))
	}
	return (*b.bytes)[:0:capacity]
}

// Keep leaves the memory to whoever may still refer to it.
func (b *Buffer) Keep() {
	if b != nil {
		b.users.Add(1)
	}
}

// Release says that the owner has done with the body. It is called once.
func (b *Buffer) Release() {
	if b == nil {
		return
	}
	bytes := b.bytes
	if b.bytes = nil; b.users.Add(-1) == 0 && bytes != nil { // a stream keeps b, and must not keep the memory
		buffers[len(*bytes)/bufferStep-1].Put(bytes)
	}
}

// Watching returns a transport whose requests keep the memory from being reused while their bodies are unread.
func (b *Buffer) Watching(base http.RoundTripper) http.RoundTripper {
	if b == nil {
		return base
	}
	return watching{base, b}
}

type watching struct {
	base   http.RoundTripper
	buffer *Buffer
}

// RoundTrip implements http.RoundTripper.
func (w watching) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		return w.base.RoundTrip(r)
	}
	watched := *r
	watched.Body = w.buffer.reader(r.Body)
	if open := r.GetBody; open != nil {
		watched.GetBody = func() (io.ReadCloser, error) {
			body, err := open()
			if err != nil {
				return nil, err
			}
			return w.buffer.reader(body), nil
		}
	}
	return w.base.RoundTrip(&watched)
}

func (b *Buffer) reader(body io.ReadCloser) io.ReadCloser {
	b.users.Add(1)
	return &watchedBody{ReadCloser: body, buffer: b}
}

type watchedBody struct {
	io.ReadCloser
	buffer *Buffer // nil: it has been read to its end
}

func (r *watchedBody) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err == io.EOF && r.buffer != nil {
		r.buffer.users.Add(-1)
		r.buffer = nil
	}
	return n, err
}
