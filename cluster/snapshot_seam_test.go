package cluster

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"
)

// entriesOf makes the entries from first to last.
func entriesOf(term, first, last uint64) (entries []*raft.Log) {
	for i := first; i <= last; i++ {
		entries = append(entries, &raft.Log{Index: i, Term: term})
	}
	return entries
}

// install sends a snapshot that ends with an entry of term 2, in the name of a term's leader.
func (v loneVoter) install(term, index uint64) (resp raft.InstallSnapshotResponse, err error) {
	err = v.leader.InstallSnapshot("voter", "voter:1", &raft.InstallSnapshotRequest{
		RPCHeader: fromLeader, SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: 2, Size: 1,
		Configuration: raft.EncodeConfiguration(v.GetConfiguration().Configuration()), ConfigurationIndex: 1,
	}, &resp, bytes.NewReader([]byte{0x90}))
	return resp, err
}

func (v loneVoter) installFive() {
	v.t.Helper()
	if resp, err := v.install(2, 5); !resp.Success {
		v.t.Fatalf("the snapshot is refused: %v", err)
	}
}

// acceptsAfterFive sends entries that follow entry 5 of a term. The leader has committed 8.
func (v loneVoter) acceptsAfterFive(term uint64, entries ...*raft.Log) bool {
	var resp raft.AppendEntriesResponse
	req := &raft.AppendEntriesRequest{RPCHeader: fromLeader, Term: 2, PrevLogEntry: 5, PrevLogTerm: term, Entries: entries, LeaderCommitIndex: 8}
	if err := v.leader.AppendEntries("voter", "voter:1", req, &resp); err != nil {
		v.t.Error(err)
	}
	return resp.Success
}

func TestEntriesBehindASnapshotAreAcceptedTwice(t *testing.T) {
	withLoneVoter(t, func(t *testing.T, v loneVoter) {
		v.installFive()
		for i := range 2 {
			if !v.acceptsAfterFive(2, entriesOf(2, 6, 7)...) {
				t.Errorf("attempt %d is refused", i+1)
			}
		}
		if v.acceptsAfterFive(1, entriesOf(2, 6, 7)...) {
			t.Error("entries that follow another term are accepted")
		}
	})
}

func TestAnOldTailBehindASnapshotIsReplacedAndNotCommitted(t *testing.T) {
	withLoneVoter(t, func(t *testing.T, v loneVoter) {
		v.accepts(1, entriesOf(1, 2, 8)...)
		v.installFive()
		if ok := v.acceptsAfterFive(2); !ok || v.CommitIndex() > 5 {
			t.Fatalf("accepted: %v, committed: %d; want true and at most 5", ok, v.CommitIndex())
		}
		if ok := v.acceptsAfterFive(2, entriesOf(2, 6, 6)...); !ok || v.LastIndex() != 6 || v.CommitIndex() != 6 {
			t.Errorf("accepted: %v, last: %d, committed: %d; want true, 6, 6", ok, v.LastIndex(), v.CommitIndex())
		}
	})
}

func TestEntriesThatBeginBelowASnapshotAreAccepted(t *testing.T) {
	withLoneVoter(t, func(t *testing.T, v loneVoter) {
		v.installFive()
		for _, last := range []uint64{4, 7} {
			var resp raft.AppendEntriesResponse
			req := &raft.AppendEntriesRequest{RPCHeader: fromLeader, Term: 2, PrevLogEntry: 3, PrevLogTerm: 2, Entries: entriesOf(2, 4, last), LeaderCommitIndex: 8}
			err := v.leader.AppendEntries("voter", "voter:1", req, &resp)
			if want := max(5, last); !resp.Success || v.LastIndex() != want || v.CommitIndex() != want {
				t.Errorf("4 to %d: accepted %v, last %d, committed %d: %v", last, resp.Success, v.LastIndex(), v.CommitIndex(), err)
			}
		}
	})
}

func TestADelayedSnapshotSetsNothingBack(t *testing.T) {
	withLoneVoter(t, func(t *testing.T, v loneVoter) {
		v.installFive()
		for term, want := range map[uint64]bool{1: false, 2: true} {
			resp, err := v.install(term, 3)
			if resp.Success != want || resp.Term != 2 || v.AppliedIndex() != 5 {
				t.Errorf("of term %d: %+v, %v, and %d is applied", term, resp, err, v.AppliedIndex())
			}
		}
	})
}
