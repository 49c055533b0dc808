package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file keeps a draw and its reservation consistent, however long both live.
//
// An origin that extends a reservation makes each holder journal its draw again. After a crash of
// its machine, a holder waits only for what it knows to have given out.
//
// A holder that has had a draw for long asks the origin whether the draw is still wanted. Its
// cancel or its settlement may have passed while the holder was away, longer ago than they are
// remembered.
//
// A removed origin cannot be asked, so its draws end with their reservations.

const (
	// drawReviewAfter is the age at which a holder asks the origin about a draw, and how often it
	// does so.
	drawReviewAfter = 5 * time.Minute
	drawReviewEvery = time.Minute
	// maxLiveAsked bounds the reservations of one LiveRequest.
	maxLiveAsked = 1_000
	liveWait     = 5 * time.Second
	// orphanRest is how long a draw stands at least after its origin was seen to be removed. By
	// then, everything that the origin sent to settle the draw is in the log: the leader takes
	// nothing from a removed node, and no part is on its way for so long.
	orphanRest = 30 * time.Second
)

// keepDraws makes every holder of a reservation journal its draw again, for ttl milliseconds from
// now.
func (e *Enforcer) keepDraws(ctx context.Context, id hold.ID, held []hold.Placed, ttl int64) error {
	asked := make(map[fsm.NodeNum]bool)
	for _, h := range held {
		if h.On == e.c.Node || asked[h.On] {
			continue
		}
		asked[h.On] = true
		var reply KeepDrawReply
		if err := e.peers.Call(ctx, h.On, MethodKeepDraw, &KeepDrawRequest{Reservation: id.String(), TTLMS: ttl}, &reply); err != nil {
			return fmt.Errorf("%w: keep the draw: %w", ErrUnavailable, err)
		}
		if !reply.Held {
			return fmt.Errorf("%w: node %d no longer holds what was drawn on it", ErrUnavailable, h.On)
		}
	}
	return nil
}

// handleDrawLife answers the requests of this file and of recall.go.
func (e *Enforcer) handleDrawLife(ctx context.Context, from fsm.NodeNum, method Method, body []byte) ([]byte, error) {
	switch method {
	case MethodKeepDraw:
		return answer(body, func(req *KeepDrawRequest) (*KeepDrawReply, error) { return e.handleKeepDraw(from, req) })
	case MethodLive:
		return answer(body, e.handleLive)
	case MethodDrawsOn:
		return answer(body, func(req *DrawsOnRequest) (*DrawsOnReply, error) { return e.handleDrawsOn(ctx, from, req) })
	}
	return nil, fmt.Errorf("method %d is not known", method)
}

func (e *Enforcer) handleKeepDraw(from fsm.NodeNum, req *KeepDrawRequest) (*KeepDrawReply, error) {
	id, ok := hold.ParseID([]byte(req.Reservation))
	if !ok || id.Node != from {
		return nil, fmt.Errorf("node %d keeps a draw that is not its own", from)
	}
	until, ok := e.drawUntil(req.TTLMS)
	if !ok {
		return nil, fmt.Errorf("a draw cannot live for %d ms", req.TTLMS)
	}
	record, ok, err := e.draws.beginKeep(id)
	if !ok || err != nil {
		return &KeepDrawReply{}, err
	}
	defer e.draws.endKeep(id)
	record.Expires = until
	if err := e.journal.Draw(record); err != nil {
		return nil, err
	}
	if !e.draws.keep(id, until) {
		e.journalEndDraw(id) // the draw ended meanwhile, and that is what counts
		return &KeepDrawReply{}, nil
	}
	return &KeepDrawReply{Held: true}, nil
}

// handleLive looks at its reservations before it reads the applied index. So the log up to that
// index has every settlement that ended one of them.
func (e *Enforcer) handleLive(req *LiveRequest) (*LiveReply, error) {
	if !e.begun.Load() || !e.waitedOut(e.now()) {
		return nil, errors.New("this node does not know its reservations yet")
	}
	if len(req.Reservations) > maxLiveAsked {
		return nil, fmt.Errorf("%d reservations are more than %d", len(req.Reservations), maxLiveAsked)
	}
	settling := make(map[string]bool)
	e.ship.pending(func(ev *fsm.Event) { settling[ev.Reservation] = true })
	reply := &LiveReply{Live: make([]bool, len(req.Reservations))}
	for i, text := range req.Reservations {
		reply.Live[i] = settling[text]
		if id, ok := hold.ParseID([]byte(text)); ok {
			e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
				reply.Live[i] = reply.Live[i] || r != nil
			})
		}
	}
	reply.Index, _ = e.m.Applied()
	return reply, nil
}

