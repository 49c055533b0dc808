package client

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	minOpenToSweep = 1_024
	closeWorkers   = 16 // reservations that Close ends at once
)

// openReservations are those that Close has to end: nobody has committed or released them.
type openReservations struct {
	mu      sync.Mutex
	all     map[*Reservation]struct{}
	sweepAt int
}

// add also forgets, now and then, those that have expired, so that a caller who never ends them leaks no memory.
func (o *openReservations) add(r *Reservation) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = map[*Reservation]struct{}{}
	}
	if len(o.all) >= max(o.sweepAt, minOpenToSweep) {
		now := time.Now()
		maps.DeleteFunc(o.all, func(r *Reservation, _ struct{}) bool { return r.ExpiresAt().Before(now) })
		o.sweepAt = 2 * len(o.all)
	}
	o.all[r] = struct{}{}
}

// remove reports whether r was open.
func (o *openReservations) remove(r *Reservation) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, open := o.all[r]
	delete(o.all, r)
	return open
}

// takeAll returns the open reservations, and forgets them.
func (o *openReservations) takeAll() []*Reservation {
	o.mu.Lock()
	defer o.mu.Unlock()
	open := slices.Collect(maps.Keys(o.all))
	o.all = nil
	return open
}

// end releases the reservations that nobody else can end, until ctx ends.
func (o *openReservations) end(ctx context.Context) {
	open := o.takeAll()
	all := len(open)
	open = slices.DeleteFunc(open, func(r *Reservation) bool { return r.idRead.Load() })
	if left := all - len(open); left > 0 {
		slog.Warn("bursar: reservations whose ids were read stay until they are ended or expire; call Release or Detach before Close", "count", left)
	}
	var workers sync.WaitGroup
	for share := range slices.Chunk(open, len(open)/closeWorkers+1) {
		workers.Go(func() {
			for _, r := range share {
				if err := r.Release(ctx); err != nil {
					logUnreleased(r.ID(), err)
				}
			}
		})
	}
	workers.Wait()
}
