package client

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// electing is a node that has no leader until a time.
type electing struct {
	until  time.Time
	reason string
	asked  []map[string]any
}

func (e *electing) RoundTrip(r *http.Request) (*http.Response, error) {
	var fields map[string]any
	_ = json.NewDecoder(r.Body).Decode(&fields)
	e.asked = append(e.asked, fields)
	status, body := 200, `{"allowed":true,"code":"ok"}`
	if time.Now().Before(e.until) {
		status, body = 503, `{"status":503,"code":"unavailable","reason":"`+e.reason+`"}`
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestClusterWaitOutlastsAnElectionAndASlowLeaderOnly(t *testing.T) {
	for _, c := range []struct {
		reason      string
		lasts, wait time.Duration
		says        string // empty: the check passes
	}{
		{"no_leader", 5 * time.Second, 10 * time.Second, ""},
		{"timeout", 5 * time.Second, 10 * time.Second, ""},
		{"no_leader", 5 * time.Second, 0, "has no leader"},
		{"timeout", time.Minute, 10 * time.Second, "is slow to commit"},
		{"stale", 5 * time.Second, 10 * time.Second, "has lost contact"},
		{"lease_unreachable", 5 * time.Second, 10 * time.Second, "held by a node that is down"},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &electing{until: time.Now().Add(c.lasts), reason: c.reason}
			client, err := New(Options{Endpoints: []string{"http://node"}, Token: "t", HTTPClient: &http.Client{Transport: node}, ClusterWait: c.wait})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			_, err = client.Check(t.Context(), CheckRequest{Account: "acme"})
			if c.says == "" {
				if _, patient := node.asked[len(node.asked)-1]["wait_ms"]; err != nil || patient != (c.reason == "timeout") {
					t.Errorf("%s: %v, last request %v", c.reason, err, node.asked[len(node.asked)-1])
				}
				return
			}
			request, _ := http.NewRequest(http.MethodPost, "http://gateway", nil)
			text, _ := io.ReadAll(Refused(request, provider.OpenAI, err).Body)
			if !errors.Is(err, ErrUnavailable) || !strings.Contains(string(text), c.says) {
				t.Errorf("%s: %v, and callers read %s", c.reason, err, text)
			}
		})
	}
}

// In an election the retries are soon used up, and a request may end at the dead leader alone.
func TestARequestThatHasReachedOnlyOneSilentNodeIsRepeated(t *testing.T) {
	for _, tries := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c, requests := &Client{caller: &caller{}}, 0
			_ = c.outlast(t.Context(), time.Now().Add(time.Second), func(time.Duration) error {
				requests++
				return &UnavailableError{Tries: tries, Err: io.EOF}
			})
			if (requests > 1) != (tries == 1) {
				t.Errorf("%d requests of %d tries", requests, tries)
			}
		})
	}
}

// inTurn gives each check the next of some reasons, and the last from then on. Its nodes are never ready.
type inTurn struct {
	reasons []string
	checks  int
}

func (n *inTurn) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return nil, io.EOF
	}
	n.checks++
	node := electing{until: time.Now().Add(time.Hour), reason: n.reasons[min(n.checks, len(n.reasons))-1]}
	return node.RoundTrip(r)
}

func TestOneBudgetsTroubleFailsNoNodeAndDoesNotFailOpen(t *testing.T) {
	for _, c := range []struct {
		reasons       string
		tries, failed int
		opens         bool
	}{
		{"lease_unreachable", 1, 0, false},
		{"timeout", 3, 0, false},
		{"stale lease_unreachable", 2, 1, false},
		{"timeout no_leader", 3, 2, false},
		{"no_leader", 3, 3, true},
		{"stale", 3, 3, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := &inTurn{reasons: strings.Fields(c.reasons)}
			client, err := New(Options{Endpoints: []string{"http://a", "http://b", "http://c"}, Token: "t", HTTPClient: &http.Client{Transport: nodes}, WhenAway: FailOpen})
			if err != nil {
				t.Fatal(err)
			}
			_, err = client.Check(t.Context(), CheckRequest{Account: "acme"})
			client.Close()
			failed := 0
			for _, e := range client.caller.pool.endpoints {
				if e.out {
					failed++
				}
			}
			if errors.Is(err, ErrUnavailable) == c.opens || nodes.checks != c.tries || failed != c.failed {
				t.Errorf("%+v: %d tries, %d failed nodes, error %v", c, nodes.checks, failed, err)
			}
		})
	}
}
