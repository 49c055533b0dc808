package enforcer

import (
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
)

// This file is the holder's side of a hold that grows. A reservation has one draw on each holder. A
// request to raise the draw says what the reservation is to have there in all, and a LowerRequest
// takes such a request back.
//
// These messages may be lost, repeated, or overtake each other. So each request has an order, which
// is greater than that of every earlier one: the origin's boot, and a count. A message about another
// request than the latest does nothing. A draw that was never raised has the order 0.

// overDraw says which requests for a draw are refused if they arrive late.
type overDraw struct {
	until int64  // when this may be forgotten, Unix milliseconds
	order uint64 // the order of the latest of them
}

var errDrawBusy = errors.New("another request is changing the draw")

// handleRaise makes a draw larger, or makes one for a reservation that has none here.
func (e *Enforcer) handleRaise(ctx context.Context, id hold.ID, req *DrawRequest, until int64) *DrawReply {
	unavailable := &DrawReply{Status: DrawUnavailable}
	d, had, made := e.draws.beginRaise(id, req, e.now())
	switch {
	case made:
		return &DrawReply{Status: DrawOK}
	case d == nil:
		return unavailable
	}
	defer e.draws.endRaise(id, d)
	e.firm(d) // the reservation stands
	more := *req
	more.Holds = beyond(req.Holds, had)
	slots, reply := []*slot(nil), &DrawReply{Status: DrawOK}
	if len(more.Holds) > 0 {
		if slots, reply = e.holdDraw(ctx, &more, true); reply.Status != DrawOK {
			return reply
		}
	}
	var undecided []undecidedHold
	if req.Undecided {
		for i, s := range slots {
			undecided = append(undecided, undecidedHold{s, more.Holds[i].Amount})
		}
	}
	err := e.journal.Draw(journal.Draw{ID: id, Origin: req.Origin, Boot: req.Boot, Order: req.Order, Holds: req.Holds, Expires: until})
	if err == nil && e.draws.raise(id, d, req, e.now(), until, undecided) {
		e.giveAll(beyond(had, req.Holds)) // left from a request that its origin has forgotten in a crash
		return reply
	}
	e.giveHolds(slots, more.Holds)
	for _, u := range undecided {
		e.decided(u.s, u.amount)
	}
	if err != nil {
		e.log.Warn("a draw could not be journaled", "error", err)
	} else if err := e.writeDraw(id); err != nil {
		e.log.Warn("a draw that did not grow could not be journaled; after a restart too much is held for it", "error", err)
	}
	return unavailable
}

// writeDraw writes a draw down as it is, or that it is over.
func (e *Enforcer) writeDraw(id hold.ID) error {
	record, ok := e.draws.record(id)
	if !ok {
		return e.journal.EndDraw(id)
	}
	return e.journal.Draw(record)
}

// beginRaise keeps the place of a request to raise a draw, and returns what it holds. d is nil if
// nothing is to be done: made says whether that was done before.
func (t *drawTable) beginRaise(id hold.ID, req *DrawRequest, now int64) (d *heldDraw, had []hold.Hold, made bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d = t.byID[id]; d == nil {
		over, ended := t.over[id]
		if ended && over.order >= req.Order || req.Boot < t.boots[id.Node] || len(t.byID) >= maxDraws || len(t.over) >= maxDrawsOver {
			return nil, nil, false
		}
		d = &heldDraw{origin: id.Node, boot: req.Boot, since: now}
		t.byID[id] = d
	}
	switch {
	case d.changing || d.order > req.Order:
		return nil, nil, false
	case d.order == req.Order:
		return nil, nil, d.made
	}
	d.changing = true
	return d, slices.Clone(d.holds), false
}

// endRaise gives the place back. A draw that has not been made goes with it.
func (t *drawTable) endRaise(id hold.ID, d *heldDraw) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d.changing = false; !d.made && t.byID[id] == d {
		delete(t.byID, id)
	}
}

