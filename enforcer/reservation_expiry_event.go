package enforcer

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a gateway reserves, makes a call, and its machine is lost. The call was billed, and
// nobody will ever report it.
//
// So a check may name an event (on_expiry). When the reservation's time has come, the node that holds
// it records that event with the held amounts; for a row, any node can. It goes the way of every event, so it counts once
// whatever crashes: the id is in the journal before the check is answered, and the ledger takes an id
// once. If the caller has reported the event after all, that one is in the ledger, and this one is
// void.
//
//	live ──time──▶ lapsed ──its event is accepted──▶ settling
//	                  └──the id was used before──▶ over

// lapseAgain is how long a reservation waits whose event could not be accepted.
const lapseAgain = time.Second

// lapseOwn is lapse for this node's reservations. Another node may have settled one while this one was cut off or
// paused, so it catches up with the log first.
func (e *Enforcer) lapseOwn(ctx context.Context, ids []hold.ID) {
	if e.catchUpTo(ctx, time.Now()) {
		e.lapse(ctx, ids)
		return
	}
	for _, id := range ids {
		e.lapsed(&IngestItem{Event: &schema.Event{Reservation: id.String()}})
	}
}

// lapse records the events of reservations that have lapsed.
func (e *Enforcer) lapse(ctx context.Context, ids []hold.ID) {
	for some := range slices.Chunk(ids, MaxIngestEvents) {
		items := make([]IngestItem, 0, len(some))
		for _, id := range some {
			if ev := e.lapsedEvent(id); ev != nil {
				items = append(items, IngestItem{Event: ev})
			}
		}
		if err := e.Ingest(ctx, items, false); err != nil {
			e.log.Info("the usage of reservations that have expired could not be recorded yet", "reservations", len(items), "err", err)
		}
		for i := range items {
			if items[i].Code == RejectConflict {
				e.mergeLapse(ctx, &items[i])
			}
			e.lapsed(&items[i])
		}
	}
}

// lapsedEvent returns the event of a reservation that has lapsed; nil: an event has settled it since.
func (e *Enforcer) lapsedEvent(id hold.ID) (ev *schema.Event) {
	var c Call
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil && r.lapsed && r.event == "" {
			ev = &schema.Event{Account: r.account, Reservation: id.String(), Basis: schema.Held, ReceivedAt: e.now()}
			ev.At = slices.Clone(r.caller).read(&c)
		}
	})
	if id.Node != e.c.Node {
		if row := e.row(id); row != nil {
			ev = &schema.Event{Account: row.Account, Reservation: row.ID, Basis: schema.Held, ReceivedAt: e.now()}
			ev.At = caller(row.Caller).read(&c)
		}
	}
	if ev == nil {
		return nil
	}
	c.unpad()
	ev.ID, ev.Key, ev.Member = string(c.OnExpiry), string(c.key), string(c.Member)
	ev.Subjects = c.Subjects
	if len(c.Estimate) > 0 {
		ev.Metadata = map[string]string{schema.MetadataEstimate: string(c.Estimate)}
		for _, d := range e.derivations() { // a batch reserves its credits by name
			c.Usage = slices.DeleteFunc(c.Usage, func(u Usage) bool { return d.FromCost != nil && string(u.Capability) == d.ID })
		}
	}
	e.heldBy(&c, ev)
	for _, entity := range c.Entities {
		ev.Entities = append(ev.Entities, string(entity))
	}
	ev.Hash = CanonicalHash(ev, true)
	return ev
}

// lapsed ends a reservation whose event is void, and has another try made of one that was not accepted.
func (e *Enforcer) lapsed(it *IngestItem) {
	id, _ := hold.ParseID([]byte(it.Event.Reservation))
	over := id.Node != e.c.Node && (it.Code != "" || it.Outcome != schema.Settled)
	if id.Node != e.c.Node && it.Code != "" {
		e.agent.end(e.endOf(id, it.Event.Account))
	}
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		switch {
		case r == nil || r.event != "" || r.over != nil:
		case it.Code != "" || it.Outcome != 0 && it.Quorum: // the ledger may refuse an event that was only accepted
			over = true
			e.endSoon(sh, r, &expired)
		default:
			sh.expiry.remove(r)
			r.expires = e.now() + lapseAgain.Milliseconds()
			sh.expiry.push(r)
		}
	})
	if !over && it.Outcome != 0 {
		e.counters.Lapsed.Add(1)
	}
}

// The hazard: a retried check leaves two reservations with one event on expiry, and nobody knows which is the call's.
// If the first to expire took the id, the other would free room that the call has spent.
//
// So the line under that id has the most of each amount, and of each budget, that any of them held. A line that the caller has
// reported stays as it is, even if it charges a reservation: the caller knows which one was the call's.

// mergeLapse deals with an event on expiry whose id is taken. If it cannot yet, it leaves the item without an outcome.
func (e *Enforcer) mergeLapse(ctx context.Context, it *IngestItem) {
	undecided := e.ship.has(it.Event)
	if held, err := e.standingEvent(it.Event); err != nil {
		undecided = true
	} else if held != nil && !isReported(held) && !hasAllOf(held, it.Event) {
		_, err := e.replaceLine(ctx, held, mostOf(it.Event, held))
		undecided = err != nil
	}
	if undecided {
		it.Code, it.Outcome = "", 0
	}
}

// isReported reports whether a line has surely come from its caller. An event on expiry has no metadata but Bursar's own.
func isReported(line *schema.Event) bool {
	for name := range line.Metadata {
		if !strings.HasPrefix(name, "bursar.") {
			return true
		}
	}
	return line.Basis != schema.Held
}

// hasAllOf reports whether a has at least each amount and each charge of b.
func hasAllOf(a, b *schema.Event) bool {
	for _, q := range b.Usage {
		if q.Amount > 0 && !slices.ContainsFunc(a.Usage, func(o schema.Quantity) bool { return o.Capability == q.Capability && o.Amount >= q.Amount }) {
			return false
		}
	}
	for _, c := range b.Charges {
		if at := chargeOf(a, c.Budget); at < 0 || a.Charges[at].Amount < c.Amount {
			return false
		}
	}
	return true
}

// chargeOf returns the index of an event's charge to a budget, or −1.
func chargeOf(ev *schema.Event, budget lease.BudgetKey) int {
	return slices.IndexFunc(ev.Charges, func(c lease.Charge) bool { return c.Budget == budget })
}

// mostOf returns a, with each amount and charge that is larger in b.
func mostOf(a, b *schema.Event) schema.Event {
	most := *a
	if hasAllOf(a, b) {
		return most
	}
	most.Usage, most.Charges = slices.Clone(a.Usage), slices.Clone(a.Charges)
	most.Pricing, most.Billing = nil, nil // no price gives this cost
	for _, q := range b.Usage {
		most.Usage = addQuantity(most.Usage, q.Capability, q.Amount)
	}
	for _, c := range b.Charges {
		if at := chargeOf(a, c.Budget); at >= 0 {
			most.Charges[at].Amount = max(most.Charges[at].Amount, c.Amount)
		} else if len(most.Charges) < schema.MaxCallAssignments {
			most.Charges = append(most.Charges, c)
		}
	}
	return most
}
