package enforcer

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file is the asking side of a draw (rule N3). Another node holds the rest of some of a call's
// budgets. This node sets aside what fits here, and asks each holder for its part, all or none.
//
// A call does not wait for room while it holds something. What it has set aside, here or on another
// holder, is missing to others. So such a draw is answered within one entry of the log. If that was not enough,
// the call gives everything back, lets the holder tell when there is room, and draws again. A call that has
// set nothing aside leaves its draw with the holder until there is.

const (
	// drawTimeout is how long a call waits for a holder's answer, besides the time that the holder may
	// queue the draw. The way takes less than a millisecond, and some ten on a busy machine. An
	// answer that comes later is not lost: the draw is asked for again under the same id.
	drawTimeout = 50 * time.Millisecond
	// drawWait is how long a holder may queue a draw whose call holds something: the holder may have to
	// ask for more itself, which is one entry of the log.
	drawWait = 10 * time.Millisecond
	// drawPatience is how long it may queue one whose call holds nothing. Then the call judges again, in
	// case that there is another holder.
	drawPatience = 200 * time.Millisecond
	// maxDrawsWaiting bounds the draws of this node that holders may queue at once. A connection to
	// a node carries 1,024 requests, and the cancels need places, too.
	maxDrawsWaiting = 512
	// drawAgain is how long a call first waits before it draws again after a holder could not
	// answer. Each time it is twice as long, up to drawAgainMost.
	drawAgain     = 5 * time.Millisecond
	drawAgainMost = 100 * time.Millisecond
	// drawLife is how long a draw whose answer was lost is asked for under the same id. A
	// reservation counts from the last time, and its holder from the first; see drawMargin.
	drawLife = time.Second
)

// drawing is what a call has asked other nodes to set aside. A draw whose answer was lost may have
// been made. Asked again under the same id, the holder gives the same answer; under a new id, the
// call would find its own room taken.
type drawing struct {
	e      *Enforcer
	id     hold.ID // zero: nothing has been asked for
	held   []hold.Placed
	growth *growth       // of the reservation that grows; id is its id then. nil: the call has none yet
	at     time.Time     // when the id was made
	rest   time.Duration // before the next try
}

// ask returns the id under which to draw the targets that sc marks as drawn.
func (g *drawing) ask(sc *scratch) hold.ID {
	var held []hold.Placed
	for i := range sc.targets {
		if t := &sc.targets[i]; t.drawn != 0 {
			held = append(held, hold.Placed{Budget: t.slot.key, Amount: t.amount, On: t.drawn})
		}
	}
	if g.id == (hold.ID{}) || !slices.Equal(held, g.held) || time.Since(g.at) > drawLife {
		g.cancel()
		g.at = time.Now()
		if g.held = held; g.growth != nil {
			g.id = g.growth.begin()
		} else {
			g.id = g.e.table.newID(rand.Uint32())
		}
	}
	return g.id
}

// cancel frees what holders may have set aside. The cancel is repeated until it is answered.
func (g *drawing) cancel() {
	switch {
	case g.id == (hold.ID{}):
		return
	case g.growth != nil:
		g.growth.undo(g.e, g.held)
	default:
		g.e.notices.cancel(g.id, g.e.boot.Load(), g.held)
	}
	g.id = hold.ID{}
}

// kept notes that the draws belong to a reservation now. Every holder but the last was asked while
// the call was undecided, and is told.
func (g *drawing) kept() {
	if g.id == (hold.ID{}) {
		return
	}
	last, order := fsm.NodeNum(0), uint64(0)
	if g.growth != nil {
		order = g.growth.order
	}
	for _, h := range g.held {
		last = max(last, h.On)
	}
	for _, h := range g.held {
		if h.On != last {
			g.e.notices.firm(g.id, h.On, order)
		}
	}
	g.id = hold.ID{}
}

// decideElsewhere tries once to decide a call with the help of other nodes. done is false if the
// call must be judged again: the holder has changed or could not answer, or room on this node was
// taken meanwhile.
func (e *Enforcer) decideElsewhere(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, drawn *drawing, at, until time.Time) (done bool, err error) {
	now := c.periodsAt(e.c.Wall(at))
	reserve := c.ReserveTTL > 0
	if e.notices.full() {
		return false, ErrOverloaded // a draw may have to be cancelled, which needs a place here
	}
	text := ""
	if reserve {
		if !sc.hold(e, true) {
			return false, nil
		}
		defer sc.decided(e)
		text = drawn.ask(sc).String()
	}
	e.counters.Drawn.Add(1)
	patient := !reserve || sc.freeHanded()
	status, t, p := e.drawAll(ctx, sc, text, c, patient, until)
	if status == DrawOK {
		if reserve {
			err = e.reserve(c, d, sc, ap, drawn.id, now)
		}
		if err == nil {
			drawn.kept()
			e.fill(c, d, sc)
			return true, nil
		}
	}
	if reserve {
		if status != drawLost {
			drawn.cancel()
		}
		sc.unhold(e, len(sc.targets), true)
		sc.decided(e) // before any wait
	}
	switch {
	case err != nil:
		return false, err
	case status == DrawRefused:
		e.deny(c, d, sc, t, p, refused, now)
		return true, nil
	case status == DrawShort && !patient && e.roomElsewhere(ctx, sc, t.drawn, c, until):
		return false, nil
	}
	return false, drawn.pause(ctx, until)
}

