package enforcer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
)

// This file is the granting side of a draw (rules N5 and N6). This node holds the rest of a budget,
// and sets parts of it aside for reservations of other nodes.
//
// Raft takes no part in that: a draw costs a compare-and-swap and a record in the journal. The
// record is written before the answer. Without it, a holder that restarts would forget what it gave
// away, and give it away twice.

// drawTable holds what this node has set aside for others. It also remembers draws that are over,
// in case their requests arrive once more.
type drawTable struct {
	mu        sync.Mutex
	byID      map[hold.ID]*heldDraw
	undecided []*heldDraw            // in the order of arrival; see firmOverdue
	over      map[hold.ID]overDraw   // settled and cancelled draws, and requests that were undone before they arrived
	boots     map[fsm.NodeNum]uint64 // the newest boot that each origin has synced
}

// heldDraw is one draw. Until made is set, it only reserves the id: room is being looked for, or the
// record is on its way to the journal, and no caller has been told yes.
type heldDraw struct {
	origin fsm.NodeNum
	boot   uint64
	made   bool
	// restored says that an earlier boot made the draw and this one read it from the journal.
	restored bool
	since    int64 // when it was begun or restored, Unix milliseconds
	until    int64 // when its reservation ends by this node's clock, unless an event settles it first; Unix milliseconds
	orphan   int64 // when this node first saw that the origin was removed, Unix milliseconds; 0: it is not
	holds    []hold.Hold
	// undecided lists the holds while the origin still has other holders to ask. nil: the holds
	// will stay.
	undecided []undecidedHold
	order     uint64 // of the latest request that it is as it is by; see raise.go
	changing  bool   // it is being written down anew; one at a time
}

type undecidedHold struct {
	s      *slot
	amount int64
}

const (
	// maxDraws bounds what one node sets aside for others.
	maxDraws = 1 << 20
	// maxDrawHolds bounds one draw.
	maxDrawHolds = fsm.MaxCallAssignments
	// drawMemory is how long a draw is refused that arrives after its cancel, or again after its
	// settlement. No request is on its way for so long.
	drawMemory = 2 * time.Minute
	// maxDrawsOver bounds the remembered draws that are over. Beyond it, new draws are refused
	// until some are forgotten.
	maxDrawsOver = 1 << 18
	// maxDrawWait bounds how long a draw may be queued here, whatever it asks for.
	maxDrawWait = time.Second
	// undecidedLife is how long a draw may be undecided. However long the call may wait, its origin
	// gives the next holder some 60 ms to answer, and the outcome is sent again every noticeAgain. If
	// the outcome takes longer than this, the origin is cut off or dead, and its draw counts as held,
	// like everything in doubt.
	undecidedLife = time.Second
)

func newDrawTable() *drawTable {
	return &drawTable{byID: make(map[hold.ID]*heldDraw), over: make(map[hold.ID]overDraw), boots: make(map[fsm.NodeNum]uint64)}
}

// begin reserves the id of a new draw. d is nil if there is no draw to make; made then says whether
// it has been made already. now is the node's clock, and until is as in heldDraw.
func (t *drawTable) begin(id hold.ID, boot uint64, now, until int64) (d *heldDraw, made bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.byID[id]; known != nil {
		return nil, known.made
	}
	_, over := t.over[id]
	if over || boot < t.boots[id.Node] || len(t.byID) >= maxDraws || len(t.over) >= maxDrawsOver {
		return nil, false
	}
	d = &heldDraw{origin: id.Node, boot: boot, since: now, until: until}
	t.byID[id] = d
	return d, false
}

// finish makes a draw that begin has reserved. It fails if the draw was cancelled or settled
// meanwhile, or if its origin has begun a new boot.
func (t *drawTable) finish(id hold.ID, d *heldDraw, now int64, holds []hold.Hold, undecided []undecidedHold) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[id] != d || d.boot < t.boots[d.origin] {
		return false
	}
	d.made, d.holds, d.undecided = true, holds, undecided
	if undecided != nil {
		d.since = now
		t.undecided = append(t.undecided, d)
	}
	return true
}

// find returns a draw, or nil.
func (t *drawTable) find(id hold.ID) *heldDraw {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byID[id]
}

// firm ends the undecided state of a draw. d may be nil.
func (e *Enforcer) firm(d *heldDraw) {
	if d == nil {
		return
	}
	e.draws.mu.Lock()
	undecided := d.undecided
	d.undecided = nil
	e.draws.mu.Unlock()
	for _, u := range undecided {
		e.decided(u.s, u.amount)
	}
}

// firmOverdue ends the undecided state of draws that have been in it for too long.
func (e *Enforcer) firmOverdue(now int64) {
	t := e.draws
	t.mu.Lock()
	n := 0
	for n < len(t.undecided) && t.undecided[n].since <= now-undecidedLife.Milliseconds() {
		n++
	}
	overdue := slices.Clone(t.undecided[:n])
	t.undecided = dropFront(t.undecided, n)
	t.mu.Unlock()
	for _, d := range overdue {
		e.firm(d)
	}
}

