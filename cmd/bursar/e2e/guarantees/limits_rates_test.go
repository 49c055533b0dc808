package guarantees

import (
	"fmt"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// putRateLimit puts a policy on an entity that it makes for it, below the account's root.
func putRateLimit(c *e2e.Cluster, entity string, policy map[string]any) {
	c.T.Helper()
	accounts := "/v1/accounts/" + e2e.Account
	c.Put(0, accounts+"/entities", client.Entities{Entities: []client.Entity{{ID: entity, Type: "team"}}})
	c.Put(0, accounts+"/policies/"+entity, policy)
	c.Put(0, accounts+"/policies/"+entity+"/bindings", map[string]any{"keys": []string{}, "entities": []string{entity}})
}

// checkOnce has node i decide a call of an entity.
func checkOnce(c *e2e.Cluster, i int, entity string, ttl int64) (answer client.CheckResponse) {
	c.T.Helper()
	c.Decided(i, "/v1/check", client.CheckRequest{Account: e2e.Account, Entities: []string{entity}, ReserveTTLMS: ttl}, &answer)
	return answer
}

// applyDemand has callers ask a node for calls of an entity, more than are let through. pressed is for how long
// refusals followed each other closely. While a busy machine keeps callers from asking, nothing is owed to them.
func applyDemand(c *e2e.Cluster, i int, entity string, callers int, span time.Duration) (admitted int, pressed time.Duration) {
	const closely = 100 * time.Millisecond
	request := client.CheckRequest{Account: e2e.Account, Entities: []string{entity}}
	var mu sync.Mutex
	var refused time.Time
	var all sync.WaitGroup
	for end := time.Now().Add(span); callers > 0; callers-- {
		all.Go(func() {
			for time.Now().Before(end) {
				var answer client.CheckResponse
				err := c.Call(http.MethodPost, "http://"+c.Nodes[i].HTTP+"/v1/check", request, &answer)
				mu.Lock()
				if answer.Allowed {
					admitted++
				} else if err == nil {
					if gap := time.Since(refused); gap < closely {
						pressed += gap
					}
					refused = time.Now()
				}
				mu.Unlock()
				if !answer.Allowed {
					time.Sleep(suite.Size(25*time.Millisecond, 5*time.Millisecond))
				}
			}
		})
	}
	all.Wait()
	return admitted, pressed
}

func TestRateLimitsHoldAcrossTheCluster(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team", 1_000_000)
	perMinute := func(limit, burst int64) map[string]any {
		return map[string]any{"rate_limits": []map[string]any{{"capability": "requests", "limit": limit, "every": "minute", "burst": burst}}}
	}
	putRateLimit(c, "idle", perMinute(60, 60))
	putRateLimit(c, "busy", perMinute(1_200, 20))
	putRateLimit(c, "slow", map[string]any{"concurrent": 3})

	// One node alone gets the whole burst, and the others know.
	began := time.Now()
	burst, others := 0, 0
	for burst < 60 && checkOnce(c, 2, "idle", 0).Allowed {
		burst++
	}
	for _, i := range []int{2, 0, 1} {
		got, _ := applyDemand(c, i, "idle", 4, time.Second)
		others += got
	}
	back := int(time.Since(began).Seconds()) + 1
	if burst < 57 || burst+others > 60+back {
		t.Errorf("a burst of 60 on one node: %d admitted, then %d more on all, while %d came back", burst, others, back)
	}

	// Demand above the limit gets the limit, wherever it comes from.
	applyDemand(c, 0, "busy", 2, 2*time.Second)
	for _, i := range []int{0, 1} {
		const each, slack = time.Minute / 1_200, 300 * time.Millisecond
		span := suite.Size(2*time.Second, 6*time.Second)
		start := time.Now()
		got, pressed := applyDemand(c, i, "busy", 4, span)
		took := time.Since(start)
		if least, most := max(1, int((pressed-slack)/each)), int(took/each)+1+20; got < least || got > most {
			t.Errorf("%d admitted by %s in %v, with refusals for %v; want %d to %d", got, c.Nodes[i].Name, took, pressed, least, most)
		}
	}

	countPermits(c)

	// The leader's memory dies with it, and what was used does not come back.
	leader := c.Leader()
	next := (leader + 1) % 3
	c.Nodes[leader].Cmd.Process.Signal(syscall.SIGKILL)
	c.Nodes[leader].Wait(e2e.StopWithin)
	after, _ := applyDemand(c, next, "idle", 4, suite.Size(3*time.Second, 8*time.Second))
	for end := time.Now().Add(e2e.ReadyWithin); after == 0 && time.Now().Before(end); { // an election may take several rounds
		after, _ = applyDemand(c, next, "idle", 4, time.Second)
	}
	if all, back := burst+others+after, int(time.Since(began).Seconds())+1; all > 60+back {
		t.Errorf("%d admitted in all, of 60 and %d that came back", all, back)
	}
	if after == 0 {
		t.Error("nothing is admitted without the first leader")
	}
}

// countPermits holds three calls of which three may run, and ends them in three ways.
func countPermits(c *e2e.Cluster) {
	c.T.Helper()
	const ttl = 300_000                        // ms; none expires during the test
	const transitWait = 500 * time.Millisecond // after which a node answers though the permit is still on its way to the leader
	var held []string
	take := func(i int) error {
		answer := checkOnce(c, i, "slow", ttl)
		if !answer.Allowed {
			return fmt.Errorf("refused: %s", answer.Code)
		}
		held = append(held, answer.Reservation)
		return nil
	}
	full := func(when string) {
		c.T.Helper()
		for i := range c.Nodes {
			if answer := checkOnce(c, i, "slow", ttl); answer.Code != "rate_limited" {
				c.T.Errorf("%s: %s answers %+v", when, c.Nodes[i].Name, answer)
			}
		}
	}
	for i := range c.Nodes {
		if err := take(i); err != nil {
			c.T.Fatal(err)
		}
	}
	full("three calls run")
	for i, reservation := range held[:2] {
		began := time.Now()
		if i == 0 {
			c.Decided(1, "/v1/reservations/"+reservation+"/release", struct{}{}, nil)
		} else {
			event := map[string]any{"id": "evt-permit", "account": e2e.Account, "entities": []string{"slow"}, "reservation": reservation}
			c.Decided(0, "/v1/ingest", map[string]any{"events": []any{event}}, nil)
		}
		if time.Since(began) >= transitWait {
			e2e.Eventually(c.T, e2e.ReadyWithin, func() error { return take(2) })
		} else if err := take(2); err != nil {
			c.T.Errorf("a call has ended, the next one at once: %v", err)
		}
		full("one ended, one taken")
	}
	c.Nodes[2].Kill() // with all three
	c.Start(2)
	c.WaitReady(2)
	full("their node was killed and is back")
}
