package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An accepted event counts in the slots until it is applied. The reservation that it settles keeps all that it
// holds until then, and no longer expires. Only what the event charges beyond that is pending.

// pendingCharge is what an event has pending in one slot.
type pendingCharge struct {
	s *slot
	room.Pending
}

// accept decides what each charge of a resolved event is drawn on: its reservation first, then this node's
// lease. The rest is an overdraft.
func (e *Enforcer) accept(ev *schema.Event) (pending []pendingCharge) {
	for i := range ev.Charges {
		ev.Charges[i].Drawn, ev.Charges[i].On = 0, 0
	}
	e.claimReservation(ev, false, func(r *reservation) {
		for i := range ev.Charges {
			l := &ev.Charges[i]
			for _, h := range r.holds {
				if h.Budget == l.Budget && l.Drawn == 0 {
					l.Drawn, l.On = min(l.Amount, h.Amount), h.On
				}
			}
			if r.logged {
				l.On = 0
			}
		}
	})
	e.drawOnRemoved(ev)
	mayGive := e.mayGive(e.now()) // after a crash of the machine, room that looks free may have been given out
	for i := range ev.Charges {
		l := &ev.Charges[i]
		if l.Drawn == l.Amount {
			continue
		}
		s := e.lockSlot(l.Budget)
		if s == nil {
			continue // the assignment is gone, so the state machine skips the charge
		}
		p := pendingCharge{s: s}
		hasLease := mayGive && !e.leaving.Load()            // read under the slot's lock, so either this event or Leave sees the other
		if hasLease && (l.Drawn == 0 || l.On == e.c.Node) { // a charge draws on one thing only
			p.Pending = s.Draw(l.Amount - l.Drawn)
		} else {
			p.Pending = s.Pend(0, l.Amount-l.Drawn)
		}
		if p.Drawn() > 0 {
			l.Drawn, l.On = l.Drawn+p.Drawn(), e.c.Node
		}
		if s.Budget().Leased {
			e.agent.activate(s)
		}
		s.mu.Unlock()
		if pending == nil {
			pending = make([]pendingCharge, 0, len(ev.Charges)-i)
		}
		pending = append(pending, p)
	}
	return pending
}

// drawOnRemoved draws an event on the leases of a removed node, if that made its reservation. They stay in doubt
// or are forfeited as spent, so the call would count twice otherwise.
func (e *Enforcer) drawOnRemoved(ev *schema.Event) {
	id, ok := hold.ParseID([]byte(ev.Reservation))
	if !ok || id.Node == e.c.Node || !e.isRemoved(id.Node) {
		return
	}
	if ended, err := e.m.ReservationEnded(ev.Account, ev.Reservation); ended || err != nil {
		return // no lease covers it any more
	}
	for i := range ev.Charges {
		ev.Charges[i].Drawn, ev.Charges[i].On = ev.Charges[i].Amount, id.Node
	}
}

// claimReservation makes an event the one that settles its reservation, if that is this node's and is live.
// It then calls f, if there is one, under the lock. With late, the reservation may have expired: the event came
// before this boot began.
func (e *Enforcer) claimReservation(ev *schema.Event, late bool, f func(*reservation)) {
	id, own := e.ownReservation(ev)
	if !own {
		return
	}
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r == nil || r.account != ev.Account || r.over != nil ||
			!(r.event == ev.ID || r.lapsesTo(ev.ID) || r.live(e.now()) || late && r.event == "") {
			return
		}
		r.event = ev.ID
		sh.expiry.remove(r)
		if f != nil {
			f(r)
		}
	})
}

// pend counts the charges of an early or a restored event in full, with the draws that they have.
func (e *Enforcer) pend(ev *schema.Event, late bool) (pending []pendingCharge) {
	e.claimReservation(ev, late, nil)
	for _, l := range ev.Charges {
		if s := e.lockSlot(l.Budget); s != nil {
			pending = append(pending, pendingCharge{s, s.Pend(drawnOn(&l, e.c.Node), l.Amount-l.Drawn)})
			s.mu.Unlock()
		}
	}
	return pending
}

// unpend takes back the charges of an event that was never sent with them.
func (e *Enforcer) unpend(pending []pendingCharge) {
	for i := range pending {
		p := &pending[i]
		p.s.mu.Lock()
		p.s.Unpend(&p.Pending)
		p.s.mu.Unlock()
		if p.s.watched.Load() {
			e.stir(p.s)
		}
	}
}

// unaccept undoes accept or pend for an event that could not be written to the outbox: its reservation is
// live again, unless the log has ended it meanwhile.
func (e *Enforcer) unaccept(ev *schema.Event, pending []pendingCharge) {
	e.unpend(pending)
	e.unclaimReservation(ev.Account, ev.ID, ev.Reservation)
}

// unclaimReservation makes a reservation live again whose event has not settled it, unless the log has ended it.
func (e *Enforcer) unclaimReservation(account, event, named string) {
	if id, ok := hold.ParseID([]byte(named)); ok {
		e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
			if r != nil && r.event == event && r.account == account {
				r.event = ""
				r.report = e.rates.retakePermits(r.ties)
				if sh.expiry.push(r); r.closed {
					e.endSoon(sh, r, &ending{settled: true})
				}
			}
		})
	}
}

// drawnOn returns what a charge draws on a node's lease.
func drawnOn(l *lease.Charge, node lease.NodeNum) int64 {
	if l.On != node {
		return 0
	}
	return l.Drawn
}
