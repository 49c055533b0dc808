package enforcer

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file has what the enforcer does differently while the cluster version is below the latest, and what it does with
// reservations that older releases have left in the journal. outbox_format.go reads their outboxes.
//
// Below OldestServingVersion a node does not begin its boot. So it decides no call, and it neither ships its outbox nor
// ends a reservation of its journal. Both wait on disk until the leader has raised the version.

// OldestServingVersion is the lowest cluster version at which this program decides calls: that of release 0.6.0.
// Data of lower versions opens all the same, and the leader raises the version once every node runs this program.
const OldestServingVersion = fsm.Version7

// errClusterTooOld is why a node is not ready, and takes no events, below OldestServingVersion.
var errClusterTooOld = fmt.Errorf("%w: its data is of a release before 0.6.0, and is upgraded once every node runs this release: "+
	"start all nodes, or remove those that are lost with `bursar cluster remove`", errStarting)

// features says which of the newer rules the cluster version allows. At the latest version all of them are in force.
type features struct {
	// serves is set from OldestServingVersion on.
	serves bool
	// tooOld is set below OldestServingVersion. A new node, which knows no version yet, has neither flag.
	tooOld bool
	// gathers is set from Version8 on: every node waits for settlements that gateways have gathered before it refuses a call.
	gathers bool
	// estimates is set from Version10 on: derived capabilities follow a call's estimate.
	estimates bool
	// pads is set from Version11 on: a reservation may have padding.
	pads bool
	// formerPrices is set below Version11; see price.Call.
	formerPrices bool
	// listsStopping is set from Version11 on: the roster lists the nodes that are leaving or drained.
	listsStopping bool
}

// featuresOf returns the features of the cluster version that a replica shows.
func featuresOf(v *fsm.View) features {
	version := v.Version()
	_, initialized := v.Settings()
	return features{
		serves:        version >= OldestServingVersion,
		tooOld:        initialized && version < OldestServingVersion,
		gathers:       version >= fsm.Version8,
		estimates:     version >= fsm.Version10,
		pads:          version >= fsm.Version11,
		formerPrices:  version < fsm.Version11,
		listsStopping: version >= fsm.Version11,
	}
}

// awaitServingVersion waits until the replica shows OldestServingVersion or a later one, or ctx ends.
func (e *Enforcer) awaitServingVersion(ctx context.Context) error {
	for !e.roster.Load().serves {
		if !pause.For(ctx, drainPoll) {
			return ctx.Err()
		}
	}
	return nil
}

// restoreHolders says on which node each hold of a restored reservation is, and marks a reservation that spans nodes.
// Before Version4, a node could hold a part of another node's reservation, and the journal may still have such a part.
func (r *reservation) restoreHolders(self fsm.NodeNum) {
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
