package enforcer

import (
	"fmt"
	"math/rand/v2"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// grant completes a call that fits. If the call reserves, everything is taken from the leases already, and
// the reservation is journaled before the call is answered.
func (e *Enforcer) grant(c *Call, d *Decision, sc *scratch, ap *accountPlans, now int64) error {
	if c.ReserveTTL > 0 {
		if err := e.reserve(c, d, sc, ap, now); err != nil {
			sc.undo(e)
			return err
		}
	}
	e.fill(c, d, sc)
	return nil
}

// reserve makes a reservation of what a call has taken, or adds that to the one that grows.
func (e *Enforcer) reserve(c *Call, d *Decision, sc *scratch, ap *accountPlans, now int64) error {
	if e.sealed.Load() { // read after the taking, so either this call or Drain sees the other
		return errDraining
	}
	if e.leaving.Load() { // likewise for Leave
		return errOutdated
	}
	e.noteHeadroom(c, sc)
	if c.growth != nil {
		return e.growOnLease(c.growth, sc.targets)
	}
	rec := sc.record(e, c, e.table.newID(rand.Uint32()), ap, now, e.c.Node)
	if !e.table.add(rec.ID, rec.Account, func(sh *tableShard, r *reservation) {
		sh.begin(r, &rec)
		for i, n := 0, 0; i < len(sc.targets); i++ {
			if t := &sc.targets[i]; t.amount != 0 {
				r.holds[n].leased.Keep(&t.taken)
				n++
			}
		}
	}) {
		return ErrOverloaded
	}
	return e.announce(&rec, d, c.list)
}

// record returns the reservation of a call. It points into sc.
func (sc *scratch) record(e *Enforcer, c *Call, id hold.ID, ap *accountPlans, now int64, node lease.NodeNum) journal.Reservation {
	sc.keepCaller(e, c, now)
	sc.holds = sc.holds[:0]
	for i := range sc.targets {
		if t := &sc.targets[i]; t.amount != 0 {
			sc.holds = append(sc.holds, hold.Placed{}) // filled in place, as match does
			h := &sc.holds[len(sc.holds)-1]
			h.Budget, h.Amount, h.On = t.slot.key, t.amount, node
		}
	}
	sc.ties = tied(sc.ties[:0], sc.claims)
	return journal.Reservation{ID: id, Account: ap.id, Expires: now + c.ReserveTTL, Holds: sc.holds, Ties: sc.ties, Caller: sc.caller}
}

// keepCaller writes what a reservation keeps of the call that was matched to sc.caller.
func (sc *scratch) keepCaller(e *Enforcer, c *Call, at int64) {
	was := c.chain
	c.chain = sc.pinChain(e)
	sc.caller, c.chain = appendCaller(sc.caller[:0], c, at), was
}

// announce journals a reservation that the table has, and names it in the decision. If that fails, the
// reservation ends like any other: it may be on its way into the log already.
// With a list, the record is written by EndList.
func (e *Enforcer) announce(rec *journal.Reservation, d *Decision, list *CheckList) error {
	var err error
	if list == nil {
		err = e.journal.Reserve(rec)
	} else {
		err = e.journal.Add(&list.records, rec)
	}
	if err != nil {
		e.table.with(rec.ID, func(sh *tableShard, r *reservation, _ *ending) {
			if r != nil {
				r.ties = r.ties[:0] // the check returns them
				e.endSoon(sh, r, &expired)
			}
		})
		return fmt.Errorf("%w: journal: %w", ErrUnavailable, err)
	}
	for i := range rec.Ties {
		rec.Ties[i].Pool.Tie()
	}
	d.ReservationN = len(rec.ID.AppendText(d.Reservation[:0]))
	d.ExpiresAt = rec.Expires
	return nil
}

// CheckList lets the checks of one request share a write to the journal; see Call.AmongMany and Call.Share. The zero value is empty.
type CheckList struct{ records journal.List }

// EndList journals the reservations of a list's checks, and empties the list. Call it before any of those checks is
// answered. After an error the caller must undo the reservations. Errors: ErrUnavailable.
func (e *Enforcer) EndList(list *CheckList) error {
	if err := e.journal.Commit(&list.records); err != nil {
		return fmt.Errorf("%w: journal: %w", ErrUnavailable, err)
	}
	return nil
}

// originOf returns the node that made a reservation.
func (e *Enforcer) originOf(id hold.ID) (node lease.NodeNum, self bool) {
	return id.Node, id.Node == e.c.Node
}

// ownReservation returns the reservation that an event settles, if this node has made it.
func (e *Enforcer) ownReservation(ev *schema.Event) (id hold.ID, own bool) {
	id, ok := hold.ParseID([]byte(ev.Reservation))
	return id, ok && id.Node == e.c.Node
}

// ParseReservation reads an id that a caller has sent. An id of a node that never existed is not valid.
func (e *Enforcer) ParseReservation(text []byte) (id hold.ID, ok bool) {
	if id, ok = hold.ParseID(text); ok && id.Node != e.c.Node {
		e.m.View(func(v *fsm.View) { ok = v.Node(id.Node) != nil })
	}
	return id, ok
}
