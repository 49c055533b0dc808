package enforcer

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// sealedWait bounds the search for old events, which may have to fetch segments.
const sealedWait = 10 * time.Second

// unclaimSealed looks up the claimed events that are so old that their ids may have left the replica. The log would find
// them too (fsm/event_ids.go), but only after this node has called them new and charged them. Errors: ErrUnavailable.
func (e *Enforcer) unclaimSealed(recs []recording) error {
	var old map[string][]*shipment // by account
	e.m.View(func(v *fsm.View) {
		for _, r := range recs {
			if r.mine && !r.sh.done && v.MayHaveForgotten(r.sh.ev) {
				if old == nil {
					old = map[string][]*shipment{}
				}
				old[r.sh.ev.Account] = append(old[r.sh.ev.Account], r.sh)
			}
		}
	})
	if old == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), sealedWait)
	defer cancel()
	for account, shipments := range old {
		events := make([]fsm.Event, len(shipments))
		for i, sh := range shipments {
			events[i] = *sh.ev
		}
		found, err := e.m.Recall(ctx, account, events)
		if err != nil {
			e.log.Warn("old events cannot be looked up", "account", account, "err", err)
			return fmt.Errorf("%w: the sealed lines of an old event's time cannot be read", ErrUnavailable)
		}
		for i, x := range found.Items {
			switch {
			case x.Seq == 0:
			case x.Hash == events[i].Hash:
				e.ship.unclaim(shipments[i], fsm.Duplicate)
			default:
				e.ship.unclaim(shipments[i], fsm.IDConflict)
			}
		}
	}
	return nil
}
