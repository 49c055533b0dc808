package simulation

import (
	"time"

	"github.com/valyala/fasthttp"
)

// Careful callers do more than the protocol asks of them. They try another node at once when one is
// unavailable, always release what they have reserved, even after its event was recorded, and
// report some more usage under a reservation that is settled.

// checkAgain is check, and tries two more nodes while the answer is that one is unavailable.
func (c *client) checkAgain(p *process, token, entity string, amount int64, ttl time.Duration) *hold {
	for try := 0; ; try++ {
		h, again := c.w.check(p, token, entity, amount, ttl, c.lapse(entity, amount))
		if !again || !c.w.c.Careful || try == 2 {
			return h
		}
		if p = c.w.anyone(c.d); p == nil {
			return nil
		}
	}
}

// afterwards is what a careful caller does when an event has settled its reservation.
func (c *client) afterwards(h *hold) {
	if !c.w.c.Careful {
		return
	}
	if c.d.chance(20) && c.w.oracle.isSettled(h) {
		c.report(c.event(h.entity, 1, h.id), h)
	}
	if c.d.chance(50) {
		c.releaseSettled(h)
	}
}

// releaseSettled releases a reservation whose event has been acknowledged.
func (c *client) releaseSettled(h *hold) {
	c.w.oracle.cutShort(h)
	p := c.w.anyone(c.d)
	for _, o := range c.w.up() {
		if o.h.name == h.from && c.d.chance(70) {
			p = o // the node that it has talked to, though that may be cut off from the others
		}
	}
	if p == nil {
		return
	}
	a := p.post("/v1/reservations/"+h.id+"/release", rootToken, "")
	c.w.history.note(p.h.name, "release %s, settled -> %d %s", h.id, a.status, a.problem())
	switch a.status {
	case 0, fasthttp.StatusOK, fasthttp.StatusNotFound, fasthttp.StatusGone, fasthttp.StatusServiceUnavailable:
	default:
		c.w.oracle.fail("%s answered a release with %d %s", p.h.name, a.status, a.body)
	}
}

// isSettled reports whether an event is known to have settled a reservation in time.
func (o *oracle) isSettled(h *hold) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return h.settled
}

// cutShort notes that a reservation ends now. An event that was not known to be in the ledger before
// may come too late for it.
func (o *oracle) cutShort(h *hold) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); !h.settled && now.Before(h.expires) {
		h.expires = now
	}
}
