package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// The hazard: a reservation may be known only to the node that made it, and that node may have crashed. The stream would
// end although its budget has room and the cluster can say so.
//
// So another node then makes a spare reservation for the whole call, and the call's event settles that one. A spare for
// the growth alone would not do: the period may have ended or the caller have moved, and the event would charge budgets
// in which the growth was never reserved. The earlier reservation is cancelled, or its event on expiry could take the
// call's id with too little. Only its node could release it, but any node accepts an event without amounts that settles it.
//
// A spare counts for the budgets and periods of its own time, so it is the last resort: a call that only lacks a leader
// first waits for the election. One whose budget is in doubt gets none, which could only fit by leaving that budget.

// The provider generates on while a stream waits for its growth, and that passes the limit if the growth is then refused.
// So a stream waits for a leader or another node only briefly, unless its budgets would last much longer.
const (
	leastGrowthWait = 2 * time.Second
	hungNodeAfter   = leastGrowthWait / 4 // beyond the wait
)

// growthWait returns how long a growth may take. The caller has the turn.
func (g *Governed) growthWait() time.Duration {
	if g.decision.Ample && g.Age() < ampleFor {
		return maxNodeWait
	}
	return min(max(g.meter.SafeWait(), leastGrowthWait), maxNodeWait)
}

// grower returns what adds amounts to the call's reservation, and gives it new parts unless those are nil. The caller has
// the turn; the result needs none. It returns what the budgets have left, if the node says so.
func (g *Governed) grower(add Usage, parts []Part) func() (Usage, error) {
	whole := g.spareCheck(g.reserved())
	if whole.Usage = maps.Clone(whole.Usage); parts != nil {
		whole.Parts = parts
	}
	for name, amount := range add {
		whole.Usage[name] += amount
	}
	account, wait := g.tenant(), g.growthWait()
	return func() (remaining Usage, err error) {
		until := time.Now().Add(wait)
		extend := func() (err error) {
			req := ExtendRequest{TTLMS: aiHoldTTL.Milliseconds(), Add: add, Parts: parts, Estimate: whole.OnExpiry.Estimate}
			remaining, err = g.latest().growWithRemaining(context.Background(), until, req)
			if parts != nil && errors.Is(err, ErrInvalidRequest) { // not every node is upgraded
				return ErrUnavailable
			}
			return err
		}
		err = g.retrySpare(whole, until, extend, g.t.afterGathered(context.Background(), account, extend))
		return remaining, err
	}
}

// spareCheck returns the check that reserves h on another node.
func (g *Governed) spareCheck(h hold) CheckRequest {
	c := g.check(h).underWay()
	c.OnExpiry = &OnExpiry{EventID: g.event.ID, Estimate: g.usualEstimate()}
	if g.meter.KeepsLimit() { // a slow start's hold might not fit beside that of the first reservation
		c.OutputLimit = g.meter.LimitReserved
	}
	return c
}

// outOfReach reports whether a reservation's node does not respond, or it has expired, as when this process was paused.
func outOfReach(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrReservationExpired)
}

// retrySpare asks for a spare reservation if err says that the call's own is out of reach, until a node decides.
// While the cluster elects a leader or is busy, it asks the call's own again, with extend.
func (g *Governed) retrySpare(c CheckRequest, until time.Time, extend func() error, err error) error {
	for try := 0; outOfReach(err) && (try == 0 || time.Now().Before(until)); try++ {
		if try > 0 {
			time.Sleep(backoff(holdPoll, leastGrowthWait/4, try-1))
		}
		if isPassing(err) && time.Now().Before(until) {
			err = extend()
		}
		if !outOfReach(err) || lacksLease(err) || time.Since(until) > hungNodeAfter {
			break
		}
		if g.hasEnded() { // its settlement has overtaken a growth. A spare would keep the amount from other calls
			break
		}
		err = g.reserveSpare(c)
	}
	return err
}

func (g *Governed) reserveSpare(c CheckRequest) error {
	g.orphaned.Store(true)
	r, err := g.t.Client.reserveUntil(context.Background(), time.Time{}, c, aiHoldTTL) // retrySpare repeats it
	if denied, ok := errors.AsType[*DeniedError](err); ok && (denied.Decision.Code == CodeRateLimited || onlyHeld(denied.Decision)) {
		return ErrUnavailable // the call's own first reservation may be what is in the way
	}
	if err != nil {
		return err
	}
	g.missedRenewals.Store(0)
	r.Detach() // the call may outlast the client
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.spares = append(g.spares, r); g.ended {
		g.releaseSpares()
	}
	return nil
}

func (g *Governed) spareHolds() []*Reservation {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.spares
}

// latest returns the reservation that grows.
func (g *Governed) latest() *Reservation {
	if spares := g.spareHolds(); len(spares) > 0 {
		return spares[len(spares)-1]
	}
	return g.reservation
}

// followSpare has the call's event settle its latest spare reservation, and cancels those before. The caller has the turn.
func (g *Governed) followSpare() {
	g.mu.Lock()
	if len(g.spares) == 0 || g.spares[len(g.spares)-1] == g.settles {
		g.mu.Unlock()
		return
	}
	all := append([]*Reservation{g.reservation}, g.spares...)
	replaced := all[max(0, slices.Index(all, g.settles)) : len(all)-1]
	g.settles = all[len(all)-1]
	g.mu.Unlock()
	g.at, g.event.Reservation = grantedAt(g.settles), g.settles.ID()
	g.meter.Budgeted = g.event.Reservation != ""
	g.noteReservedLimit()
	g.journalAnew()
	for _, r := range replaced {
		cancel := g.event
		cancel.ID, cancel.Reservation = NewEventID(), r.ID()
		go g.t.void(cancel)
	}
}

// releaseSpares gives back all reservations but the one that the event settles, once that has had the time to take
// their place. The caller holds mu.
func (g *Governed) releaseSpares() {
	if len(g.spares) == 0 {
		return
	}
	for _, r := range append([]*Reservation{g.reservation}, g.spares...) {
		if r != g.settles {
			time.AfterFunc(missPause, func() { _ = r.Release(context.Background()) }) // otherwise it expires
		}
	}
	g.spares = nil
}

// dropSpares gives back the spare reservations of a call that has cost nothing so far, before it makes a new one.
func (g *Governed) dropSpares(ctx context.Context) {
	g.mu.Lock()
	spares := g.spares
	g.spares = nil
	g.mu.Unlock()
	for _, r := range spares {
		_ = r.Release(ctx) // the client goes on trying
	}
}
