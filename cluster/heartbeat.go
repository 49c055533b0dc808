package cluster

import (
	"context"

	"github.com/hashicorp/raft"
)

// The hazard: the raft library handles a heartbeat beside its main loop, and lets it write the role,
// the term and the leader. A heartbeat that waits for the disk writes them over what the loop has
// decided since. A candidate then has a leader that it never forgets, and refuses every vote. A term
// could also go back.
//
// The invariant: only the main loop changes raft's state.
//
// The loop waits for the disk, and a slow disk must not depose a leader. So a follower answers a
// heartbeat of its own term at once. To the loop it is a message that is delayed or lost. The answer
// says only that this node has voted in no later term. That is true when the term is read, because
// raft enters a term before it votes in it.

// heartbeatTransport hands every request to raft's main loop, heartbeats too.
type heartbeatTransport struct {
	*noticeTransport
	requests chan raft.RPC   // capacity 1, so that a heartbeat can be left for a busy loop
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	snapshot func() *raft.SnapshotMeta // the latest one, or nil
	joined   *joinPoint
	floor    appliedFloor
}

func newHeartbeatTransport(
	inner *noticeTransport, snapshot func() *raft.SnapshotMeta, joined *joinPoint, floor appliedFloor,
) *heartbeatTransport {
	t := &heartbeatTransport{noticeTransport: inner, snapshot: snapshot, joined: joined, floor: floor}
	t.requests = make(chan raft.RPC, 1)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	go t.run()
	return t
}

// Consumer implements raft.Transport.
func (t *heartbeatTransport) Consumer() <-chan raft.RPC { return t.requests }

// SetHeartbeatHandler implements raft.Transport, which allows a transport to ignore raft's handler.
func (t *heartbeatTransport) SetHeartbeatHandler(func(raft.RPC)) {
	t.noticeTransport.SetHeartbeatHandler(t.heartbeat)
}

// Close implements raft.WithClose.
func (t *heartbeatTransport) Close() error {
	t.cancel()
	return t.noticeTransport.Close()
}

func (t *heartbeatTransport) run() {
	for {
		select {
		case rpc := <-t.noticeTransport.Consumer():
			if t.refused(rpc) {
				continue
			}
			switch req := rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				t.joinToSnapshot(req)
			case *raft.RequestPreVoteRequest:
				t.beforeVote(&req.RPCHeader)
			case *raft.RequestVoteRequest:
				t.beforeVote(&req.RPCHeader)
			case *raft.InstallSnapshotRequest:
				if t.covering(req.LastLogIndex) != nil {
					go t.acceptCovered(rpc, req)
					continue
				}
				rpc = impatient(t.ctx, rpc)
			}
			t.handOver(rpc)
		case <-t.ctx.Done():
			return
		}
	}
}

// beforeVote removes the reasons for a refusal that Raft does not have.
func (t *heartbeatTransport) beforeVote(from *raft.RPCHeader) {
	t.forgetLeader()
	t.asKnownVoter(from)
}

func (t *heartbeatTransport) handOver(rpc raft.RPC) {
	select {
	case t.requests <- rpc:
	case <-t.ctx.Done():
	}
}

func (t *heartbeatTransport) heartbeat(rpc raft.RPC) {
	if t.refused(rpc) {
		return
	}
	r, req := t.raft.Load(), rpc.Command.(*raft.AppendEntriesRequest)
	if r == nil || r.State() != raft.Follower || r.CurrentTerm() != req.Term {
		t.handOver(rpc)
		return
	}
	select {
	case t.requests <- unanswered(req):
	default: // the loop is behind, and several heartbeats come within one timeout
	}
	rpc.Respond(&raft.AppendEntriesResponse{
		ProtocolVersion: req.ProtocolVersion, Term: req.Term, LastLog: r.LastIndex(), Success: true,
	}, nil)
}

// forgetLeader takes a candidate's leader away, by a heartbeat from nobody. Even the main loop leaves
// a candidate with a leader: after a snapshot of its own term, or a heartbeat during a transfer. The
// candidate may step down for that heartbeat, which is always safe within a term.
func (t *heartbeatTransport) forgetLeader() {
	r := t.raft.Load()
	if r == nil {
		return
	}
	term := r.CurrentTerm()
	if leader, _ := r.LeaderWithID(); leader != "" && r.State() == raft.Candidate {
		t.handOver(unanswered(&raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, Term: term}))
	}
}

// unanswered makes a request whose answer nobody waits for.
func unanswered(req *raft.AppendEntriesRequest) raft.RPC {
	return raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}
}
