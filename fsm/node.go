package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// Settings are what holds for the whole cluster. Init sets them.
type Settings struct {
	ClusterID      string  `msgpack:"c"`
	Shares         int64   `msgpack:"s"`
	MaxStalenessMS int64   `msgpack:"m"`
	Version        Version `msgpack:"v,omitempty"` // see ClusterVersion

	// Set in a cluster that was made from a backup. FirstNode is the number of its first node;
	// lower numbers belong to the cluster that was backed up. DoubtUntil (Unix milliseconds) is
	// when the leases of those nodes are freed; 0: they are free already.
	FirstNode  NodeNum `msgpack:"f,omitempty"`
	DoubtUntil int64   `msgpack:"d,omitempty"`

	// See GuardRestore.
	Lineage          Lineage `msgpack:"l,omitempty"`
	Drill            bool    `msgpack:"dr,omitempty"` // the cluster is a copy that changes nothing outside itself
	SecretsDiscarded bool    `msgpack:"sd,omitempty"` // by this restore or an earlier one

	// SlicesCappedAfter is set when replay.SlicesAreUncapped ends. Periods that start until then are born with limit/2S.
	SlicesCappedAfter int64 `msgpack:"sc,omitempty"`

	ZoneRules period.Rules `msgpack:"zr,omitempty"`

	EstimatesSince int64 `msgpack:"es,omitempty"` // the end of replay.CreditsFollowWorstCases; an earlier line may be a worst case without saying so
	SeriesSince    int64 `msgpack:"ss,omitempty"` // the end of replay.PeriodsHaveNoSeries; a period that opened earlier keeps its kind of id, also in a replay

	// See plan_close.go and plan_list.go.
	PeriodsHeldUntil int64  `msgpack:"ph,omitempty"` // by a restore
	BackupAt         int64  `msgpack:"bk,omitempty"` // the time of that restore's backup
	RestoredAt       int64  `msgpack:"rat,omitempty"`
	ServedMS         int64  `msgpack:"sv,omitempty"` // how long the cluster has served while periods waited
	ServedUntil      int64  `msgpack:"su,omitempty"` // the time up to which that is counted
	UnlistedFrom     string `msgpack:"uf,omitempty"` // the key from which older closed periods are in no account's list yet

	TimeWas int64 `msgpack:"t,omitempty"` // the log's time before the latest ResetTime; 0: there was none
	// TimeResets has the number of each ResetTime's audit entry, in decimal and followed by a space: settings are
	// compared with ==. Only at those entries do times fall along the trail.
	TimeResets string `msgpack:"tr,omitempty"`
}

// Node is a node of the cluster, or a former one whose leases may still be in doubt.
type Node struct {
	Num        NodeNum `msgpack:"num"`
	Name       string  `msgpack:"name"`
	Addr       string  `msgpack:"addr"`
	AdmittedAt int64   `msgpack:"admitted_at"` // a boot that ends a drain moves it to the time of that boot
	RemovedAt  int64   `msgpack:"removed_at,omitempty"`
	Boot       uint64  `msgpack:"boot"`
	Dead       bool    `msgpack:"dead,omitempty"`
	Drained    bool    `msgpack:"drained,omitempty"`

	DeadAt   int64   `msgpack:"dead_at,omitempty"`  // when it was declared dead; 0: it is not
	Leaving  bool    `msgpack:"leaving,omitempty"`  // it has given its leases back, and still serves its running calls
	Removing bool    `msgpack:"removing,omitempty"` // it is to be removed once it has stopped
	Replaces NodeNum `msgpack:"replaces,omitempty"` // the dead node whose place it has taken
	Vacated  bool    `msgpack:"vacated,omitempty"`  // it was removed for a new node of its name
	Freed    bool    `msgpack:"freed,omitempty"`    // FreeLeases has been applied to it

	FreedAll bool  `msgpack:"freed_all,omitempty"` // FreeLeases has covered the budgets that reset, too
	HeardAt  int64 `msgpack:"heard_at,omitempty"`  // see DeadNode

	PermitsInRows bool `msgpack:"permits_in_rows,omitempty"` // of its latest DrainNode
}

// BornWith reports whether the node has a birth slice of a period that starts at start. It depends
// on logged times only, so the answer is the same on every replica at any time. A removed or dead node
// keeps its slices of periods that begin within the staleness bound, because it may be cut off and not know yet.
// A node that is back has its slices again, of the periods that no entry has touched meanwhile.
func (n *Node) BornWith(start, maxStalenessMS int64) bool {
	if n.Drained || n.Leaving || n.AdmittedAt >= start {
		return false
	}
	if n.DeadAt != 0 && start > n.DeadAt+maxStalenessMS+clockSlack {
		return false
	}
	return n.RemovedAt == 0 || start <= n.RemovedAt+maxStalenessMS
}

const (
	maxShares       = 1_000          // that Init accepts
	maxStalenessMax = int64(600_000) // milliseconds, that Init accepts
)

// applyInit creates the settings. Two nodes may both propose it, and the first one counts.
func (t *txn) applyInit(c Init) *Error {
	if t.s.settings != nil {
		return nil
	}
	switch {
	case c.ClusterID == "" || len(c.ClusterID) > MaxIDBytes:
		return Invalid("cluster_id", "The cluster's ID must have 1 to %d bytes.", MaxIDBytes)
	case c.Shares < 1 || c.Shares > maxShares:
		return Invalid("shares", "The number of shares must be between 1 and %d.", maxShares)
	case c.MaxStalenessMS < 1 || c.MaxStalenessMS > maxStalenessMax:
		return Invalid("max_staleness", "The maximum staleness must be between 1 and %d milliseconds.", maxStalenessMax)
	case c.Version > LatestVersion:
		return Invalid("version", "This release of Bursar supports cluster versions only up to %d. Choose that version or a lower one.", LatestVersion)
	}
	s := &Settings{ClusterID: c.ClusterID, Shares: c.Shares, MaxStalenessMS: c.MaxStalenessMS, Version: c.Version}
	t.adoptZones(s, replay.FirstRelease)
	t.putSettings(s)
	return nil
}

