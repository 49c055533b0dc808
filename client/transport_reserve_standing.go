package client

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A tentative call has a standing reservation until its provider begins it. Such a call never waits here, because a voice
// would freeze: it takes a smaller offer at once. If none is granted, its session decides whether to ask again.

// begunWait is how long the metering of a call waits for the cluster to know that it has begun.
const begunWait = 200 * time.Millisecond

// waitsAfter reports whether the call waits for other calls after a refusal.
func (g *Governed) waitsAfter(d *CheckResponse) bool {
	return onlyHeld(d) && !g.request.Tentative && !g.route.yieldsTo(d)
}

// cacheInDoubtError is the refusal of a tentative call that could not be tried at the cached price, because a call by HTTP counts
// on a cache at the same budget.
type cacheInDoubtError struct{ error }

func (e cacheInDoubtError) Unwrap() error { return e.error }

// MayPassSoon reports whether a call was refused only because of calls that are running. It is for the gateway alone.
func MayPassSoon(refusal error) bool {
	_, inDoubt := errors.AsType[cacheInDoubtError](refusal)
	return inDoubt || refusedForHolds(refusal)
}

// growStanding has a standing reservation cover its call's input, at the cached price if need be. granted is what it has if that fails.
func (g *Governed) growStanding(ctx context.Context, granted *meter.Amount) error {
	err := g.cover(ctx, g.meter.WantedInput(), nil)
	if err == nil {
		return nil
	}
	if err := g.changeToCache(new(provider.Answer), err, func(add Usage) (Usage, error) { return nil, g.reservation.Grow(ctx, aiHoldTTL, add) }); err != nil {
		return err
	}
	*granted = g.meter.Reserved
	return g.cover(ctx, g.meter.WantedInput(), nil)
}

// begin has a standing reservation count as that of a running call. If the cluster does not learn it, sessions that lack the
// amount end without waiting for it.
func (g *Governed) begin() {
	if !g.request.Tentative || !g.meter.Budgeted {
		return
	}
	known, r := make(chan struct{}), g.latest()
	go func() {
		defer close(known)
		_ = r.begin(context.Background(), aiHoldTTL) // if it fails, other calls only do not wait for this one
	}()
	select {
	case <-known:
	case <-time.After(begunWait):
	}
}
