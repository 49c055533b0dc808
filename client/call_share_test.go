package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const (
	roundTrip = time.Millisecond
	shareWait = 2 * time.Millisecond
	uncrowded = 4
)

// sharingClient shares requests, as with its default HTTP client. Each request takes roundTrip.
func sharingClient(t *testing.T, nodes []*fakeNode, change func(*client.Options)) *client.Client {
	for _, n := range nodes {
		n.misbehave(always(fault{delay: roundTrip}))
	}
	c := newClient(t, nodes, change)
	client.ShareRequests(c)
	return c
}

// onLists gives f to the lists of checks, and roundTrip to all other requests.
func onLists(f fault) func(string) fault {
	return func(path string) fault {
		if path == "/v1/checks" {
			return f
		}
		return fault{delay: roundTrip}
	}
}

// atOnce runs callers at one instant, in the order of their numbers. It returns when all have ended.
func atOnce(callers int, call func(i int)) {
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() { call(i) })
		synctest.Wait()
	}
	all.Wait()
}

func (c *fakeCluster) requestsTo(path string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.bodies[path])
}

// stillHeld counts the reservations that were not released by the ids of their checks.
func (c *fakeCluster) stillHeld() (held int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range c.checkIDs {
		if id != "" && !slices.Contains(c.released, "/v1/reservations/"+id+"/release") {
			held++
		}
	}
	return held
}

func reserveAll(t *testing.T, c *client.Client, count int) []*client.Reservation {
	all := make([]*client.Reservation, count)
	atOnce(count, func(i int) {
		var err error
		if all[i], err = c.Reserve(t.Context(), oneCall, time.Hour); err != nil {
			t.Errorf("caller %d: %v", i, err)
		}
	})
	return all
}

func TestALoneCallerSendsItsOwnRequestAtOnce(t *testing.T) {
	var sent [2]map[string][]string
	for i, newOne := range []func(*testing.T, []*fakeNode, func(*client.Options)) *client.Client{newClient, sharingClient} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			c := newOne(t, nodes, nil)
			nodes[0].misbehave(always(fault{}))
			began := time.Now()
			for call := range 20 {
				r, err := c.Reserve(t.Context(), oneCall, time.Hour)
				if err == nil {
					err = r.CommitEvent(t.Context(), client.Event{ID: fmt.Sprint(call), Usage: client.Usage{"tokens": 1}})
				}
				if err != nil || time.Since(began) > 0 {
					t.Fatalf("call %d: %v after %v", call, err, time.Since(began))
				}
			}
			sent[i] = nodes[0].cluster.bodies
		})
	}
	if !maps.EqualFunc(sent[0], sent[1], slices.Equal) {
		t.Errorf("a client that shares has sent %v, want %v", sent[1], sent[0])
	}
}

func TestABurstSharesRequestsAndALimitAdmitsExactly(t *testing.T) {
	for _, encoding := range []client.Encoding{client.JSON, client.MsgPack} {
		inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
			const limit, callers = 1_000, 1_200
			cluster := nodes[0].cluster
			cluster.limit = limit
			c := sharingClient(t, nodes, func(o *client.Options) { o.Encoding = encoding })
			var mu sync.Mutex
			events := map[string]string{} // by reservation
			atOnce(callers, func(int) {
				r, err := c.Reserve(t.Context(), oneCall, time.Hour)
				if errors.Is(err, client.ErrDenied) {
					return
				}
				if err == nil {
					err = r.Commit(t.Context(), client.Usage{"tokens": 1})
				}
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				events[r.ID()] = r.Event(nil).ID
			})
			checks := cluster.requestsTo("/v1/check") + cluster.requestsTo("/v1/checks")
			ingests := cluster.requestsTo("/v1/ingest")
			if len(events) != limit || cluster.checks != callers || checks >= 100 || ingests >= 100 {
				t.Errorf("%d of %d checks are admitted, in %d requests, and committed in %d", len(events), cluster.checks, checks, ingests)
			}
			cluster.checkBooks(t, slices.Collect(maps.Values(events)))
		})
	}
}

