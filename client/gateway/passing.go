package gateway

import (
	"context"
	"io"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/takeover"
)

// passing is the successful response of a call, on its way to the client. It may wait for hours, so it
// refers neither to the client's request nor to a body.
type passing struct {
	*relaying
	call   *client.Governed
	hangUp func() // is told that the client has left
	ends   []func()
}

// atEnd has f called once the response is over, as if it were deferred.
func (p *passing) atEnd(f func()) { p.ends = append(p.ends, f) }

func (p *passing) end() {
	for _, f := range slices.Backward(p.ends) {
		f()
	}
}

// run passes the body on. Where it can, it leaves the rest of a stream to another goroutine.
func (p *passing) run(w http.ResponseWriter, r *http.Request) {
	continued := false
	defer func() {
		if !continued {
			p.end()
		}
	}()
	defer context.AfterFunc(r.Context(), p.hangUp)()
	to := pieces{w, p.streams}
	if !p.next(to) {
		return
	}
	continued = p.streams && p.begun && !p.left && takeover.Continue(w, r, takeover.Rest{Write: p.rest, Wait: writeWait, Left: p.hangUp})
	for !continued && p.next(to) {
	}
}

func (p *passing) rest(to io.Writer) {
	defer p.end()
	for p.next(to) {
	}
}
