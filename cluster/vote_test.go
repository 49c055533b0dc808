package cluster

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// idleRaft starts a server that knows these servers and never stands for election.
func idleRaft(t *testing.T, id raft.ServerID, servers ...raft.Server) (*raft.Raft, *raft.NetworkTransport) {
	t.Helper()
	nt, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nt.Close() })
	c, store, snapshots := raft.DefaultConfig(), raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	c.LocalID, c.LogOutput, c.HeartbeatTimeout, c.ElectionTimeout = id, io.Discard, time.Hour, time.Hour
	if err := raft.BootstrapCluster(c, store, store, snapshots, nt, raft.Configuration{Servers: servers}); err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(c, &raft.MockFSM{}, store, store, snapshots, nt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Shutdown().Error() })
	return r, nt
}

// The old node has missed its own promotion too. The only voter that it knows is gone.
func TestANodeVotesForOneWhoseJoinItHasMissed(t *testing.T) {
	server := func(name string, as raft.ServerSuffrage) raft.Server {
		return raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name), Suffrage: as}
	}
	gone := server("gone", raft.Voter)
	_, old := idleRaft(t, "old", server("old", raft.Nonvoter), gone, server("promoted", raft.Nonvoter))
	r, nt := idleRaft(t, "promoted", server("old", raft.Voter), gone, server("promoted", raft.Voter))
	candidates := voteTransport{newNoticeTransport(nt)}
	candidates.raft.Store(r)
	for _, c := range []struct {
		name          string
		term, index   uint64
		preVote, vote bool
	}{
		{"promoted", 2, 5, true, true},
		{"second of its term", 2, 5, true, false},
		{"unknown", 3, 5, true, true},
		{"with a shorter log", 4, 0, false, false},
	} {
		from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(c.name), Addr: []byte(c.name)}
		var pre raft.RequestPreVoteResponse
		err := candidates.RequestPreVote("old", old.LocalAddr(), &raft.RequestPreVoteRequest{RPCHeader: from, Term: c.term, LastLogTerm: 1, LastLogIndex: c.index}, &pre)
		if err != nil || pre.Granted != c.preVote {
			t.Errorf("%s: pre-vote %v, %v", c.name, pre.Granted, err)
		}
		var vote raft.RequestVoteResponse
		err = candidates.RequestVote("old", old.LocalAddr(), &raft.RequestVoteRequest{RPCHeader: from, Term: c.term, LastLogTerm: 1, LastLogIndex: c.index}, &vote)
		if err != nil || vote.Granted != c.vote {
			t.Errorf("%s: vote %v, %v", c.name, vote.Granted, err)
		}
	}
}
