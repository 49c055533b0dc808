package cluster

import (
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Status describes the cluster as this node sees it, for GET /v1/cluster and metrics.
type Status struct {
	ClusterID string
	Name      string
	Num       lease.NodeNum
	Leader    string // name; empty: none known
	State     string // "leader", "follower", "candidate", "shutdown"
	Term      uint64
	Commit    uint64
	Applied   uint64
	Version   schema.Version
	Nodes     []NodeStatus
	Segments  SegmentStatus

	Write        time.Duration // see NodeStatus
	ScrubPending time.Duration // age of the oldest request for a scrub that this node has not answered; 0: none
}

// NodeStatus is one node of Status.
type NodeStatus struct {
	Name      string
	Num       lease.NodeNum
	Addr      string
	Voter     bool
	Leader    bool
	Dead      bool
	Drained   bool
	Removing  bool // it is stopping, and is removed then
	Boot      uint64
	Applied   uint64         // as last heard; exact for this node
	LastHeard time.Time      // zero: never
	Version   schema.Version // the highest that its program has; 0: unknown

	// Silent: no leader can declare it dead, and it does not answer this node.
	Silent bool

	// AwaitsUpgrade: it runs, in a cluster whose version is too low to serve. So it cannot report that it is back, and may be Dead.
	AwaitsUpgrade bool

	// ClockAhead is how far its clock is ahead of this node's; nil: unknown, or it is this node.
	ClockAhead *time.Duration
	// RoundTrip is how far it is from this node; 0: unknown, or it is this node.
	RoundTrip time.Duration
	// Write is how long its durable writes take; 0: unknown.
	Write time.Duration
}

// silentAfter is how long a node must not have answered to count as dead while there is no leader. It is
// asked every clockEvery, and a round may wait for probeTimeout.
const silentAfter = 2 * (clockEvery + probeTimeout)

// Status returns the present status. What it says about other nodes comes from the leader: directly
// if this node leads, otherwise with the leader's last answer to a heartbeat.
func (n *Node) Status() Status {
	t := n.nodes.Load()
	s := Status{
		ClusterID: t.settings.ClusterID, Name: n.cfg.Name, Num: t.num(n.cfg.Name), Leader: n.leader(),
		State: strings.ToLower(n.raft.State().String()), Term: n.raft.CurrentTerm(), Commit: n.raft.CommitIndex(),
		Version: t.settings.ClusterVersion(), Segments: n.segmentStatus(), ScrubPending: n.scrubPending(), Write: n.writes.typical(),
	}
	s.Applied, _ = n.machine.Applied()
	voters := make(map[string]bool)
	for _, srv := range n.configuration().Servers {
		voters[string(srv.ID)] = srv.Suffrage == raft.Voter
	}
	heard := n.nodeContacts()
	now := time.Now()
	for _, m := range t.nodes {
		if m.RemovedAt != 0 {
			continue
		}
		x := NodeStatus{
			Name: m.Name, Num: m.Num, Addr: m.Addr, Voter: voters[m.Name], Leader: m.Name == s.Leader,
			Dead: m.Dead, Drained: m.Drained, Boot: m.Boot, Version: n.versionOf(m.Name),
			Removing: m.Removing, Write: n.writeTimeOf(m.Name),
		}
		if h, ok := heard[m.Num]; ok {
			x.Applied = h.Applied
			if h.SilenceMS >= 0 {
				x.LastHeard = h.at.Add(-time.Duration(h.SilenceMS) * time.Millisecond)
			}
		}
		if m.Name == n.cfg.Name {
			x.Applied, x.LastHeard = s.Applied, now
			x.AwaitsUpgrade = !n.serves()
		} else {
			n.addOwnView(&x, s.Leader != "", now)
		}
		s.Nodes = append(s.Nodes, x)
	}
	return s
}

// addOwnView adds what this node has heard from another one directly.
func (n *Node) addOwnView(x *NodeStatus, hasLeader bool, now time.Time) {
	r, answered := n.clocks.of(x.Name)
	x.RoundTrip = r.roundTrip()
	if r.wall != 0 {
		offset, _ := r.offset(now, n.cfg.Wall(now))
		x.ClockAhead = new(-offset)
	}
	isRunning := answered && now.Sub(r.at) < silentAfter
	x.AwaitsUpgrade = isRunning && !n.serves()
	if hasLeader {
		return
	}
	last := *n.startedAt.Load()
	if answered {
		last, x.LastHeard = r.at, r.at
	}
	x.Silent = now.Sub(last) > silentAfter
}

func (n *Node) nodeContacts() map[lease.NodeNum]nodeContact {
	var all []nodeContact
	if l := n.lead.Load(); l != nil {
		now := time.Now()
		all = l.boots.all(now)
		for i := range all {
			all[i].at = now
		}
	} else if roll := n.contacts.Load(); roll != nil {
		all = *roll
	}
	m := make(map[lease.NodeNum]nodeContact, len(all))
	for _, h := range all {
		m[h.Node] = h
	}
	return m
}
