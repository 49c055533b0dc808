package client

import (
	"context"
	"io"
	"net/http"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// largeResponse is the body of a response in JSON that does not fit into memory, such as thousands of embeddings. It passes
// the bytes on as they come, and keeps only their outline. It records the call at their end, or when the reader closes it.
type largeResponse struct {
	g      *Governed
	head   []byte // that was read before the response turned out to be large
	from   io.ReadCloser
	header http.Header
	failed func(error) error // Governed.failed, for the request's context

	outline provider.Outline
}

func newLargeResponse(ctx context.Context, g *Governed, head []byte, resp *http.Response) *largeResponse {
	failed := func(err error) error { return g.failed(ctx, err) }
	outline := provider.Outline{HidesCost: g.request.HideCost}
	return &largeResponse{g: g, head: head, from: resp.Body, header: resp.Header, failed: failed, outline: outline}
}

// Read implements io.Reader.
func (r *largeResponse) Read(p []byte) (n int, err error) {
	if len(r.head) > 0 {
		n = copy(p, r.head)
		r.head = r.head[n:]
	} else {
		r.head = nil
		n, err = r.from.Read(p)
	}
	if full := r.keep(p[:n]); err == nil {
		err = full
	}
	if err != nil {
		err = r.end(err)
	}
	return n, err
}

// keep adds a piece to the outline. Errors: bodies.ErrTooLarge, bodies.ErrFull.
func (r *largeResponse) keep(piece []byte) error {
	r.outline.Add(piece)
	size := int64(cap(r.outline.Bytes()))
	switch {
	case size > bodies.UsualResponseLimit:
		return bodies.ErrTooLarge
	case r.head != nil: // the lease covers that
		return nil
	}
	return r.g.memory.Resize(size)
}

// end records the call, and returns the error for the reader.
func (r *largeResponse) end(err error) error {
	g := r.g
	g.lock()
	if g.answer == nil { // it has ended before
		g.unlock()
		return err
	}
	a := provider.ReadAnswer(g.request, r.outline.Bytes())
	a.ReadHeader(g.request, r.header.Get)
	a.Ended = err == io.EOF || a.HasFinalUsage()
	g.answer = a
	g.meter.Received()
	if a.Ended {
		defer g.unlock()
		g.finish(meter.Completed)
		return err
	}
	g.unlock()
	err = r.failed(err)
	g.fail(breakCause(err))
	return err
}

// Close implements io.Closer. The provider has made all of the response, whether or not it was read.
func (r *largeResponse) Close() error {
	err := r.from.Close()
	r.g.lock()
	defer r.g.unlock()
	r.g.finish(meter.TooLarge)
	return err
}
