package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// refusing is a node that takes its time to refuse each check, and to accept each event.
type refusing struct {
	takes    time.Duration
	stallsAt time.Time    // zero: never
	pauses   atomic.Int64 // so many requests find this process paused for a minute
}

func (n *refusing) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.pauses.Add(-1) >= 0 {
		time.Sleep(time.Minute)
	}
	sleep(r.Context(), n.takes)
	if !n.stallsAt.IsZero() && time.Now().After(n.stallsAt) {
		<-r.Context().Done()
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	const body = `{"allowed":false,"code":"budget_exhausted","accepted":1,"durability":"quorum"}`
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

const backlogTimeout = time.Second

// openClient fails open, and has two connections for checks.
func openClient(t *testing.T, node *refusing) *Client {
	c, err := New(Options{Endpoints: []string{"http://node"}, Token: "t", HTTPClient: &http.Client{Transport: node}, WhenAway: FailOpen, Timeout: backlogTimeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	c.caller.pool.limitLanes(2)
	return c
}

// burst counts the outcomes of checks that begin at once.
func burst(ctx context.Context, c *Client, checks int) (refused, degraded, late int64) {
	var counts [3]atomic.Int64
	var all sync.WaitGroup
	for range checks {
		all.Go(func() {
			switch d, err := c.Check(ctx, CheckRequest{Account: "acme"}); {
			case errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrUnavailable):
				counts[2].Add(1)
			case err != nil:
			case d.Degraded:
				counts[1].Add(1)
			default:
				counts[0].Add(1)
			}
		})
	}
	all.Wait()
	return counts[0].Load(), counts[1].Load(), counts[2].Load()
}

func TestABacklogFailsOpenOnlyIfTheNodeFallsSilent(t *testing.T) {
	const checks, takes, ms = 200, 100 * time.Millisecond, time.Millisecond
	for name, c := range map[string]struct {
		stallsAfter, deadline   time.Duration
		refused, degraded, late int64
		ends                    time.Duration
	}{
		"the node answers":               {time.Hour, time.Hour, checks, 0, 0, checks / 2 * takes},
		"it stalls at once":              {0, time.Hour, 0, checks, 0, backlogTimeout},
		"it stalls later":                {3050 * ms, time.Hour, 60, checks - 60, 0, 3*time.Second + backlogTimeout},
		"a deadline in the backlog":      {time.Hour, 550 * ms, 10, 0, checks - 10, 550 * ms},
		"a deadline before any answer":   {time.Hour, 50 * ms, 0, 0, checks, 50 * ms},
		"a deadline too short to say it": {time.Hour, ms, 0, 0, checks, ms},
		"a deadline that has passed":     {0, 0, 0, 0, checks, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			client := openClient(t, &refusing{takes: takes, stallsAt: began.Add(c.stallsAfter)})
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			refused, degraded, late := burst(ctx, client, checks)
			if refused != c.refused || degraded != c.degraded || late != c.late || time.Since(began) != c.ends {
				t.Errorf("%s: %d refused, %d degraded and %d late after %v, want %+v", name, refused, degraded, late, time.Since(began), c)
			}
		})
	}
}

func TestAPauseOfThisProcessDoesNotFailOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := new(refusing)
		node.pauses.Store(1)
		if refused, degraded, _ := burst(t.Context(), openClient(t, node), 1); refused != 1 {
			t.Errorf("%d refused, %d degraded", refused, degraded)
		}
	})
}

func TestABacklogOfCommitsIsQueuedAfterTimeoutAndHoldsNoCheckUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 300 * time.Millisecond
		c := openClient(t, &refusing{takes: takes})
		c.commits.recorder = c.NewRecorder(RecorderOptions{BatchEvents: 1}) // the node accepts one event a request
		began := time.Now()
		var commits sync.WaitGroup
		for range 20 {
			commits.Go(func() {
				err := (&Reservation{client: c, decision: new(CheckResponse)}).Commit(t.Context(), Usage{"tokens": 1})
				if err != nil && !errors.Is(err, ErrQueued) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if refused, _, _ := burst(t.Context(), c, 1); refused != 1 || time.Since(began) != takes {
			t.Errorf("%d checks are decided after %v", refused, time.Since(began))
		}
		commits.Wait()
		if queued := c.Stats().QueuedCommits; queued != 14 || time.Since(began) != backlogTimeout {
			t.Errorf("%d commits are queued after %v, want 14", queued, time.Since(began))
		}
	})
}

// burstWithin is burst with a deadline.
func burstWithin(t *testing.T, c *Client, checks int, deadline time.Duration) (refused, degraded, late int64) {
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	return burst(ctx, c, checks)
}

func TestShortDeadlinesFailOpenOnlyIfTheNodeIsAway(t *testing.T) {
	const deadline, rounds = 50 * time.Millisecond, 100
	const untilKnown = int64(backlogTimeout/deadline) + 2 // rounds
	for name, c := range map[string]struct {
		checks      int
		stalls      bool
		least, most int64 // that fail open
	}{
		"a lone caller in a stall": {1, true, rounds, rounds},
		"steady load in a stall":   {20, true, 20 * (rounds - untilKnown), 20 * rounds},
		"bursts at a slow node":    {200, false, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &refusing{takes: 2 * deadline}
			if c.stalls {
				node.stallsAt = time.Now()
			}
			client := openClient(t, node)
			var open int64
			for range rounds {
				_, degraded, _ := burstWithin(t, client, c.checks, deadline)
				open += degraded
			}
			if open < c.least || open > c.most {
				t.Errorf("%s: %d have failed open, want %+v", name, open, c)
			}
			if _, _, late := burstWithin(t, client, 1, 0); late != 1 {
				t.Errorf("%s: a deadline that had passed is no error", name)
			}
		})
	}
}

func TestADeadlineThatPassesInAPauseOfThisProcessDoesNotFailOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := new(refusing)
		node.pauses.Store(1)
		if _, degraded, late := burstWithin(t, openClient(t, node), 1, 50*time.Millisecond); late != 1 {
			t.Errorf("%d degraded, %d late", degraded, late)
		}
	})
}

// OpenReservation returns a reservation as if a node had granted it to c.
func OpenReservation(c *Client, id string, expires time.Time) *Reservation {
	r := &Reservation{client: c, decision: &CheckResponse{Reservation: id}, expires: expires}
	c.open.add(r)
	return r
}

// ShareRequests has a client with a test's transport share requests, as one with the default transport does.
func ShareRequests(c *Client) { c.caller.shares = true }

// LeaveRetries sets what is left of a client's budget of retries.
func LeaveRetries(c *Client, retries float64) { c.caller.budget.tokens = retries }
