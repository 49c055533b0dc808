package client

import (
	"bytes"
	"io"
)

// shortPayload is the longest body that is not worth letting go of. net/http sends a bytes.Reader in one write with the header.
const shortPayload = 2 << 10

// payload is the body of a request to a provider. A transport refers to its request for as long as the response
// streams, and a coding agent's prompt takes far more memory than the rest of its call.
type payload struct{ bytes []byte }

func (p *payload) open() (io.ReadCloser, error) {
	if len(p.bytes) <= shortPayload {
		return io.NopCloser(bytes.NewReader(p.bytes)), nil
	}
	return io.NopCloser(&readOnce{p.bytes}), nil
}

// readOnce refers to no bytes once it has been read.
type readOnce struct{ rest []byte }

func (r *readOnce) Read(p []byte) (int, error) {
	n := copy(p, r.rest)
	if r.rest = r.rest[n:]; len(r.rest) == 0 {
		r.rest = nil
		return n, io.EOF
	}
	return n, nil
}

// WriteTo spares io.Copy its buffer, as when the body is hashed for a signature.
func (r *readOnce) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(r.rest)
	if r.rest = r.rest[n:]; len(r.rest) == 0 {
		r.rest = nil
	}
	return int64(n), err
}

// Forget lets go of the request's body, once Send has returned the response that is passed on. The call cannot be sent again.
// It is for the gateway alone.
func (g *Governed) Forget() {
	g.lock()
	defer g.unlock()
	g.forget()
}

func (g *Governed) forget() {
	if g.request.Forget(); g.payload != nil {
		g.payload.bytes = nil
	}
}
