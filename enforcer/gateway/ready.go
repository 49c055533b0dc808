package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// healthFor is how long a gateway goes by what the nodes have said about themselves.
const healthFor = time.Second

var (
	errStopping  = errors.New("the gateway is stopping")
	errNoSockets = errors.New("the gateway has reached its limit of open files")
	errNoNode    = errors.New("no node of the cluster can decide")
)

// nodes knows whether the cluster can decide, and whether this machine's clock agrees with it. It asks
// when somebody wants to know, at most once in healthFor.
type nodes struct {
	client *client.Client
	log    *slog.Logger
	asking sync.Mutex
	last   atomic.Pointer[nodesHealth]
}

type nodesHealth struct {
	client.Readiness
	at time.Time
}

func (h *nodesHealth) fresh() bool { return h != nil && time.Since(h.at) < healthFor }

// clockError returns what is wrong with this machine's clock, or nil.
func (h *nodesHealth) clockError() error {
	if h == nil || h.ClockAhead.Abs() <= client.MaxClockOffset {
		return nil
	}
	side := "ahead of"
	if h.ClockAhead < 0 {
		side = "behind"
	}
	return fmt.Errorf("the gateway's clock is %v %s the cluster's, and the limit is %v. Synchronize the clocks with NTP", h.ClockAhead.Abs().Round(time.Second), side, client.MaxClockOffset)
}

// health may wait for the nodes' answers.
func (n *nodes) health() *nodesHealth {
	n.asking.Lock()
	defer n.asking.Unlock()
	return n.ask()
}

// ask needs the lock.
func (n *nodes) ask() *nodesHealth {
	before := n.last.Load()
	if before.fresh() {
		return before
	}
	h := &nodesHealth{n.client.Readiness(context.Background()), time.Now()}
	if !h.Ready && before != nil {
		h.ClockAhead = before.ClockAhead // an outage does not set a clock right
	}
	n.last.Store(h)
	switch was, is := before.clockError(), h.clockError(); {
	case was == nil && is != nil:
		n.log.Error("a clock is wrong: calls are refused", "reason", is)
	case was != nil && is == nil:
		n.log.Info("the clocks agree again")
	}
	return h
}

// clockError is for the path of a call. It waits only to confirm a wrong clock.
func (n *nodes) clockError() error {
	h := n.last.Load()
	if h.clockError() != nil {
		return n.health().clockError()
	}
	if !h.fresh() && n.asking.TryLock() {
		go func() {
			defer n.asking.Unlock()
			n.ask()
		}()
	}
	return nil
}

// AwaitCalls waits until the calls that are under way now have ended, or ctx has. The gateway stays ready, and takes new calls.
// Idle WebSockets and MCP streams without an end do not count. Call it once, before a stop.
func (g *Gateway) AwaitCalls(ctx context.Context) { g.running.Await(ctx) }

// Stopping turns /readyz red, so that load balancers look away. Calls are still served.
func (g *Gateway) Stopping() { g.stopping.Store(true) }

// Interrupt ends the calls under way: a stream gets an error event, and each call is recorded with what it
// has used. Wait for their handlers before Close.
func (g *Gateway) Interrupt() {
	g.DrainSockets()
	g.transport.Interrupt()
}

// noSocketsFor is how long /readyz is red after a connection could not be opened.
const noSocketsFor = 5 * time.Second

// lacked notes that a request is refused for the gateway's own reasons. One account's share of memory does not
// make the gateway unready.
func (g *Gateway) lacked(e *gatewayError) {
	g.metrics.lacked.WithLabelValues(e.lacks).Inc()
	if e == errSockets {
		g.noSockets.Store(new(time.Now()))
	}
}

// state returns errNoNode if the cluster is away, another error if the trouble is on this machine, or nil.
func (g *Gateway) state() error {
	if g.stopping.Load() {
		return errStopping
	}
	if err := g.journal.Err(); err != nil {
		return err
	}
	if at := g.noSockets.Load(); at != nil && time.Since(*at) < noSocketsFor {
		return errNoSockets
	}
	if g.opts.Unfit != nil {
		if err := g.opts.Unfit(); err != nil {
			return err
		}
	}
	h := g.nodes.health()
	if err := h.clockError(); err != nil || h.Ready {
		return err
	}
	return errNoNode
}

// ready returns why a load balancer should send no call here, or nil.
func (g *Gateway) ready() error {
	if err := g.state(); !errors.Is(err, errNoNode) || !g.standby.canAdmit() {
		return err
	}
	return nil
}

// answersItself answers /readyz, and refuses calls while the clock is wrong. It reports whether it has answered.
func (g *Gateway) answersItself(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path == "/readyz" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		g.answerReady(w)
		return true
	}
	if r.Method != http.MethodPost {
		return false
	}
	err := g.nodes.clockError()
	if err != nil {
		resp := client.Refusal(r, dialectOf(r), provider.NoDecision, "", "This gateway refuses requests: "+err.Error()+".")
		resp.Header.Set(client.HeaderCode, string(client.CodeUnavailable))
		g.answer(w, resp)
	}
	return err != nil
}

func (g *Gateway) answerReady(w http.ResponseWriter) {
	err := g.ready()
	if err == nil {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"status":"ok"}`)
		return
	}
	const status = http.StatusServiceUnavailable
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(client.Problem{Title: http.StatusText(status), Status: status, Code: string(client.CodeUnavailable), Detail: err.Error()})
}
