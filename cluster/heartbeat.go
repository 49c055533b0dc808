package cluster

import (
	"sync"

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
// heartbeat of its own term at once, and the loop hears of it later, as of any delayed message. The
// answer says only that this node has voted in no later term. That is true when the term is read,
// because raft enters a term before it votes in it.

// heartbeatTransport hands every request to raft's main loop, heartbeats too.
type heartbeatTransport struct {
	voteTransport
	requests chan raft.RPC // capacity 1, so that a heartbeat can be left for a busy loop
	done     chan struct{}
	once     sync.Once
}

func newHeartbeatTransport(inner voteTransport) *heartbeatTransport {
	t := &heartbeatTransport{voteTransport: inner, requests: make(chan raft.RPC, 1), done: make(chan struct{})}
	go t.run()
	return t
}

// Consumer implements raft.Transport.
func (t *heartbeatTransport) Consumer() <-chan raft.RPC { return t.requests }

// SetHeartbeatHandler implements raft.Transport, which allows a transport to ignore raft's handler.
func (t *heartbeatTransport) SetHeartbeatHandler(func(raft.RPC)) {
	t.voteTransport.SetHeartbeatHandler(t.heartbeat)
}

// Close implements raft.WithClose.
func (t *heartbeatTransport) Close() error {
	t.once.Do(func() { close(t.done) })
	return t.voteTransport.Close()
}

func (t *heartbeatTransport) run() {
	for {
		select {
		case rpc := <-t.voteTransport.Consumer():
			t.handOver(rpc)
		case <-t.done:
			return
		}
	}
}

func (t *heartbeatTransport) handOver(rpc raft.RPC) {
	select {
	case t.requests <- rpc:
	case <-t.done:
	}
}

func (t *heartbeatTransport) heartbeat(rpc raft.RPC) {
	r, req := t.raft.Load(), rpc.Command.(*raft.AppendEntriesRequest)
	if r == nil || r.State() != raft.Follower || r.CurrentTerm() != req.Term {
		t.handOver(rpc)
		return
	}
	select {
	case t.requests <- raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // the loop is behind, and several heartbeats come within one timeout
	}
	rpc.Respond(&raft.AppendEntriesResponse{
		RPCHeader: raft.RPCHeader{ProtocolVersion: req.ProtocolVersion}, Term: req.Term, LastLog: r.LastIndex(), Success: true,
	}, nil)
}
