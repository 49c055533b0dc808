package client

import (
	"context"
	"errors"
	"time"
)

// The hazard: the only node that knows a reservation stays down until that has expired. Once back, it charges the
// reserved amounts under the call's id, and the ledger refuses the call's real usage.
//
// So a reservation that has missed its last renewal in time is replaced by a spare one.

// maxMissedRenewals is how many renewals fit before a reservation expires.
const maxMissedRenewals = int(aiHoldTTL/aiRenewEvery) - 1

// keepAlive renews a reservation and the call's spare ones until the call ends.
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
		for _, spare := range g.spareHolds() {
			go g.renewReservation(spare.ID()) // a node that hangs must not delay the others
		}
		g.renewReservation(reservation)
	})
}

func (g *Governed) renewReservation(id string) {
	if id == "" {
		return
	}
	_, err := g.t.Client.ExtendReservation(context.Background(), id, aiHoldTTL)
	if g.countRenewal(id, errors.Is(err, ErrUnavailable)) >= maxMissedRenewals {
		g.replaceReservation(id)
	}
}

// countRenewal returns how many renewals in a row a reservation has missed.
func (g *Governed) countRenewal(id string, missed bool) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !missed {
		delete(g.missedRenewals, id)
		return 0
	}
	if g.missedRenewals == nil {
		g.missedRenewals = map[string]int{}
	}
	g.missedRenewals[id]++
	return g.missedRenewals[id]
}

// replaceReservation has a spare take the place of a running call's reservation, if one is granted.
func (g *Governed) replaceReservation(id string) {
	g.lock()
	defer g.unlock()
	if g.answer == nil {
		return
	}
	held := g.hold
	if pending := g.growing; pending != nil {
		if <-pending.done; pending.err == nil {
			held.output += pending.add
		}
	}
	if g.latest().ID() == id {
		_ = g.retrySpare(g.spareCheck(held), ErrUnavailable) // the next renewal or growth tries again
	}
	g.followSpare()
}
