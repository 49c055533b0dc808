package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// applyRemoveNode removes a node. What it has leased stays in doubt. It keeps its births in periods
// that begin before it must have stopped deciding.
func (t *txn) applyRemoveNode(c RemoveNode) *schema.Error {
	n := t.s.nodeNamed(c.Name)
	if n == nil {
		return schema.NotFound("The cluster has no node named %q.", c.Name)
	}
	if c.ReplacedBy != "" && !n.Dead {
		return schema.Conflict("The node %q was not replaced, because it is running again. It stays in the cluster.", c.Name)
	}
	from, audited := n.Document(), n.Removing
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
		to := n.Document()
		to.SegmentsLost, to.ReplacedBy = c.SegmentsLost, c.ReplacedBy
		t.audit(schema.ActionNodeRemove, "", n.Name, from, to)
	}
	return nil
}

// vacatedFor returns the node that was removed for the next one of a name, or 0.
func (s *state) vacatedFor(name string) lease.NodeNum {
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
	Node lease.NodeNum `msgpack:"n"`
}

func (FreeLeases) kind() kind { return kindFreeLeases }

func (t *txn) applyFreeLeases(c FreeLeases) *schema.Error {
	n := t.s.node(c.Node)
	if n == nil || t.s.settings.IsFreed(n) {
		return nil
	}
	if t.s.now < t.s.settings.FreesAt(n) {
		return schema.Conflict("The node %q may still have calls in progress, so its reserved budget cannot be released yet. Retry later.", n.Name)
	}
	n = t.change(n)
	n.Freed, n.FreedAll = true, !t.old(replay.FreeingSkipsBudgetsThatReset)
	t.putNode(n)
	removed := []lease.NodeNum{n.Num}
	if n.FreedAll {
		t.materializeBirths(removed, t.s.now) // its last birth is a minute ago, so no later period has one
	}
	isCovered := func(b *cachedBudget) bool { return n.FreedAll || b.end == schema.Forever }
	if given := t.giveUp(removed, isCovered, noBudget); given.budgets > 0 {
		t.audit(schema.ActionNodeFreeLeases, "", n.Name, nil,
			schema.ForfeitDocument{ID: n.Name, Budgets: given.budgets, Freed: given.freed})
	}
	return nil
}
