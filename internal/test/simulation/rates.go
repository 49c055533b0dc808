package simulation

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// erin's calls are counted by a policy, not by a budget: so many a second, and so many at once.
const (
	erinRate  = 20 // a second, and as many at once
	erinCalls = 5  // under way
)

// erinsPolicy is bound to erin alone.
func erinsPolicy() []fsm.Body {
	return []fsm.Body{
		access.Body(access.PutPolicy{Policy: access.Policy{
			ID: "gentle", Account: account, Concurrent: erinCalls,
			RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: erinRate, Every: "second", Burst: erinRate}},
		}}),
		access.Body(access.BindPolicy{Account: account, ID: "gentle", Entities: []string{"erin"}}),
	}
}

// admitted is a call that was let through at some moment between the two.
type admitted struct{ began, answered time.Time }

// callErin has a node decide one call. A ttl of 0 holds nothing.
func (w *World) callErin(p *process, ttl time.Duration) (d decision, call admitted, answered bool) {
	call.began = time.Now()
	a := p.post("/v1/check", rootToken, checkBody("erin", 1, ttl, nil))
	call.answered = time.Now()
	w.history.note(p.h.name, "check erin %v -> %d %s", ttl, a.status, a.body)
	if a.status != fasthttp.StatusOK {
		return d, call, false
	}
	if err := a.into(&d); err != nil {
		w.oracle.fail("%s answered a check with %v", p.h.name, err)
	}
	if d.Code != "ok" && d.Code != "ungoverned" && d.Code != "rate_limited" {
		w.oracle.fail("%s decided %s for erin, which nothing here can lead to", p.h.name, d.Code)
	}
	return d, call, true
}

// botherErin calls for erin while things go wrong. Some calls are released, some expire, some hang up.
func (c *client) botherErin() {
	for {
		select {
		case <-c.w.stop:
			return
		case <-time.After(c.d.wait(0, c.w.c.Pace)):
		}
		p := c.w.anyone(c.d)
		if p == nil {
			continue
		}
		d, _, _ := c.w.callErin(p, 2*time.Second)
		time.Sleep(c.d.wait(0, 100*time.Millisecond))
		if p = c.w.anyone(c.d); d.Reservation != "" && p != nil && c.d.chance(80) {
			p.post("/v1/reservations/"+d.Reservation+"/release", rootToken, "")
		}
	}
}

// judgeErin checks, once all is well, that no permit has leaked and that no rate is passed.
func (w *World) judgeErin(d *dice) {
	for n := range erinCalls {
		if !w.within(spendWait, fmt.Sprintf("A PERMIT LEAKED: call %d of %d at once is let through", n+1, erinCalls), func() bool {
			got, _, _ := w.callErin(w.anyone(d), time.Minute)
			return got.Allowed
		}) {
			return
		}
	}
	for _, p := range w.up() {
		if got, _, _ := w.callErin(p, time.Minute); got.Allowed {
			w.oracle.fail("A PERMIT TOO MANY: %s lets call %d of %d through\n%s", p.h.name, erinCalls+1, erinCalls, w.describe())
			return
		}
	}
	var (
		mu    sync.Mutex
		all   []admitted
		calls sync.WaitGroup
	)
	// No call waits for the one before it. Otherwise far nodes would be offered fewer calls than the limit allows.
	for end := time.Now().Add(2500 * time.Millisecond); time.Now().Before(end); time.Sleep(25 * time.Millisecond) {
		for _, p := range w.up() {
			calls.Go(func() {
				if got, call, _ := w.callErin(p, 0); got.Allowed {
					mu.Lock()
					all = append(all, call)
					mu.Unlock()
				}
			})
		}
	}
	calls.Wait()
	if most := mostWithin(all, time.Second); most > 2*erinRate {
		w.oracle.fail("A RATE PASSED: %d calls within a second, of %d and a burst of %d", most, erinRate, erinRate)
	}
	if len(all) < 2*erinRate {
		w.oracle.fail("NOT LIVE: %d calls are let through in 2.5 s, of %d a second", len(all), erinRate)
	}
}

// mostWithin is the most calls that were certainly let through within any window.
func mostWithin(all []admitted, window time.Duration) (most int) {
	slices.SortFunc(all, func(a, b admitted) int { return a.began.Compare(b.began) })
	for i, first := range all {
		n := 0
		for _, c := range all[i:] {
			if !c.answered.After(first.began.Add(window)) {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}
