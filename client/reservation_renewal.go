package client

import (
	"context"
	"errors"
	"time"
)

// The hazard: a call outlasts its reservation, whose amount is then given to another call as well.

const (
	// maxRenewed is how long a reservation is kept alive, so that a forgotten one ends.
	maxRenewed = time.Hour
	// renewalsPerTTL leaves two thirds of the ttl for a renewal to get through.
	renewalsPerTTL = 3
	// renewalRetriesPerTTL is how often a failed renewal is repeated.
	renewalRetriesPerTTL = 10
)

// keepAlive renews the reservation until ctx or the client ends, or until stopRenewing.
func (r *Reservation) keepAlive(ctx context.Context, ttl time.Duration) {
	if r.decision.Reservation == "" || ttl >= maxRenewed {
		return
	}
	end := time.Now().Add(maxRenewed)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.renewal = time.AfterFunc(ttl/renewalsPerTTL, func() {
		if ctx.Err() == nil {
			r.renew(ttl, end)
		}
	})
}

// renew extends the reservation by ttl, but not beyond end, and sets the timer for the next renewal.
func (r *Reservation) renew(ttl time.Duration, end time.Time) {
	open := r.client.caller.releaser.closing
	left := time.Until(end)
	if open.Err() != nil || left < time.Second {
		return
	}
	err := r.Extend(open, min(ttl, left))
	isGone := errors.Is(err, ErrReservationExpired) || errors.Is(err, ErrReservationUnknown)

	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.renewal == nil || open.Err() != nil:
	case err == nil && left <= ttl: // it lasts until end now
	case err == nil:
		r.renewal.Reset(ttl / renewalsPerTTL)
	case isGone && r.idRead.Load(): // another process may have ended it
	case isGone || time.Now().After(r.expires):
		r.client.log().Warn("bursar: a reservation could not be renewed, and no longer holds its amounts",
			"id", r.decision.Reservation, "account", r.request.Account, "entities", r.request.Entities, "error", err)
	default:
		r.renewal.Reset(ttl / renewalRetriesPerTTL)
	}
}

func (r *Reservation) stopRenewing() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.renewal != nil {
		r.renewal.Stop()
		r.renewal = nil
	}
}
