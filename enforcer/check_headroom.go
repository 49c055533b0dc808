package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A call's headroom is how many more calls of its size its budgets have left, or 0 if a limit is near. A gateway saves work
// by it, in two ways that keep an amount reserved which nobody uses:
//
//   - With any headroom, the call's settlement may wait for others. A refusal then waits for it (reservation_gathered.go).
//   - With the most, the budgets are ample, and a stream reserves ahead. It gives the excess back when they no longer are
//     (reservation_shrink.go). That takes seconds, so the excess has to be too small to matter.
const (
	// maxHeadroomCalls is the most headroom that is counted.
	maxHeadroomCalls = 1_000
	// farTurns is how many times all that is reserved of a budget must be left. Running calls use about what they have
	// reserved, so the budget outlasts this call many times, however many run beside it.
	farTurns = 10
)

// headroom returns the headroom of a call that is being granted. A rate limit is always near, unless it counts
// requests, which a reservation neither adds to nor gives back.
func (sc *scratch) headroom(now int64) int64 {
	for _, b := range sc.bound {
		for i := range b.limits {
			if !b.limits[i].request {
				return 0
			}
		}
	}
	return sc.budgetHeadroom(now)
}

// budgetHeadroom is headroom without the rate limits.
func (sc *scratch) budgetHeadroom(now int64) int64 {
	calls := int64(maxHeadroomCalls)
	for i := range sc.targets {
		t := &sc.targets[i]
		calls = min(calls, t.slot.headroom(t.amount, now))
	}
	return calls
}

// headroom returns a budget's headroom for calls that reserve an amount. It needs no lock.
func (s *slot) headroom(amount, now int64) int64 {
	if s.Kind() == room.Unlimited {
		return maxHeadroomCalls
	}
	left := s.Remaining()
	isFar := left/farTurns >= max(s.reservedAnywhere(), amount, 1)
	if !isFar || s.Kind() == room.Tight || s.CreditsExpired(now+headroomBeforeExpiry) {
		return 0
	}
	return min(left/max(amount, 1), maxHeadroomCalls)
}

// reservedAnywhere returns what is reserved of a budget, as far as this node knows. It needs no lock.
func (s *slot) reservedAnywhere() int64 {
	limit, _, used := s.Shown()
	return saturate.Sub(saturate.Sub(limit, used), s.Remaining())
}

// noteHeadroom measures the headroom of a call that is about to reserve or grow, and has its reservation say whether its
// settlement may wait.
func (e *Enforcer) noteHeadroom(c *Call, sc *scratch) {
	c.headroom = 0
	hadHeadroom := c.growth == nil || c.gathers // a growth does not see the call's rate limits
	if len(c.OnExpiry) > 0 && hadHeadroom {
		c.headroom = sc.headroom(e.now())
	}
	c.gathers = c.headroom > 0
	if c.growth != nil && !c.gathers {
		c.growth.rec.Caller[callerTierAt] &^= callerGathers
	}
}
