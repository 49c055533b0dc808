package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
)

// resolve fills in what an event charges, as the tree stands now: Chain, Unattributed, derived
// usage, Pricing, and the Budget and Amount of its Charges. Errors: ErrAccountNotFound,
// *RequestError, ErrUnavailable. If it returns spenders, their defaults have to be applied, and the
// event has to be resolved again.
func (e *Enforcer) resolve(ev *fsm.Event) (behind []fsm.Spender, err error) {
	sc := getScratch()
	defer putScratch(sc)
	err = e.resolveIn(sc, ev)
	return sc.behind, err
}

func (e *Enforcer) resolveIn(sc *scratch, ev *fsm.Event) error {
	cat := e.catalog.Load()
	ap := e.account(cat, []byte(ev.Account))
	if ap == nil {
		return ErrAccountNotFound
	}
	if ev.At < ev.ReceivedAt-minRetention && e.timeClosed(ev) {
		return &RequestError{Field: fieldAt, Message: "lies in a time whose lines were dropped by retention: the event may have been charged then"}
	}
	if len(ev.Entities) > fsm.MaxCallEntities {
		return &RequestError{Field: "entities", Message: "names too many entities"}
	}
	for i := range ev.Usage {
		if err := sc.addUsage(e, []byte(ev.Usage[i].Capability), ev.Usage[i].Amount); err != nil {
			return err
		}
	}
	given := len(sc.usage)
	if err := sc.deriveTokens(); err != nil {
		return err
	}
	if len(sc.usage) > given {
		ev.Usage = addQuantity(slices.Clone(ev.Usage), fsm.CapTokens, sc.usage[given].amount)
	}
	if err := e.priceEvent(ev, sc); err != nil {
		return err
	}
	e.deriveEvent(ev, sc)
	if ev.Key != "" {
		if err := sc.addKey(e, cat, ap, ev.Key); err != nil {
			return err
		}
	}
	if err := sc.addNamed(e, cat, ap, ev); err != nil {
		return err
	}
	if owner := sc.owner(); len(owner) > 0 {
		ev.Member = view(owner) // which never changes
	}
	if len(sc.named) == 0 {
		sc.addEntity(e, cat, ap, []byte(ap.id))
	}
	sc.event = ev
	sc.addSpenders(e, ap, ev.Subjects, sc.member([]byte(ev.Member)), e.now()) // a value without a place has no budget to charge
	if err := sc.match(e); err != nil {
		return err
	}
	ev.Chain, ev.Unattributed = sc.chain()
	ev.Unattributed = ev.Unattributed || len(ev.Entities) == 0 && ev.Key == ""
	ev.Charges = nil
	for i := range sc.targets {
		t := &sc.targets[i]
		if t.amount == 0 {
			continue
		}
		start, _ := t.item.terms.Cadence.Period(ev.At)
		ev.Charges = append(ev.Charges, fsm.Charge{Budget: fsm.BudgetKey{Assignment: t.item.meter.num, Start: start}, Amount: t.amount})
	}
	return nil
}

// fieldAt is the field of an event's time.
const fieldAt = "at"

// minRetention is the least age, in milliseconds, of an event whose time retention may have closed.
// It is a day less than the shortest retention, because an event's time may lie a little after the
// moment at which it was settled.
const minRetention = (fsm.MinRetentionDays - 1) * 24 * 60 * 60 * 1000

// timeClosed reports whether retention has closed the event's time and the ledger does not know its
// id.
func (e *Enforcer) timeClosed(ev *fsm.Event) (closed bool) {
	e.m.View(func(v *fsm.View) { closed = v.Closed(ev.Account, ev.At) })
	if closed {
		_, _, known, err := e.m.Event(ev.Account, ev.ID)
		closed = !known && err == nil
	}
	return closed
}

// chain returns every entity that the call charges, each once: each named entity, followed by its
// ancestors. unattributed says that none of the named ones exists. Child keys are left out, so that
// sums and statements count their usage once, for the top key, and do not change when they are removed.
func (sc *scratch) chain() (ids []string, unattributed bool) {
	unattributed = true
	for _, at := range sc.named {
		unattributed = unattributed && !sc.path[at].provisioned
	}
	for _, at := range sc.path {
		if !at.isChild() && !slices.Contains(ids, at.id) {
			ids = append(ids, at.id)
		}
	}
	return ids, unattributed
}