// freeHanded reports whether a draw on one node is all that the call needs. Then it holds nothing
// that others may want while it waits for that node.
func (sc *scratch) freeHanded() bool {
	var holder fsm.NodeNum
	for i := range sc.targets {
		t := &sc.targets[i]
		switch {
		case t.amount == 0:
		case t.drawn == 0 && t.slot.kind.Load() == kindLeased, t.drawn != 0 && holder != 0 && t.drawn != holder:
			return false
		case t.drawn != 0:
			holder = t.drawn
		}
	}
	return true
}

// roomElsewhere waits until a holder can decide what a call needs of it. The call holds nothing
// meanwhile, and draws again afterwards.
func (e *Enforcer) roomElsewhere(ctx context.Context, sc *scratch, holder fsm.NodeNum, c *Call, until time.Time) bool {
	reply, err := e.drawOn(ctx, sc, "", c, holder, false, true, until)
	return err == nil && (reply.Status == DrawOK || reply.Status == DrawRefused)
}

// drawLost means that no answer came to a draw. It never crosses the network.
const drawLost DrawStatus = 255

// drawAll asks one holder after the other until one does not say yes. The last holder's yes decides
// the call; what the others set aside is undecided until they are told. t is the target that
// decided, and p the holder's proof if it refused. A patient call lets them queue its draws.
func (e *Enforcer) drawAll(ctx context.Context, sc *scratch, reservation string, c *Call, patient bool, until time.Time) (status DrawStatus, t *target, p proof) {
	var asked fsm.NodeNum
	for {
		// Ask holders in ascending order. There is nearly always one, the leader.
		var next fsm.NodeNum
		for i := range sc.targets {
			if n := sc.targets[i].drawn; n > asked && (next == 0 || n < next) {
				next, t = n, &sc.targets[i]
			}
		}
		if next == 0 {
			return DrawOK, t, p
		}
		asked = next
		last := !slices.ContainsFunc(sc.targets, func(t target) bool { return t.drawn > next })
		reply, err := e.drawOn(ctx, sc, reservation, c, next, !last, patient, until)
		if err != nil {
			return drawLost, t, p
		}
		if reply.Status == DrawOK {
			continue
		}
		if reply.Status == DrawRefused {
			for i := range sc.targets {
				if ti := &sc.targets[i]; ti.drawn == next && ti.slot.key == reply.Budget && reply.Room < ti.amount {
					return DrawRefused, ti, proof{limit: ti.slot.limit.Load(), used: reply.Used, room: reply.Room}
				}
			}
			return DrawUnavailable, t, p // the refusal is about something else and proves nothing
		}
		return reply.Status, t, p
	}
}

// drawOn sends one draw to one holder.
func (e *Enforcer) drawOn(ctx context.Context, sc *scratch, reservation string, c *Call, holder fsm.NodeNum, undecided, patient bool, until time.Time) (reply DrawReply, err error) {
	req := &DrawRequest{Reservation: reservation, Origin: e.c.Node, Boot: e.boot.Load(), TTLMS: c.ReserveTTL, Undecided: undecided, Index: sc.ready}
	boot := e.roster.Load().boots[holder]
	for i := range sc.targets {
		if t := &sc.targets[i]; t.drawn == holder {
			t.boot = boot
			req.Holds = append(req.Holds, hold.Hold{Budget: t.slot.key, Amount: t.amount})
		}
	}
	if c.growth != nil && reservation != "" {
		req.Order, req.Holds = c.growth.order, c.growth.on(holder, req.Holds)
	}
	left := time.Until(until)
	if left <= 0 {
		return DrawReply{}, errUndecided
	}
	wait := drawWait
	if patient {
		if e.drawsWaiting.Add(1) <= maxDrawsWaiting {
			wait = drawPatience
		}
		defer e.drawsWaiting.Add(-1)
	}
	wait = min(wait, left*3/4) // the rest is for the way
	req.WaitMS = wait.Milliseconds()
	ctx, cancel := context.WithTimeout(ctx, min(wait+drawTimeout, left))
	defer cancel()
	err = e.peers.Call(ctx, holder, MethodDraw, req, &reply)
	if err == nil && reply.Status == DrawOK && c.growth != nil && reservation != "" {
		e.notices.outdated(c.growth.rec.ID, holder, c.growth.order)
	}
	return reply, err
}

// pause waits for the log to move or the holder to come back.
func (g *drawing) pause(ctx context.Context, until time.Time) error {
	if err := g.e.giveUp(until); err != nil {
		return err
	}
	g.rest = min(max(drawAgain, 2*g.rest), drawAgainMost)
	if !pause.For(ctx, min(g.rest, time.Until(until))) {
		return ctx.Err()
	}
	return nil
}
