package cluster

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/store"
)

// The hazard: a log that was cut short, or put back to an earlier copy, ends before the node's state does. As leader, the
// node would give new entries indexes that its state has, confirm them, and skip them. As voter, it would help to elect a
// leader that lacks committed entries.
//
// The invariant: no log that ends before a node's state leads with that node's help.
//
// A received snapshot also puts a state ahead of its log. So the node starts all the same, and a leader brings it the
// entries. They are committed, so a sound majority has them and refuses the pre-vote of a log without them. If such a
// log gets past the pre-vote, that is proof of damage, and the node ends.

// appliedFloor is the last entry that the state had when raft started.
type appliedFloor struct {
	at     logPosition
	failed func(error)
}

// fail ends the node, whose log ends at an index, and returns why.
func (f appliedFloor) fail(last uint64) error {
	err := store.Damaged(fmt.Errorf("the state holds entries up to %d, but raft's log ends at %d, so this node cannot lead or elect a leader",
		f.at.Index, last))
	f.failed(err)
	return err
}

// isAbove reports whether a candidate's log ends before the state.
func (f appliedFloor) isAbove(r *raft.RequestVoteRequest) bool {
	return logPosition{r.LastLogTerm, r.LastLogIndex}.before(f.at)
}

// checkFloor refuses a vote for a log that ends before the state. A pre-vote passes, because its result is the proof.
func (t *heartbeatTransport) checkFloor(request any) error {
	vote, isVote := request.(*raft.RequestVoteRequest)
	if !isVote || !t.floor.isAbove(vote) {
		return nil
	}
	if r := t.raft.Load(); r != nil && r.LastIndex() < t.floor.at.Index {
		return t.floor.fail(r.LastIndex())
	}
	return fmt.Errorf("the candidate's log lacks entry %d, which this node has applied", t.floor.at.Index)
}

// flooredLog refuses a leader's entry at an index that the state has. The only voter leads without asking for a vote.
type flooredLog struct {
	raft.LogStore
	floor appliedFloor
	leads func() bool
}

// StoreLog implements raft.LogStore.
func (l flooredLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l flooredLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) > 0 && entries[0].Index <= l.floor.at.Index && l.leads() {
		return l.floor.fail(entries[0].Index - 1)
	}
	return l.LogStore.StoreLogs(entries)
}
