package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	// tellRemoved bounds how long a removed node has to learn of it before raft stops talking to it.
	tellRemoved = time.Second
	// stopWait is how long Remove waits for a running node to stop. One without long calls has stopped by then.
	stopWait = 8 * time.Second
	// memberWait bounds one request of a removed node.
	memberWait = 5 * time.Second
)

// Remove removes a node from the cluster; see fsm.RemoveNode. A leader that removes itself hands
// leadership over first. A running node loses its vote at once, and is removed when it has stopped, which may be after
// Remove has returned; see RemovalAsked. To remove a node again is no error. The error is an *schema.Error if the
// state forbids the removal, if the nodes that are left would be no majority, or if they lack sealed history.
func (n *Node) Remove(ctx context.Context, actor schema.Actor, name string) error {
	return n.requestRemoval(ctx, &removeRequest{Actor: actor, Name: name})
}

// RemoveAcceptingLoss is Remove, even if the node may have the last copies of segments.
func (n *Node) RemoveAcceptingLoss(ctx context.Context, actor schema.Actor, name string) error {
	return n.requestRemoval(ctx, &removeRequest{Actor: actor, Name: name, AcceptLoss: true})
}

func (n *Node) requestRemoval(ctx context.Context, r *removeRequest) error {
	leaving := n.nodes.Load().num(r.Name)
	err := n.untilKnown(ctx, func(ctx context.Context) error {
		_, err := n.viaLeader(ctx, methodRemove, r, func(l *leadership) (uint64, error) { return 0, l.remove(ctx, r) })
		return err
	})
	if err == nil && r.Name != n.cfg.Name { // its own request would hold up its stop
		n.awaitRemoval(ctx, leaving)
	}
	return err
}

