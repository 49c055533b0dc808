package gateway

import (
	"context"
	"io"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/takeover"
)

// passing is the successful response of a call, on its way to the client. It may wait for hours, so it
// refers neither to the client's request nor to a body.
type passing struct {
	relaying
	gateway  *Gateway
	call     *client.Governed
	provider string // as metrics name it
	cancel   func() // of the request to the provider
}

// hangUp is called when the client has left.
func (p *passing) hangUp() {
	if !p.finish {
		p.cancel()
	}
}

// end closes the body, which ends the call at the provider and records it.
func (p *passing) end() {
	g := p.gateway
	defer g.metrics.running.Dec()
	defer p.cancel()
	defer func() {
		p.heard.fails(p.call.Failure())
		g.teller.passed(p.heard, p.call.Age())
	}()
	if p.left {
		g.metrics.hangups.WithLabelValues(p.provider).Inc()
	}
	p.body.Close()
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
	for to, tried := (pieces{w, p.streams}), !p.streams; !continued && p.next(to); {
		if p.begun && !p.left && !tried {
			tried, continued = true, takeover.Continue(w, r, takeover.Rest{Write: p.rest, Wait: writeWait, Left: p.hangUp})
		}
	}
}

func (p *passing) rest(to io.Writer) {
	defer p.end()
	for p.next(to) {
	}
}
