package routing

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

type cluster struct {
	alerts  chan string
	reports chan nodeapi.ProviderReport
}

func (c cluster) ReportFailing(_ context.Context, account, provider string) error {
	c.alerts <- account + "/" + provider
	return nil
}

func (c cluster) ReportProviders(_ context.Context, all []nodeapi.ProviderReport) error {
	for _, r := range all {
		c.reports <- r
	}
	return nil
}

func withHealth(t *testing.T, f func(t *testing.T, h *Health, c cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster{make(chan string, 10), make(chan nodeapi.ProviderReport, 10)}
		h := NewHealth(c)
		defer h.Close()
		f(t, h, c)
	})
}

func record(h *Health, times int, account string, to attempt.Target, result attempt.Result) {
	for range times {
		h.Record(&attempt.Outcome{Account: account, Target: to, Result: result, Cause: "a cause", Latency: time.Second})
	}
}

func TestAProviderFailsWhenItsCallsFailInARow(t *testing.T) {
	withHealth(t, func(t *testing.T, h *Health, c cluster) {
		openai, anthropic := attempt.Target{Provider: "openai"}, attempt.Target{Provider: "anthropic"}
		record(h, alertAfter-1, "acme", openai, attempt.Failed)
		record(h, 1, "acme", openai, attempt.Served)
		record(h, 3*alertAfter, "acme", anthropic, attempt.Rejected)
		record(h, alertAfter-1, "acme", openai, attempt.Failed)
		record(h, 1, "globex", openai, attempt.Served)
		if synctest.Wait(); len(c.alerts) > 0 {
			t.Fatalf("%s counts as failing", <-c.alerts)
		}
		record(h, 1, "acme", openai, attempt.Failed)
		if got := <-c.alerts; got != "acme/openai" {
			t.Errorf("%s counts as failing", got)
		}
	})
}

func TestOnlyAProvidersOwnFailurePausesItForOtherAccounts(t *testing.T) {
	for _, c := range []struct {
		result        attempt.Result
		own           bool
		caller, other bool // for whom it is paused
	}{
		{attempt.Failed, false, true, true},
		{attempt.Failed, true, true, false},
		{attempt.Unanswered, false, true, false},
		{attempt.Rejected, false, false, false},
		{attempt.Canceled, false, false, false},
		{attempt.GatewayFault, false, false, false},
	} {
		withHealth(t, func(t *testing.T, h *Health, _ cluster) {
			to := attempt.Target{Provider: "p", Own: c.own}
			record(h, PauseAfter, "acme", to, c.result)
			if caller, other := h.Paused("acme", attempt.Request{}, to), h.Paused("globex", attempt.Request{}, to); caller != c.caller || other != c.other {
				t.Errorf("%+v: paused for the caller %v, for another account %v", c, caller, other)
			}
		})
	}
}

func TestReportsLeaveOutWhatIsNotTheProvidersDoing(t *testing.T) {
	withHealth(t, func(t *testing.T, h *Health, c cluster) {
		for _, result := range []attempt.Result{attempt.Served, attempt.Failed, attempt.GatewayFault, attempt.Canceled} {
			record(h, 1, "acme", attempt.Target{Provider: "p"}, result)
		}
		if r := <-c.reports; r.Requests != 2 || r.Errors != 1 || !r.Failing || r.Cause != "a cause" || !slices.Equal(r.LatenciesMS, []int64{1000}) {
			t.Errorf("%+v", r)
		}
	})
}
