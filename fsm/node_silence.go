package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a silent node may only be cut off, and still grant from its leases. It stops granting and extending within
// the staleness bound (rule N17), and its last reservation expires MaxLocalTTL later. From then on, all that can be spent
// twice is what its calls have used and the ledger lacks, which is at most its lease.
//
// The log cannot tell whether a dead node has been heard since its death. Only the leader knows that; see
// cluster/membership_silence.go.

// maxSilences bounds the silences that a node's record keeps. Overspend from an older one is shown without this cause.
const maxSilences = 32

// FreeLeases frees a dead or removed node's leases. It is due once more when replay.FreeingSkipsBudgetsThatReset ends.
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
	// A node that has stopped in order has returned its leases, and its stop is no news.
	if !n.Drained && !t.old(replay.OnlyRemovalsFreeLeases) {
		kept := n.Silences[max(0, len(n.Silences)+1-maxSilences):]
		n.Silences = append(slices.Clone(kept), schema.Silence{DeadAt: cmp.Or(n.DeadAt, n.RemovedAt), FreedAt: t.s.now})
	}
	t.putNode(n)
	silent := []lease.NodeNum{n.Num}
	if n.FreedAll {
		t.materializeBirths(silent, t.s.now) // its last birth is a minute ago, so no later period has one
	}
	isCovered := func(b *cachedBudget) bool { return n.FreedAll || b.end == schema.Forever }
	if given := t.giveUp(silent, isCovered, noBudget); given.budgets > 0 {
		t.audit(schema.ActionNodeFreeLeases, "", n.Name, nil,
			schema.ForfeitDocument{ID: n.Name, Budgets: given.budgets, Freed: given.freed})
	}
	return nil
}

// endSilence notes in a changed copy of a node that the node is live again, so that its next leases can be freed too.
func (t *txn) endSilence(n *schema.Node) {
	n.Freed = false
	n.FreedAll = false
	if last := len(n.Silences) - 1; last >= 0 && n.Silences[last].ReturnedAt == 0 {
		n.Silences = slices.Clone(n.Silences)
		n.Silences[last].ReturnedAt = t.s.now
	}
}

// SilentNode describes a member whose leases were freed. It is the Details of the alerts node.silent and node.returned.
type SilentNode struct {
	Node       string    `json:"node"`
	DeadAt     time.Time `json:"dead_at"`
	FreedAt    time.Time `json:"freed_at"`
	ReturnedAt time.Time `json:"returned_at,omitzero"`
}

// SilentNodes returns the silences of members that began or ended recently, by the node's number and then oldest first.
// A node that was removed before its leases were freed is a Loss instead.
func (v *View) SilentNodes(now time.Time) (all []SilentNode) {
	for _, n := range v.s.nodes {
		for _, silence := range n.Silences {
			wasMember := n.RemovedAt == 0 || n.RemovedAt > silence.FreedAt
			changedAt := time.UnixMilli(max(silence.FreedAt, silence.ReturnedAt))
			if !wasMember || now.Sub(changedAt) > NodeNotice {
				continue
			}
			silent := SilentNode{Node: n.Name, DeadAt: wholeSecond(silence.DeadAt), FreedAt: wholeSecond(silence.FreedAt)}
			if silence.ReturnedAt != 0 {
				silent.ReturnedAt = wholeSecond(silence.ReturnedAt)
			}
			all = append(all, silent)
		}
	}
	return all
}
