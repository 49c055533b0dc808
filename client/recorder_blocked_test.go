package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// behindFirewall blocks bodies over 8 KiB, and those with the word suspect until lifted is set.
func behindFirewall(c *fakeCluster) (lifted *atomic.Bool) {
	lifted = new(atomic.Bool)
	c.refuse = func(body []byte) int {
		if len(body) > 8<<10 || !lifted.Load() && bytes.Contains(body, []byte("suspect")) {
			return 403
		}
		return 0
	}
	return lifted
}

// someSuspect returns 1,000 events, more of which are suspect than a recorder has senders.
func someSuspect() (events []client.Event, all, passing []string) {
	for i := range 1_000 {
		id := fmt.Sprint("evt-", i)
		if i%200 == 0 {
			id += "-suspect"
		}
		events = append(events, client.Event{ID: id, Account: "acme", Usage: client.Usage{"tokens": 1}})
		all = append(all, id)
	}
	return events, all, slices.DeleteFunc(slices.Clone(all), func(id string) bool { return strings.HasSuffix(id, "suspect") })
}

func TestLaterEventsPassOneThatAFirewallBlocks(t *testing.T) {
	for _, isLifted := range []bool{true, false} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			cluster := nodes[0].cluster
			lifted := behindFirewall(cluster)
			recorder := newClient(t, nodes, nil).NewRecorder(client.RecorderOptions{BatchEvents: 200})
			events, all, passing := someSuspect()
			for _, e := range events {
				if err := recorder.Record(t.Context(), e); err != nil {
					t.Fatal(err)
				}
			}
			minute, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := recorder.Flush(minute); err == nil {
				t.Error("Flush has not waited for the blocked events")
			}
			cluster.checkBooks(t, passing)
			blocked := len(all) - len(passing)
			if stats := recorder.Stats(); stats.Held != blocked || stats.Rejected > 0 || stats.Failures > 50 {
				t.Errorf("%+v, want %d held", stats, blocked)
			}

			lifted.Store(isLifted)
			minute, cancel = context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := recorder.Close(minute)
			if isLifted {
				cluster.checkBooks(t, all)
			} else if unsent, _ := errors.AsType[*client.UnsentError](err); unsent == nil || len(unsent.Events) != blocked {
				t.Errorf("Close: %v, want %d events unsent", err, blocked)
			}
		})
	}
}

func TestIngestRecordsWhatAFirewallLetsThrough(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		behindFirewall(nodes[0].cluster)
		events, _, passing := someSuspect()
		_, err := newClient(t, nodes, nil).Ingest(t.Context(), events)
		if p, _ := errors.AsType[*client.Problem](err); p == nil || p.Code != "http_403" {
			t.Errorf("the error is %v, want the firewall's", err)
		}
		nodes[0].cluster.checkBooks(t, passing)
	})
}
