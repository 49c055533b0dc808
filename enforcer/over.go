package enforcer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: if the origin of a reservation cannot be reached, any other node accepts the event
// that settles it. The room is spent then, and the origin, which is cut off, does not know. If the
// reservation expires there, or its caller releases it, the origin would give out the same room
// again and exceed the limit.
//
// So a reservation that is over keeps its holds until this node has applied everything that was
// committed before it was over (rule N14). The node asks the leader at once how far that is, which
// takes a round trip. Without a leader the room stays held, and the answer to callers is
// unavailable.
//
//	released at 3.000 s, the leader says "index 812", applied 812 at 3.002 s: the room is free

// overs are the reservations that are over and still hold something.
type overs struct {
	mu    sync.Mutex
	queue []overSince // oldest first
	wake  chan struct{}
}

type overSince struct {
	id hold.ID
	at time.Time
}

func newOvers() *overs { return &overs{wake: make(chan struct{}, 1)} }

// add adds reservations that are over by now.
func (o *overs) add(ids ...hold.ID) {
	if len(ids) == 0 {
		return
	}
	now := time.Now()
	o.mu.Lock()
	for _, id := range ids {
		o.queue = append(o.queue, overSince{id, now})
	}
	o.mu.Unlock()
	kickOn(o.wake)
}

// until removes and returns those that were over at a moment. left is how many remain.
func (o *overs) until(moment time.Time) (over []overSince, left int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for n < len(o.queue) && !o.queue[n].at.After(moment) {
		n++
	}
	over, o.queue = o.queue[:n:n], o.queue[n:]
	return over, len(o.queue)
}

// endLater notes that a live reservation is over, and how. The shard is locked. The caller adds the
// id to overs after that.
func (e *Enforcer) endLater(sh *tableShard, r *reservation, how *ending) {
	r.over = how
	sh.expiry.remove(r)
	e.noteEnding(r.holds, 1)
}

// letGo frees the holds of reservations that were over before everything applied here was
// committed. It returns how many are left.
func (e *Enforcer) letGo(ctx context.Context) (left int) {
	over, left := e.overs.until(e.fresh.moment())
	if len(over) == 0 {
		return left
	}
	ids := make([]hold.ID, len(over))
	for i, o := range over {
		ids[i] = o.id
	}
	e.journalEnd(ids...) // first, or a restart could restore both a reservation and the next one in its room
	for _, id := range ids {
		e.letGoOf(id, e.settledUnseen(ctx, id))
	}
	return left
}

// letGoOf frees what a reservation holds that is over. If an event has settled it, the holders of its
// draws free those when they apply that event, and are told nothing.
func (e *Enforcer) letGoOf(id hold.ID, settled bool) {
	var held []hold.Placed
	var how *ending
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil && r.over != nil {
			how, held, r.holds = r.over, slices.Clone(r.holds), r.holds[:0]
		}
	})
	if how == nil {
		return // an event has settled it since it was over
	}
	if settled {
		how, held = &ending{settled: true}, slices.DeleteFunc(held, e.isDrawn)
	}
	e.giveHeld(id, held)
	e.noteEnding(held, -1)
	// The end comes last: a release is answered when it sees the end, and there has to be room then.
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r != nil {
			e.table.end(sh, r, *how)
		}
	})
}

// isDrawn reports whether another node has set a hold aside.
func (e *Enforcer) isDrawn(h hold.Placed) bool { return h.On != e.c.Node }

// settledUnseen reports whether a reservation with draws was settled in entries that a snapshot has
// replaced. A cancel would then free those draws on a holder that has yet to apply the event.
func (e *Enforcer) settledUnseen(ctx context.Context, id hold.ID) bool {
	account := ""
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil && slices.ContainsFunc(r.holds, e.isDrawn) {
			account = r.account
		}
	})
	return account != "" && e.settledAway(ctx, account, id)
}

// letGoSoon calls letGo whenever a reservation is over, until ctx ends.
func (e *Enforcer) letGoSoon(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.overs.wake:
		}
		for e.letGo(ctx) > 0 {
			if !e.catchUp(ctx) && !pause.For(ctx, tick) {
				return
			}
		}
	}
}

// catchUp applies everything that was committed before the call. It returns false if it cannot.
func (e *Enforcer) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, reconcileWait)
	defer cancel()
	asked := time.Now()
	index, err := e.peers.Committed(ctx)
	if err != nil || e.m.WaitApplied(ctx, index) != nil {
		return false
	}
	e.fresh.caughtUp(asked)
	return true
}

// catchUpTo is catchUp for what was committed until a moment. A replica that always lags by more
// than catchUp waits still gets there.
func (e *Enforcer) catchUpTo(ctx context.Context, moment time.Time) bool {
	return e.fresh.moment().After(moment) || e.catchUp(ctx)
}

// noteEnding notes that these holds will soon be free on this node (sign 1), or are free now (−1).
// A holder does not refuse a call because of them, but lets the call wait (N5).
func (e *Enforcer) noteEnding(holds []hold.Placed, sign int64) {
	for _, h := range holds {
		if h.On != e.c.Node {
			continue
		}
		if s := e.book.findOr(h.Budget, claim{ending: -sign * h.Amount}); s != nil {
			s.mu.Lock()
			s.ending = max(0, s.ending+sign*h.Amount)
			if sign < 0 {
				s.wakeReady()
			}
			s.mu.Unlock()
		}
	}
}