// applyAdmitNode adds a node to the cluster. A node with a known name keeps its number, and may
// have a new address.
func (t *txn) applyAdmitNode(c AdmitNode) *Error {
	switch {
	case c.Name == "" || len(c.Name) > MaxIDBytes:
		return Invalid("name", "The node's name must have 1 to %d bytes.", MaxIDBytes)
	case len(c.Addr) > MaxNameBytes:
		return Invalid("addr", "The node's address must have at most %d bytes.", MaxNameBytes)
	case t.s.settings == nil:
		return conflict("The cluster is not initialized yet. Wait until its first node has started, then retry.")
	}
	if n := t.s.nodeNamed(c.Name); n != nil {
		if n.Addr != c.Addr {
			n = t.change(n)
			n.Addr = c.Addr
			t.putNode(n)
		}
		return nil
	}
	if err := t.roomForNode(); err != nil {
		return err
	}
	n := &Node{Num: NodeNum(len(t.s.nodes) + 1), Name: c.Name, Addr: c.Addr, AdmittedAt: t.s.now, Replaces: t.s.vacatedFor(c.Name)}
	t.s.nodes = append(t.s.nodes, n)
	t.s.seen = append(t.s.seen, releases{})
	t.putNode(n)
	t.audit(actionNodeAdmit, "", n.Name, nil, n.document())
	return nil
}

// roomForNode refuses a node whose birth slice could be one too many, because there are exactly
// 2·Shares slices of ⌊limit/2·Shares⌋. Every node that is born with some period is in the cluster
// at the last admission before that period, or was removed less than the staleness bound earlier.
// So it is enough for every period to count those nodes here.
func (t *txn) roomForNode() *Error {
	var count int64
	for _, n := range t.s.nodes {
		if n.RemovedAt == 0 || n.RemovedAt+t.s.settings.MaxStalenessMS >= t.s.now {
			count++
		}
	}
	if limit := 2 * t.s.settings.Shares; count >= limit {
		return Refusal(CodeConflict, "The cluster already has the maximum number of nodes. Remove a node, wait 10 seconds, then retry.").
			WithNumbers(map[string]int64{"nodes": count, "limit": limit})
	}
	if len(t.s.nodes) >= 1<<16-1 {
		return conflict("This cluster cannot take any new nodes. At most 65,535 nodes can join a cluster over its lifetime, and removing nodes does not lower that count. Keep the existing nodes in service.")
	}
	return nil
}

// applyBootNode starts a boot. Releases, holds and asks of earlier boots are void from then on.
func (t *txn) applyBootNode(c BootNode) *Error {
	n, err := t.liveNode(c.Node)
	if err != nil || c.Boot <= n.Boot {
		return err
	}
	n = t.change(n)
	n.Boot = c.Boot
	if n.Drained || n.Leaving {
		n.Drained, n.Leaving = false, false
		n.AdmittedAt = t.s.now // it has given up everything that it was born with so far
	}
	t.putNode(n)
	return nil
}

// applyDeadNode marks a node that the leader no longer hears. Its leases and rows stay:
// nobody takes a lease away.
func (t *txn) applyDeadNode(c DeadNode) *Error {
	n, err := t.liveNode(c.Node)
	if err != nil || n.Dead {
		return err
	}
	n = t.change(n)
	n.Dead = true
	if !t.old(replay.DeathsHaveNoTime) {
		n.DeadAt, n.HeardAt = max(1, t.s.now), c.HeardAt
	}
	t.putNode(n)
	t.passOn(n.Num)
	return nil
}

// applyRecoverNode ends DeadNode. The node comes back with its leases.
func (t *txn) applyRecoverNode(c RecoverNode) *Error {
	n, err := t.liveNode(c.Node)
	if err != nil {
		return err
	}
	if c.Boot != n.Boot {
		return t.otherBoot(n, c.Boot)
	}
	if !n.Dead {
		return nil
	}
	n = t.change(n)
	n.Dead, n.DeadAt, n.HeardAt = false, 0, 0
	t.putNode(n)
	t.unack(n.Num)
	return nil
}

// materializeBirths stores the budgets of which the nodes have birth slices and which no entry has
// touched, for the periods that contain the time at.
func (t *txn) materializeBirths(nodes []NodeNum, at int64) {
	for r := range t.s.records.all() {
		start, _ := t.s.period(r.terms.Cadence, at)
		if !r.leased() || r.has(start) {
			continue
		}
		b := t.s.derive(r, start)
		if slices.ContainsFunc(nodes, func(n NodeNum) bool { return b.LeaseOf(n) > 0 }) {
			t.materialize(r, start)
		}
	}
}

// liveNode returns the node with the number, unless it was removed.
func (t *txn) liveNode(num NodeNum) (*Node, *Error) {
	n := t.s.node(num)
	if n == nil || n.RemovedAt != 0 {
		return nil, notFound("Node number %d is not in the cluster.", num)
	}
	return n, nil
}

// change replaces n by a copy and returns the copy, because views may still use the old one.
func (t *txn) change(n *Node) *Node {
	c := *n
	t.s.nodes[n.Num-1] = &c
	return &c
}

func (t *txn) putNode(n *Node) {
	t.put(nodeKey(n.Num), n)
	t.changes.c.Nodes = true
	t.roster = t.s.proposerRoster(t.cmd.Leader)
}
