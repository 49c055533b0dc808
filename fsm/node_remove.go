package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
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