// abandon frees an id that begin has reserved.
func (t *drawTable) abandon(id hold.ID, d *heldDraw) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[id] == d {
		delete(t.byID, id)
	}
}

// remove takes a draw out of the table and returns it, or nil. The caller then owns its holds.
func (t *drawTable) remove(id hold.ID) *heldDraw {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.byID[id]
	delete(t.byID, id)
	return d
}

// settle is remove, but only if all holds belong to the event's account.
func (t *drawTable) settle(id hold.ID, now int64, owned func(hold.Hold) bool) *heldDraw {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.byID[id]
	if d == nil || slices.ContainsFunc(d.holds, func(h hold.Hold) bool { return !owned(h) }) {
		return nil
	}
	delete(t.byID, id)
	t.over[id] = overDraw{now + drawMemory.Milliseconds(), lastOrder}
	return d
}

// cancel is remove, and makes the draw refused if its request arrives later.
func (t *drawTable) cancel(id hold.ID, now int64) *heldDraw {
	t.mu.Lock()
	t.over[id] = overDraw{now + drawMemory.Milliseconds(), lastOrder}
	t.mu.Unlock()
	return t.remove(id)
}

// age forgets draws that have been over for long enough.
func (t *drawTable) age(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, over := range t.over {
		if over.until <= now {
			delete(t.over, id)
		}
	}
}

// made returns the draws that were made, with copies of their holds.
func (t *drawTable) made() map[hold.ID][]hold.Hold {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make(map[hold.ID][]hold.Hold)
	for id, d := range t.byID {
		if d.made {
			all[id] = slices.Clone(d.holds)
		}
	}
	return all
}

// handleDraw answers a draw. Without a Reservation the request is only a question, and nothing is
// set aside.
func (e *Enforcer) handleDraw(ctx context.Context, req *DrawRequest) *DrawReply {
	unavailable := &DrawReply{Status: DrawUnavailable}
	if !e.reaches(ctx, req.Index) || e.Ready() != nil || len(req.Holds) == 0 || len(req.Holds) > maxDrawHolds {
		return unavailable
	}
	if req.Reservation == "" {
		_, reply := e.holdDraw(ctx, req, false)
		return reply
	}
	id, ok := hold.ParseID([]byte(req.Reservation))
	if !ok || id.Node != req.Origin || req.Order == 0 && uint64(id.Boot) != req.Boot || req.Boot < e.roster.Load().boots[req.Origin] {
		return unavailable // the last condition: the message is of a boot that is over
	}
	until, ok := e.drawUntil(req.TTLMS)
	if !ok {
		return unavailable
	}
	if req.Order != 0 {
		return e.handleRaise(ctx, id, req, until)
	}
	d, made := e.draws.begin(id, req.Boot, e.now(), until)
	switch {
	case made:
		return &DrawReply{Status: DrawOK}
	case d == nil:
		return unavailable
	}
	slots, reply := e.holdDraw(ctx, req, true)
	if reply.Status != DrawOK {
		e.draws.abandon(id, d)
		return reply
	}
	var undecided []undecidedHold
	if req.Undecided {
		for i, s := range slots {
			undecided = append(undecided, undecidedHold{s, req.Holds[i].Amount})
		}
	}
	err := e.journal.Draw(journal.Draw{ID: id, Origin: req.Origin, Boot: req.Boot, Holds: req.Holds, Expires: until})
	if err == nil && e.draws.finish(id, d, e.now(), slices.Clone(req.Holds), undecided) {
		return reply
	}
	e.draws.abandon(id, d)
	e.giveHolds(slots, req.Holds)
	for _, u := range undecided {
		e.decided(u.s, u.amount)
	}
	if err != nil {
		e.log.Warn("a draw could not be journaled", "error", err)
	} else {
		e.journalEndDraw(id)
	}
	return unavailable
}

// holdDraw looks for room for a draw, all or none, and sets it aside if keep is set. It waits as
// long as the draw allows.
func (e *Enforcer) holdDraw(ctx context.Context, req *DrawRequest, keep bool) ([]*slot, *DrawReply) {
	until := time.Now().Add(min(time.Duration(max(0, req.WaitMS))*time.Millisecond, maxDrawWait))
	var w *waiter
	for {
		slots, reply, s, need := e.tryDraw(req, keep)
		if reply.Status != DrawShort || req.WaitMS <= 0 {
			return slots, reply
		}
		if w == nil {
			var err error
			if w, err = e.newWaiter(); err != nil {
				return nil, reply
			}
			defer e.doneWaiting(w)
		}
		for _, h := range req.Holds {
			if s := e.book.find(h.Budget); s != nil {
				w.count(s, h.Amount)
			}
		}
		err := e.await(ctx, s, w, need, req.TTLMS > 0, until)
		if err != nil || !time.Now().Before(until) {
			return nil, reply
		}
	}
}

