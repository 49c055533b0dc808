package gateway

import (
	"context"
	"io"
	"net/http"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/running"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/stack"
	"github.com/bursar-dev/bursar/internal/takeover"
)

// passing is the successful response of a call, on its way to the client.
type passing struct {
	relaying
	gateway *Gateway
	attempt *providerAttempt
	call    running.Call
}

// beginPassing writes the header of the response, and lets go of the request.
func (g *Gateway) beginPassing(w http.ResponseWriter, a *providerAttempt, dialect provider.Dialect) *passing {
	p := &passing{relaying: beginRelay(w, a.response), gateway: g, attempt: a}
	p.finish, p.record = a.drains, a.record
	p.keepAlive = newKeepAlive(a, a.response, dialect, g.pings.every)
	a.response.Header, a.response.Request = nil, nil // the body refers to them
	a.governed.Forget()
	return p
}

// end closes the body, which ends the call at the provider and settles it.
func (p *passing) end() {
	a := p.attempt
	defer p.call.End()
	defer a.close()
	p.keepAlive.stop()
	p.body.Close()
	a.ClientLeft = p.left
	a.classifyEnd()
	p.gateway.ended(a)
	p.gateway.reportFailure(a)
}

// pass passes a piece on, and reports whether more are to be read.
func (p *passing) pass(to io.Writer) bool {
	more := p.next(to)
	if p.left {
		p.attempt.watchdog.clientLeft()
	}
	return more
}

// run passes the body on. Where it can, it leaves the rest of a stream to another goroutine.
func (p *passing) run(w http.ResponseWriter, r *http.Request) {
	continued, clientLeft := false, p.attempt.watchdog.clientLeft
	defer func() {
		if !continued {
			p.end()
		}
	}()
	defer context.AfterFunc(r.Context(), clientLeft)()
	for to, tried := (pieces{w, p.streams}), !p.streams; !continued && p.pass(to); {
		if p.begun && !p.left && !tried {
			tried, continued = true, takeover.Continue(w, r, takeover.Rest{Write: p.rest, Wait: writeWait, Left: clientLeft})
		}
	}
}

func (p *passing) rest(to io.Writer) {
	stack.Grow[stack.KiB8]()
	defer p.end()
	for p.pass(to) {
	}
}
