package lifecycle

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// A node dies under load behind the load balancer, and comes back: no call
// fails beyond one retry by its caller.
func TestNoCallFailsBehindTheLoadBalancerWhileANodeDies(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	const (
		callers = 16
		team    = "team"
		limit   = 10_000_000
	)
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam(team, limit)
	base := c.StartBalancer()

	var calls, retried, settled atomic.Int64
	running, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for running.Err() == nil {
				var decision client.CheckResponse
				callOnce(c, &calls, &retried, base+"/v1/check", client.CheckRequest{
					Account: e2e.Account, Entities: []string{team + "-user"}, ReserveTTLMS: 10_000,
				}, &decision)
				if !decision.Allowed {
					t.Errorf("refused: %+v", decision)
					return
				}
				var taken client.IngestResponse
				callOnce(c, &calls, &retried, base+"/v1/ingest", client.IngestRequest{Events: []client.Event{{
					ID: "evt-" + ulid.Make().String(), Account: e2e.Account, Entities: []string{team + "-user"},
					Usage: client.Usage{"requests": 1}, Reservation: decision.Reservation,
				}}}, &taken)
				if taken.Accepted+taken.Duplicates != 1 {
					t.Errorf("ingest: %+v", taken)
					return
				}
				settled.Add(1)
				time.Sleep(time.Duration(rand.IntN(10)) * time.Millisecond)
			}
		})
	}
	for _, victim := range []int{c.Leader(), (c.Leader() + 1) % len(c.Nodes)} {
		time.Sleep(2 * time.Second)
		c.Nodes[victim].Kill()
		time.Sleep(3 * time.Second)
		c.Start(victim)
		c.WaitReady(victim)
	}
	time.Sleep(2 * time.Second)
	stop()
	all.Wait()
	t.Logf("%d calls, %d retried once by their callers, %d events", calls.Load(), retried.Load(), settled.Load())
	if settled.Load() == 0 {
		t.Fatal("nothing was settled: the test shows nothing")
	}
	c.Settles(team, settled.Load(), 30*time.Second)
	c.StopAll()
}

// callOnce makes a call and, if it fails, makes it once more. A second failure fails the test.
func callOnce(c *e2e.Cluster, calls, retried *atomic.Int64, url string, body, answer any) {
	calls.Add(1)
	var first string
	for try := range 2 {
		status, data, err := c.Do(context.WithoutCancel(c.T.Context()), http.MethodPost, url, body)
		if err == nil && (status == http.StatusOK || status == http.StatusAccepted) {
			if err := json.NewDecoder(bytes.NewReader(data)).Decode(answer); err != nil {
				c.T.Errorf("%s: %s: %v", url, data, err)
			}
			return
		}
		if try == 0 {
			first = fmt.Sprintf("%d %s %v", status, data, err)
			retried.Add(1)
			continue
		}
		c.T.Errorf("%s failed twice: %s, then %d %s %v", url, first, status, data, err)
	}
}
