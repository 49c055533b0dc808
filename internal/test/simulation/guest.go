package simulation

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The guest's account is outside the oracle's books. Its callers judge neighbours:
//
//	guest
//	├─ gus    no limit
//	└─ gwen   a concurrency limit, which her callers fill and never exceed
const (
	guestAccount = "guest"
	gwenCalls    = 3
)

var guestEvents atomic.Int64

func (w *World) welcomeGuest(d *dice) {
	for _, body := range []fsm.Body{
		fsm.PutAccount{ID: guestAccount},
		fsm.PutEntities{Account: guestAccount, Items: []schema.Entity{{ID: "gus", Type: "user"}, {ID: "gwen", Type: "user"}}},
		access.Body(access.PutPolicy{Policy: access.Policy{ID: "few", Account: guestAccount, Concurrent: gwenCalls}}),
		access.Body(access.BindPolicy{Account: guestAccount, ID: "few", Entities: []string{"gwen"}}),
	} {
		w.mustPropose(d, body)
	}
}

// checkGuest has a node decide one call. The decision has no code if the node has not.
func (w *World) checkGuest(p *process, entity string) (d decision) {
	a := p.post("/v1/check", rootToken, fmt.Sprintf(`{"account":%q,"entities":[%q],"usage":{"requests":1},"reserve_ttl_ms":60000}`, guestAccount, entity))
	w.history.note(p.h.name, "check %s -> %d %s", entity, a.status, a.body)
	if a.status == fasthttp.StatusOK {
		_ = a.into(&d)
	}
	return d
}

// guestEvent returns the body that settles a call.
func guestEvent(entity, reservation string) string {
	if reservation != "" {
		reservation = fmt.Sprintf(`,"reservation":%q`, reservation)
	}
	return fmt.Sprintf(`{"events":[{"id":"g%d","account":%q,"entities":[%q],"usage":{"requests":1}%s}]}`, guestEvents.Add(1), guestAccount, entity, reservation)
}

// everyNodeServes reports whether each node decides a call and records its event, by itself and in good time.
func (w *World) everyNodeServes(after string) bool {
	for _, h := range w.all() {
		if !w.within(servesWait, fmt.Sprintf("%s decides and records after %s", h.name, after), func() bool {
			p := h.running()
			if p == nil {
				return false
			}
			d := w.checkGuest(p, "gus")
			return d.Allowed && p.post("/v1/ingest", rootToken, guestEvent("gus", d.Reservation)).status == fasthttp.StatusOK
		}) {
			return false
		}
	}
	return true
}

// restartInTurn stops and starts each node while gwen's callers use all her slots.
func (w *World) restartInTurn(d *dice) {
	var over atomic.Bool
	var callers sync.WaitGroup
	for i := range gwenCalls {
		own := newDice(uint64(d.upTo(1<<60)), uint64(i))
		callers.Go(func() {
			for !over.Load() && !w.oracle.hasFailed() {
				w.callAsGwen(own)
			}
		})
	}
	for _, h := range w.all() {
		time.Sleep(d.wait(0, time.Second))
		w.oracle.count(func(s *Stats) *int64 { return &s.Stops })
		h.stop(h.running(), 5*time.Second)
		time.Sleep(d.wait(0, 3*time.Second))
		w.restart(h)
		w.within(servesWait, h.name+" is back", w.allReady)
	}
	over.Store(true)
	callers.Wait()
	w.fillSlotsAndStop(d)
}

// callAsGwen makes one call, and ends it at any node, in any way.
func (w *World) callAsGwen(d *dice) {
	reservation := w.takeSlot(d, w.anyone(d))
	time.Sleep(pick(d, d.wait(0, 100*time.Millisecond), d.wait(0, 3*time.Second)))
	w.freeSlot(d, reservation)
}

// takeSlot makes a call that is within gwen's limit, at first at one node.
func (w *World) takeSlot(d *dice, p *process) string {
	var got decision
	w.within(servesWait, "a call of gwen is decided", func() bool {
		got = w.checkGuest(p, "gwen")
		if got.Code == "" {
			time.Sleep(2 * w.c.RoundTrip) // for so long, a call whose wait has run out counts against the limit
		}
		p = w.anyone(d)
		return got.Code != ""
	})
	if !got.Allowed {
		w.oracle.fail("FALSELY DENIED: a call within a concurrency limit has got %q beside a planned stop", got.Code)
	}
	return got.Reservation
}

func (w *World) freeSlot(d *dice, reservation string) {
	path, body := pick(d, "/v1/ingest", "/v1/ingest?ack=node"), guestEvent("gwen", reservation)
	if d.chance(30) {
		path, body = "/v1/reservations/"+reservation+"/release", ""
	}
	mayHaveEnded := false // by an attempt whose answer was lost; a node that has restarted since no longer knows the id
	w.within(servesWait, "a call of gwen ends", func() bool {
		p := w.anyone(d)
		a := p.post(path, rootToken, body)
		w.history.note(p.h.name, "%s for %s -> %d %s", path, reservation, a.status, a.body)
		switch a.status {
		case fasthttp.StatusOK, fasthttp.StatusAccepted, fasthttp.StatusGone:
			return true
		case fasthttp.StatusNotFound:
			return mayHaveEnded
		}
		mayHaveEnded = true
		return w.oracle.hasFailed()
	})
}

// fillSlotsAndStop leaves all of gwen's calls to a stopped node. Each frees its slot when it ends, and not before.
func (w *World) fillSlotsAndStop(d *dice) {
	p := w.anyone(d)
	var running []string
	for range gwenCalls {
		running = append(running, w.takeSlot(d, p))
	}
	p.h.stop(p, 5*time.Second)
	for i := range running {
		if got := w.checkGuest(w.anyone(d), "gwen"); got.Allowed {
			w.oracle.fail("A PERMIT TOO MANY: %s has stopped, and gwen has %d calls", p.h.name, gwenCalls+1)
		}
		w.freeSlot(d, running[i])
		running[i] = w.takeSlot(d, w.anyone(d))
	}
	w.restart(p.h)
	for _, reservation := range running {
		w.freeSlot(d, reservation)
	}
}