// accept decides on whose lease each charge of a resolved event is drawn, and makes the charges
// pending. If this node made the event's reservation, the reservation no longer expires.
//
// An amount that the reservation holds is drawn where it is held. What the event needs beyond that
// is drawn on this node's own room, with two exceptions: a charge is never split between two nodes,
// and nothing is drawn while a crash of the machine may have made this node forget what it has
// given out. The rest is an overdraft.
//
// What the reservation held beyond the event's usage stays held until the event is applied here.
// Only the log tells whether another node has accepted an event for all of it before (rule N14).
// After unaccept, or a crash before the event is durable, the reservation is live with all it held.
func (e *Enforcer) accept(ev *fsm.Event) surplus { return e.charge(ev, false) }

// surplus is what is left of a reservation that an event settles.
type surplus struct {
	id     hold.ID
	before []hold.Placed // what the reservation held
	over   []hold.Placed // what the event does not use of that here, and everything held on other nodes
}

// charge is accept, and also draws an event that was accepted early and has been an overdraft so
// far.
func (e *Enforcer) charge(ev *fsm.Event, early bool) (left surplus) {
	id, own := e.ownReservation(ev)
	if !own {
		e.acceptCharges(ev, nil, early)
		return left
	}
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		claimed := r != nil && (early && r.event == ev.ID || r.lapsesTo(ev.ID))
		if r == nil || r.account != ev.Account || !claimed && !r.live(e.now()) {
			e.acceptCharges(ev, nil, early)
			return
		}
		wasEnding := r.event != "" // since acceptEarly
		r.event = ev.ID
		sh.expiry.remove(r)
		left.id, left.before = id, slices.Clone(r.holds)
		e.acceptCharges(ev, r.holds, early)
		r.holds = append(r.holds[:0], unused(ev.Charges, left.before, e.c.Node)...)
		left.over = slices.Clone(r.holds)
		e.noteEnding(left.over, 1)
		if wasEnding {
			e.noteEnding(left.before, -1)
		}
	})
	return left
}

// unused returns what charges leave of holds on a node, and all holds on other nodes: those end
// there with the event.
func unused(charges []fsm.Charge, holds []hold.Placed, node fsm.NodeNum) (over []hold.Placed) {
	for _, h := range holds {
		if h.On == node {
			h.Amount -= drawnFor(charges, h)
		}
		if h.Amount > 0 {
			over = append(over, h)
		}
	}
	return over
}

// drawnFor returns how much of a hold the charges use.
func drawnFor(charges []fsm.Charge, h hold.Placed) int64 {
	for i := range charges {
		if charges[i].Budget == h.Budget && charges[i].On == h.On {
			return min(charges[i].Amount, h.Amount)
		}
	}
	return 0
}

// acceptCharges makes an event's charges pending against the holds of its reservation.
func (e *Enforcer) acceptCharges(ev *fsm.Event, holds []hold.Placed, early bool) {
	ev.Charges = spread(ev.Charges, holds, e.c.Node)
	for i := range ev.Charges {
		l := &ev.Charges[i]
		var held hold.Placed
		for _, h := range holds {
			if h.Budget == l.Budget && (l.On == 0 || l.On == h.On) {
				held = h
			}
		}
		e.acceptCharge(l, held, early)
	}
}

// spread splits the charge of a budget that a reservation holds on more than one node, which happens
// when the hold has grown. Each part draws on the node that holds it, and names that node in On.
// What no hold covers is added to the part on this node, or else to the first part.
func spread(charges []fsm.Charge, holds []hold.Placed, me fsm.NodeNum) []fsm.Charge {
	for i := 0; i < len(charges); i++ {
		whole := charges[i]
		var parts []fsm.Charge
		rest, beyond := whole.Amount, 0
		for _, h := range holds {
			if h.Budget != whole.Budget || rest == 0 || h.Amount == 0 {
				continue
			}
			if h.On == me {
				beyond = len(parts)
			}
			parts = append(parts, fsm.Charge{Budget: h.Budget, Amount: min(rest, h.Amount), On: h.On})
			rest -= min(rest, h.Amount)
		}
		if len(parts) > 1 {
			parts[beyond].Amount += rest
			charges = slices.Replace(charges, i, i+1, parts...)
			i += len(parts) - 1
		}
	}
	return charges
}

