package client_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// waysToRecord each send one event, and return its id.
var waysToRecord = map[string]func(*testing.T, *client.Client) (string, error){
	"ingest": func(t *testing.T, c *client.Client) (string, error) {
		events := []client.Event{{Account: "acme", Usage: client.Usage{"tokens": 1}}}
		_, err := c.Ingest(t.Context(), events)
		return events[0].ID, err
	},
	"commit": func(t *testing.T, c *client.Client) (string, error) {
		r := client.OpenReservation(c, "", time.Time{})
		return "e", r.CommitEvent(t.Context(), client.Event{ID: "e", Usage: client.Usage{"tokens": 1}})
	},
	"recorder": func(t *testing.T, c *client.Client) (string, error) { return recordOne(t, c, client.RecorderOptions{}) },
}

func recordOne(t *testing.T, c *client.Client, o client.RecorderOptions) (string, error) {
	recorder := c.NewRecorder(o)
	if err := recorder.Record(t.Context(), client.Event{ID: "e", Usage: client.Usage{"tokens": 1}}); err != nil {
		return "", err
	}
	return "e", recorder.Close(t.Context())
}

func TestAnEventOnOneDiskIsOfferedOnceToAnotherNode(t *testing.T) {
	for name, record := range waysToRecord {
		for _, count := range []int{1, 2, 3} { // a single endpoint may be a balancer
			inVirtualTime(t, count, func(t *testing.T, nodes []*fakeNode) {
				cluster := nodes[0].cluster
				cluster.lacksLeader = true
				for _, n := range nodes {
					n.misbehave(always(fault{delay: time.Second}))
				}
				c := newClient(t, nodes, nil)
				began := time.Now()
				id, err := record(t, c)
				if err != nil || time.Since(began) != time.Second {
					t.Errorf("%s: %v after %v", name, err, time.Since(began))
				}
				c.Close()
				cluster.checkBooks(t, []string{id})
				for _, n := range nodes {
					if cluster.sent() != 2 || count > 1 && n.calls.Load() > 1 {
						t.Errorf("%s: %d nodes have got the event %d times, and one has %d of them", name, count, cluster.sent(), n.calls.Load())
					}
				}
			})
		}
	}
}

func TestSharedCommitsAreOfferedToo(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
		const callers = 100
		nodes[0].cluster.lacksLeader = true
		c := sharingClient(t, nodes, nil)
		all := reserveAll(t, c, callers)
		atOnce(callers, func(i int) {
			if err := all[i].Commit(t.Context(), client.Usage{"tokens": 1}); err != nil {
				t.Error(err)
			}
		})
		c.Close()
		if sent := nodes[0].cluster.sent(); sent != 2*callers {
			t.Errorf("%d events were sent %d times", callers, sent)
		}
	})
}

// lonelyNode is a node in the same process that has no leader.
type lonelyNode struct{ http.RoundTripper }

func (lonelyNode) Post(_, _, _ string, _ []byte) (status int, responseType, retryAfter string, response []byte) {
	return http.StatusAccepted, "application/json", "", []byte(`{"accepted":1,"durability":"node"}`)
}

func TestANodesOwnGatewayOffersThroughAnotherMember(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		own := newClient(t, nodes, func(o *client.Options) { o.HTTPClient = &http.Client{Transport: lonelyNode{}} })
		own.OfferThrough(newClient(t, nodes, nil))
		id, err := recordOne(t, own, client.RecorderOptions{})
		if own.Close(); err != nil {
			t.Fatal(err)
		}
		nodes[0].cluster.checkBooks(t, []string{id})
	})
}

func TestNothingIsOfferedAfterA202ThatWasAskedFor(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
		nodes[0].cluster.lacksLeader = true
		c := newClient(t, nodes, nil)
		_, err := recordOne(t, c, client.RecorderOptions{NodeAck: true})
		if c.Close(); err != nil || nodes[0].cluster.sent() != 1 {
			t.Errorf("the event was sent %d times: %v", nodes[0].cluster.sent(), err)
		}
	})
}

func TestAnOfferThatFailsIsNoLossAndHoldsCloseForTimeoutOnly(t *testing.T) {
	for _, f := range []fault{{dropBefore: true}, {status: 503}, {delay: time.Hour}} {
		inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
			nodes[0].cluster.lacksLeader = true
			isFirst := atFirst(1, fault{status: 200})
			for _, n := range nodes {
				n.misbehave(func(path string) fault { return map[int]fault{0: f}[isFirst(path).status] })
			}
			var logged bytes.Buffer
			c := newClient(t, nodes, func(o *client.Options) {
				o.Timeout = time.Second
				o.UsageLog = slog.New(slog.NewTextHandler(&logged, nil))
			})
			began := time.Now()
			_, err := waysToRecord["commit"](t, c)
			queued := c.Stats().QueuedCommits
			c.Close()
			if err != nil || queued > 0 || logged.Len() > 0 || time.Since(began) > time.Second {
				t.Errorf("%+v: %v after %v, with %d queued and the log %q", f, err, time.Since(began), queued, &logged)
			}
		})
	}
}