// reviewDraws asks origins about old draws until ctx ends.
func (e *Enforcer) reviewDraws(ctx context.Context) {
	for pause.For(ctx, drawReviewEvery) {
		e.reviewDrawsOnce(ctx, e.now()-drawReviewAfter.Milliseconds())
	}
}

// reviewDrawsOnce asks about the draws made before a time, and frees those that their origins do
// not know.
func (e *Enforcer) reviewDrawsOnce(ctx context.Context, before int64) {
	for origin, ids := range e.draws.older(before) {
		if err := e.reviewDrawsOf(ctx, origin, ids[:min(len(ids), maxLiveAsked)]); err != nil && ctx.Err() == nil {
			e.log.Info("a node could not be asked after its draws", "origin", origin, "draws", len(ids), "error", err)
		}
	}
}

func (e *Enforcer) reviewDrawsOf(ctx context.Context, origin fsm.NodeNum, ids []hold.ID) error {
	ctx, cancel := context.WithTimeout(ctx, liveWait)
	defer cancel()
	req := &LiveRequest{Reservations: make([]string, len(ids))}
	for i, id := range ids {
		req.Reservations[i] = id.String()
	}
	var reply LiveReply
	if err := e.peers.Call(ctx, origin, MethodLive, req, &reply); err != nil {
		return err
	}
	if len(reply.Live) != len(ids) {
		return fmt.Errorf("%d answers for %d draws", len(reply.Live), len(ids))
	}
	// A settlement that the origin has seen shrinks this node's lease. The hold must not be free
	// before that.
	if err := e.m.WaitApplied(ctx, reply.Index); err != nil {
		return err
	}
	for i, id := range ids {
		if !reply.Live[i] {
			e.giveDraw(id, e.draws.remove(id))
		}
	}
	return nil
}

// record returns a draw in the form in which the journal keeps it.
func (t *drawTable) record(id hold.ID) (journal.Draw, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.byID[id]
	if d == nil || !d.made {
		return journal.Draw{}, false
	}
	return d.record(id), true
}

func (d *heldDraw) record(id hold.ID) journal.Draw {
	return journal.Draw{ID: id, Origin: d.origin, Boot: d.boot, Order: d.order, Holds: slices.Clone(d.holds)}
}

// beginKeep is record for a draw that will be written down again: nothing raises it before endKeep.
// The error is errDrawBusy.
func (t *drawTable) beginKeep(id hold.ID) (journal.Draw, bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.byID[id]
	switch {
	case d == nil || !d.made:
		return journal.Draw{}, false, nil
	case d.changing:
		return journal.Draw{}, false, errDrawBusy
	}
	d.changing = true
	return d.record(id), true, nil
}

func (t *drawTable) endKeep(id hold.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d := t.byID[id]; d != nil {
		d.changing = false
	}
}

// older returns the draws made before a time, by origin.
func (t *drawTable) older(before int64) map[fsm.NodeNum][]hold.ID {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := make(map[fsm.NodeNum][]hold.ID)
	for id, d := range t.byID {
		if d.made && d.since < before {
			old[d.origin] = append(old[d.origin], id)
		}
	}
	return old
}

// keep makes a draw live at least until a time. It reports whether the draw exists.
func (t *drawTable) keep(id hold.ID, until int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.byID[id]
	if d == nil || !d.made {
		return false
	}
	d.until = max(d.until, until)
	return true
}

// endOrphans frees draws of removed nodes once their reservations have ended. Until then a caller
// may still work under such a reservation, and report its usage to any other node. seen is the time
// up to which this node has applied all such reports.
func (e *Enforcer) endOrphans(seen int64) {
	for id, d := range e.draws.orphans(e.roster.Load().gone, seen) {
		e.giveDraw(id, d)
	}
}

// orphans removes and returns the draws of removed nodes that are over.
func (t *drawTable) orphans(gone map[fsm.NodeNum]struct{}, now int64) map[hold.ID]*heldDraw {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make(map[hold.ID]*heldDraw)
	for id, d := range t.byID {
		if _, removed := gone[d.origin]; !removed || !d.made {
			continue
		}
		if d.orphan == 0 {
			d.orphan = now
		}
		if d.until <= now && d.orphan+orphanRest.Milliseconds() <= now {
			out[id] = d
			delete(t.byID, id)
		}
	}
	return out
}