// acceptCharge makes one charge pending. held is zero if no reservation holds its budget. A charge
// that was accepted early is an overdraft so far; what that held back is room for it now.
func (e *Enforcer) acceptCharge(l *fsm.Charge, held hold.Placed, early bool) {
	l.Drawn, l.On = 0, 0
	s := e.lockSlot(l.Budget)
	if s == nil {
		return // the assignment is gone, so the state machine skips the charge
	}
	defer s.mu.Unlock()
	var relief int64
	if early {
		relief = s.excess()
		s.overdraft -= l.Amount
		relief -= s.excess()
	}
	var moved int64 // already set aside here; it becomes pending
	if held.Amount > 0 {
		l.Drawn, l.On = min(l.Amount, held.Amount), held.On
		if held.On == s.me {
			moved = l.Drawn
		}
	}
	rest := l.Amount - l.Drawn
	if s.b.Leased && rest > 0 && (l.On == 0 || l.On == s.me) && e.mayGive(e.now()) {
		if got := s.takeBelow(rest, relief); got > 0 {
			l.Drawn, l.On = l.Drawn+got, s.me
			s.taken.Add(got)
			moved += got
			rest -= got
		}
	}
	if l.Drawn == 0 {
		l.On = 0
	}
	s.pending += moved
	s.overdraft += rest
	s.rebase(moved)
	if s.b.Leased {
		e.agent.activate(s)
	}
}

// unaccept undoes accept for an event that could not be written to the outbox: its reservation is
// live again with all that it held.
func (e *Enforcer) unaccept(ev *fsm.Event, left surplus) {
	live := false
	if left.id != (hold.ID{}) {
		e.table.with(left.id, func(sh *tableShard, r *reservation, _ *ending) {
			if live = r != nil && r.event == ev.ID; live {
				r.event, r.holds = "", append(r.holds[:0], left.before...)
				sh.expiry.push(r)
				e.noteEnding(left.over, -1)
			}
		})
	}
	if !live { // there was no reservation, or another copy of the event has settled it
		e.unpend(ev, true)
		return
	}
	e.unpend(ev, false)
	for i := range ev.Charges {
		// What it drew beyond the hold is room again.
		l := &ev.Charges[i]
		beyond := drawnOn(l, e.c.Node)
		for _, h := range left.before {
			if h.Budget == l.Budget && h.On == e.c.Node {
				beyond -= min(l.Amount, h.Amount)
			}
		}
		if beyond > 0 {
			if s := e.book.findOr(l.Budget, claim{held: beyond}); s != nil {
				e.give(s, beyond)
			}
		}
	}
}

// unpend takes an event's charges out of the slots. What they had drawn here is room again if free,
// and held otherwise.
func (e *Enforcer) unpend(ev *fsm.Event, free bool) {
	for i := range ev.Charges {
		l := &ev.Charges[i]
		mine := drawnOn(l, e.c.Node)
		ended := claim{pending: mine, overdraft: l.Amount - l.Drawn, ending: e.countedTwice(ev, l)}
		if !free {
			ended.held = -mine
		}
		s := e.book.findOr(l.Budget, ended)
		if s == nil {
			continue
		}
		s.mu.Lock()
		s.pending -= mine
		s.overdraft -= l.Amount - l.Drawn
		s.ending = max(0, s.ending-ended.ending)
		if free {
			s.rebase(0)
		} else {
			s.rebase(-mine)
		}
		watched := s.watched.Load()
		s.mu.Unlock()
		if watched {
			e.stir(s)
		}
	}
}

// pend makes the charges of an early or a restored event pending, with the draws that they have.
func (e *Enforcer) pend(ev *fsm.Event) {
	for i := range ev.Charges {
		l := &ev.Charges[i]
		s := e.lockSlot(l.Budget)
		if s == nil {
			e.book.claim(l.Budget, claim{pending: drawnOn(l, e.c.Node), overdraft: l.Amount - l.Drawn, ending: e.countedTwice(ev, l)})
			continue
		}
		s.pending += drawnOn(l, s.me)
		s.overdraft += l.Amount - l.Drawn
		s.ending += e.countedTwice(ev, l)
		s.rebase(0)
		s.mu.Unlock()
	}
}

// drawnOn returns what a charge draws on a node's lease.
func drawnOn(l *fsm.Charge, node fsm.NodeNum) int64 {
	if l.On != node {
		return 0
	}
	return l.Drawn
}
