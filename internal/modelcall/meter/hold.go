package meter

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

// The hazard: a burst trusts a history that none of its calls has confirmed. If each is admitted at its estimate, they spend
// the budget together, and all are cut.
//
// So the budgets hold more output for a call than its estimate, by a slow start:
//
//	hold = min(limit, 2 × (output of the recent calls + 8,192 × unproven calls) / (recent calls + unproven calls))
//
// A call is unproven from when it asks until any call ends. So a first call holds 16,384 tokens, and the calls of a burst
// approach that. After 20 calls of 300 tokens, a lone call holds 1,351.
//
// Invariant: only budgets see the hold. Reserved remains the estimate, and grows within it.
const (
	recentCalls  = 20
	recentFor    = time.Minute
	holdTurns    = 2              // times the mean output
	longResponse = usualLimit / 2 // tokens: what an unproven call counts as
)

// slowStart is what the calls of one history have confirmed.
type slowStart struct {
	recent   []endedCall // the oldest first
	unproven int64
	round    int // how many calls have ended
}

type endedCall struct {
	at     time.Time
	output int64
}

func (s *slowStart) add(output int64, now time.Time) {
	if len(s.recent) == recentCalls {
		s.recent = slices.Delete(s.recent, 0, 1)
	}
	s.recent = append(s.recent, endedCall{now, output})
	s.unproven = 0
	s.round++
}

// endedSince returns how many of the recent calls have ended from a time on, and their output.
func (s *slowStart) endedSince(since time.Time) (calls, tokens int64) {
	for _, c := range s.recent {
		if !c.at.Before(since) {
			calls++
			tokens += c.output
		}
	}
	return calls, tokens
}

// hold returns the tokens for one choice of a call that is among the unproven ones.
func (s *slowStart) hold(now time.Time) int64 {
	calls, tokens := s.endedSince(now.Add(-recentFor))
	return holdTurns * (tokens + s.unproven*longResponse) / (calls + s.unproven)
}

// holdRequest is what a call has last asked its budgets to hold.
type holdRequest struct {
	tokens int64
	least  int64 // below which a response would probably be lost
	most   int64 // after a budget could not pay more; 0: any number

	countedIn *slowStart // that has the call as unproven, under History.mu; nil: none
	round     int
}

// KeepsLimit reports whether the call holds its stated output limit, whatever the recent calls have written. A stream can
// be cut and still be of use, but a response in one piece is lost as a whole.
func (c *Call) KeepsLimit() bool {
	r := c.Request
	return !r.Stream && !r.LimitAdded && StatedLimit(r) > 0
}

// AskHold returns the output tokens that the budgets should hold before the call goes out, or 0 if Reserved is enough. The call
// counts as unproven from now on, unless HoldRefused follows.
func (c *Call) AskHold(now time.Time) int64 {
	c.HoldRefused()
	c.hold.tokens = 0
	if c.ReservesWorstCase() || c.Request.Tentative || c.Reserved.output == 0 {
		return 0
	}
	tokens, limit := c.countUnproven(now), c.trustedLimit()
	if c.KeepsLimit() {
		limit = c.SentLimit()
	}
	if c.Ahead { // its budgets are ample
		return 0
	}
	if c.hold.most > 0 {
		tokens = min(tokens, max(c.hold.most, c.hold.least))
	}
	if limit > 0 {
		tokens = min(tokens, limit)
	}
	c.hold.tokens = min(tokens, MaxTokens)
	return c.hold.tokens
}

// countUnproven adds the call to the unproven ones, and returns its hold without a limit.
func (c *Call) countUnproven(now time.Time) int64 {
	ofAllChoices := func(tokens int64) int64 { return tokens*c.Request.Choices + c.predicted() }
	key := c.key(c.Model)
	c.History.mu.Lock()
	defer c.History.mu.Unlock()
	m, known := fair.Get(&c.History.models, key.account, key.modelKey)
	if !known {
		return ofAllChoices(usualLimit)
	}
	o := &m.outputs[key.reasoning]
	o.start.unproven++
	c.hold.countedIn = &o.start
	c.hold.round = o.start.round
	if !c.KeepsLimit() {
		c.hold.least = ofAllChoices(o.median)
		return max(ofAllChoices(o.start.hold(now)), 1)
	}
	c.hold.least = ofAllChoices(o.most)
	if m.calls < m.longUntil {
		return MaxTokens
	}
	return ofAllChoices(usualLimit)
}

// HoldRefused takes back that the call is unproven. It may be repeated.
func (c *Call) HoldRefused() {
	s := c.hold.countedIn
	if s == nil {
		return
	}
	c.hold.countedIn = nil
	c.History.mu.Lock()
	defer c.History.mu.Unlock()
	if s.round == c.hold.round {
		s.unproven--
	}
}

// CanHalveHold reports whether the hold that was last asked for is more than the call needs in any case.
func (c *Call) CanHalveHold() bool { return c.hold.tokens > max(c.Reserved.output, c.hold.least) }

// HalveHold has the call ask for half of its last hold at most.
func (c *Call) HalveHold() { c.hold.most = c.hold.tokens / 2 }

// TrustCallsSince has a slow start ask for twice the mean of the calls that have ended after a time, without the unproven ones.
// It reports whether it does.
func (c *Call) TrustCallsSince(since time.Time) bool {
	key := c.key(c.Model)
	c.History.mu.Lock()
	defer c.History.mu.Unlock()
	m, known := fair.Get(&c.History.models, key.account, key.modelKey)
	hasSlowStart := c.hold.tokens > 0 && !c.KeepsLimit()
	if !known || !hasSlowStart {
		return false
	}
	calls, tokens := m.outputs[key.reasoning].start.endedSince(since.Add(time.Nanosecond))
	if calls > 0 {
		c.hold.most = max(1, holdTurns*tokens/calls*c.Request.Choices+c.predicted())
	}
	return calls > 0
}

// RestoreHold undoes HalveHold, for a try at another price.
func (c *Call) RestoreHold() { c.hold.most = 0 }

// LacksRoomForLimit reports whether the call would keep its limit, but a budget could not pay that even without other calls.
func (c *Call) LacksRoomForLimit() bool { return c.KeepsLimit() && c.hold.most > 0 }

// HasGenerousLimit reports whether the budgets hold more for the call than it is likely to need.
func (c *Call) HasGenerousLimit() bool {
	return c.Reserved.output > 1 && c.LimitReserved > holdTurns*c.Reserved.output
}

// GiveUpLimit has a running call count on its estimate alone. It returns one token of that, because a reservation that
// gives anything back gives up its hold.
func (c *Call) GiveUpLimit() Usage {
	before := c.Reserved
	c.LimitReserved = 0
	c.Reserved.output--
	return Beyond(before.Usage(), c.Reserved.Usage())
}

// Covered returns Reserved with all the output that the budgets hold for the call.
func (c *Call) Covered() Amount {
	m := c.Reserved
	m.output = max(m.output, c.LimitReserved)
	return m
}

// WithinReservedLimit reports whether the budgets hold all that the call may have made by the next Observe, without a growth.
func (c *Call) WithinReservedLimit() bool { return c.LimitReserved > 0 && c.output <= c.LimitReserved }
