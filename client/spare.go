package client

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: only the node that made a reservation can make it grow, and that node may be restarting. The
// stream would end although its budget has room and the cluster can say so.
//
// So the growth is then held by a spare reservation, of any node. A spare one charges nothing when it
// expires. It is given back once the call's event has had the time to take its place.

// spareWait is how long a stream waits for another node, in all.
const spareWait = 2 * time.Second

// grower returns what adds amounts to the call's holds. The caller has the turn; one result runs at a time,
// and needs no turn. It returns what the budgets have left, if the node says so.
func (g *Governed) grower(add Usage) func() (Usage, error) {
	c := g.check(hold{}).underWay()
	c.Usage = add
	return func() (Usage, error) {
		latest := g.reservation
		if spares := g.spareHolds(); len(spares) > 0 {
			latest = spares[len(spares)-1]
		}
		remaining, err := latest.growWithRemaining(context.Background(), ExtendRequest{TTLMS: aiHoldTTL.Milliseconds(), Add: add})
		until := time.Now().Add(spareWait)
		for try := 0; errors.Is(err, ErrUnavailable) && time.Now().Before(until); try++ {
			if try > 0 {
				time.Sleep(backoff(holdPoll, spareWait/4, try-1))
			}
			err = g.reserveSpare(c)
		}
		return remaining, err
	}
}

func (g *Governed) reserveSpare(c CheckRequest) error {
	r, err := g.t.Client.Reserve(context.Background(), c, aiHoldTTL)
	if denied, ok := errors.AsType[*DeniedError](err); ok && kindOf(denied.Decision.Code) == provider.TooFast {
		return ErrUnavailable // a limit of concurrency counts reservations, and a place may come free
	}
	if err != nil || r.ID() == "" {
		return err
	}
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

// releaseSpares gives the spare holds back soon. The caller holds mu.
func (g *Governed) releaseSpares() {
	for _, r := range g.spares {
		time.AfterFunc(missPause, func() { _ = r.Release(context.Background()) }) // otherwise it expires
	}
	g.spares = nil
}
