package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	maxShares       = 1_000          // that Init accepts
	maxStalenessMax = int64(600_000) // milliseconds, that Init accepts
)

// applyInit creates the settings. Two nodes may both propose it, and the first one counts.
func (t *txn) applyInit(c Init) *schema.Error {
	if t.s.settings != nil {
		return nil
	}
	switch {
	case c.ClusterID == "" || len(c.ClusterID) > schema.MaxIDBytes:
		return schema.Invalid("cluster_id", "The cluster's ID must have 1 to %d bytes.", schema.MaxIDBytes)
	case c.Shares < 1 || c.Shares > maxShares:
		return schema.Invalid("shares", "The number of shares must be between 1 and %d.", maxShares)
	case c.MaxStalenessMS < 1 || c.MaxStalenessMS > maxStalenessMax:
		return schema.Invalid("max_staleness", "The maximum staleness must be between 1 and %d milliseconds.",
			maxStalenessMax)
	case c.Version > schema.LatestVersion:
		return schema.Invalid("version", "This release of Bursar supports cluster versions only up to %d. Choose that version or a lower one.", schema.LatestVersion)
	}
	s := &schema.Settings{
		ClusterID: c.ClusterID, Shares: c.Shares, MaxStalenessMS: c.MaxStalenessMS, Version: c.Version,
	}
	t.adoptZones(s, replay.FirstRelease)
	t.putSettings(s)
	return nil
}

// applyAdmitNode adds a node to the cluster. A node with a known name keeps its number, and may
// have a new address.
func (t *txn) applyAdmitNode(c AdmitNode) *schema.Error {
	switch {
	case c.Name == "" || len(c.Name) > schema.MaxIDBytes:
		return schema.Invalid("name", "The node's name must have 1 to %d bytes.", schema.MaxIDBytes)
	case len(c.Addr) > schema.MaxNameBytes:
		return schema.Invalid("addr", "The node's address must have at most %d bytes.", schema.MaxNameBytes)
	case t.s.settings == nil:
		return schema.Conflict("The cluster is not initialized yet. Wait until its first node has started, then retry.")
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
	n := &schema.Node{
		Num: lease.NodeNum(len(t.s.nodes) + 1), Name: c.Name, Addr: c.Addr, AdmittedAt: t.s.now,
		Replaces: t.s.vacatedFor(c.Name),
	}
	t.s.nodes = append(t.s.nodes, n)
	t.s.seen = append(t.s.seen, releases{})
	t.putNode(n)
	t.audit(schema.ActionNodeAdmit, "", n.Name, nil, n.Document())
	return nil
}

// roomForNode refuses a node whose birth slice could be one too many, because there are exactly
// 2·Shares slices of ⌊limit/2·Shares⌋. Every node that is born with some period is in the cluster
// at the last admission before that period, or was removed less than the staleness bound earlier.
// So it is enough for every period to count those nodes here.
func (t *txn) roomForNode() *schema.Error {
	var count int64
	for _, n := range t.s.nodes {
		if n.RemovedAt == 0 || n.RemovedAt+t.s.settings.MaxStalenessMS >= t.s.now {
			count++
		}
	}
	if limit := 2 * t.s.settings.Shares; count >= limit {
		return schema.Refusal(schema.CodeConflict,
			"The cluster already has the maximum number of nodes. Remove a node, wait 10 seconds, then retry.").
			WithNumbers(map[string]int64{"nodes": count, "limit": limit})
	}
	if len(t.s.nodes) >= 1<<16-1 {
		return schema.Conflict("This cluster cannot take any new nodes. At most 65,535 nodes can join a cluster over its lifetime, and removing nodes does not lower that count. Keep the existing nodes in service.")
	}
	return nil
}

// applyBootNode starts a boot. Releases, holds and asks of earlier boots are void from then on.
func (t *txn) applyBootNode(c BootNode) *schema.Error {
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

// applyDeadNode marks a node that the leader no longer hears. Its rows stay, and so do its leases until
// FreeLeases.
func (t *txn) applyDeadNode(c DeadNode) *schema.Error {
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

// applyRecoverNode ends DeadNode. The node comes back with its leases, unless they were freed.
func (t *txn) applyRecoverNode(c RecoverNode) *schema.Error {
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
	t.endSilence(n)
	t.putNode(n)
	t.unack(n.Num)
	return nil
}

// materializeBirths stores the budgets of which the nodes have birth slices and which no entry has
// touched, for the periods that contain the time at.
func (t *txn) materializeBirths(nodes []lease.NodeNum, at int64) {
	for r := range t.s.records.all() {
		start, _ := t.s.period(r.terms.Cadence, at)
		if !r.leased() || r.has(start) {
			continue
		}
		b := t.s.derive(r, start)
		if slices.ContainsFunc(nodes, func(n lease.NodeNum) bool { return b.LeaseOf(n) > 0 }) {
			t.materialize(r, start)
		}
	}
}

// liveNode returns the node with the number, unless it was removed.
func (t *txn) liveNode(num lease.NodeNum) (*schema.Node, *schema.Error) {
	n := t.s.node(num)
	if n == nil || n.RemovedAt != 0 {
		return nil, schema.NotFound("Node number %d is not in the cluster.", num)
	}
	return n, nil
}

// change replaces n by a copy and returns the copy, because views may still use the old one.
func (t *txn) change(n *schema.Node) *schema.Node {
	c := *n
	t.s.nodes[n.Num-1] = &c
	return &c
}

func (t *txn) putNode(n *schema.Node) {
	t.put(schema.NodeKey(n.Num), n)
	t.changes.c.Nodes = true
	t.roster = t.s.proposerRoster(t.cmd.Leader)
}
