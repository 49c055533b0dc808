package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The parts of a node depend on one another in a circle. The enforcer is opened before the cluster
// that serves it, and the state machine before the enforcer that observes it. Two stand-ins break
// the circle.

// LateObserver is the state machine's observer from the start. It passes everything on to another
// observer, once there is one.
type LateObserver struct {
	mu sync.Mutex
	to fsm.Observer
}

// Applied implements fsm.Observer.
func (o *LateObserver) Applied(c *fsm.Changes) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.to != nil {
		o.to.Applied(c)
	}
}

// Attach passes to the observer everything that m applies from now on, after telling it to read all
// of the state, because what it has read before may be out of date. It misses nothing: both happen
// under one mutex, and the state always changes before the observer is told. A change that m has
// applied and not yet announced is told twice.
func (o *LateObserver) Attach(to fsm.Observer, m *fsm.Machine) {
	o.mu.Lock()
	defer o.mu.Unlock()
	index, _ := m.Applied()
	to.Applied(&fsm.Changes{Index: index, Full: true})
	o.to = to
}

// LatePeers is an enforcer's Peers from the start. Until it is bound to a Node, there is no leader
// and no other node.
type LatePeers struct{ node atomic.Pointer[Node] }

// Bind makes n serve all calls from now on.
func (p *LatePeers) Bind(n *Node) { p.node.Store(n) }

// Reconcile implements enforcer.Peers.
func (p *LatePeers) Reconcile(ctx context.Context, part *schema.Part) (*enforcer.ReconcileReply, error) {
	if n := p.node.Load(); n != nil {
		return n.Reconcile(ctx, part)
	}
	return nil, fmt.Errorf("%w: the node is starting", enforcer.ErrNoLeader)
}

// Call implements enforcer.Peers.
func (p *LatePeers) Call(ctx context.Context, to lease.NodeNum, method enforcer.Method, req, reply any) error {
	if n := p.node.Load(); n != nil {
		return n.Call(ctx, to, method, req, reply)
	}
	return fmt.Errorf("%w: the node is starting", enforcer.ErrUnreachable)
}

// Rates implements enforcer.Peers.
func (p *LatePeers) Rates(ctx context.Context, r *rate.Report) (*rate.Answer, error) {
	if n := p.node.Load(); n != nil {
		return n.Rates(ctx, r)
	}
	return nil, fmt.Errorf("%w: the node is starting", enforcer.ErrNoLeader)
}

// Committed implements enforcer.Peers.
func (p *LatePeers) Committed(ctx context.Context) (uint64, error) {
	if n := p.node.Load(); n != nil {
		return n.Committed(ctx)
	}
	return 0, fmt.Errorf("%w: the node is starting", enforcer.ErrNoLeader)
}

// HeardLeader implements enforcer.Peers.
func (p *LatePeers) HeardLeader() time.Time {
	if n := p.node.Load(); n != nil {
		return n.HeardLeader()
	}
	return time.Time{}
}

// CommitTime implements enforcer.Peers.
func (p *LatePeers) CommitTime() time.Duration {
	if n := p.node.Load(); n != nil {
		return n.CommitTime()
	}
	return 0
}

// RoundTrip implements enforcer.Peers.
func (p *LatePeers) RoundTrip() time.Duration {
	if n := p.node.Load(); n != nil {
		return n.RoundTrip()
	}
	return 0
}
