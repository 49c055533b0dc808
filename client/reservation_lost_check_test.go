package client_test

import (
	"context"
	"errors"
	"io"
	"log"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestALostCheckIsReleasedBeforeItsRetry(t *testing.T) {
	cluster, nodes := newFakeCluster(t, 1)
	nodes[0].misbehave(atFirst(1, fault{dropAfter: true}))
	if _, err := newClient(t, nodes, nil).Reserve(t.Context(), oneCall, time.Minute); err != nil {
		t.Fatal(err)
	}
	ids := cluster.checkIDs
	if want := []string{"/v1/reservations/" + ids[0] + "/release"}; !slices.Equal(cluster.released, want) || ids[0] == ids[1] {
		t.Errorf("the checks are %v, and %v are released", ids, cluster.released)
	}
}

func TestACheckWhoseCallerGivesUpIsReleased(t *testing.T) {
	cluster, nodes := newFakeCluster(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	nodes[0].misbehave(func(path string) fault {
		cancel()
		return fault{dropAfter: path == "/v1/check"}
	})
	c := newClient(t, nodes, nil)
	if _, err := c.Reserve(ctx, oneCall, time.Minute); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	c.Close()
	if len(cluster.released) != 1 || !strings.Contains(cluster.released[0], "/chk_") {
		t.Errorf("%v are released", cluster.released)
	}
}

func TestCloseEndsOpenReservations(t *testing.T) {
	cluster, nodes := newFakeCluster(t, 1)
	c := newClient(t, nodes, nil)
	reserve := func(req client.CheckRequest) *client.Reservation {
		r, err := c.Reserve(t.Context(), req, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	forgotten, cancelled, failed := reserve(oneCall), reserve(oneCall), reserve(oneCall)
	if cancelled.Release(ended) == nil || failed.Commit(ended, client.Usage{"tokens": 7}) == nil {
		t.Fatal("a context that has ended is no error")
	}
	reserve(oneCall).Detach()
	if reserve(oneCall).ID() == "" { // as in a program that hands the id to a worker
		t.Fatal("nothing is reserved")
	}
	reserve(oneCall).Event(client.Usage{"tokens": 1})
	charged := oneCall
	charged.OnExpiry = &client.OnExpiry{EventID: "e"}
	reserve(charged)
	c.Close()
	want := []string{"/v1/reservations/" + forgotten.ID() + "/release", "/v1/reservations/" + cancelled.ID() + "/release"}
	if slices.Sort(cluster.released); !slices.Equal(cluster.released, want) || len(cluster.events) != 1 {
		t.Errorf("%v are released, want %v; the events are %v", cluster.released, want, cluster.events)
	}
	if err := forgotten.Commit(t.Context(), client.Usage{"tokens": 3}); err != nil || len(cluster.events) != 2 {
		t.Errorf("a commit after Close: %v, the events are %v", err, cluster.events)
	}
}

func TestAnUnpricedModelIsLoggedOnce(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(io.Discard)
	log.SetOutput(&logged)
	_, nodes := newFakeCluster(t, 1)
	c := newClient(t, nodes, nil)
	for _, model := range []string{"unpriced", "unpriced", "gpt-4o"} {
		if _, err := c.Check(t.Context(), client.CheckRequest{Key: "k", Model: model}); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Count(logged.String(), "has no price") != 1 || !strings.Contains(logged.String(), "model=unpriced") {
		t.Errorf("the log is %q", &logged)
	}
}
