package gateway

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// talkUntilRefused has one turn after another, and returns the longest time from the end of a turn's audio to its outcome.
func (p *peer) talkUntilRefused() (longest time.Duration) {
	p.Helper()
	for {
		p.say(2)
		said := time.Now()
		e := p.next("response.created")
		if longest = max(longest, time.Since(said)); e.Type != "error" {
			e = p.next("response.done")
		}
		if e.Type == "error" {
			if closed := p.expect("closed"); e.Error.Code != "insufficient_quota" || closed.closed != socket.Refused {
				p.Errorf("the session ends with %+v and %+v", e, closed)
			}
			return longest
		}
	}
}

func TestASessionSpendsToItsLimitWithoutWaitingForItself(t *testing.T) {
	t.Parallel()
	for limit := int64(300); limit < 1500; limit += suite.Size[int64](4*97, 97) {
		withSockets(t, limit, func(t *testing.T, r *socketRig) {
			p := r.dial(voicePath)
			p.update(`"instructions":"[[out=40]]","audio":{"input":{"transcription":{"model":"scribe"}}}`)
			p.expect("session.updated")
			waited := p.talkUntilRefused()
			var conversation int64
			for _, e := range r.equalsBooks() {
				conversation = max(conversation, tokens(e.Usage))
			}
			// The next turn has 3 s of audio, is transcribed, and begins with 64 tokens of output. Estimates are a tenth higher.
			next := (conversation+2*30)*12/10 + 64 + 30
			if left := limit - r.node.spent(); left < 0 || left > next || waited > 2*sessionPoll {
				t.Errorf("%d of %d tokens are left, the next turn takes %d, and one has waited %v", left, limit, next, waited)
			}
		})
	}
}

func (n *node) standsFor(amount int64) {
	n.with(func() { n.holds["idle"], n.checks["idle"] = amount, client.CheckRequest{Standing: "idle"} })
}

func TestASessionWaitsOnlyForReservationsThatEnd(t *testing.T) {
	t.Parallel()
	const limit, others = 2000, 1700
	for name, c := range map[string]struct {
		occupy func(r *socketRig)
		goesOn bool
		least  time.Duration
	}{
		"an idle session at another gateway": {
			occupy: func(r *socketRig) { r.node.standsFor(others) },
		},
		"a call at another gateway": {
			occupy: func(r *socketRig) {
				r.node.with(func() { r.node.holds["call"] = others })
				time.AfterFunc(5*time.Second, func() { r.node.with(func() { delete(r.node.holds, "call") }) })
			}, goesOn: true, least: 5 * time.Second,
		},
		"a call that outlasts the session's patience": {
			occupy: func(r *socketRig) { r.node.with(func() { r.node.holds["call"] = others }) }, least: maxSessionWait,
		},
		"a call at this gateway, whose reservation does not change": {
			occupy: func(r *socketRig) {
				r.node.with(func() { r.node.full = true })
				r.dial("/v1/responses").turn(fmt.Sprintf(`"model":"m","max_output_tokens":%d,"input":"[[out=500]]"`, others-100))
				time.Sleep(100 * time.Millisecond)
				r.node.with(func() { r.node.full = false })
			}, goesOn: true, least: 4900 * time.Millisecond,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSockets(t, limit, func(t *testing.T, r *socketRig) {
				p := r.dial(voicePath)
				p.expect("session.created")
				c.occupy(r)
				began := time.Now()
				p.say(60)
				soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
				defer cancel()
				if err := p.conn.Ping(soon); err != nil && c.least > 0 {
					t.Errorf("a ping behind the audio that is held: %v", err)
				}
				e := p.next("response.created")
				if waited := time.Since(began); (e.Type != "error") != c.goesOn || waited < c.least || waited > c.least+2*sessionPoll {
					t.Errorf("after %v: %+v", waited, e)
				}
			})
		})
	}
}

func TestASessionThatSendsWithoutEndWhileItIsHeldIsClosed(t *testing.T) {
	t.Parallel()
	withSockets(t, 1000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.expect("session.created")
		r.node.with(func() { r.node.holds["call"] = 700 })
		p.sound(600, 1)
		p.expectError(503, "too much")
		p.expect("closed")
		if time.Sleep(time.Minute); r.gateway.bodies.Used() > 0 {
			t.Errorf("%d bytes are left", r.gateway.bodies.Used())
		}
	})
}

func TestAResponseGetsTheRestOfItsBudgetInSmallSteps(t *testing.T) {
	t.Parallel()
	for limit := int64(600); limit < 700; limit += suite.Size[int64](60, 20) {
		withSockets(t, limit, func(t *testing.T, r *socketRig) {
			p := r.dial(voicePath)
			p.update(`"instructions":"[[out=4000]]","audio":{"input":{"turn_detection":null}}`)
			p.send(`{"type":"response.create"}`)
			p.expect("response.done")
			p.expectError(429, "budget")
			const margin = 2*16 + 20 // what the provider makes before it stops, one step, and the error of the prompt's estimate
			if r.equalsBooks(); limit-r.node.spent() > margin || r.node.spent() > limit {
				t.Errorf("%d of %d tokens are spent", r.node.spent(), limit)
			}
		})
	}
}