func TestChecksThatWaitForTheLeaderHoldNobodyUp(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		const callers, stall = 200, time.Second
		cluster := nodes[0].cluster
		cluster.waits = map[string]time.Duration{"stalled": stall}
		c := sharingClient(t, nodes, nil)
		began := time.Now()
		atOnce(callers, func(i int) {
			account, most := "acme", shareWait+roundTrip
			if i < uncrowded || i%2 == 0 {
				account, most = "stalled", shareWait+2*roundTrip+stall
			}
			d, err := c.Check(t.Context(), client.CheckRequest{Account: account})
			if err != nil || !d.Allowed || time.Since(began) > most {
				t.Errorf("check %d of %s: %v after %v, want a decision within %v", i, account, err, time.Since(began), most)
			}
		})
		if cluster.checks != callers {
			t.Errorf("%d checks are counted for %d callers", cluster.checks, callers)
		}
	})
}

func TestACallerWhoLeavesAListTakesOnlyItsOwnReservationAlong(t *testing.T) {
	for name, after := range map[string]time.Duration{"before it is sent": roundTrip / 2, "on its way": roundTrip + roundTrip/2} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			const callers, leaver = 100, 50
			cluster := nodes[0].cluster
			c := sharingClient(t, nodes, func(o *client.Options) { o.WhenAway = client.FailOpen })
			soon, cancel := context.WithTimeout(t.Context(), after)
			defer cancel()
			atOnce(callers, func(i int) {
				ctx, want := t.Context(), error(nil)
				if i == leaver {
					ctx, want = soon, context.DeadlineExceeded
				}
				if _, err := c.Reserve(ctx, oneCall, time.Hour); !errors.Is(err, want) {
					t.Errorf("%s: caller %d: %v", name, i, err)
				}
			})
			time.Sleep(time.Second)
			wasSent := after > roundTrip
			if held := cluster.stillHeld(); held != callers-1 || wasSent != (cluster.count(&cluster.checks) == callers) {
				t.Errorf("%s: %d of %d reservations are held", name, held, cluster.checks)
			}
		})
	}
}

func TestALostListLeavesNothingReservedAndEveryCallerRetries(t *testing.T) {
	for _, f := range []fault{{dropAfter: true}, {dropBefore: true}, {status: 503}, {status: 429, retryAfter: "1"}, {delay: 11 * time.Second}} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			const callers = 100
			c := sharingClient(t, nodes, func(o *client.Options) { o.WhenAway = client.FailOpen })
			client.LeaveRetries(c, 0) // the callers earn fewer than they would need one by one
			nodes[0].misbehave(onLists(f))
			degraded := slices.ContainsFunc(reserveAll(t, c, callers), func(r *client.Reservation) bool { return r == nil || r.Degraded() })
			time.Sleep(time.Minute)
			if held := nodes[0].cluster.stillHeld(); held != callers || degraded {
				t.Errorf("%+v: %d reservations are held for %d callers; one has no decision: %v", f, held, callers, degraded)
			}
		})
	}
}

func TestTimeInTheLaneNeverFailsOpen(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		const timeout = 100 * time.Millisecond
		nodes[0].cluster.waits = map[string]time.Duration{"acme": 0}
		c := sharingClient(t, nodes, func(o *client.Options) { o.WhenAway, o.Timeout = client.FailOpen, timeout })
		nodes[0].misbehave(always(fault{delay: timeout - roundTrip}))
		for i, r := range reserveAll(t, c, 50) {
			if r == nil || r.Degraded() {
				t.Fatalf("caller %d has no decision", i)
			}
		}
	})
}

