package simulation

import (
	"fmt"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// A check may name an event that is recorded if its reservation expires (on_expiry), as a gateway's
// checks do. Its caller reports under the same id. The rules:
//
//   - If nobody reports or releases, the event is recorded once, with what was held, and the room stays
//     set aside until then. Only a crash of the origin's machine, or its removal, may lose it or a growth.
//   - It is not recorded before the expiry, after a release that was answered in time, or for a check that
//     was answered without a reservation. But a 503 may be for a check that has reached the log, and only
//     its node knows that nobody got the reservation. A crash of its machine loses that.
//   - If the caller's own event was answered with quorum, that is the one in the ledger.

// lapsesFrom is the first seed whose scenario may have on_expiry, a late budget, or ten minutes; see moreFrom.
const lapsesFrom = 4_000_000_000

// lapse is the event that a check has named.
type lapse struct {
	id     string
	entity string
	amount int64  // that the check asked for
	hold   *hold  // nil: its caller knows of none
	never  string // why it must not be recorded; empty: it may be
	unsure *hold  // the node and time of a check that got a 503
}

// lapse returns what a caller's next check names, or nil.
func (c *client) lapse(entity string, amount int64) *lapse {
	if !c.later.chance(c.w.c.OnExpiry) {
		return nil
	}
	c.n++
	l := &lapse{id: fmt.Sprintf("%s-%d", c.name, c.n), entity: entity, amount: amount}
	o := c.w.oracle
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lapses[l.id] = l
	return l
}

// field returns what a check says of l, with a comma before it.
func (l *lapse) field() string {
	if l == nil {
		return ""
	}
	return `,"on_expiry":{"event_id":"` + l.id + `"}`
}

// never notes that l, if there is one, must not be recorded.
func (o *oracle) never(l *lapse, why string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if l != nil {
		l.never = why
	}
}

// ungranted notes that the check of l, if there is one, was answered without a reservation.
func (o *oracle) ungranted(l *lapse, status int, node string, began time.Time) {
	o.never(l, "its check was answered without a reservation")
	o.mu.Lock()
	defer o.mu.Unlock()
	if l != nil && status == http.StatusServiceUnavailable {
		l.unsure = &hold{from: node, began: began}
	}
}

// forgets notes that a node may lose the reservations that it has made so far.
func (o *oracle) forgets(node string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forgot[node] = time.Now()
}

func (o *oracle) mayBeForgotten(h *hold) bool { return !o.forgot[h.from].Before(h.began) }

// mustLapse reports whether a reservation's origin has to record its event, as things stand.
func (o *oracle) mustLapse(h *hold) bool {
	return h.lapse != nil && !h.released && o.events[h.lapse.id] == nil && !o.mayBeForgotten(h)
}

// mayHaveLapsed notes a settled event that its origin has made, or may have if it was reported too.
func (o *oracle) mayHaveLapsed(l *lapse, reported bool, charged map[*budget]int64) {
	for b, amount := range charged {
		b.maybe += amount
	}
	if h := l.hold; !reported && h != nil && time.Now().Before(h.expires) {
		o.failLocked("CHARGED EARLY: %s is recorded %v before %s expires", l.id, time.Until(h.expires), h.id)
	}
}

// overtaken reports whether an origin may have used the id of a caller's event by now.
func (o *oracle) overtaken(e *event, h *hold) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lapses[e.id] != nil && !time.Now().Before(h.expires)
}

// awaitLapses waits until the event of every abandoned reservation is recorded.
func (w *World) awaitLapses() bool {
	o := w.oracle
	return w.within(returnWait, "every reservation that nobody reported is charged", func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		for id, l := range o.lapses {
			if h := l.hold; h != nil && !h.released && !o.mayBeForgotten(h) && !o.inLedger[id] {
				return false
			}
		}
		return true
	})
}

// judgeLapse checks a line of a replica's ledger that an origin has made.
func (o *oracle) judgeLapse(p *process, ev *schema.Event) {
	l := o.lapses[ev.ID]
	if l == nil || len(ev.Usage) != 1 || len(ev.Entities) != 1 || ev.Entities[0] != l.entity {
		o.failLocked("%s has recorded on expiry what no check has named: %+v", p.h.name, ev)
		return
	}
	if l.never != "" && (l.unsure == nil || !o.mayBeForgotten(l.unsure)) {
		o.failLocked("FALSELY CHARGED: %s has %s, although %s", p.h.name, l.id, l.never)
	}
	if e := o.events[l.id]; e != nil && e.quorum {
		o.failLocked("LOST: %s has what %s held, although its caller's event was settled", p.h.name, l.id)
	}
	amount, least, most := ev.Usage[0].Amount, l.amount, l.amount
	if h := l.hold; h != nil {
		if most = h.amount + h.unsure; !o.mayBeForgotten(h) {
			least = h.amount
		}
		charged := o.charges(p.machine, ev.Charges)
		for _, b := range h.budgets {
			if charged[b] != amount && !o.w.moves(l.entity) {
				o.failLocked("%s charges %s with %d for %s, which held %d of it", p.h.name, b.id, charged[b], l.id, amount)
			}
		}
	}
	if amount < least || amount > most {
		o.failLocked("%s has %s with %d, but its reservation held %d to %d", p.h.name, l.id, amount, least, most)
	}
}

// judgeReplacement checks that lines begin with the void of an event on expiry, and that the same entry records the late event.
func (o *oracle) judgeReplacement(p *process, lapse *schema.Line, lines []schema.Line) {
	void, was := &lines[0], lapse.Event.Usage
	if delta := void.Event.Usage; void.Corrects != lapse.Seq || len(was) != 1 || len(delta) != 1 || was[0].Amount+delta[0].Amount != 0 {
		o.failLocked("%s voids %s of %v by %v", p.h.name, lapse.Event.ID, was, delta)
	}
	if len(lines) < 2 || lines[1].Index != void.Index || lines[1].Event.ID != lapse.Event.ID+"-late" {
		o.failLocked("LOST: %s voids %s, and records nothing in its place", p.h.name, lapse.Event.ID)
	}
}
