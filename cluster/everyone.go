package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	// askApplied bounds one request to a node to say when it has applied an index.
	askApplied = time.Second
	// askAppliedAgain is the pause between such requests.
	askAppliedAgain = 20 * time.Millisecond
	// removedSlack is added when the time of a removal, written by a past leader's
	// clock, is compared with this leader's.
	removedSlack = 5 * time.Second
)

// awaitEveryone returns when no node decides by a state older than index. For each node, one of
// three things is then true: it has applied index; or it has no boot (it is drained, or never began
// one) and will apply index before it begins one; or this leader has not received a request from it
// for longer than the staleness bound.
//
// Why is the last one enough? A node is fresh from the moment at which it *sent* the latest
// reconcile that a leader has answered. This leader counts from the arrival, so it never believes
// too soon that a node is stale. A leader answers only if it was proven to lead within the leader
// lease. So a predecessor's last answer came at most a lease after this leader's election, and from
// then on this leader counts nodes that it has not heard. In the end, this node proves that it
// still leads, so no successor has refreshed any node.
func (l *leadership) awaitEveryone(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()

	var wg sync.WaitGroup
	var skipped, unfinished atomic.Bool
	t := l.n.nodes.Load()
	for _, m := range t.nodes {
		if m.Name == l.n.cfg.Name && m.RemovedAt == 0 || l.forgotten(&m) {
			continue
		}
		wg.Go(func() {
			applied, err := l.awaitMember(ctx, &m, index)
			if err != nil {
				unfinished.Store(true)
			} else if !applied {
				skipped.Store(true)
			}
		})
	}
	wg.Wait()
	if unfinished.Load() {
		err := context.Cause(ctx)
		if l.ctx.Err() != nil {
			err = ErrNotLeader
		}
		return fmt.Errorf("%w: committed at %d, not applied everywhere: %w", enforcer.ErrUnknownOutcome, index, err)
	}
	if !skipped.Load() {
		return nil
	}
	if err := l.verifier.now(ctx); err != nil {
		return fmt.Errorf("%w: committed at %d, leadership lost before it was known to be applied everywhere: %w", enforcer.ErrUnknownOutcome, index, err)
	}
	return nil
}

// awaitMember waits for one node. applied is false if it was left behind because of its silence.
func (l *leadership) awaitMember(ctx context.Context, m *schema.Node, index uint64) (applied bool, err error) {
	bound := l.staleAfter()
	for {
		if l.boots.applied(m.Num) >= index {
			return true, nil
		}
		if l.askMember(ctx, m, index, bound) {
			return true, nil
		}
		if l.idle(m.Num) {
			return true, nil
		}
		if silence := l.boots.silence(m.Num, time.Now()); silence > bound {
			l.n.log.Warn("a write does not wait for a node past its staleness bound", "peer", m.Name, "silence", silence, "index", index)
			return false, nil
		}
		select {
		case <-time.After(askAppliedAgain):
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

// askMember asks a node once, for no longer than the node can matter.
func (l *leadership) askMember(ctx context.Context, m *schema.Node, index uint64, bound time.Duration) bool {
	if m.RemovedAt != 0 && l.n.nodes.Load().named(m.Name) != nil {
		return false // the node that has taken its name would answer
	}
	left := bound - l.boots.silence(m.Num, time.Now())
	ctx, cancel := context.WithTimeout(ctx, max(askAppliedAgain, min(askApplied, left)))
	defer cancel()
	var a indexAnswer
	err := l.n.rpc.Call(ctx, l.n.target(m.Name), methodWaitApplied, indexRequest{index}, &a)
	if peer.SaidByPeer(err, peer.ErrRemoved) || peer.SaidByPeer(err, ErrStopped) {
		return true // it has failed, or knows that it was removed, so it decides nothing any more
	}
	if err == nil {
		l.boots.reached(m.Num, a.Index)
	}
	return err == nil && a.Index >= index
}

// awaitIndex answers askMember once the index is applied here. A node that learns in this way that
// it was removed says so, and decides nothing from then on.
func (n *Node) awaitIndex(ctx context.Context, index uint64) (*indexAnswer, error) {
	if err := n.machine.WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	t := readNodes(n.machine)
	if n.removedIn(t) {
		n.fail(removedError(false))
		return nil, peer.ErrRemoved
	}
	if !t.equal(n.nodes.Load()) { // refreshNodes has not recorded them yet, and knownToVoters counts on it
		if err := n.recordNumbers(t); err != nil {
			return nil, err
		}
	}
	return &indexAnswer{n.machine.Observed()}, nil
}

// idle reports whether a node has no boot. Before it decides anything, it applies a BootNode that
// comes after everything committed by now.
func (l *leadership) idle(num lease.NodeNum) bool {
	m := l.n.nodes.Load().node(num)
	return m != nil && (m.Drained || m.Boot == 0)
}

// forgotten reports whether a node was removed so long ago that its staleness bound has passed. It
// decides nothing any more, whether it knows of its removal or not.
func (l *leadership) forgotten(m *schema.Node) bool {
	if m.RemovedAt == 0 {
		return false
	}
	ago := time.Duration(l.n.cfg.Wall(time.Now())-m.RemovedAt) * time.Millisecond
	return ago > l.staleAfter()+removedSlack
}

// staleAfter returns the silence after which a node is known not to decide.
func (l *leadership) staleAfter() time.Duration {
	t := l.n.nodes.Load()
	bound := schema.DefaultMaxStaleness
	if t.configured {
		bound = time.Duration(t.settings.MaxStalenessMS) * time.Millisecond
	}
	return bound + l.n.cfg.leaderLease()
}
