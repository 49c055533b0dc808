package client

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// reservedByOthers is a node whose budget has room only once running calls end.
type reservedByOthers struct{}

func (reservedByOthers) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	err := json.NewEncoder(w).Encode(CheckResponse{Code: CodeBudgetExhausted, DeniedBy: &Denial{Entity: "team", Capability: "tokens", Limit: 10, Reserved: 10, Requested: 5}})
	return w.Result(), err
}

func TestAnAccountWithoutAWaitingPlaceIsToldSoAndAnotherStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := New(Options{Endpoints: []string{"http://node"}, Token: "bt_test", HTTPClient: &http.Client{Transport: reservedByOthers{}}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		transport := &Transport{Client: c}
		for transport.waiting.Take("busy", 1, holdWaits) {
		}
		for account, waits := range map[string]bool{"busy": false, "quiet": true} {
			began := time.Now()
			_, err := transport.reserve(t.Context(), patience{least: time.Now().Add(holdWait)}, account, CheckRequest{Account: account, Usage: Usage{"tokens": 5}}, onlyHeld)
			resp := Refused(nil, provider.OpenAI, err)
			body, _ := io.ReadAll(resp.Body)
			if time.Since(began) >= holdWait != waits || strings.Contains(string(body), noWaitingPlace) == waits || resp.Header.Get("Retry-After") != map[bool]string{true: "5", false: "1"}[waits] {
				t.Errorf("%s gets %v %s after %v", account, resp.Header, body, time.Since(began))
			}
		}
	})
}

// oneNodeDown refuses connections to the host down.
type oneNodeDown struct{}

func (oneNodeDown) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == "down" {
		if trace := httptrace.ContextClientTrace(r.Context()); trace != nil { // a probe has none
			trace.GetConn("down:80")
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	return reservedByOthers{}.RoundTrip(r)
}

func TestATryAtADeadNodeUsesUpNoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 20 { // the first endpoint is drawn at random
			c, err := New(Options{Endpoints: []string{"http://down", "http://up"}, Token: "bt_test", HTTPClient: &http.Client{Transport: oneNodeDown{}}})
			if err != nil {
				t.Fatal(err)
			}
			for c.caller.budget.spend() {
			}
			if _, err := c.Check(t.Context(), CheckRequest{Account: "acme"}); err != nil {
				t.Error(err)
			}
			c.Close()
		}
	})
}
