package meter

import (
	"math"
	"time"
)

// stepsOfHeadroom is how many steps of a call must fit into what a budget has left, while all other calls go on
// beside it. A step is sized one step ahead, and the others may not have asked for theirs yet, so two are too few.
const stepsOfHeadroom = 8

// growthSteps sizes the growths of a running call's reservation. Steps double, so that a minute of reasoning takes
// about eight growths.
//
// The hazard: what a call reserves and does not use can end another call, which cannot wait. So a step lasts only a
// small part of the time in which a budget would run out, and steps shrink as that time does.
//
// The pace of a budget is what has gone from it, to all calls together, for each token that this call was granted. The
// last step shows a new load, but it may lie between two growths of the others and show none of them. So the pace
// since the call's admission counts, too.
type growthSteps struct {
	size        int64   // output tokens of the next step; 0: the least that the call needs
	tokens      int64   // of all steps so far
	first, last Usage   // what the budgets had left after the admission, and after the last grant
	lasts       float64 // how many more of the call's tokens the budgets last, at their pace; 0: unknown
	tight       bool    // a large step was refused
	smallest    bool    // so was a small one, and the call takes only what it cannot go on without
}

// growthStepsFrom returns the steps of a call whose admission has left so much of its budgets.
func growthStepsFrom(remaining Usage) growthSteps {
	return growthSteps{first: remaining, last: remaining}
}

// granted sizes the next step after one of so many tokens.
func (s *growthSteps) granted(tokens int64, remaining Usage) {
	s.tokens += tokens
	s.lasts = math.Inf(1)
	for capability, left := range remaining {
		pace := max(float64(s.last[capability]-left)/float64(tokens), float64(s.first[capability]-left)/float64(s.tokens))
		if pace > 0 {
			s.lasts = min(s.lasts, float64(left)/pace)
		}
	}
	size := min(float64(min(2*tokens, maxOutput)), s.lasts/stepsOfHeadroom)
	if s.last, s.size = remaining, int64(size); s.tight || s.size <= minGrowth {
		s.size = 0
	}
}

// refused keeps the rest of the call to the smallest steps.
func (s *growthSteps) refused() { s.size, s.tight = 0, true }

// SafeWait returns how long the call can run beyond its reservation, as if that were one more step. It is 0 near a limit, and
// while the budgets' pace is unknown.
func (c *Call) SafeWait() time.Duration {
	if c.steps.tight || len(c.steps.last) == 0 {
		return 0
	}
	seconds := c.steps.lasts / stepsOfHeadroom / max(c.rate, 1)
	return time.Duration(min(seconds, time.Hour.Seconds()) * float64(time.Second))
}