func TestAResponseThatEndsBeforeItsCutEndsNoSession(t *testing.T) {
	t.Parallel()
	withSockets(t, 1000, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.update(`"instructions":"[[out=250]]","audio":{"input":{"turn_detection":null}}`)
		p.expect("session.updated")
		r.node.with(func() { r.node.holds["call"], r.node.growthTakes = r.node.limit-r.node.held(), time.Second })
		p.send(`{"type":"response.create"}`)
		if e := p.expect("response.done"); e.Response.Status != "completed" {
			t.Fatalf("%+v", e)
		}
		time.Sleep(5 * time.Second)
		r.node.with(func() { delete(r.node.holds, "call"); r.node.growthTakes = 0 })
		p.send(`{"type":"response.create"}`)
		p.expect("response.done")
	})
}

func TestASessionWhoseResponseIsCutEndsOnlyIfItsBudgetIsSpent(t *testing.T) {
	t.Parallel()
	const limit, others = 2000, 1600
	runsFor := func(r *socketRig, d time.Duration) {
		r.node.with(func() { r.node.holds["call"] = others })
		time.AfterFunc(d, func() { r.node.with(func() { delete(r.node.holds, "call") }) })
	}
	for name, c := range map[string]struct {
		occupy func(r *socketRig)
		code   string
		goesOn bool
	}{
		"by its own reservation, which is settled late": {
			occupy: func(r *socketRig) { r.node.with(func() { r.node.ingestTakes = time.Second }) },
			code:   "insufficient_quota",
		},
		"by an idle session": {
			occupy: func(r *socketRig) { r.node.standsFor(others) },
			code:   "insufficient_quota",
		},
		"by a call that outlasts the session's patience": {
			occupy: func(r *socketRig) { runsFor(r, 3*maxSessionWait) },
			code:   "rate_limit_exceeded",
		},
		"by a call that ends soon": {
			occupy: func(r *socketRig) { runsFor(r, maxSessionWait) },
			code:   "unavailable",
			goesOn: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSockets(t, limit, func(t *testing.T, r *socketRig) {
				p := r.dial(voicePath)
				p.update(`"instructions":"[[out=4000]]"`)
				p.expect("session.updated")
				c.occupy(r)
				p.say(1)
				if e := p.expect("response.done"); e.Response.Status != "cancelled" {
					t.Fatalf("the response is not cut: %+v", e)
				}
				if e := p.expect("error"); e.Error.Code != c.code {
					t.Fatalf("got %+v, want the code %s", e, c.code)
				}
				if c.goesOn {
					p.update(`"instructions":"[[out=10]]"`)
					p.say(1)
					if e := p.expect("response.done"); e.Response.Status != "completed" {
						t.Errorf("the next response: %+v", e)
					}
					p.conn.CloseNow()
				} else if e := p.expect("closed"); e.closed != socket.Refused {
					t.Errorf("%+v", e)
				}
				r.node.with(func() { delete(r.node.holds, "idle") })
				if r.equalsBooks(); r.node.spent() > limit {
					t.Errorf("%d of %d tokens are spent", r.node.spent(), limit)
				}
			})
		})
	}
}

func TestASessionThatSpendsItsDollarsEndsWithAFinalRefusal(t *testing.T) {
	t.Parallel()
	for limit := int64(4 * cent); limit < 7*cent; limit += suite.Size[int64](cent*74/100, cent*7/100) {
		withSockets(t, 0, func(t *testing.T, r *socketRig) {
			r.node.with(func() {
				r.node.inDollars(limit)
				r.node.prices = map[string]price{"voice": testPrices["gpt-realtime"]}
			})
			p := r.dial(voicePath)
			p.update(`"instructions":"[[out=100]]"`)
			p.expect("session.updated")
			p.talkUntilRefused()
			if r.equalsBooks(); r.node.spent() > limit {
				t.Errorf("%d of %d are spent", r.node.spent(), limit)
			}
		})
	}
}

func TestAResponseThatItsBudgetCannotPayIsCanceledAtOnce(t *testing.T) {
	t.Parallel()
	withSockets(t, 500, func(t *testing.T, r *socketRig) {
		p := r.dial(voicePath)
		p.update(`"instructions":"[[out=220]] [[again]]"`)
		p.say(2)
		if e := p.next(); e.Error.Code != "insufficient_quota" {
			t.Errorf("%+v", e)
		}
		if lines := r.equalsBooks(); len(lines) != 2 || lines[1].Reservation != "" || lines[1].Usage["output_tokens"] > 5 {
			t.Errorf("%+v", lines)
		}
	})
}

func TestAResponseThatFollowsAtOnceIsNotCanceledForTheReservationBefore(t *testing.T) {
	t.Parallel()
	for limit := int64(520); limit < 680; limit += 40 {
		withSockets(t, limit, func(t *testing.T, r *socketRig) {
			r.node.with(func() { r.node.ingestTakes = firstPoll })
			p := r.dial(voicePath)
			p.update(`"instructions":"[[out=100]] [[again]]"`)
			p.say(1)
			for range 2 {
				if e := p.expect("response.done"); e.Response.Status != "completed" {
					t.Errorf("with a limit of %d: %+v", limit, e)
				}
			}
		})
	}
}
