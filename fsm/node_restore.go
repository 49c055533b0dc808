package fsm

import (
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A backup is a snapshot: the state at one index. A cluster that is made from it knows everything
// that was settled by then. Of the old nodes it knows only the leases. What they had given out of
// these, as reservations and as events on their way, only they knew. So to the new cluster the old
// nodes are lost nodes, and their leases are in doubt (R4). No call may spend them until it is
// certain that no reservation of the old nodes is live any more. Then they are free. An operator
// who knows more can free or charge them at once.
//
// New nodes get new numbers. So what a reservation or a ledger line says of an old node stays true,
// and an old reservation is never mistaken for a new one.

// doubtMargin is added to the longest life of a reservation. It covers what was given out between
// the backup's log entry and its copy, and clocks that differ.
const doubtMargin = time.Minute

// String returns the API's word for d.
func (d InDoubt) String() string {
	switch d {
	case DoubtWaits:
		return "wait"
	case DoubtFreed:
		return "free"
	case DoubtCharged:
		return "charge"
	}
	return "unknown"
}

// applyBackup records a backup. Restore counts from the time of this entry, so the copy must be
// taken after the entry was applied.
func (t *txn) applyBackup(Backup) *schema.Error {
	if t.s.settings == nil {
		return schema.Conflict("The cluster is not initialized yet. Wait until its first node has started, then retry.")
	}
	t.audit(schema.ActionClusterBackup, "", t.s.settings.ClusterID, nil, nil)
	return nil
}

// applyRestore turns the state into that of a new cluster with one node.
func (t *txn) applyRestore(c Restore) *schema.Error {
	switch {
	case t.s.settings == nil:
		return schema.Conflict("The backup is of a cluster that was never initialized, so it has nothing to restore. Use another backup.")
	case c.ClusterID == "" || len(c.ClusterID) > schema.MaxIDBytes:
		return schema.Invalid("cluster_id", "The cluster's ID must have 1 to %d bytes.", schema.MaxIDBytes)
	case c.ClusterID == t.s.settings.ClusterID:
		return schema.Conflict("The restored cluster cannot have the ID of the cluster that was backed up. Give it a new ID.")
	case c.Node == "" || len(c.Node) > schema.MaxIDBytes:
		return schema.Invalid("node", "The node's name must have 1 to %d bytes.", schema.MaxIDBytes)
	case c.InDoubt > DoubtCharged:
		return schema.Invalid("in_doubt", "The old nodes may have spent their reserved budget after the backup was taken. Choose what to do with that budget: \"wait\" releases it later, \"free\" releases it now, and \"charge\" counts it as spent.")
	case len(t.s.nodes) >= 1<<16-1:
		return schema.Conflict("This backup cannot be restored. A restore adds one node, and the backed-up cluster had already reached its lifetime limit of 65,535 nodes. Use an earlier backup.")
	}
	from := schema.RestoreDocument{
		ID: t.s.settings.ClusterID, At: schema.Timestamp(t.clockBefore), Nodes: len(t.s.nodes),
	}
	t.holdPeriods() // before anything renews
	old := t.nodesBelow(lease.NodeNum(len(t.s.nodes) + 1))
	t.materializeBirths(old, t.clockBefore)
	n := &schema.Node{Num: lease.NodeNum(len(t.s.nodes) + 1), Name: c.Node, AdmittedAt: t.s.now}
	t.s.nodes = append(t.s.nodes, n)
	t.s.seen = append(t.s.seen, releases{})
	t.putNode(n)
	for _, num := range old {
		t.retire(num)
	}
	s := *t.s.settings
	s.ClusterID, s.FirstNode, s.DoubtUntil = c.ClusterID, n.Num, t.doubtUntil()
	if c.InDoubt != DoubtWaits {
		t.endRows(func(*schema.Reservation) bool { return true }, c.InDoubt == DoubtCharged)
	}
	if c.InDoubt != DoubtWaits || s.DoubtUntil <= t.s.now {
		s.DoubtUntil = 0
		t.giveUp(old, anyBudget, func(b *cachedBudget) bool { return c.InDoubt == DoubtCharged && b.Credits == nil })
	}
	t.putSettings(&s)
	to := schema.RestoreDocument{ID: s.ClusterID, At: schema.Timestamp(t.s.now), Nodes: 1, InDoubt: c.InDoubt.String()}
	if s.DoubtUntil != 0 {
		to.DoubtUntil = schema.Timestamp(s.DoubtUntil)
	}
	t.audit(schema.ActionClusterRestore, "", s.ClusterID, from, to)
	return nil
}

// doubtUntil returns when the last reservation on a lease from before this entry has expired. Rows are not
// in doubt: each ends at its own time, as those of any removed node do.
func (t *txn) doubtUntil() int64 {
	return t.clockBefore + (schema.MaxLeasedTTL + doubtMargin).Milliseconds()
}

// retire marks a node of the former cluster as removed, and ends its births in periods that no
// entry has touched.
func (t *txn) retire(num lease.NodeNum) {
	n := t.change(t.s.node(num))
	n.Drained, n.Dead = true, false
	if n.RemovedAt == 0 {
		n.RemovedAt = max(1, t.s.now)
	}
	t.putNode(n)
	t.passOn(num)
}

// applyEndDoubt frees what the nodes of the former cluster have leased.
func (t *txn) applyEndDoubt(EndDoubt) *schema.Error {
	switch {
	case t.s.settings == nil || t.s.settings.DoubtUntil == 0:
		return nil
	case t.s.now < t.s.settings.DoubtUntil:
		return schema.Conflict("Calls that were allowed before the restore may still be in progress until %[2]s. Retry after that time.", schema.Timestamp(t.s.settings.DoubtUntil), message.Time(t.s.settings.DoubtUntil))
	}
	s := *t.s.settings
	s.DoubtUntil = 0
	t.putSettings(&s)
	budgets := t.giveUp(t.nodesBelow(s.FirstNode), anyBudget, noBudget).budgets
	t.audit(schema.ActionClusterEndDoubt, "", s.ClusterID, nil, schema.EndDoubtDocument{Budgets: budgets})
	return nil
}

// nodesBelow returns the numbers of all nodes that are lower than num.
func (t *txn) nodesBelow(num lease.NodeNum) []lease.NodeNum {
	var out []lease.NodeNum
	for _, n := range t.s.nodes {
		if n.Num < num {
			out = append(out, n.Num)
		}
	}
	return out
}

// putSettings replaces the settings by new ones, because views may still use the old ones.
func (t *txn) putSettings(s *schema.Settings) {
	before := t.s.version()
	if t.s.settings = s; t.s.version() != before {
		t.s.addBuiltins()
		t.roster.Version = uint8(t.s.version())
		t.changes.c.Prices = true
	}
	t.put(schema.KeySettings, s)
	t.changes.c.Global = true
}
