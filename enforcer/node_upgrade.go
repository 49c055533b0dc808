package enforcer

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Below schema.OldestServingVersion a node does not begin its boot. So it decides no call, and it neither ships its outbox
// nor ends a reservation of its journal. Both wait on disk until the leader has raised the version.
//
// This file also has what the enforcer does with reservations that older releases have left in the journal:
//
//   - One that is spread over two nodes keeps its amounts on both, and cannot be extended. Each node frees its part when
//     the log ends the reservation, or at its own watermark. An on_expiry event that is recorded later finds nothing held there.
//   - A row without its caller is extended only by its own node. If that node is removed, it ends 30 s after its expiry.

// errClusterTooOld is why a node is not ready, and takes no events, below schema.OldestServingVersion.
var errClusterTooOld = fmt.Errorf("%w: %s", errStarting, schema.AwaitsUpgrade)

// isTooOld reports whether the cluster must be upgraded before it serves. A new node knows no version yet.
func (e *Enforcer) isTooOld() bool { return e.roster.Load().version != 0 && !e.serves() }

func (e *Enforcer) serves() bool {
	return e.roster.Load().version >= cmp.Or(e.c.OldestVersion, schema.OldestServingVersion)
}

// awaitServingVersion waits until the replica shows OldestServingVersion or a later one, or ctx ends.
func (e *Enforcer) awaitServingVersion(ctx context.Context) error {
	for !e.serves() {
		if !pause.For(ctx, drainPoll) {
			return ctx.Err()
		}
	}
	return nil
}

// restoreHolders says on which node each hold of a restored reservation is, and marks a reservation that spans nodes.
// Up to release 0.2.0, a node could hold a part of another node's reservation, and the journal may still have such a part.
func (r *reservation) restoreHolders(self lease.NodeNum) {
	r.spansNodes = r.id.Node != self
	for i := range r.holds {
		h := &r.holds[i]
		if h.On == 0 {
			h.On = self
		}
		if h.On != self {
			r.spansNodes = true
		}
	}
}

// accountOf returns the account that holds belong to, which the journal lacks for a part of another node's reservation.
// The account is empty if none of their budgets exists any more.
func (e *Enforcer) accountOf(holds []holdOf) (account string) {
	e.m.View(func(v *fsm.View) {
		if i := slices.IndexFunc(holds, func(h holdOf) bool { return v.AssignmentByNum(h.Budget.Assignment) != nil }); i >= 0 {
			account = v.AssignmentByNum(holds[i].Budget.Assignment).Account
		}
	})
	return account
}
