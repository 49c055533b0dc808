package cluster

import (
	"context"
	"reflect"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// TransferLeadership hands leadership to a node, or to the most suitable one if to is empty.
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	if to != "" && to == n.leader() {
		return nil
	}
	var outcome error
	err := n.untilKnown(ctx, func(ctx context.Context) error {
		_, err := n.viaLeader(ctx, methodTransfer, &transferRequest{To: to},
			func(l *leadership) (uint64, error) { return 0, l.transfer(ctx, to) })
		if err != nil && peer.NotDone(err) {
			return err
		}
		outcome = err // the outcome is known, or must not be repeated: a second transfer would undo the first
		return nil
	})
	if err != nil {
		return err
	}
	return outcome
}

func (l *leadership) transfer(ctx context.Context, to string) error {
	if err := l.wait(ctx); err != nil {
		return err
	}
	if to == l.n.cfg.Name {
		return nil
	}
	return l.handOver(ctx, to)
}

// handOver gives leadership to a voter that has caught up, the first to say so if to is empty. raft
// refuses writes during a transfer, and a second one to a node that is away may never end.
func (l *leadership) handOver(ctx context.Context, to string) error {
	servers := l.n.configuration().Servers
	answers, asked := make(chan string, len(servers)), 0
	for _, s := range servers {
		name := string(s.ID)
		if s.Suffrage != raft.Voter || name == l.n.cfg.Name || to != "" && name != to {
			continue
		}
		if to == "" && l.n.isStopping(name) {
			continue
		}
		if l.n.clockIsWrong(name) {
			if to != "" {
				return schema.Refusal(schema.CodeConflict,
					"The node %q cannot lead, because its clock disagrees with the other nodes. Synchronize it with NTP.", to)
			}
			continue
		}
		asked++
		go func() {
			if !l.caughtUp(name) {
				name = ""
			}
			answers <- name
		}()
	}
	if asked == 0 && to != "" {
		return noVoter(to)
	}
	for range asked {
		select {
		case name := <-answers:
			if name != "" {
				return l.n.handOver(ctx, name)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if l.ctx.Err() != nil {
		return ErrNotLeader
	}
	return schema.Refusal(schema.CodeConflict, "Leadership was not transferred, because no voting node that could take it is live and up to date (%d asked). Check the nodes, then retry.", asked)
}

// GiveUpLeadership hands leadership over if this node leads and another can. A node that is about to stop calls it.
func (n *Node) GiveUpLeadership(ctx context.Context) error {
	l := n.lead.Load()
	if l == nil || len(n.voters()) < 2 {
		return nil
	}
	return l.handOver(ctx, "")
}

// isStopping reports whether a node has given its leases back, or is to be removed.
func (n *Node) isStopping(name string) bool {
	m := n.nodes.Load().named(name)
	if m == nil {
		return false
	}
	return m.Leaving || m.Drained || m.Removing
}

// anotherVoterStays reports whether anybody will miss a leader. Nobody does when a whole cluster stops.
func (n *Node) anotherVoterStays() bool {
	return slices.ContainsFunc(n.voters(), func(name string) bool { return name != n.cfg.Name && !n.isStopping(name) })
}

func noVoter(name string) error {
	return schema.Refusal(schema.CodeNotFound, "There is no voting node %q, so it cannot become the leader. Choose a node that votes.", name)
}

// handOver has raft give leadership to a voter, the one with the longest log if to is empty. A node
// that stops calls it directly: a transfer that is stuck ends with the node.
func (n *Node) handOver(ctx context.Context, to string) error {
	n.transfers.Add(1)
	defer n.transfers.Add(-1)
	var f raft.Future
	if to == "" {
		f = n.raft.LeadershipTransfer()
	} else {
		for _, s := range n.configuration().Servers {
			if string(s.ID) == to && s.Suffrage == raft.Voter {
				f = n.raft.LeadershipTransferToServer(s.ID, s.Address)
			}
		}
	}
	if f == nil {
		return noVoter(to)
	}
	endWhenClosed(f, n.closed)
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		if err != nil {
			return schema.Refusal(schema.CodeConflict, "Leadership was not transferred (%v). Check the nodes, then retry.", err)
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// endWhenClosed makes the wait for a transfer end once a channel is closed.
//
// raft never answers a transfer that is still queued when it shuts down, as behind a slow disk. Its futures have the
// field ShutdownCh for that case, but raft leaves the field unset for transfers, and does not export their type.
func endWhenClosed(transfer raft.Future, closed chan struct{}) {
	future := reflect.ValueOf(transfer)
	if isQueued := future.Kind() == reflect.Pointer; isQueued {
		future.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(closed))
	}
}
