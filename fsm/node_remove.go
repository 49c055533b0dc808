package fsm

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
)

// MaxLocalTTL is the longest life of a reservation on a lease. Longer ones are rows.
const MaxLocalTTL = time.Minute

// applyRemoveNode removes a node. What it has leased stays in doubt. It keeps its births in periods
// that begin before it must have stopped deciding.
func (t *txn) applyRemoveNode(c RemoveNode) *Error {
	n := t.s.nodeNamed(c.Name)
	if n == nil {
		return notFound("The cluster has no node named %q.", c.Name)
	}
	if c.ReplacedBy != "" && !n.Dead {
		return conflict("The node %q was not replaced, because it is running again. It stays in the cluster.", c.Name)
	}
	from, audited := n.document(), n.Removing
	n = t.change(n)
	if c.OnceStopped {
		n.Removing = true
		t.putNode(n)
	} else {
		n.RemovedAt = max(1, t.s.now) // 0 would mean that it was not removed
		n.Vacated = c.ReplacedBy == c.Name
		t.putNode(n)
		t.passOn(n.Num)
	}
	if successor := t.s.nodeNamed(c.ReplacedBy); successor != nil {
		successor = t.change(successor)
		successor.Replaces = n.Num
		t.putNode(successor)
	}
	if !audited { // the trail names who has asked for the removal
		to := n.document()
		to.SegmentsLost, to.ReplacedBy = c.SegmentsLost, c.ReplacedBy
		t.audit(actionNodeRemove, "", n.Name, from, to)
	}
	return nil
}

// vacatedFor returns the node that was removed for the next one of a name, or 0.
func (s *state) vacatedFor(name string) NodeNum {
	for _, n := range slices.Backward(s.nodes) {
		if n.Name != name {
			continue
		}
		if n.Vacated {
			return n.Num
		}
		break
	}
	return 0
}

// FreeLeases frees a removed node's leases. It is due once more when replay.FreeingSkipsBudgetsThatReset ends.
//
// The hazard: the node may only be cut off, and still grant from them. It stops granting and extending within the staleness
// bound (rule N17), and its last reservation expires MaxLocalTTL later. From then on, all that can be spent twice is what its
// calls have used and the ledger lacks.
type FreeLeases struct {
	Node NodeNum `msgpack:"n"`
}

func (FreeLeases) kind() kind { return kindFreeLeases }

// FreesAt returns from when FreeLeases is applied to a node, or Forever if there is nothing to do. A restore has its own rule.
func (s *Settings) FreesAt(n *Node) int64 {
	if n.RemovedAt == 0 || s.isFreed(n) || n.Num < s.FirstNode {
		return Forever
	}
	return n.RemovedAt + s.MaxStalenessMS + MaxLocalTTL.Milliseconds() + clockSlack
}

func (s *Settings) isFreed(n *Node) bool {
	if s.ClusterVersion().Old(replay.FreeingSkipsBudgetsThatReset) {
		return n.Freed
	}
	return n.FreedAll
}

func (t *txn) applyFreeLeases(c FreeLeases) *Error {
	n := t.s.node(c.Node)
	if n == nil || t.s.settings.isFreed(n) {
		return nil
	}
	if t.s.now < t.s.settings.FreesAt(n) {
		return conflict("The node %q may still have calls in progress, so its reserved budget cannot be released yet. Retry later.", n.Name)
	}
	n = t.change(n)
	n.Freed, n.FreedAll = true, !t.old(replay.FreeingSkipsBudgetsThatReset)
	t.putNode(n)
	removed := []NodeNum{n.Num}
	if n.FreedAll {
		t.materializeBirths(removed, t.s.now) // its last birth is a minute ago, so no later period has one
	}
	isCovered := func(b *cachedBudget) bool { return n.FreedAll || b.end == Forever }
	if given := t.giveUp(removed, isCovered, noBudget); given.budgets > 0 {
		t.audit(actionNodeFreeLeases, "", n.Name, nil, forfeitDocument{ID: n.Name, Budgets: given.budgets, Freed: given.freed})
	}
	return nil
}
