package client_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func withSource(source func() (string, error)) func(*client.Options) {
	return func(o *client.Options) {
		o.Token = ""
		o.TokenSource = source
		o.WhenAway = client.FailOpen
	}
}

func TestCallersShareOneQuestionForANewToken(t *testing.T) {
	inVirtualTime(t, 2, func(t *testing.T, nodes []*fakeNode) {
		var asked atomic.Int64
		c := newClient(t, nodes, withSource(func() (string, error) {
			time.Sleep(10 * time.Second) // most of Timeout
			if asked.Add(1) == 1 {
				return "bt_revoked", nil
			}
			return testToken + "\n", nil
		}))
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				if d, err := c.Check(t.Context(), oneCall); err != nil || d.Degraded {
					t.Errorf("%+v, %v", d, err)
				}
			})
		}
		all.Wait()
		if asked.Load() != 2 {
			t.Errorf("the source was asked %d times, want 2", asked.Load())
		}
	})
}

func TestATokenSourceThatFailsNeverFailsOpenAndIsAskedOnceASecond(t *testing.T) {
	for name, source := range map[string]func() (string, error){
		"refused": func() (string, error) { return "bt_revoked", nil },
		"empty":   func() (string, error) { return "", nil },
		"error":   func() (string, error) { return "", client.ErrUnavailable },
		"slow":    func() (string, error) { time.Sleep(time.Hour); return testToken, nil },
	} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			var asked atomic.Int64
			c := newClient(t, nodes, withSource(func() (string, error) { asked.Add(1); return source() }))
			for range 30 {
				if d, err := c.Check(t.Context(), oneCall); !errors.Is(err, client.ErrUnauthorized) {
					t.Fatalf("%s: %+v, %v", name, d, err)
				}
				time.Sleep(100 * time.Millisecond)
			}
			if asked.Load() > 4 {
				t.Errorf("%s: asked %d times", name, asked.Load())
			}
			time.Sleep(time.Hour)
		})
	}
}

func TestACommitWithARefusedTokenIsKeptAndSaysSo(t *testing.T) {
	for _, renewed := range []bool{true, false} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			var valid atomic.Bool
			cluster := nodes[0].cluster
			cluster.refuse = func([]byte) int { return map[bool]int{false: 401}[valid.Load()] }
			c := newClient(t, nodes, nil)
			r, err := c.Reserve(t.Context(), oneCall, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			err = r.Commit(t.Context(), client.Usage{"tokens": 1})
			if !errors.Is(err, client.ErrUnauthorized) || errors.Is(err, client.ErrQueued) || c.Stats().QueuedCommits != 1 {
				t.Errorf("%v, and %+v", err, c.Stats())
			}
			time.Sleep(time.Minute)
			valid.Store(renewed)
			began := time.Now()
			c.Close()
			if time.Since(began) > 3*time.Second {
				t.Errorf("Close took %v", time.Since(began))
			}
			if renewed {
				cluster.checkBooks(t, []string{r.Event(nil).ID})
			}
		})
	}
}

func TestAReleaseWithARefusedTokenGoesOutWithTheNext(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		var token atomic.Value
		token.Store("bt_revoked")
		c := newClient(t, nodes, withSource(func() (string, error) { return token.Load().(string), nil }))
		r := client.OpenReservation(c, "rsv_1", time.Now().Add(time.Hour))
		if err := r.Release(t.Context()); !errors.Is(err, client.ErrUnauthorized) {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		token.Store(testToken)
		time.Sleep(time.Minute)
		c.Close()
		if released := nodes[0].cluster.released; len(released) != 1 {
			t.Errorf("%v are released", released)
		}
	})
}
