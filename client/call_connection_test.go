package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pipeNode serves a client's own transport over pipes, and refuses each check.
type pipeNode struct {
	handshake time.Duration
	roundTrip time.Duration
	accepted  chan net.Conn
	// epoch rises when a balancer fails over. Requests on the connections of an earlier epoch get no response.
	epoch atomic.Int64
}

func (n *pipeNode) Accept() (net.Conn, error) {
	if conn, isOpen := <-n.accepted; isOpen {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (n *pipeNode) Close() error   { close(n.accepted); return nil }
func (n *pipeNode) Addr() net.Addr { return new(net.TCPAddr) }

// connect returns a client that fails open, with one try of a second.
func (n *pipeNode) connect(t *testing.T) *Client {
	type epochKey struct{}
	n.accepted = make(chan net.Conn, 1_000)
	server := &http.Server{
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, epochKey{}, n.epoch.Load())
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if r.Context().Value(epochKey{}) != n.epoch.Load() {
				<-r.Context().Done()
			}
			sleep(r.Context(), n.roundTrip)
			_, _ = io.WriteString(w, `{"allowed":false,"code":"budget_exhausted"}`)
		}),
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(n) })
	c, err := New(Options{Endpoints: []string{"http://node"}, Token: "t", WhenAway: FailOpen, Timeout: time.Second, MaxTries: 1})
	if err != nil {
		t.Fatal(err)
	}
	c.caller.shares = false // so that each caller takes a connection
	transport := c.caller.http.Transport.(hostTransports)["node"]
	transport.Proxy = nil
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if !sleep(ctx, n.handshake) {
			return nil, ctx.Err()
		}
		near, far := net.Pipe()
		n.accepted <- far
		return near, nil
	}
	t.Cleanup(func() {
		c.Close()
		synctest.Wait()
		_ = server.Close()
		serving.Wait()
	})
	return c
}

// failOpenInTurn makes checks one after the other, and counts those that fail open.
func failOpenInTurn(t *testing.T, c *Client, checks int) (open int64) {
	for range checks {
		_, degraded, _ := burst(t.Context(), c, 1)
		open += degraded
	}
	return open
}

func TestAfterOneDeadConnectionItsIdleSiblingsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &pipeNode{roundTrip: time.Millisecond}
		c := node.connect(t)
		burst(t.Context(), c, 20)
		node.epoch.Add(1)
		if open := failOpenInTurn(t, c, 20); open != 1 {
			t.Errorf("%d of 20 checks have failed open, want 1", open)
		}
	})
}

func TestADistantNodeIsReachedAlthoughATryIsTooShortToConnect(t *testing.T) {
	for _, handshake := range []time.Duration{700 * time.Millisecond, 1300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := (&pipeNode{handshake: handshake, roundTrip: 600 * time.Millisecond}).connect(t)
			failOpenInTurn(t, c, 3)
			if open := failOpenInTurn(t, c, 20); open > 0 {
				t.Errorf("with a handshake of %v, %d of 20 later checks have failed open", handshake, open)
			}
		})
	}
}
