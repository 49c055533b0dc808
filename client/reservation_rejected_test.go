package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// rejectsTypos has the nodes reject the metric typo and some other faults, and refuse a request with the word malformed.
func (c *fakeCluster) rejectsTypos() {
	c.reject = func(e map[string]any) string {
		at, _ := e["at"].(string)
		switch {
		case e["id"] == "used":
			return "id_conflict"
		case e["id"] == "too long":
			return "invalid_id"
		case strings.HasPrefix(at, "2999"):
			return "invalid_time"
		case e["account"] == "closed":
			return "account_unknown"
		case e["usage"].(map[string]any)["typo"] != nil:
			return "capability_unknown"
		}
		return ""
	}
	c.refuse = func(body []byte) int {
		if bytes.Contains(body, []byte("malformed")) {
			return 400
		}
		return 0
	}
}

func TestARejectedReportIsChargedWhatWasReserved(t *testing.T) {
	good, typo := client.Usage{"tokens": 1}, client.Usage{"typo": 1}
	const (
		direct         = "the node answers"
		reportQueued   = "the report is queued"
		estimateQueued = "the estimate is queued"
		failedOpen     = "the call has failed open"
	)
	for name, tc := range map[string]struct {
		account string
		report  client.Event
		charged bool
	}{
		"a misspelt metric":   {"acme", client.Event{ID: "e", Usage: typo, Model: "other"}, true},
		"a refused request":   {"acme", client.Event{ID: "e", Usage: client.Usage{"malformed": 1}}, true},
		"a bad id":            {"acme", client.Event{ID: "too long", Usage: good}, true},
		"a bad time":          {"acme", client.Event{ID: "e", Usage: good, At: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}, true},
		"an id that was used": {"acme", client.Event{ID: "used", Usage: good}, false},
		"a rejected estimate": {"closed", client.Event{ID: "e", Usage: good}, false},
	} {
		for _, way := range []string{direct, reportQueued, estimateQueued, failedOpen} {
			inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
				node, cluster := nodes[0], nodes[0].cluster
				cluster.rejectsTypos()
				c := newClient(t, nodes, func(o *client.Options) { o.WhenAway = client.FailOpen })
				reserved := client.Usage{"tokens": 10}
				if way == failedOpen {
					node.misbehave(atFirst(3, fault{status: 503}))
				}
				r, err := c.Reserve(t.Context(), client.CheckRequest{Account: tc.account, Model: "m", Usage: maps.Clone(reserved)}, time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				if way != failedOpen {
					err = r.Grow(t.Context(), time.Hour, client.Usage{"tokens": 5})
					reserved["tokens"] += 5
				}
				switch way {
				case reportQueued:
					node.misbehave(always(fault{status: 503}))
				case estimateQueued:
					first := atFirst(1, fault{delay: time.Millisecond})
					node.misbehave(func(path string) fault { return fault{dropBefore: first(path).delay == 0} })
				}
				err = errors.Join(err, r.CommitEvent(t.Context(), tc.report))
				node.misbehave(always(fault{}))

				rejected, isRejected := errors.AsType[*client.RejectedError](err)
				saysCharged := isRejected && rejected.Charged && strings.HasSuffix(err.Error(), " The reserved amount was charged as an estimate.")
				wantCharged := tc.charged || way == estimateQueued && tc.account == "closed"
				if way == reportQueued && !errors.Is(err, client.ErrQueued) || way != reportQueued && (!isRejected || saysCharged != wantCharged) {
					t.Errorf("%s, %s: %v", name, way, err)
				}
				if saysCharged {
					if again := r.Commit(context.Background(), good); !errors.Is(again, rejected) {
						t.Errorf("%s, %s: a repeat returns %v", name, way, again)
					}
				}
				c.Close()

				wantEvents, wantReleases := 1, 0
				if !tc.charged {
					wantEvents, wantReleases = 0, min(1, len(r.ID()))
				}
				releases := len(cluster.bodies["/v1/reservations/"+r.ID()+"/release"])
				if len(cluster.events) != wantEvents || releases != wantReleases {
					t.Errorf("%s, %s: the ledger has %v, after %d releases", name, way, cluster.events, releases)
				}
				for id, text := range cluster.events {
					var e client.Event
					err := json.Unmarshal([]byte(text), &e)
					keepsID := id == tc.report.ID || tc.report.ID == "too long"
					isEstimate := maps.Equal(e.Usage, reserved) && e.Basis == client.BasisHeld && e.Model == "m" && e.Reservation == r.ID()
					if err != nil || !keepsID || !isEstimate {
						t.Errorf("%s, %s: the ledger has %s", name, way, text)
					}
				}
			})
		}
	}
}

func TestAReportThatCannotBeEncodedIsChargedWhatWasReserved(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		r, err := newClient(t, nodes, nil).Reserve(t.Context(), oneCall, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		err = r.CommitEvent(t.Context(), client.Event{ID: "e", At: time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)})
		if !errors.Is(err, client.ErrInvalidRequest) || !errors.Is(err, client.ErrRejected) {
			t.Error(err)
		}
		nodes[0].cluster.checkBooks(t, []string{"e"})
	})
}

func TestAnEstimateHasTheReservedParts(t *testing.T) {
	for name, tc := range map[string]struct {
		commit func(context.Context, *client.Reservation) error
		want   client.Usage
	}{
		"a rejected report": {
			commit: func(ctx context.Context, r *client.Reservation) error { return r.Commit(ctx, client.Usage{"typo": 1}) },
			want:   client.Usage{"tokens": 7},
		},
		"no usage, and a fixed price": {
			commit: func(ctx context.Context, r *client.Reservation) error {
				return r.CommitUsage(ctx, client.FixedUsage{"credits": 5})
			},
			want: client.Usage{"tokens": 7, "credits": 0},
		},
	} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			cluster := nodes[0].cluster
			cluster.rejectsTypos()
			c := newClient(t, nodes, func(*client.Options) {})
			parts := []client.Part{{Model: "advisor", Usage: client.Usage{"tokens": 7}}}
			r, err := c.Reserve(t.Context(), client.CheckRequest{Account: "acme", Model: "m", Usage: client.Usage{"tokens": 10}, Parts: parts}, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			err = tc.commit(t.Context(), r)
			c.Close()
			if len(cluster.events) != 1 {
				t.Fatalf("%s: after %v, the ledger has %v", name, err, cluster.events)
			}
			for _, text := range cluster.events {
				var e client.Event
				err := json.Unmarshal([]byte(text), &e)
				if err != nil || len(e.Parts) != 1 || !maps.Equal(e.Parts[0].Usage, tc.want) {
					t.Errorf("%s: the ledger has %s", name, text)
				}
			}
		})
	}
}
