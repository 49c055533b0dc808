package client

import (
	"context"
	"errors"
	"sync"
)

// errInterrupted is why a call ends that was running when its process had to stop.
var errInterrupted = errors.New("the gateway is shutting down")

const interruptedMessage = "The gateway is shutting down and has ended this response. Retry the request."

// interruption is a context that ends with Transport.Interrupt. The zero value is ready.
type interruption struct {
	once   sync.Once
	ctx    context.Context
	cancel context.CancelFunc
}

func (i *interruption) context() context.Context {
	i.once.Do(func() { i.ctx, i.cancel = context.WithCancel(context.Background()) })
	return i.ctx
}

// Interrupt ends all calls at their providers, those that begin later too. A stream ends with an error
// event, and each call is recorded with what it has used. It is for a process that cannot wait any longer.
func (t *Transport) Interrupt() {
	t.interrupted.context()
	t.interrupted.cancel()
}

// heedInterrupt lets Interrupt end the call, until ctx does.
func (g *Governed) heedInterrupt(ctx context.Context, hangUp func()) {
	forget := context.AfterFunc(g.t.interrupted.context(), func() {
		g.lock()
		defer g.unlock()
		if g.stopped == nil {
			g.stopped = errInterrupted
		}
		hangUp()
	})
	context.AfterFunc(ctx, func() { forget() })
}
