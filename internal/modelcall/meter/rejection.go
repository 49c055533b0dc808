package meter

import "github.com/bursar-dev/bursar/internal/modelcall/vendorerror"

// The hazard: a strict call gets an output limit that its client has not asked for, and a provider may reject the call for
// that. To send it again helps only if the name or the size was wrong. If the model has run, it may be billed twice.

// ErrorEnding reports whether an error response is charged, and as what.
func (c *Call) ErrorEnding(billing vendorerror.Billing) (ending Ending, charged bool) {
	switch billing {
	case vendorerror.BillsPrompt:
		return PromptRefused, true
	case vendorerror.BillsLimit: // if that were free, a strict budget could be spent again and again
		return ProviderFailed, c.Mode == Strict && c.Budgeted
	}
	return ProviderFailed, false
}

// DescribeLimit returns the added limit that has gone out under the name field, for the reading of an error.
func (c *Call) DescribeLimit(field string) vendorerror.AddedLimit {
	return vendorerror.AddedLimit{Tokens: c.limit.sent, Field: field, Prompt: c.input()}
}

// LimitFit is what is known of the output limits that a provider's model takes. The zero value knows nothing.
//
// If the provider has not said which bound a limit has passed, the fit assumes the kinder one for each prompt. Too high a
// limit is rejected and lowered, but too low a one would cut responses short without an error.
type LimitFit struct {
	Field string // its name for the limit; empty: the usual one

	most   int64 // of the output; 0: unknown
	window int64 // of the prompt and the output together; 0: unknown
	floor  int64 // that is tried beside any prompt, whose estimate may be too high
}

// FitLimit lowers the added limit that the call asks for to what its provider is known to take.
func (c *Call) FitLimit(f LimitFit) {
	limit := c.limit.asked
	if f.most > 0 {
		limit = min(limit, f.most)
	}
	if f.window > 0 {
		limit = min(limit, max(f.window-c.input(), f.floor))
	}
	c.AskLimit(min(c.limit.asked, max(limit, c.Request.LeastLimit())), true)
}

// halvings is how often a limit is halved before it falls faster: a call that no limit helps should end soon.
const halvings = 3

// LowerLimit lowers a limit that the provider has rejected, and adds to f what that teaches. earlier is how many of the call's
// limits it has rejected before. It reports false if no lower limit can help.
func (c *Call) LowerLimit(r vendorerror.Reading, earlier int, f *LimitFit) bool {
	sent, input, least := c.limit.sent, c.input(), c.Request.LeastLimit()
	var lower int64
	switch {
	case r.Excess > 0 && sent-r.Excess < least, sent <= least:
		return false
	case r.Excess > 0:
		lower = sent - r.Excess
	case r.MaxOutput > 0 && r.MaxOutput < sent:
		lower = r.MaxOutput
	case r.Window > input && r.Window-input < sent:
		lower = r.Window - input
	case earlier == 0:
		lower = max(sent/2, sent-input)
	case earlier <= halvings:
		lower = sent / 2
	default:
		lower = sent / 4
	}
	lower = max(lower, least)
	switch {
	case r.Cause == vendorerror.LimitOverCredit: // it says nothing of the next call
	case lower == r.MaxOutput:
		f.most = lower
	case r.Window > input:
		f.window, f.floor = min(r.Window, lower+input), min(lower, r.Window/8)
	case r.Window > 0: // the prompt's estimate is too high to learn from
		f.window, f.floor = r.Window, lower
	default:
		f.window, f.floor = lower+input, lower
	}
	c.limit.sent = lower
	c.Reserved.limit = c.trustedLimit() // a call without usage is charged no more
	return true
}
