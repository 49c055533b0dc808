package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: raft knows a server by its name, and a new node may take the name of a removed one. If either
// is counted for the other, two majorities need not share a node, and there can be two leaders.
//
// Invariant 1: the new node never counts in a configuration that means the removed one. The leader that
// accepts it names a committed entry after the removal, its join point. The node then neither votes nor asks
// for votes for a log that ends before that entry, and follows no leader of an earlier term. Every other
// candidate and leader has the entry, and so the configuration without the removed voter.
//
// Invariant 2: the removed node, which may still run, never counts in a configuration that means the new
// one. Nodes tell their numbers when they connect. Every voter has made the new number durable before the new
// node gets a vote, and keeps no raft connection to a lower one. Raft counts only answers, which come over the
// connections that the counting node has dialed.

// logPosition names an entry of raft's log.
type logPosition struct {
	Term  uint64 `json:"term" msgpack:"t"`
	Index uint64 `json:"index" msgpack:"i"`
}

// before reports whether a log that ends at p is less up to date than one that ends at o (Raft thesis, 3.6.1).
func (p logPosition) before(o logPosition) bool {
	return p.Term < o.Term || p.Term == o.Term && p.Index < o.Index
}

var errBeforeJoin = errors.New("this node has the name of a removed one, and the request is from before that removal")

// joinPoint holds a node's join point. Its zero value refuses nothing.
type joinPoint struct{ at atomic.Pointer[logPosition] }

func (j *joinPoint) set(p logPosition) { j.at.Store(&p) }

func (j *joinPoint) get() logPosition {
	if p := j.at.Load(); p != nil {
		return *p
	}
	return logPosition{}
}

// check returns errBeforeJoin if a request of raft comes from a log or a term before the join point.
func (j *joinPoint) check(request any) error {
	at, stale := j.get(), false
	switch r := request.(type) {
	case *raft.RequestPreVoteRequest:
		stale = logPosition{r.LastLogTerm, r.LastLogIndex}.before(at)
	case *raft.RequestVoteRequest:
		stale = logPosition{r.LastLogTerm, r.LastLogIndex}.before(at)
	case *raft.AppendEntriesRequest:
		stale = r.Term < at.Term
	case *raft.InstallSnapshotRequest:
		stale = r.Term < at.Term
	}
	if stale {
		return errBeforeJoin
	}
	return nil
}

// refused answers a request from before the join point or the applied floor with an error, and reports whether it was one.
func (t *heartbeatTransport) refused(rpc raft.RPC) bool {
	err := cmp.Or(t.joined.check(rpc.Command), t.checkFloor(rpc.Command))
	if err != nil {
		rpc.Respond(nil, err)
	}
	return err != nil
}

// RequestPreVote implements raft.WithPreVote. While it catches up, a node reads old configurations that give its name a vote.
func (t *heartbeatTransport) RequestPreVote(id raft.ServerID, at raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.joined.check(req); err != nil {
		return err
	}
	return t.noticeTransport.RequestPreVote(id, at, req, resp)
}

// RequestVote implements raft.Transport; see RequestPreVote.
func (t *heartbeatTransport) RequestVote(id raft.ServerID, at raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.joined.check(req); err != nil {
		return err
	}
	if t.floor.isAbove(req) {
		return t.floor.fail(req.LastLogIndex)
	}
	return t.noticeTransport.RequestVote(id, at, req, resp)
}

// joinedLog refuses an entry that contradicts the join point. A node whose name is the only voter of an old
// configuration elects itself without a request. It steps down when it cannot append.
type joinedLog struct {
	raft.LogStore
	joined *joinPoint
}

// StoreLog implements raft.LogStore.
func (l joinedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l joinedLog) StoreLogs(entries []*raft.Log) error {
	at := l.joined.get()
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Index <= at.Index && e.Term > at.Term }) {
		return errBeforeJoin
	}
	return l.LogStore.StoreLogs(entries)
}

// reused reports whether a removed node had the name of m.
func (t *nodeTable) reused(m *schema.Node) bool {
	return slices.ContainsFunc(t.nodes, func(o schema.Node) bool { return o.Name == m.Name && o.Num < m.Num })
}

// number returns this node's number, or 0 if it knows none yet. A node that is catching up finds the number of
// a removed node under its name, so the leader's word comes first.
func (n *Node) number() lease.NodeNum {
	if num := n.identity.get().Number; num != 0 {
		return num
	}
	return n.nodes.Load().num(n.cfg.Name)
}

// NumberOnDisk returns the number of a node that is about to start, or 0 if it must wait until it is Admitted. A power cut
// can take a replacement's replica back to where the replaced node had its name.
func NumberOnDisk(fs vfs.FS, dir, name string, replica *fsm.Machine) (num lease.NodeNum, _ error) {
	replica.View(func(v *fsm.View) {
		for _, node := range v.Nodes() {
			if node.Name == name && node.RemovedAt == 0 {
				num = node.Num
			}
		}
	})
	told, err := remembered(fs, dir)
	if told.Number > num {
		return 0, nil
	}
	return num, err
}

// removedIn reports whether t shows this node as removed, and not merely an earlier one with its name.
func (n *Node) removedIn(t *nodeTable) bool {
	num := n.identity.get().Number
	if num == 0 {
		return t.wasRemoved(n.cfg.Name)
	}
	m := t.node(num)
	return m != nil && m.RemovedAt != 0
}

// recordNumbers makes this node's number durable, and those of the nodes with reused names. It ends raft's
// connections to the nodes that they have replaced.
func (n *Node) recordNumbers(t *nodeTable) error {
	err := n.identity.update(func(v *identityFields) {
		if v.Number == 0 {
			v.Number = t.num(n.cfg.Name)
		}
		for i := range t.nodes {
			if m := &t.nodes[i]; m.Num > v.Reused[m.Name] && t.reused(m) {
				reused := map[string]lease.NodeNum{}
				maps.Copy(reused, v.Reused)
				reused[m.Name], v.Reused = m.Num, reused
			}
		}
	})
	if n.port != nil { // nil while the node opens
		n.port.DropReplaced()
	}
	return err
}

// checkCurrent returns an error if a later node has taken the name of the node with a number.
func (n *Node) checkCurrent(name string, number lease.NodeNum) error {
	if later := n.identity.get().Reused[name]; number < later {
		return fmt.Errorf("this is the removed node %q, whose name node %d has taken: stop it", name, later)
	}
	return nil
}

// knownToVoters reports whether a node may get a vote as far as its name goes: it is new, or every voter has
// recorded its number.
func (l *leadership) knownToVoters(name string) bool {
	t := l.n.nodes.Load()
	if m := t.named(name); m == nil || !t.reused(m) {
		return true
	}
	for _, s := range l.n.configuration().Servers {
		voter := string(s.ID)
		if s.Suffrage == raft.Voter && voter != l.n.cfg.Name && !l.caughtUp(voter) {
			if l.voteWaits.say() {
				l.n.log.Warn("a node with the name of a removed one gets no vote until a voter is back or is removed, too", "peer", name, "voter", voter)
			}
			return false
		}
	}
	return true
}
