package insight

import (
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// The causes of a miss.
const (
	causeIdle     = "idle"
	causeSwitched = "switched"
	causeOther    = "other"
)

const (
	fiveMinutes = 5 * 60_000
	oneHour     = 60 * 60_000

	// An agent's side calls, as for a title, come between the turns of its conversation. So a call is compared with
	// several before it.
	keptEnds = 4

	leastMissed = 4096 // tokens; providers cache in blocks, and nothing short

	// A cache is broken if so many of a conversation's latest calls have missed, at such a cost.
	brokenOf     = 10
	brokenMisses = 8
	brokenExcess = 2_000_000_000
)

// end is a call that no other has continued.
type end struct {
	At, Input int64
	Lifetime  int64           // of the latest write of its conversation, in milliseconds
	Cache     uint64          // a hash of its model and provider
	Excess    [brokenOf]int64 // of its conversation's latest calls, its own first
}

// ends are all that the next call of a thread depends on, the oldest first.
type ends []end

// verdict is what a call adds to the sums.
type verdict struct {
	amounts
	cause  string // empty: it is no miss
	broken int64  // the excess of its conversation's latest calls, if they show a broken cache
}

// continued returns the index of the end that a prompt continues, or -1. A much shorter prompt is a new beginning, as
// after a compaction.
func (t ends) continued(input int64) int {
	found, nearest := -1, int64(math.MaxInt64)
	for i, e := range t {
		distance := max(input-e.Input, e.Input-input)
		if input >= e.Input-e.Input/10 && distance <= nearest {
			found, nearest = i, distance
		}
	}
	return found
}

// judge takes the next call of a thread.
func (t *ends) judge(c *call) (v verdict) {
	v.amounts[spent] = c.usd
	if !c.judged {
		return v
	}
	next := end{At: c.at, Input: c.input, Cache: xxhash.Sum64String(c.cell[byModel] + separator + c.cell[byProvider])}
	before := end{At: c.at, Lifetime: fiveMinutes}
	if i := t.continued(c.input); i >= 0 {
		before = (*t)[i]
		*t = slices.Delete(*t, i, i+1)
	}
	repeated := min(before.Input, c.input)
	if missed := repeated - c.cached; missed >= max(leastMissed, (repeated+9)/10) {
		paid := c.rates.uncachedCost(c.usage) / float64(c.input-c.cached)
		v.cause = before.causeOfMiss(next)
		v.amounts[misses], v.amounts[missedTokens] = 1, missed
		v.amounts[excess] = nanoDollars(float64(missed) * (paid - c.rates.read))
	}
	v.amounts[judged] = c.usd
	v.amounts[with5m] = c.costWith(fiveMinutes, before, v.cause)
	v.amounts[with1h] = c.costWith(oneHour, before, v.cause)

	next.Lifetime = c.lifetimeAfter(before)
	next.Excess[0] = v.amounts[excess]
	copy(next.Excess[1:], before.Excess[:])
	v.broken = next.brokenExcess()
	*t = append((*t)[max(0, len(*t)-keptEnds+1):], next)
	return v
}

func (e end) causeOfMiss(next end) string {
	switch {
	case next.Cache != e.Cache:
		return causeSwitched
	case next.At-e.At > e.Lifetime:
		return causeIdle
	}
	return causeOther
}

func (e end) brokenExcess() (sum int64) {
	missed := 0
	for _, nano := range e.Excess {
		if nano > 0 {
			missed++
			sum += nano
		}
	}
	if missed < brokenMisses || sum < brokenExcess {
		return 0
	}
	return sum
}

func (c *call) lifetimeAfter(before end) int64 {
	switch {
	case c.write5m > 0:
		return fiveMinutes
	case c.write1h > 0:
		return oneHour
	}
	return before.Lifetime
}

// costWith returns what a call would have cost if its conversation had been cached for a lifetime.
func (c *call) costWith(lifetime int64, before end, cause string) int64 {
	if !c.hasLifetimes {
		return c.usd
	}
	other := usage{input: c.input, cached: c.cached}
	switch gap := c.at - before.At; {
	case cause == causeIdle && gap <= lifetime:
		other.cached = min(before.Input, c.input)
	case lifetime < gap && gap <= before.Lifetime:
		other.cached = 0
	}
	written := max(0, other.input-other.cached-c.plain())
	if lifetime == oneHour {
		other.write1h = written
	} else {
		other.write5m = written
	}
	return c.usd + nanoDollars(c.rates.inputCost(other)-c.rates.inputCost(c.usage))
}

// nanoDollars rounds an amount of one call.
func nanoDollars(x float64) int64 {
	const most = float64(schema.MaxAmount)
	return int64(math.Round(max(-most, min(x, most))))
}
