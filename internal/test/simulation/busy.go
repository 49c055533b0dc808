package simulation

import (
	"context"
	"net"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// A machine whose processors are busy with something else gives a node a third of its time: the node
// runs for busyRuns, and then stands still until the next turn begins.
//
// Its goroutines cannot be stopped from outside. So they wait for the next turn wherever something
// reaches them: a message, a request, an applied entry, or a write that has gone to disk.
const (
	busyTurn = 60 * time.Millisecond
	busyRuns = busyTurn / 3
)

func (h *host) setBusy(is bool) {
	h.busy.Store(is)
	h.w.history.note("chaos", "the processors of %s are busy: %v", h.name, is)
}

// turn waits until the host's node gets to run. What the node does then is a step of the world.
func (h *host) turn() {
	defer h.step()
	if !h.busy.Load() {
		return
	}
	if into := time.Since(h.w.began) % busyTurn; into >= busyRuns {
		time.Sleep(busyTurn - into)
	}
}

// turnConn is a connection whose node reads when it gets to run.
type turnConn struct {
	net.Conn
	h *host
}

// Read implements net.Conn.
func (c turnConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.h.turn()
	return n, err
}

// turnListener accepts connections of a kind.
type turnListener struct {
	net.Listener
	h *host
}

// Accept implements net.Listener.
func (l turnListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return turnConn{c, l.h}, nil
}

// turnNet is the network of a process on a host.
type turnNet struct {
	*processNet
	h *host
}

// Listen implements cluster.Network.
func (n turnNet) Listen(addr string) (net.Listener, error) {
	l, err := n.processNet.Listen(addr)
	if err != nil {
		return nil, err
	}
	return turnListener{l, n.h}, nil
}

// Dial implements cluster.Network.
func (n turnNet) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := n.processNet.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return turnConn{c, n.h}, nil
}

// turnObserver tells of what was applied when the node gets to run.
type turnObserver struct {
	to fsm.Observer
	p  *process
}

// Applied implements fsm.Observer.
func (o turnObserver) Applied(c *fsm.Changes) {
	o.p.h.w.oracle.applied(o.p.machine, c)
	o.p.h.turn()
	o.to.Applied(c)
	o.p.informed.Store(c.Index)
}
