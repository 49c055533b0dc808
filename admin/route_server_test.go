package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
)

const (
	maxRequests   = 256     // in progress on a node
	maxShownBytes = 1 << 10 // of a text in an error
)

func TestWithoutALeaderOnlyStaleReadsAreAnswered(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for _, fault := range []error{
		fmt.Errorf("forwarding: %w", enforcer.ErrNoLeader), cluster.ErrNotLeader, enforcer.ErrUnreachable,
		enforcer.ErrUnknownOutcome, cluster.ErrStopped, context.DeadlineExceeded,
	} {
		p.Cluster.SetFail(fault)
		for _, c := range []struct{ method, path, body string }{
			{"GET", "/v1/accounts", ""},
			{"GET", "/v1/accounts/acme/tree", ""},
			{"PUT", "/v1/accounts/acme", `{"name":"A"}`},
			{"POST", "/v1/cluster/nodes/n2/remove", ""},
		} {
			r := p.Call(p.Root, c.method, c.path, c.body)
			if r.Status != 503 || r.JSON["code"] != "unavailable" || r.Header.Get("Retry-After") == "" {
				t.Errorf("%v: %s %s: %d %s, want 503 unavailable with Retry-After", fault, c.method, c.path, r.Status, r.Body)
			}
		}
		for _, path := range []string{"/v1/accounts?consistency=stale", "/v1/accounts/acme/tree?consistency=stale", "/v1/cluster", "/v1/cluster?consistency=stale"} {
			if r := p.Call(p.Root, "GET", path, ""); r.Status != 200 {
				t.Errorf("%v: GET %s: %d %s, want 200", fault, path, r.Status, r.Body)
			}
		}
		// What is wrong with a request does not need a leader to be found.
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme", `{}`); r.Status != 400 {
			t.Errorf("%v: a bad request: %d, want 400", fault, r.Status)
		}
	}
}

// Before its command is proposed, and for a read at any time, a lost answer has changed nothing.
func TestOnlyAProposedWriteHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const unknown = "may or may not take effect"
	p.Cluster.SetFail(fmt.Errorf("%w: node 2 did not answer", enforcer.ErrUnknownOutcome))
	for method, body := range map[string]string{"GET": "", "PUT": `{"name":"A"}`} {
		if r := p.Call(p.Root, method, "/v1/accounts/acme", body); r.Status != 503 || strings.Contains(string(r.Body), unknown) {
			t.Errorf("%s whose barrier got no answer: %d %s, want 503 that speaks of no write", method, r.Status, r.Body)
		}
	}
	silent := fmt.Errorf("%w: %w: node 2 did not answer", api.ErrNotAllSaid, enforcer.ErrUnknownOutcome)
	const notReported = "Balances are not available yet, because Bursar is waiting for figures from one of its nodes. Retry in a few seconds."
	if got := api.ProblemOf(silent); got.Status != 503 || got.Detail != notReported {
		t.Errorf("a balance that a node did not answer for: %d %q, want 503 %q", got.Status, got.Detail, notReported)
	}

	p.Cluster.SetFail(nil)
	p.Cluster.SetPropose(func() { p.Cluster.SetFail(enforcer.ErrUnknownOutcome) })
	if r := p.Call(p.Root, "PUT", "/v1/accounts/acme", `{"name":"A"}`); r.Status != 503 || !strings.Contains(string(r.Body), unknown) {
		t.Errorf("PUT whose proposal got no answer: %d %s, want 503 that says it %s", r.Status, r.Body, unknown)
	}
}

func TestProblemsAreShortWhateverWasSent(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	long := "x" + strings.Repeat("ü", 100_000) // ends in the middle of a character at any even length
	const most = 8 * maxShownBytes
	for name, body := range map[string]string{
		"unknown field": `{"entities":[{"id":"x","type":"user","` + long + `":1}]}`,
		"unknown type":  `{"entities":[{"id":"x","type":"` + long + `"}]}`,
		"wrong id":      `{"entities":[{"id":"` + long + `","type":"user"}]}`,
	} {
		r := p.Call(p.Root, "PUT", "/v1/accounts/acme/entities", body)
		if r.Status != 400 || r.JSON["code"] != "invalid_request" || len(r.Body) > most {
			t.Errorf("%s of 200,000 bytes: %d %v with %d bytes, want 400 invalid_request with at most %d", name, r.Status, r.JSON["code"], len(r.Body), most)
		}
		if strings.Contains(fmt.Sprint(r.JSON), "\uFFFD") {
			t.Errorf("%s: a character is cut in half: %s", name, r.Body)
		}
	}
}

