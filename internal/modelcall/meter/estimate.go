package meter

import "github.com/bursar-dev/bursar/internal/modelcall/provider"

// A call that reserves its worst case is also followed as the default mode would follow it. Its dollars are charged by the
// worst case, and a customer's credits by that estimate.

// byDefault calls f while the call is in the default mode.
func (c *Call) byDefault(f func()) {
	if !c.Full() {
		f()
		return
	}
	mode, own := c.Mode, c.silence
	c.Mode = Probable
	c.silence = c.defaultSilence
	f()
	c.defaultSilence = c.silence
	c.silence = own
	c.Mode = mode
}

// inBothModes calls f, which changes only the silence, for the call's own mode and for the default one.
func (c *Call) inBothModes(f func()) {
	f()
	if c.Full() {
		c.byDefault(f)
	}
}

// ReservesWorstCase reports whether the call reserves all the output that it can have.
func (c *Call) ReservesWorstCase() bool {
	return c.Full() || c.Unstoppable() || c.Request.SpeaksInChat()
}

// Estimate returns the tokens that the default mode charges a call that has stopped without its final usage.
func (c *Call) Estimate(a *provider.Answer) (used provider.Usage) {
	c.byDefault(func() { used = c.Charge(a).Tokens })
	return used
}

// EstimateIfCrashed is Estimate for IfCrashed. A call without a response has made at least the usual output.
func (c *Call) EstimateIfCrashed(a *provider.Answer) (used Usage) {
	c.byDefault(func() { used = c.IfCrashed(a) })
	if !c.Begun() {
		for name, amount := range c.Usual() {
			used[name] = max(used[name], amount)
		}
	}
	return used
}

// Usual returns what a call probably uses of which only the request is known: its input, and the usual output.
func (c *Call) Usual() Usage {
	unsent := *c
	unsent.run = run{}
	unsent.Mode = Probable
	unsent.Budgeted = false // its reservation may be about to grow
	return unsent.charge(new(provider.Answer), 0, Unanswered).Tokens.Amounts()
}
