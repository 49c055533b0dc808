package cluster

import "github.com/hashicorp/raft"

// The hazard: the raft library looks for the entry before a request's entries at the end of its log
// and in it, but not in its snapshot. A follower that was sent a snapshot lacks that entry. If its
// log goes on behind the snapshot, because an answer was lost or an old tail is there, it refuses
// the request. The leader sends the snapshot again, for ever.
//
// The invariant: a request that follows the latest snapshot is not refused for that.

// joinToSnapshot makes raft's check of the previous entry, if that is the snapshot's last one. The
// metadata counts, not the state: raft replays from there, however far the state is ahead.
func (t *heartbeatTransport) joinToSnapshot(req *raft.AppendEntriesRequest) {
	r, s := t.raft.Load(), t.snapshot()
	if r == nil || s == nil || req.PrevLogEntry != s.Index || req.PrevLogTerm != s.Term {
		return
	}
	if r.AppliedIndex() < s.Index { // raft has not taken the snapshot, and its log would get a gap
		return
	}
	// raft would commit up to the end of its log, and this request says nothing about an old tail.
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, s.Index+uint64(len(req.Entries)))
	req.PrevLogEntry, req.PrevLogTerm = 0, 0
}