func TestOneBadCheckFailsOnlyItsCallerAlsoAtAnOlderNode(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			const callers, bad = 60, 30
			cluster := nodes[0].cluster
			cluster.isOld = isOld
			c := sharingClient(t, nodes, func(o *client.Options) { o.MaxTries = 1 })
			burst := func() {
				atOnce(callers, func(i int) {
					req, want := oneCall, error(nil)
					if i == bad {
						req.Account, want = "malformed", client.ErrInvalidRequest
					}
					if _, err := c.Check(t.Context(), req); !errors.Is(err, want) {
						t.Errorf("caller %d: %v", i, err)
					}
				})
			}
			burst()
			burst()
			time.Sleep(time.Minute)
			burst()
			want := map[bool]int{false: 3, true: 2}[isOld]
			if lists := cluster.requestsTo("/v1/checks"); lists != want {
				t.Errorf("a node that is old (%v) has got %d lists, want %d", isOld, lists, want)
			}
		})
	}
}

func TestOneBadCommitFailsOnlyItsCaller(t *testing.T) {
	for _, metric := range []string{"typo", "malformed"} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			const callers, bad = 60, 30
			cluster := nodes[0].cluster
			cluster.rejectsTypos()
			all := reserveAll(t, sharingClient(t, nodes, nil), callers)
			ids := make([]string, callers)
			atOnce(callers, func(i int) {
				used, want := client.Usage{"tokens": 1}, error(nil)
				if i == bad {
					used, want = client.Usage{metric: 1}, client.ErrRejected
				}
				if err := all[i].Commit(t.Context(), used); !errors.Is(err, want) {
					t.Errorf("%s: caller %d: %v", metric, i, err)
				}
				ids[i] = all[i].Event(nil).ID
			})
			cluster.checkBooks(t, ids)
		})
	}
}

func TestAListHasOneOriginAndIsBounded(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		const callers, padding = 600, 1_000
		c := sharingClient(t, nodes, nil)
		atOnce(callers, func(i int) {
			r := client.OpenReservation(c, fmt.Sprintf("rsv_000%d%d", i%3, i), time.Now().Add(time.Hour))
			e := client.Event{Usage: client.Usage{"tokens": 1}}
			if i%3 == 0 {
				e.Metadata = map[string]string{"note": strings.Repeat("x", padding)}
			}
			if err := r.CommitEvent(t.Context(), e); err != nil {
				t.Error(err)
			}
		})
		bodies := nodes[0].cluster.bodies["/v1/ingest"]
		for _, body := range bodies {
			events := strings.Count(body, "rsv_")
			origin := body[strings.Index(body, "rsv_"):][:len("rsv_0000")]
			if strings.Count(body, origin) != events || events > 100 || len(body) > 65<<10 {
				t.Errorf("a request of %d bytes has %d events, %d of them from %s", len(body), events, strings.Count(body, origin), origin)
			}
		}
		if len(bodies) > 20 {
			t.Errorf("%d commits took %d requests", callers, len(bodies))
		}
	})
}

func TestCallersInAListGetThroughWithARenewedToken(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		var asked atomic.Int64
		reserveAll(t, sharingClient(t, nodes, func(o *client.Options) {
			o.Token = ""
			o.TokenSource = func() (string, error) {
				if asked.Add(1) == 1 {
					return "bt_expired", nil
				}
				return testToken, nil
			}
		}), 50)
	})
}

func TestSharedCallsAreChargedOnceThroughAnyFault(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
		c := sharingClient(t, nodes, func(o *client.Options) { o.WhenAway = client.FailOpen })
		for _, n := range nodes {
			n.misbehave(func(path string) fault {
				f := chaos(path)
				f.twice = false // that needs a connection
				f.delay += roundTrip
				return f
			})
		}
		const callers, calls = 100, 5
		ids := make([]string, callers*calls)
		atOnce(callers, func(i int) {
			for call := range calls {
				r, err := c.Reserve(t.Context(), oneCall, time.Hour)
				if err == nil {
					err = r.Commit(t.Context(), client.Usage{"tokens": 1})
					ids[i*calls+call] = r.Event(nil).ID
				}
				if err != nil && !errors.Is(err, client.ErrQueued) {
					t.Error(err)
				}
			}
		})
		time.Sleep(10 * time.Minute)
		nodes[0].cluster.checkBooks(t, ids)
	})
}