// awaitRemoval waits until this replica shows a node as removed, for stopWait at most.
func (n *Node) awaitRemoval(ctx context.Context, num lease.NodeNum) {
	ctx, cancel := context.WithTimeout(ctx, stopWait)
	defer cancel()
	for {
		changed := n.onNodes()
		if m := n.nodes.Load().node(num); m == nil || m.RemovedAt != 0 {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// RemovalAsked is closed when this node is to be removed. The process must then stop, as it does at any other time.
func (n *Node) RemovalAsked() <-chan struct{} { return n.removal }

// isRemovedAsAsked reports whether err is only the end of a removal that the node has known of.
func (n *Node) isRemovedAsAsked(err error) bool {
	select {
	case <-n.removal:
		return errors.Is(err, peer.ErrRemoved)
	default:
		return false
	}
}

// CallAnyMember implements enforcer.AnyMember. It asks the nodes that it can find in turn.
func (n *Node) CallAnyMember(ctx context.Context, m enforcer.Method, req, reply any) error {
	found, _ := n.probeAll(n.addresses())
	err := enforcer.ErrUnreachable
	for _, i := range found {
		try, cancel := context.WithTimeout(ctx, memberWait)
		err = n.rpc.Call(try, peer.Target{Name: i.Name, Addr: i.Addr}, methodEnforcer+peer.Method(m), req, reply)
		if cancel(); err == nil {
			break
		}
	}
	return err
}

// ErrLeft is ErrRemoved, with what the operator can do.
var ErrLeft = fmt.Errorf("%w: to join again, start it with an empty --data-dir", peer.ErrRemoved)

// removedError is the failure of a node that has learned of its removal.
func removedError(nameTaken bool) error {
	if nameTaken {
		return fmt.Errorf("%w, and a new node has taken its name: to join again, start it with an empty --data-dir and another --node-id", peer.ErrRemoved)
	}
	return ErrLeft
}

// remove removes a node. Once begun, the removal goes on even if its caller gives up.
func (l *leadership) remove(ctx context.Context, r *removeRequest) error {
	name := r.Name
	if err := l.wait(ctx); err != nil {
		return err
	}
	t := l.n.nodes.Load()
	if t.named(name) == nil && t.wasRemoved(name) {
		return nil
	}
	if t.named(name) == nil {
		return schema.Refusal(schema.CodeNotFound, "The cluster has no node named %q.", name)
	}
	if name == l.n.cfg.Name {
		if err := l.removable(name); err != nil {
			return err
		}
		if err := l.handOver(ctx, ""); err != nil {
			return err
		}
		return ErrNotLeader
	}
	if err := l.lockMembership(ctx); err != nil {
		return err
	}
	// The lock is held until the outcome is known. Otherwise the node could get its vote back
	// behind a RemoveNode that is still on its way.
	done := make(chan error, 1)
	go func() {
		defer l.unlockMembership()
		done <- l.takeOut(l.ctx, r)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", enforcer.ErrUnknownOutcome, ctx.Err())
	}
}

// takeOut takes the node's vote first. The node stops for good when it reads of its removal, and no
// majority may need it then. Next it leaves the replicated membership, and last raft's
// configuration. If only the vote was taken, watchMembership gives it back. The caller holds the
// membership lock.
func (l *leadership) takeOut(ctx context.Context, r *removeRequest) error {
	name, command := r.Name, fsm.RemoveNode{Name: r.Name}
	version := l.n.machine.Version() // also a cluster that is too old to serve must be able to remove a lost node
	if !version.Old(replay.RemovalsAreAtOnce) {
		command.ReplacedBy = r.replacedBy
	}
	m := l.n.nodes.Load().named(name)
	if m != nil && m.Removing {
		return nil // removeIfStopped does the rest
	}
	if m != nil {
		if err := l.removable(name); err != nil {
			return err
		}
		lost, err := l.historyStays(ctx, r)
		if err != nil {
			return err
		}
		if !version.Old(replay.RemovalsNameNoLostSegments) {
			command.SegmentsLost = lost
		}
		if err := l.n.change(func() raft.IndexFuture { return l.n.raft.DemoteVoter(raft.ServerID(name), 0, enqueueTimeout) }); err != nil {
			return err
		}
		command.OnceStopped = !version.Old(replay.RemovalsAreAtOnce) && isRunning(m)
	}
	return l.commitRemoval(ctx, r.Actor, command)
}

// isRunning reports whether a node may have calls and leases that it can still give back.
func isRunning(m *schema.Node) bool { return m.Boot > 0 && !m.Dead && !m.Drained }

// removeIfStopped ends the removal of a running node. Its guards were checked when it lost its vote.
func (l *leadership) removeIfStopped(m *schema.Node) {
	if isRunning(m) || l.lockMembership(l.ctx) != nil {
		return
	}
	defer l.unlockMembership()
	if l.n.nodes.Load().num(m.Name) == m.Num {
		_ = l.commitRemoval(l.ctx, l.n.actor(), fsm.RemoveNode{Name: m.Name}) // the next tick repeats it
	}
}

// commitRemoval commits the removal of a node that has no vote. The caller holds the membership lock.
func (l *leadership) commitRemoval(ctx context.Context, actor schema.Actor, command fsm.RemoveNode) error {
	name := command.Name
	num := l.n.nodes.Load().num(name)
	index, err := l.commit(ctx, &fsm.Command{ID: newCommandID(), Actor: actor, Body: command})
	if t := l.n.nodes.Load(); err != nil && t.named(name) == nil && t.wasRemoved(name) {
		return nil // an earlier request has removed it, although its caller had given up
	}
	if err != nil || command.OnceStopped {
		return err
	}
	if command.ReplacedBy == "" { // a replaced node is past its staleness bound
		l.tellRemoved(ctx, name, num, index)
	}
	return l.n.change(func() raft.IndexFuture { return l.n.raft.RemoveServer(raft.ServerID(name), 0, enqueueTimeout) })
}

// tellRemoved waits until a removed node has read of its removal. After that no write waits for the
// node.
func (l *leadership) tellRemoved(ctx context.Context, name string, num lease.NodeNum, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, tellRemoved)
	defer cancel()
	err := l.n.rpc.Call(ctx, l.n.target(name), methodWaitApplied, indexRequest{index}, nil)
	if peer.SaidByPeer(err, peer.ErrRemoved) || l.idle(num) {
		l.boots.end(num)
		return
	}
	l.n.log.Warn("a removed node does not know it yet: writes wait for it until it is past its staleness bound", "peer", name, "error", err)
}

// removable refuses a removal after which the reachable nodes could not commit.
func (l *leadership) removable(name string) error {
	t := l.n.nodes.Load()
	voters, alive := 0, 0
	for _, s := range l.n.configuration().Servers {
		if string(s.ID) == name || s.Suffrage != raft.Voter {
			continue
		}
		voters++
		m := t.named(string(s.ID))
		isLive := m != nil && !m.Dead && l.boots.silence(m.Num, time.Now()) < l.n.cfg.DeadAfter
		if string(s.ID) == l.n.cfg.Name || isLive || l.awaitsUpgrade(string(s.ID)) {
			alive++
		}
	}
	if alive > voters/2 {
		return nil
	}
	return schema.Refusal(schema.CodeConflict, "Without the node %q, only %d of %d voting nodes would be live, which is not a majority. Start the nodes that are down, or add a node first.", name, alive, voters).
		WithNumbers(map[string]int64{"voters": int64(voters), "alive": int64(alive)})
}
