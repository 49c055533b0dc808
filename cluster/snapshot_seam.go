package cluster

import (
	"io"

	"github.com/hashicorp/raft"
)

// The hazard: the raft library does not compare a request with a follower's snapshot.
//
//   - It looks for the entry before a request's entries in the log, which may lack it. It then refuses
//     the request, and the leader sends a snapshot again, for ever.
//   - It installs a snapshot that was delayed over a newer one. The log does not reach back to that,
//     and the node panics at the gap, also at every start.
//
// The invariant: what the latest snapshot covers is accepted, and changes nothing.
//
// That is safe because a snapshot covers only committed entries, and every leader whose term raft
// accepts has the same ones. The metadata counts, not the state: raft replays from there, however far
// the state is ahead.

// covering returns the latest snapshot if raft has applied up to it and it covers an index, or nil.
func (t *heartbeatTransport) covering(index uint64) *raft.SnapshotMeta {
	r, s := t.raft.Load(), t.snapshot()
	if r == nil || s == nil || index > s.Index || r.AppliedIndex() < s.Index {
		return nil
	}
	return s
}

// joinToSnapshot takes out of a request what the snapshot covers: raft's check of the previous entry,
// and the entries up to the snapshot.
func (t *heartbeatTransport) joinToSnapshot(req *raft.AppendEntriesRequest) {
	s := t.covering(req.PrevLogEntry)
	if s == nil || req.PrevLogEntry == s.Index && req.PrevLogTerm != s.Term {
		return
	}
	req.Entries = req.Entries[min(s.Index-req.PrevLogEntry, uint64(len(req.Entries))):]
	// raft would commit up to the end of its log, and this request says nothing about an old tail.
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, s.Index+uint64(len(req.Entries)))
	req.PrevLogEntry, req.PrevLogTerm = 0, 0
}

// acceptCovered answers a snapshot that brings nothing new, and installs nothing. A leader of a later
// term tries again once its heartbeat has brought that term here.
func (t *heartbeatTransport) acceptCovered(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	_, err := io.Copy(io.Discard, rpc.Reader)
	term := t.raft.Load().CurrentTerm()
	rpc.Respond(&raft.InstallSnapshotResponse{
		ProtocolVersion: req.ProtocolVersion, Term: term, Success: term == req.Term,
	}, err)
}