// tryDraw decides a draw now. If the draw is undecided, so is what it sets aside. If reply is
// DrawShort, the slot wait is short of need.
func (e *Enforcer) tryDraw(req *DrawRequest, keep bool) (slots []*slot, reply *DrawReply, wait *slot, need int64) {
	slots = make([]*slot, len(req.Holds))
	for i, h := range req.Holds {
		s := e.slot(h.Budget)
		if s == nil {
			return nil, &DrawReply{Status: DrawNotHolder, Budget: h.Budget}, nil, 0
		}
		slots[i] = s
		if h.Amount < 0 || s.kind.Load() != kindLeased {
			return nil, &DrawReply{Status: DrawNotHolder, Budget: h.Budget}, nil, 0
		}
		switch v, p := s.judgeNow(h.Amount, req.TTLMS > 0); v {
		case elsewhere:
			return nil, &DrawReply{Status: DrawNotHolder, Budget: h.Budget}, nil, 0
		case refused, tooLarge:
			if p.byHearsay && !e.heardLately() {
				return nil, &DrawReply{Status: DrawUnavailable}, nil, 0
			}
			return nil, &DrawReply{Status: DrawRefused, Budget: h.Budget, Used: p.used, Room: min(p.room, h.Amount-1)}, nil, 0
		case short:
			if p.holder != e.c.Node {
				return nil, &DrawReply{Status: DrawNotHolder, Budget: h.Budget}, nil, 0
			}
			wait, need = s, h.Amount
		}
	}
	if wait != nil {
		return nil, &DrawReply{Status: DrawShort}, wait, need
	}
	if !keep {
		return slots, &DrawReply{Status: DrawOK}, nil, 0
	}
	decided := func(n int) {
		for i, s := range slots[:n] {
			e.decided(s, req.Holds[i].Amount)
		}
	}
	for i, h := range req.Holds {
		slots[i].undecide(h.Amount)
		if left, ok := slots[i].take(h.Amount); !ok {
			e.giveHolds(slots[:i], req.Holds[:i])
			decided(i + 1)
			return nil, &DrawReply{Status: DrawShort}, slots[i], h.Amount
		} else if left < slots[i].low.Load() {
			e.agent.attend(slots[i])
		}
		e.agent.activate(slots[i])
	}
	if !req.Undecided {
		decided(len(slots))
	}
	return slots, &DrawReply{Status: DrawOK}, nil, 0
}

func (e *Enforcer) giveHolds(slots []*slot, holds []hold.Hold) {
	for i, s := range slots {
		e.give(s, holds[i].Amount)
	}
}

// giveDraw gives back the holds of a draw that is over, if it was made. d may be nil.
func (e *Enforcer) giveDraw(id hold.ID, d *heldDraw) {
	if d == nil || !d.made {
		return
	}
	e.giveAll(d.holds)
	e.firm(d)
	e.journalEndDraw(id)
}

// giveAll gives holds back to their slots. A slot exists as long as it holds something, unless the
// replica does not know its budget yet.
func (e *Enforcer) giveAll(holds []hold.Hold) {
	for _, h := range holds {
		if s := e.book.findOr(h.Budget, claim{held: h.Amount}); s != nil {
			e.give(s, h.Amount)
		}
	}
}

func (e *Enforcer) journalEndDraw(ids ...hold.ID) {
	if err := e.journal.EndDraw(ids...); err != nil {
		e.log.Warn("the end of draws could not be journaled; after a restart they are held until their origin is asked",
			"reservations", len(ids), "first", ids[0], "error", err)
	}
}

// handleCancel frees a draw. If the draw has not arrived yet, it will be refused.
func (e *Enforcer) handleCancel(req *CancelRequest) {
	if id, ok := hold.ParseID([]byte(req.Reservation)); ok && id.Node == req.Origin {
		e.giveDraw(id, e.draws.cancel(id, e.now()))
	}
}

// handleSyncDraws frees the draws of an origin's earlier boots that no reservation needs any more.
// They were made, but not used, when the origin crashed.
func (e *Enforcer) handleSyncDraws(ctx context.Context, req *SyncDrawsRequest) error {
	if err := e.m.WaitApplied(ctx, req.Index); err != nil {
		return err
	}
	keep := make(map[string]struct{}, len(req.Keep))
	for _, id := range req.Keep {
		keep[id] = struct{}{}
	}
	var drop []hold.ID
	e.draws.mu.Lock()
	e.draws.boots[req.Origin] = max(e.draws.boots[req.Origin], req.Boot)
	for id, d := range e.draws.byID {
		if d.origin != req.Origin || d.boot >= req.Boot || !d.made {
			continue
		}
		if _, live := keep[id.String()]; !live {
			drop = append(drop, id)
		}
	}
	e.draws.mu.Unlock()
	for _, id := range drop {
		e.giveDraw(id, e.draws.remove(id))
	}
	return nil
}
