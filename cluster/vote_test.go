package cluster

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestANodeVotesForOneWhoseJoinItHasMissed(t *testing.T) {
	listen := func() *raft.NetworkTransport {
		nt, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nt.Close() })
		return nt
	}
	old, candidates := listen(), voteTransport{newNoticeTransport(listen())}
	c, store := raft.DefaultConfig(), raft.NewInmemStore()
	c.LocalID, c.LogOutput, c.HeartbeatTimeout, c.ElectionTimeout = "old", io.Discard, time.Hour, time.Hour
	r, err := raft.NewRaft(c, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), old)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { r.Shutdown().Error() }()
	servers := []raft.Server{{ID: "old", Address: old.LocalAddr()}, {ID: "promoted", Address: "promoted", Suffrage: raft.Nonvoter}}
	if err := r.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	candidates.raft.Store(r) // only its list of voters is read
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
