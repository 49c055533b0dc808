package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// clockPoll is how often the node's clock is judged.
const clockPoll = 100 * time.Millisecond

// steadyClock is the enforcer's clock: the last reading of the machine's clock that agreed with the other
// nodes, plus the monotonic time since. So a wrong step neither expires reservations nor changes the period.
type steadyClock struct{ good atomic.Pointer[time.Time] }

// wall implements enforcer.Config.Wall. Until a reading was good, it is the machine's clock.
func (c *steadyClock) wall(t time.Time) int64 {
	good := c.good.Load()
	if good == nil {
		return t.UnixMilli()
	}
	return good.Add(t.Sub(*good)).UnixMilli()
}

// errTimeAhead: the clocks of the nodes agree, and the log's time is ahead of them.
var errTimeAhead = errors.New("the cluster's time is ahead of this node's clock")

// checkTime returns why new limits would miss the budgets of the present period, or nil.
func (n *Node) checkTime() error {
	ahead := n.cluster.TimeAhead()
	if ahead <= fsm.ClockSlack {
		return nil
	}
	return fmt.Errorf("%w by %v, so this node refuses budget checks. If this node's clock is wrong, synchronize the clock with NTP. If the clock is right, run `bursar cluster reset-time`", errTimeAhead, ahead.Round(time.Second))
}

// watchClock keeps the node from deciding while its clock or the cluster's time is wrong. It closes
// n.clockGood when the clock has agreed with the others for the first time.
func (n *Node) watchClock(ctx context.Context) error {
	var said error // what the log says is wrong
	for {
		now := time.Now()
		why := n.cluster.CheckClock(now)
		agrees := why == nil
		if agrees {
			why = n.checkTime()
		}
		switch {
		case why == nil, errors.Is(why, cluster.ErrClockUnknown):
			n.gate.set(causeClock, nil) // it has no leader either, or has begun no boot
		default:
			n.gate.set(causeClock, &obstacle{why, refuseDecisions})
		}
		if agrees && n.clock.good.Swap(&now) == nil {
			close(n.clockGood)
		}
		said = n.logClock(said, why)
		select {
		case <-pause.Tick(clockPoll):
		case <-ctx.Done():
			return nil
		}
	}
}

// logClock logs a change of what is wrong with the clock, and returns what the log says now.
func (n *Node) logClock(said, why error) error {
	for _, kind := range []error{cluster.ErrClockWrong, errTimeAhead} {
		if errors.Is(why, kind) {
			if !errors.Is(said, kind) {
				n.log.Error("a clock is wrong", "reason", why)
			}
			return why
		}
	}
	if why == nil && said != nil {
		n.log.Info("the clocks agree again")
		return nil
	}
	return said
}

// whileClockAgrees wraps the control plane, which judges sessions and tokens by the machine's clock. With a
// wrong one it answers only what shows the fault.
func (n *Node) whileClockAgrees(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case pathHealth, PathReady, "/metrics", "/v1/cluster":
		default:
			if why := n.cluster.CheckClock(time.Now()); errors.Is(why, cluster.ErrClockWrong) {
				writeUnavailable(w, r, why)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
