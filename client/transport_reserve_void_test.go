package client_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The node charges what it holds if it never hears of a call again. So it must hear of one that was not made, too.
func TestCallThatWasNeverMadeIsNotCharged(t *testing.T) {
	company := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	defer company.Close()
	for name, c := range map[string]struct {
		lost   string // the path whose answers are lost
		leaves bool   // the caller, once the node has that request
	}{
		"the check's answer is lost":     {"/v1/check", false},
		"the caller leaves in the check": {"/v1/check", true},
		"the release is lost":            {"/release", false},
	} {
		cluster, nodes := newFakeCluster(t, 1)
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		nodes[0].misbehave(func(path string) fault {
			if !strings.HasSuffix(path, c.lost) {
				return fault{}
			}
			if c.leaves {
				leave()
			}
			return fault{dropAfter: true, delay: 100 * time.Millisecond}
		})
		transport := &client.Transport{Client: newClient(t, nodes, nil), Call: client.CheckRequest{Account: "acme", Entities: []string{"alice"}}}
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, company.URL+"/v1/chat/completions", strings.NewReader(`{"model":"m"}`))
		if resp, err := transport.RoundTrip(req); err == nil {
			resp.Body.Close()
		}
		var events []string
		for end := time.Now().Add(time.Minute); len(events) == 0 && time.Now().Before(end); time.Sleep(time.Millisecond) {
			cluster.mu.Lock()
			for _, e := range cluster.events {
				events = append(events, e)
			}
			cluster.mu.Unlock()
		}
		var e client.Event
		if len(events) != 1 || json.Unmarshal([]byte(events[0]), &e) != nil || len(e.Usage) != 1 || e.Usage["requests"] != 0 {
			t.Errorf("%s: %v", name, events)
		}
		if err := transport.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
