package meter

import "math/bits"

// Under a strict policy, a call is sent only with an output limit that is reserved in full. If the budgets cannot pay
// for the requested limit, it is lowered:
//
//  1. The call gets its limit if that fits.
//  2. Otherwise it gets fairLimit tokens, and a fair part of what is free beyond them.
//  3. If only other calls' reservations are in the way of those, it waits. They must not cut a response short.
//  4. If the money is spent, it gets all that is left, down to the least limit that the provider takes.
//
// All limits here are those of one choice.
const fairLimit = usualLimit

// outputLimit is the output limit of a call that the gateway may lower.
type outputLimit struct {
	asked int64 // by the request, or else the model's maximum; 0: the call has none
	sent  int64
	added bool // the client has not asked for one
}

// AskLimit sets the limit that the call wants, and starts with it. added: the client has not set it.
func (c *Call) AskLimit(tokens int64, added bool) { c.limit = outputLimit{tokens, tokens, added} }

// AskedLimit returns the limit that the call wants; 0: it has none to lower.
func (c *Call) AskedLimit() int64 { return c.limit.asked }

// SetLimit sets the limit that the call reserves, and is sent with.
func (c *Call) SetLimit(tokens int64) { c.limit.sent = tokens }

// ChangedLimit returns the limit that the call is sent with, or 0 if that is its client's.
func (c *Call) ChangedLimit() int64 {
	if !c.Budgeted || !c.limit.added && c.limit.sent == c.limit.asked {
		return 0
	}
	return c.limit.sent
}

// AddedLimit reports whether the call is sent with a limit although its client has set none.
func (c *Call) AddedLimit() bool { return c.limit.added && c.ChangedLimit() > 0 }

// FairLimit returns the limit below which the call goes only if the money is spent. least is the provider's.
func (c *Call) FairLimit(least int64) int64 { return min(c.limit.asked, max(fairLimit, least)) }

// UseReserved raises the limit to the output that is reserved already, and returns it.
func (c *Call) UseReserved() int64 {
	before := c.limit.sent
	spare := (c.Reserved.output - c.Wanted().output) / c.Request.Choices
	c.limit.sent = min(c.limit.asked, before+max(0, spare))
	if wanted := c.Wanted(); len(Beyond(wanted.Usage(), c.Reserved.Usage())) == 0 {
		c.Reserved.limit = wanted.limit
	} else {
		c.limit.sent = before
	}
	return c.limit.sent
}

// Refusal has the numbers of a budget that has refused, in its own unit.
type Refusal struct {
	Budget                           string // tells budgets apart
	Limit, Used, Reserved, Requested int64
}

// FairPart returns the limit to ask for after a growth from one limit to another was refused. It takes half of what
// is free, or more while that leaves as much as is reserved now: a call that runs alone leaves no more than it has.
//
// With $3 free, $0.50 reserved and $25 a million tokens, a call at 16,384 tokens gets 100,000 more.
func FairPart(from, to int64, r Refusal) int64 {
	free := max(0, r.Limit-r.Used-r.Reserved)
	return from + min(scaled(to-from, max(free/2, free-r.Reserved), r.Requested), to-from-1)
}

// Descent finds the highest limit that the budgets could pay if no other call ran. It needs no prices: what a budget
// is asked for is linear in the limit, so two refusals show it.
type Descent struct {
	Least int64 // that the provider takes

	tried int64
	last  Refusal
}

// Below returns the limit to try after a budget has refused one for lack of money; 0: no limit helps.
func (d *Descent) Below(tried int64, r Refusal) int64 {
	before, last := d.tried, d.last
	d.tried, d.last = tried, r
	unspent := max(0, r.Limit-r.Used)
	var next int64
	switch {
	case tried <= d.Least:
		return 0
	case before == 0 || last.Budget != r.Budget: // as if the input were free, so never too low
		next = scaled(tried, unspent, r.Requested)
	case last.Requested <= r.Requested: // the budget does not count output, or rounds it away
		next = d.Least
	default:
		next = tried - 1 - scaled(before-tried, r.Requested-unspent-1, last.Requested-r.Requested)
	}
	return max(d.Least, min(next, tried-1))
}

// scaled returns n × part / whole, rounded down, or MaxTokens if that is more.
func scaled(n, part, whole int64) int64 {
	hi, lo := bits.Mul64(uint64(max(0, n)), uint64(max(0, part)))
	if whole <= 0 || hi >= uint64(whole) {
		return MaxTokens
	}
	quotient, _ := bits.Div64(hi, lo, uint64(whole))
	return int64(min(quotient, MaxTokens))
}

// LeastLimit returns the lowest output limit that the call can be sent with. A stated 0 is never edited, so all that it may
// stand for must be reserved.
func (c *Call) LeastLimit() int64 {
	if statesZero, _ := c.Request.ZeroLimit(); statesZero {
		return c.AskedLimit()
	}
	return min(c.Request.LeastLimit(), c.AskedLimit())
}
