package simulation

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The oracle follows the log as the first replica to apply each entry does. It learns from that when an
// event was settled, which callers hear later or never.

// applied notes what a replica has applied, before its enforcer hears of it.
func (o *oracle) applied(m *fsm.Machine, c *fsm.Changes) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.Index <= o.furthest {
		return
	}
	o.furthest = c.Index
	for i := range c.Events {
		ev := &c.Events[i]
		if ev.Outcome == schema.Settled && !o.inLedger[ev.ID] {
			o.inLedger[ev.ID] = true
			o.settled(ev, o.charges(m, ev.Charges))
		}
		o.ended[ev.Reservation] = o.ended[ev.Reservation] || ev.Ends
	}
}

// charges adds up what an event charges each hard budget.
func (o *oracle) charges(m *fsm.Machine, all []lease.Charge) map[*budget]int64 {
	charged := map[*budget]int64{}
	m.View(func(v *fsm.View) {
		for _, l := range all {
			if a := v.AssignmentByNum(l.Budget.Assignment); a != nil && a.Leased() {
				charged[o.budget(o.w.budgetAt(a.Entity, time.UnixMilli(l.Budget.Start)))] += l.Amount
			}
		}
	})
	return charged
}

// settled notes what of an event no live reservation covered, and what it has failed to charge.
func (o *oracle) settled(ev *fsm.EventApplied, charged map[*budget]int64) {
	now, h, e := time.Now(), o.holds[ev.Reservation], o.events[ev.ID]
	for b, amount := range charged {
		if h != nil && h.holds(b) && o.live(h, now) {
			amount -= min(amount, h.amount)
		}
		b.overdrafts += amount
	}
	if l := o.lapses[ev.ID]; l != nil && (e == nil || !now.Before(l.hold.expires)) {
		o.mayHaveLapsed(l, e != nil, charged)
		return
	}
	if e == nil || o.w.moves(e.entity) {
		return
	}
	for _, b := range o.mayCharge(e.entity, e.at) {
		if held := h.budgetOf(b.id.entity); charged[held] > 0 {
			b = held
		}
		if b.id.entity != o.w.c.Late || h != nil && h.holds(b) {
			b.uncharged += max(0, e.amount-charged[b])
		}
	}
}