func TestUnexpectedErrorsSayNothingAndAreLogged(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Cluster.SetFail(errors.New("pebble: /var/lib/bursar is on fire"))
	r := p.Call(p.Root, "PUT", "/v1/accounts/acme", `{"name":"A"}`)
	if r.Status != 500 || strings.Contains(string(r.Body), "fire") {
		t.Errorf("%d %s, want a 500 without the cause", r.Status, r.Body)
	}
	if !strings.Contains(p.Logs.String(), "on fire") {
		t.Error("the cause is not in the log")
	}
}

func TestOverloadIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	release := make(chan struct{})
	arrived := make(chan struct{}, maxRequests)
	p.Cluster.SetBarrier(func() { arrived <- struct{}{}; <-release })
	var wg sync.WaitGroup
	for range maxRequests {
		wg.Go(func() {
			if r := p.Call(p.Root, "GET", "/v1/accounts", ""); r.Status != 200 {
				t.Errorf("a request within the limit: %d %s", r.Status, r.Body)
			}
		})
	}
	for range maxRequests {
		<-arrived
	}
	r := p.Call(p.Root, "GET", "/v1/accounts", "")
	if r.Status != 429 || r.JSON["code"] != "overloaded" || r.Header.Get("Retry-After") == "" {
		t.Errorf("one more: %d %s, want 429 overloaded", r.Status, r.Body)
	}
	for _, probe := range []string{"/healthz", "/readyz", "/metrics"} {
		if r := p.Call("", "GET", probe, ""); r.Status != 200 {
			t.Errorf("%s under load: %d, want 200", probe, r.Status)
		}
	}
	p.Cluster.SetBarrier(nil)
	close(release)
	wg.Wait()
	if r := p.Call(p.Root, "GET", "/v1/accounts", ""); r.Status != 200 {
		t.Errorf("afterwards: %d, want 200", r.Status)
	}
}

func TestPanicIsAnsweredAndLogged(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Cluster.SetBarrier(func() { panic("slice bounds out of range") })
	r := p.Call(p.Root, "GET", "/v1/accounts", "")
	if r.Status != 500 || r.JSON["code"] != "internal" || strings.Contains(string(r.Body), "slice") {
		t.Errorf("%d %s, want a 500 that does not say why", r.Status, r.Body)
	}
	if logs := p.Logs.String(); !strings.Contains(logs, "slice bounds") || !strings.Contains(logs, r.Header.Get("X-Request-Id")) {
		t.Errorf("the log does not tell of request %s:\n%s", r.Header.Get("X-Request-Id"), logs)
	}
	p.Cluster.SetBarrier(nil)
	if r := p.Call(p.Root, "GET", "/v1/accounts", ""); r.Status != 200 {
		t.Errorf("the next request: %d, want 200", r.Status)
	}
}

// huma panics when it cannot write an answer.
func TestCallerWhoHangsUpIsNoFault(t *testing.T) {
	t.Parallel()
	logs := &admintest.LockedBuffer{}
	a := api.New(api.Config{Machine: admintest.OpenMachine(t), Logger: slog.New(slog.NewTextHandler(logs, nil))})
	a.Mux().HandleFunc("GET /v1/accounts", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		panic(fmt.Errorf("error marshaling response: %w", &net.OpError{Op: "write", Err: syscall.EPIPE}))
	})
	defer func() {
		if p := recover(); p != http.ErrAbortHandler || strings.Contains(logs.String(), "panicked") {
			t.Errorf("panic %v, log %q, want the answer cut off and nothing said", p, logs.String())
		}
	}()
	a.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/accounts", nil))
}
