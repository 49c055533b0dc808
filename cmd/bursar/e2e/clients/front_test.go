package clients

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// front stands before all nodes, so that a fault hits whichever node a client picks. It hides the
// nodes' own 503s: a busy machine causes elections, which would change a scenario's outcome.
type front struct {
	outage atomic.Bool
	revoke func() error // the client's token

	mu      sync.Mutex
	faults  map[string][]string
	stalled []string // verbs
	resumed chan struct{}
}

func newFront(faults map[string][]string) *front { return &front{faults: maps.Clone(faults)} }

func (f *front) next(verb string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.outage.Load() {
		return "unavailable"
	}
	faults := f.faults[verb]
	if len(faults) == 0 {
		return ""
	}
	if f.faults[verb] = faults[1:]; len(faults) == 1 {
		delete(f.faults, verb)
	}
	return faults[0]
}

// stall holds the requests of some verbs, which reach no node. resume breaks their connections.
func (f *front) stall(verbs []string) (resume func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stalled = verbs
	f.resumed = make(chan struct{})
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.stalled = nil
		close(f.resumed)
	}
}

// hold does not return if the verb is stalled.
func (f *front) hold(verb string) {
	f.mu.Lock()
	if verb == "checks" { // concurrent checks share such a request
		verb = "check"
	}
	isStalled, resumed := slices.Contains(f.stalled, verb), f.resumed
	f.mu.Unlock()
	if isStalled {
		<-resumed
		panic(http.ErrAbortHandler)
	}
}

func (f *front) unused() map[string][]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.faults)
}

// before returns the URL that leads to the URL of a node or a balancer.
func (f *front) before(c *e2e.Cluster, target string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.hold(path.Base(r.URL.Path))
		fault := f.next(path.Base(r.URL.Path))
		if fault == "revoke" {
			if err := f.revoke(); err != nil {
				c.T.Error(err)
			}
		}
		if status := map[string]int{"unavailable": 503, "overloaded": 429}[fault]; status != 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code":%q}`, fault)
			return
		}
		response, err := forward(c, target, r)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer response.Body.Close()
		if fault == "lose response" {
			panic(http.ErrAbortHandler)
		}
		if fault == "hang" {
			<-r.Context().Done()
			return
		}
		if fault == "delay" {
			time.Sleep(200 * time.Millisecond)
		}
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.StatusCode)
		_, _ = io.Copy(w, response.Body)
	}))
	c.T.Cleanup(server.Close)
	return server.URL
}

func forward(c *e2e.Cluster, target string, r *http.Request) (response *http.Response, err error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	ctx := context.WithoutCancel(r.Context())
	err = e2e.Retry(r.Context(), e2e.ReadyWithin, func() error {
		out, err := http.NewRequestWithContext(ctx, r.Method, target+r.URL.RequestURI(), bytes.NewReader(body))
		if err != nil {
			return err
		}
		out.Header = r.Header
		if response, err = c.HTTP.Do(out); err != nil {
			return err
		}
		// After a 202 the event is not in the ledger yet, so a later step would not see it.
		if response.StatusCode == http.StatusServiceUnavailable || response.StatusCode == http.StatusAccepted {
			response.Body.Close()
			return fmt.Errorf("%s: %s", target, response.Status)
		}
		return nil
	})
	return response, err
}
