package meter

import (
	"cmp"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Ending is how a call has ended.
type Ending int

// The endings of a call.
const (
	Completed        Ending = iota // the response has come to its end
	ClientLeft                     // the gateway has disconnected, because the client has
	BudgetRefused                  // a budget has refused a growth
	NoDecision                     // no node has decided on a growth
	GatewayStopping                // this process ends, or crashes
	ProviderFailed                 // the provider has sent an error, or has broken a stream off
	ConnectionLost                 // the connection has broken before a stream began, or within a response in one piece
	Unanswered                     // the gateway or a proxy has given up on a silent provider
	TooLarge                       // the gateway has no room for a response in one piece
	PromptRefused                  // the provider has refused the prompt, and bills it
	LeftInSilence                  // the client has given up on a stream that had no byte of body for HangsAfter
	CancelledInQueue               // a background response was cancelled before its provider began it
)

// ErrUnanswered is the cause of a request's context that has ended because its provider was silent.
var ErrUnanswered = errors.New("the provider has been silent for too long")

// Stop ends the following of a call.
func (c *Call) Stop(a *provider.Answer, ending Ending, now time.Time) {
	switch {
	case ending == PromptRefused:
	case a.Failed:
		ending = ProviderFailed
	case a.Ended: // whatever was to stop it has come too late
		ending = Completed
	case ending == ClientLeft && c.hangs(now):
		ending = LeftInSilence
	}
	c.ending = ending
	c.sample(a, now)
	if ending == BudgetRefused && c.output > longResponse*c.Request.Choices {
		c.History.hasCutLongResponse(c.key(c.Model))
	}

	// In a pause of the text, a provider that hangs is likelier than reasoning. But a pause that has lasted until
	// Bursar ended the call must count, or the next such call could spend the same money.
	stoppedByBursar := ending == BudgetRefused || ending == NoDecision || ending == GatewayStopping
	c.byDefault(func() {
		if s := &c.silence; s.paused() && !stoppedByBursar && !a.Thinking && !a.Finished {
			s.add(-s.pause)
		}
	})
}

// HangsAfter is how long a stream has had no byte of body when a provider that hangs is likelier than a model that reasons.
// A client's timeout of 30 s begins before its call is admitted.
const HangsAfter = 30*time.Second - 500*time.Millisecond

func (c *Call) hangs(now time.Time) bool {
	hasNothing := !c.hasBody && !c.Begun()
	return c.Request.Stream && hasNothing && now.Sub(c.sent) >= HangsAfter
}

// Ending returns how a call has ended, after Stop.
func (c *Call) Ending() Ending { return c.ending }

// Charge is what a call is charged that has not reported its usage.
type Charge struct {
	Tokens provider.Usage
	Fees   Usage // uses of hosted tools, at least
	Runs   bool  // further models are charged as they are reserved, at least
	// AsReserved: it is the reservation, and no estimate.
	AsReserved bool
}

// Charge returns what a call is charged that has stopped without its final usage.
func (c *Call) Charge(a *provider.Answer) Charge { return c.charge(a, a.Counted(c.Count), c.ending) }

// charge is the table "What is charged" of docs/gateway.md. text is the tokens that have shown.
func (c *Call) charge(a *provider.Answer, text int64, ending Ending) Charge {
	madeNothing := ending == PromptRefused || ending == CancelledInQueue
	if c.Full() && !madeNothing {
		return c.worstCase(a, text, ending)
	}

	// Silence stands for tokens at the model's pace, unless it is likelier that the provider has made none.
	var hidden int64
	goesOn := c.Hangup != Cancels || c.Request.Background
	switch ending {
	case PromptRefused, CancelledInQueue:
		goesOn = false
	case Completed: // without a sign of reasoning, it may just have been slow
		hidden, goesOn = c.hiddenIf(c.silence.sure || a.Broken), false
	case ProviderFailed: // it bills what it has sent
		hidden, goesOn = c.hiddenIf(c.expectsHiddenOutput()), false
	case ConnectionLost: // a part of the response shows that it had finished
		hidden, goesOn = c.hiddenIf(c.expectsHiddenOutput()), goesOn && text == 0
	case Unanswered, LeftInSilence: // it hangs, or makes a response that nobody will see
		hidden, goesOn = c.hiddenIf(a.Thinking), true
	case TooLarge: // it has made all of it
		hidden, goesOn = c.hiddenIf(true), true
	case BudgetRefused:
		hidden = c.hiddenUntilRefusal(text)
	case ClientLeft, NoDecision, GatewayStopping:
		hidden = c.hiddenIf(true)
	}
	used := c.seen(a, text, hidden)
	used.Queries = c.Request.Queries
	if goesOn {
		used = c.atLeastUsual(used)
	}
	return Charge{Tokens: used}
}

// worstCase is charge for a call that has reserved the most that it can cost. If such a call were charged only what
// had come, the rest of its reservation could be spent twice.
func (c *Call) worstCase(a *provider.Answer, text int64, ending Ending) Charge {
	slowButComplete := ending == Completed && !c.silence.sure && !a.Broken
	used := c.seen(a, text, c.hiddenIf(!slowButComplete))
	used.Queries = c.Request.Queries
	switch {
	case c.Mode == Strict && c.Budgeted, ending == ConnectionLost, ending == TooLarge:
		if a.Usage.Input == 0 {
			used.Input, used.Cached, used.InputAudio = c.Reserved.input, c.Reserved.cached, c.Reserved.sound
		}
		return Charge{Tokens: c.withCacheWrite(a, c.withAllOutput(used)), Fees: c.Reserved.fees, Runs: true, AsReserved: true}
	case a.Failed || a.Ended, c.Mode == FailOpen && ending != GatewayStopping:
		return Charge{Tokens: used}
	case c.Hangup != Cancels:
		return Charge{Tokens: c.withCacheWrite(a, c.withAllOutput(used)), Fees: c.Reserved.fees, Runs: true}
	case !c.Request.Stream: // nothing has shown which tools ran
		return Charge{Tokens: c.withCacheWrite(a, used), Fees: c.Reserved.fees, Runs: true}
	}
	return Charge{Tokens: c.withCacheWrite(a, used), Runs: len(a.Extra) > 0}
}

// IfCrashed returns what a running call's own model is charged if this process ends now.
func (c *Call) IfCrashed(a *provider.Answer) Usage {
	if c.Guess.Reported(a) {
		return a.Usage.Amounts()
	}
	ending := GatewayStopping
	if a.Ended && !a.Pending {
		ending = Completed
	}
	charge := c.charge(a, a.Made(), ending)
	return charge.WithFees(charge.Tokens.Amounts())
}

// WithFees raises usage to the charge's fees, in place.
func (c *Charge) WithFees(used Usage) Usage {
	for name, uses := range c.Fees {
		used[name] = max(used[name], uses)
	}
	return used
}

// MayGoOn reports whether the provider may be continuing a stream that has ended here.
func (c *Call) MayGoOn(a *provider.Answer) bool {
	return c.Hangup != Cancels && c.Request.Stream && !a.HasFinalUsage() && !a.Ended && !a.Failed
}

func (c *Call) hiddenIf(counts bool) int64 {
	if !counts {
		return 0
	}
	return c.hiddenTokens(c.pace())
}

// hiddenUntilRefusal counts all of a silence that has used up a budget, because that was no latency.
func (c *Call) hiddenUntilRefusal(text int64) int64 {
	all := int64((c.silence.took+NoticeTime).Seconds()*c.pace()) - c.silence.shown
	if !c.silence.open {
		all = 0
	}
	return max(c.hiddenTokens(c.pace()), c.withinReservation(text, all))
}

// atLeastUsual raises the output to that of the account's median call.
func (c *Call) atLeastUsual(used provider.Usage) provider.Usage {
	if c.Request.Endpoint.Media() || c.Request.Endpoint.InputOnly() {
		return used
	}
	usual := cmp.Or(c.Guess.half, firstOutput) * c.Request.Choices
	more := c.withinLimit(used.Output, c.withinReservation(used.Output, usual-used.Output))
	if more <= 0 {
		return used
	}
	used.Output += more
	if c.Request.Speaks() {
		used.OutputAudio += more
	} else {
		used.Reasoning += min(more, max(0, c.Guess.reasoning*c.Request.Choices-used.Reasoning))
	}
	return used
}

// withinReservation bounds tokens that are only guessed, besides so many others. A guess must not take a budget past its limit.
func (c *Call) withinReservation(others, guessed int64) int64 {
	if !c.Budgeted {
		return guessed
	}
	return min(guessed, max(0, c.Reserved.output-others))
}

// withAllOutput replaces the output by what is reserved, unless more has come.
func (c *Call) withAllOutput(used provider.Usage) provider.Usage {
	all := c.Reserved
	if all.limit > 0 { // more may be left of the reservation for another provider
		all.output, all.images = min(all.output, all.limit), min(all.images, all.limit)
	}
	if r := all.tokens(); all.media == nil && r.Output >= used.Output {
		used.Output, used.Reasoning, used.OutputAudio, used.OutputImage, used.OutputVideo = r.Output, r.Reasoning, r.OutputAudio, r.OutputImage, r.OutputVideo
	}
	return used
}

// withCacheWrite charges the cache write that is reserved, unless the provider has reported the input.
func (c *Call) withCacheWrite(a *provider.Answer, used provider.Usage) provider.Usage {
	if a.Usage.Input == 0 {
		r, fresh := c.Reserved.tokens(), used.Input-used.Cached
		used.CacheCreation, used.CacheCreation1h, used.CacheCreation12h = min(r.CacheCreation, fresh), min(r.CacheCreation1h, fresh), min(r.CacheCreation12h, fresh)
	}
	return used
}
