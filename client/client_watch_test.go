package client_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestEachDecisionIsReportedOnce(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		nodes[0].cluster.limit = 3
		nodes[0].misbehave(always(fault{delay: time.Second}))
		var reported []string
		c := newClient(t, nodes, func(o *client.Options) {
			o.WhenAway = client.FailOpen
			o.MaxTries = 1
			o.OnDecision = func(r client.DecisionReport) {
				outcome := "error"
				if isDegraded := r.Decision != nil && r.Decision.Degraded; (r.Cause != nil) != isDegraded || (r.Err != nil) != (r.Decision == nil) {
					t.Errorf("the decision %+v comes with the error %v and the cause %v", r.Decision, r.Err, r.Cause)
				}
				if r.Decision != nil {
					outcome = string(r.Decision.Code)
				}
				reported = append(reported, fmt.Sprint(r.Operation, " ", r.Request.Account, " ", outcome, " ", r.Duration))
			}
		})
		ctx, cancel := context.WithCancel(t.Context())
		_, _ = c.Reserve(ctx, oneCall, time.Minute)
		_, _ = c.Checks(ctx, []client.CheckRequest{oneCall, oneCall})
		_, _ = c.Reserve(ctx, oneCall, time.Minute)
		nodes[0].misbehave(always(fault{status: 503}))
		_, _ = c.Check(ctx, oneCall)
		nodes[0].misbehave(always(fault{delay: time.Second}))
		cancel()
		_, _ = c.Check(ctx, oneCall)
		want := []string{
			"reserve acme ok 1s", "check acme ok 1s", "check acme ok 1s", "reserve acme budget_exhausted 1s",
			"check acme unavailable 0s", "check acme error 0s",
		}
		if !slices.Equal(reported, want) {
			t.Errorf("reported %q, want %q", reported, want)
		}
	})
}
