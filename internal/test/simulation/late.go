package simulation

import (
	"slices"
	"time"
)

// In some seeds one entity has no limit at first. It is written while calls are under way and things go
// wrong, so some replicas and some live reservations do not know its budget.

// The values of the fact that an entity has a limit.
const (
	unlimited = "unlimited"
	isLimited = "limited"
)

func (c *Scenario) late(d *dice) {
	if entity := pick(d, limited...); d.chance(35) && entity != c.Raised {
		c.Late = entity
	}
}

// limitLate writes the late limit, until it is known to be written.
func (w *World) limitLate() {
	d, entity := newDice(w.seed, streamLate), w.c.Late
	w.pause(d.wait(0, w.c.Duration*2/3))
	f := w.oracle.writes("limit of "+entity, isLimited)
	w.persist("the limit of "+entity+" cannot be written", func() bool { return w.setLimit(d, entity, w.c.limitAtFirst(entity)) == done })
	w.oracle.wrote(f, done)
}

// mayLackLimit reports whether a call that began at a time may have found the entity without a limit.
func (o *oracle) mayLackLimit(entity string, began time.Time) bool {
	return entity == o.w.c.Late && o.may("limit of "+entity, unlimited, began)
}

// limitedBy checks that a reservation holds every budget that was there when its check began.
func (o *oracle) limitedBy(h *hold) {
	if o.w.moves(h.entity) {
		return
	}
	for _, entity := range o.w.mayGovern(h.entity) {
		held := slices.ContainsFunc(h.budgets, func(b *budget) bool { return b.id.entity == entity })
		if !held && !o.mayLackLimit(entity, h.began) {
			o.staleLocked("%s granted a call of %s without the limit of %s", h.from, h.entity, entity)
		}
	}
}
