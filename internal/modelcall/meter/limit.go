package meter

import "github.com/bursar-dev/bursar/internal/modelcall/provider"

// The hazard: a reservation stops growing at the request's output limit, but some providers bill reasoning beyond it, or ignore it.

// StatedLimit returns the output limit of whichever model serves r; 0: there is none.
func StatedLimit(r *provider.Request) int64 {
	limit := r.Limit
	for _, o := range r.Others {
		if !o.Extra && limit > 0 {
			limit = max(limit, o.Limit)
		}
	}
	return limit
}

// trustedLimit returns the most output tokens that can come; 0: that is unknown.
func (c *Call) trustedLimit() int64 {
	if c.Guess.passesLimit {
		return 0
	}
	return c.SentLimit()
}

// SentLimit returns the output limit that the provider gets, of all choices together; 0: there is none.
func (c *Call) SentLimit() int64 {
	if c.limit.sent > 0 {
		return c.limit.sent * c.Request.Choices
	}
	return StatedLimit(c.Request)
}

// withinLimit returns how many of the hidden tokens can have been made besides those that showed.
func (c *Call) withinLimit(shown, hidden int64) int64 {
	if limit := c.trustedLimit(); limit > 0 {
		return min(hidden, max(0, limit-shown))
	}
	return hidden
}

// MayPassLimit reports whether a model may bill more than an output limit, by its name or by the account's earlier calls.
func (c *Call) MayPassLimit(model string) bool {
	return model != "" && (c.Request.MayPassLimit(model, c.silence.sure) || c.History.passesLimit(c.key(model)))
}

// DistrustLimit has the call reserve as if its output limit covered only a part of its output.
func (c *Call) DistrustLimit() { c.Guess.passesLimit = true }

// liftLimit lets a stream's reservation pass the output limit if its model may, or if it still shows reasoning there.
func (c *Call) liftLimit(a *provider.Answer) {
	if !c.silence.open || c.Reserved.limit == 0 {
		return
	}
	// A strict call may have a low limit, and reaching that in its reasoning is no sign.
	reasonsAtLimit := c.Mode != Strict && a.Thinking && c.shown(a)+minNotice >= c.Reserved.limit
	if reasonsAtLimit || c.MayPassLimit(c.Model) || c.MayPassLimit(a.Model) {
		c.Guess.passesLimit, c.Reserved.limit = true, 0
	}
}

// MayOutrunBudget reports whether a budget may learn too late that the call makes more output than it has reserved.
func (c *Call) MayOutrunBudget() bool {
	r := c.Request
	statesZero := func() bool { stated, _ := r.ZeroLimit(); return stated } // which is never edited
	isInOnePiece := !r.Stream && !r.Tentative && c.Reserved.output > 0
	return c.Budgeted && c.Mode != Strict && isInOnePiece && !statesZero()
}

// LimitOutput has a call that is not strict go out with a lower limit than it has asked for. Its reservation grows no further.
func (c *Call) LimitOutput(tokens int64) {
	c.SetLimit(tokens)
	c.Reserved.limit = c.trustedLimit()
}

// ForgetLimit has such a call go out with its request's own limit.
func (c *Call) ForgetLimit() {
	if c.limit != (outputLimit{}) {
		c.limit = outputLimit{}
		c.Reserved.limit = c.trustedLimit()
	}
}
