package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: a name without an entity stands directly under the root. So a user whose first call overtakes their
// provisioning escapes every budget of their customer, and nothing tells the caller.
//
// So a check without a key gets a warning for each name that does not exist. If none exists, it is refused if its account
// says so. A refusal needs a proof, as a budget's does: the entity may have been created through another node a moment ago.

// namesNoEntity reports whether none of the entities that a call names exists. A key is an entity.
func (sc *scratch) namesNoEntity() bool {
	for _, at := range sc.named {
		if sc.path[at].provisioned {
			return false
		}
	}
	return true
}

// warnOfUnprovisioned lists the names of a call that do not exist.
func (sc *scratch) warnOfUnprovisioned(d *Decision) {
	for _, at := range sc.named {
		if level := sc.path[at]; !level.provisioned && !slices.Contains(d.UnknownEntities, level.id) {
			d.UnknownEntities = append(d.UnknownEntities, level.id)
		}
	}
}

// refuseUnprovisioned refuses a check that names no existing entity. Errors: errOutdated, and those of awaitLog.
func (e *Enforcer) refuseUnprovisioned(
	ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time,
) error {
	c.needs(neededAnswer)
	if err := e.awaitLog(ctx, at, at.Add(e.tripWait(c))); err != nil {
		return err
	}
	e.forgetProvisioned(sc, ap)
	if sc.outdated(e, ap) {
		return errOutdated
	}
	d.Code, d.Detail = CodeEntityUnknown, "none of the call's entities exists, and the account refuses unknown entities"
	return nil
}

// forgetProvisioned outdates the levels of a call's names that exist by now. The replica has an entry a moment before the
// catalog hears of it.
func (e *Enforcer) forgetProvisioned(sc *scratch, ap *accountPlans) {
	e.m.View(func(v *fsm.View) {
		for _, at := range sc.path {
			if !at.provisioned && v.Entity(ap.id, at.id) != nil {
				e.catalog.Load().forgetEntity(fsm.EntityID{Account: ap.id, ID: at.id})
			}
		}
	})
}