// raise makes a draw what was asked for. It fails if that was taken back meanwhile, the draw is over,
// or its origin has begun a new boot.
func (t *drawTable) raise(id hold.ID, d *heldDraw, req *DrawRequest, now, until int64, undecided []undecidedHold) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[id] != d || d.order >= req.Order || req.Boot < t.boots[d.origin] {
		return false
	}
	d.made, d.boot, d.order, d.until, d.holds = true, req.Boot, req.Order, max(d.until, until), slices.Clone(req.Holds)
	if undecided != nil {
		d.since, d.undecided = now, undecided
		t.undecided = append(t.undecided, d)
	}
	return true
}

// handleLower takes back a request to raise a draw. To repeat it changes nothing.
func (e *Enforcer) handleLower(id hold.ID, req *LowerRequest) error {
	d, freed, changing := e.draws.lower(id, req, e.now())
	e.giveAll(freed)
	e.firm(d)
	if !changing {
		return nil
	}
	defer e.draws.endRaise(id, d)
	return e.writeDraw(id)
}

// lower returns the holds that the draw has no more. If changing is true, the caller has to write the
// draw down, and to call endRaise. Otherwise nothing has changed, or the request that is being taken
// back is still looking for room, and writes the draw down when it fails.
func (t *drawTable) lower(id hold.ID, req *LowerRequest, now int64) (d *heldDraw, freed []hold.Hold, changing bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d = t.byID[id]
	if d == nil || !d.made {
		t.over[id] = overDraw{now + drawMemory.Milliseconds(), max(req.Order, t.over[id].order)}
	}
	if d == nil || req.Order < d.order {
		return nil, nil, false
	}
	d.order = req.Order
	if changing = d.made && !d.changing; changing {
		d.changing = true
	}
	return d, d.shrink(req.Holds), changing
}

// shrink lowers the holds to the amounts given and returns what is free.
func (d *heldDraw) shrink(to []hold.Hold) (freed []hold.Hold) {
	freed = beyond(d.holds, to)
	for i := range d.holds {
		for _, f := range freed {
			if f.Budget == d.holds[i].Budget {
				d.holds[i].Amount -= f.Amount
			}
		}
	}
	return freed
}

// beyond returns what holds have more than others.
func beyond(holds, others []hold.Hold) (more []hold.Hold) {
	for _, h := range holds {
		for _, o := range others {
			if o.Budget == h.Budget {
				h.Amount -= max(0, o.Amount)
			}
		}
		if h.Amount > 0 {
			more = append(more, h)
		}
	}
	return more
}

// adoptGrowth sets aside what a reservation has on this node by its origin's word, and the journal has
// lost in a crash of the machine. The error is errDrawBusy if another request was in the way.
func (e *Enforcer) adoptGrowth(id hold.ID, told []hold.Hold) error {
	d, more, order, err := e.draws.beginAdopt(id, told)
	if d == nil {
		return err
	}
	defer e.draws.endRaise(id, d)
	for _, h := range more {
		e.setAside(h)
	}
	if !e.draws.adoptMore(id, d, order, more) {
		e.giveAll(more)
		err = errDrawBusy
	}
	return errors.Join(err, e.writeDraw(id))
}

// beginAdopt keeps the place of adoptGrowth, and returns what the draw lacks of told. d is nil if the
// draw is over, lacks nothing, or is busy.
func (t *drawTable) beginAdopt(id hold.ID, told []hold.Hold) (d *heldDraw, more []hold.Hold, order uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d = t.byID[id]; d == nil {
		if t.over[id].order != lastOrder {
			err = errDrawBusy // a request that failed had its place
		}
		return nil, nil, 0, err
	}
	switch more = beyond(told, d.holds); {
	case len(more) == 0:
		return nil, nil, 0, nil
	case d.changing || !d.made:
		return nil, nil, 0, errDrawBusy
	}
	d.changing = true
	return d, more, d.order, nil
}

// adoptMore adds to a draw, unless it was lowered meanwhile or is over.
func (t *drawTable) adoptMore(id hold.ID, d *heldDraw, order uint64, more []hold.Hold) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[id] != d || d.order != order {
		return false
	}
	for _, m := range more {
		i := slices.IndexFunc(d.holds, func(h hold.Hold) bool { return h.Budget == m.Budget })
		if i < 0 {
			d.holds = append(d.holds, m)
		} else {
			d.holds[i].Amount += m.Amount
		}
	}
	return true
}
