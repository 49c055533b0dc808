package client_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestIngestSplitsABatchAndEachBadEventFailsAlone(t *testing.T) {
	spoilers := []func(*client.Event){
		func(e *client.Event) { e.Model = "spoils-its-request" },
		func(e *client.Event) { e.Model = "rejected" },
		func(e *client.Event) { e.At = time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC) },
		func(e *client.Event) { e.Metadata = map[string]string{"prompt": strings.Repeat("x", 1<<20)} },
	}
	for seed, size := range []struct{ events, bytes int }{{0, 0}, {1, 0}, {7, 0}, {2_100, 0}, {30, 100_000}} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			cluster := nodes[0].cluster
			cluster.reject = func(e map[string]any) string { return map[any]string{"rejected": "invalid_model"}[e["model"]] }
			cluster.refuse = func(body []byte) int {
				if len(body) > 1<<20 || bytes.Count(body, []byte(`"id"`)) > 1_000 {
					t.Errorf("a request of %d bytes is beyond the API's limits", len(body))
				}
				return map[bool]int{true: 400}[bytes.Contains(body, []byte("spoils"))]
			}
			events, order := make([]client.Event, size.events), rand.New(rand.NewPCG(uint64(seed), 0)).Perm(size.events)
			var good []string
			var bad, rejected []int
			for i := range events {
				events[i] = event(fmt.Sprint("evt-", i))
				events[i].Metadata = map[string]string{"prompt": strings.Repeat("x", size.bytes)}
				if order[i] < len(spoilers) {
					spoilers[order[i]](&events[i])
					bad = append(bad, i)
				} else {
					good = append(good, events[i].ID)
				}
			}
			c := newClient(t, nodes, func(o *client.Options) { o.UsageLog = slog.New(slog.DiscardHandler) })
			response, err := c.Ingest(t.Context(), events)
			if err != nil {
				t.Fatal(err)
			}
			for _, why := range response.Rejected {
				rejected = append(rejected, why.Index)
				if why.ID != events[why.Index].ID || why.Code == "" || why.Detail == "" {
					t.Errorf("%+v", why)
				}
			}
			if !slices.Equal(rejected, bad) || response.Accepted != len(good) {
				t.Errorf("%d are accepted and %v rejected, want %d and %v", response.Accepted, rejected, len(good), bad)
			}
			cluster.checkBooks(t, good)
		})
	}
}

func TestAWrongTokenOrEndpointRejectsNoEvent(t *testing.T) {
	for status, want := range map[int]error{401: client.ErrUnauthorized, 404: client.ErrNotFound} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			nodes[0].cluster.refuse = func([]byte) int { return status }
			if response, err := newClient(t, nodes, nil).Ingest(t.Context(), []client.Event{event("a"), event("b")}); !errors.Is(err, want) {
				t.Errorf("%d: %+v, %v", status, response, err)
			}
		})
	}
}
