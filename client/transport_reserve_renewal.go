package client

import (
	"context"
	"errors"
	"time"
)

// The hazard: the only node that knows a reservation stays down until that has expired. Once back, it charges the
// reserved amounts under the call's id, and the call could not grow.
//
// So a reservation that has missed its last renewal in time is replaced by a spare one.

// maxMissedRenewals is how many renewals fit before a reservation expires.
const maxMissedRenewals = int64(aiHoldTTL/aiRenewEvery) - 1

// keepAlive renews a reservation, or the spare that has replaced it, until the call ends.
func (g *Governed) keepAlive(reservation string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended || reservation == "" {
		return
	}
	if g.renew != nil {
		g.renew.Stop()
	}
	g.renew = time.AfterFunc(aiRenewEvery, func() {
		g.keepAlive(reservation)
		g.renewReservation(reservation)
	})
}

func (g *Governed) renewReservation(id string) {
	if spares := g.spareHolds(); len(spares) > 0 {
		id = spares[len(spares)-1].ID()
	}
	if id == "" {
		return
	}
	if _, err := g.t.Client.ExtendReservation(context.Background(), id, aiHoldTTL); !errors.Is(err, ErrUnavailable) {
		g.missedRenewals.Store(0)
	} else if g.missedRenewals.Add(1) >= maxMissedRenewals {
		g.replaceReservation(id)
	}
}

// replaceReservation has a spare take the place of a running call's reservation, if one is granted.
func (g *Governed) replaceReservation(id string) {
	g.lock()
	defer g.unlock()
	if g.answer == nil {
		return
	}
	held := g.reserved()
	if pending := g.growing; pending != nil {
		if <-pending.done; pending.err == nil {
			held.Amount = held.With(pending.Growth)
		}
	}
	if g.latest().ID() == id {
		until := time.Now().Add(leastGrowthWait)
		renew := func() error {
			return g.t.Client.extend(context.Background(), until, id, ExtendRequest{TTLMS: aiHoldTTL.Milliseconds()}, new(ExtendResponse))
		}
		if g.retrySpare(g.spareCheck(held), until, renew, ErrUnavailable) == nil { // otherwise the next renewal or growth tries again
			g.missedRenewals.Store(0)
		}
	}
	g.followSpare()
}
