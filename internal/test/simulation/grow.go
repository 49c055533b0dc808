package simulation

import (
	"fmt"
	"time"

	"github.com/valyala/fasthttp"
)

// maxSteps is how often a hold grows at most.
const maxSteps = 3

// grow has a hold grow with the call, as a gateway does with a stream. A growth whose answer is lost
// is asked for again under the same step, on any node: it must count once.
func (c *client) grow(h *hold) {
	if c.w.moves(h.entity) {
		return // it would grow under another parent than it began
	}
	add := c.d.between(1, c.w.c.LargestCall)
	for step := 1; step <= maxSteps; {
		p := c.w.anyone(c.d)
		if p == nil || time.Now().Add(patience).After(h.expires) {
			return
		}
		done, again := c.w.grow(p, h, add, step)
		if !done && !again {
			return
		}
		if done {
			step++
		}
		time.Sleep(c.d.wait(0, 50*time.Millisecond))
	}
}

// grow asks a node once to add to a hold and has the oracle judge the answer. again: nobody knows whether it was added.
func (w *World) grow(p *process, h *hold, add int64, step int) (done, again bool) {
	o, began := w.oracle, time.Now()
	o.asks(h.entity, add, began)
	a := p.post("/v1/reservations/"+h.id+"/extend", rootToken, fmt.Sprintf(`{"ttl_ms":4000,"add":{"requests":%d},"step":%d}`, add, step))
	var d decision
	if a.status == fasthttp.StatusOK {
		if err := a.into(&d); err != nil {
			o.fail("%s answered a growth with %v", p.h.name, err)
		}
	}
	w.history.note(p.h.name, "grow %s by %d, step %d -> %d %s%s", h.id, add, step, a.status, d.Code, a.problem())
	switch {
	case d.Allowed:
		o.counted("grown")
		o.grown(p.h.name, h, add, began, &d)
		return true, false
	case a.status == fasthttp.StatusOK && d.Code == "entity_archived":
		o.archivedRefusal(p.h.name, h.entity, add, began)
	case a.status == fasthttp.StatusOK:
		o.counted("not grown")
		o.refused(p.h.name, h.entity, add, began, &d, h)
	case a.lost(), a.status == fasthttp.StatusServiceUnavailable:
		// It may be held until the reservation ends, which may be later now than its caller knows.
		o.unanswered(h.entity, add, began, h.expires.Add(patience+settleTime+2*w.c.ClockError))
		o.mu.Lock()
		defer o.mu.Unlock()
		h.unsure = add
		return false, true
	case a.status == fasthttp.StatusNotFound, a.status == fasthttp.StatusGone: // a restart of its origin may have forgotten it
		o.unanswered(h.entity, add, began, began)
	default:
		o.fail("%s answered a growth with %d %s", p.h.name, a.status, a.body)
	}
	return false, false
}

// grown notes what a hold has grown by and checks that no budget is overspent by it.
func (o *oracle) grown(at string, h *hold, add int64, began time.Time, d *decision) {
	o.extended(h, d.ExpiresAt)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.doneLocked(h.entity, add, began)
	h.amount, h.unsure = h.amount+add, 0
	for _, b := range o.mayTouch(h.entity, h.began) {
		if b.id.entity == o.w.c.Late && !h.holds(b) {
			b.maybe += h.amount // a budget that was made after the check now holds the whole call
		}
	}
	for _, b := range h.budgets {
		b.holding += add
		o.covered(at, b, add, began)
	}
}
