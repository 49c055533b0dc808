package meter

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// Ending is how a call has ended.
type Ending int

// The endings of a call.
const (
	Completed       Ending = iota // the response has come to its end
	ClientLeft                    // the gateway has disconnected, because the client has
	BudgetRefused                 // a budget has refused a growth
	NoDecision                    // no node has decided on a growth
	ProviderFailed                // the provider has sent an error, or broken the connection
	GatewayStopping               // this process ends
)

// Stop ends the following of a call.
func (c *Call) Stop(a *provider.Answer, ending Ending, now time.Time) {
	c.ending = ending
	c.sample(a, now)
	// A provider that hangs is likelier than reasoning, and that must not use up a budget.
	endedByPeer := ending == Completed || ending == ClientLeft || ending == ProviderFailed
	if s := &c.silence; s.paused() && endedByPeer && !c.Full() && !a.Thinking && !a.Finished {
		s.add(-s.pause)
	}
}

// Charge is what a call is charged that has not reported its usage.
type Charge struct {
	Tokens provider.Usage
	// Unseen: it is raised to what is reserved and may be billed unseen.
	Unseen bool
	// Runs: further models are charged as they are reserved.
	Runs bool
}

// Charge returns the estimate for a call that has stopped.
func (c *Call) Charge(a *provider.Answer) Charge {
	charge := Charge{Tokens: c.counted(a, a.Counted(c.Count))}
	if a.Failed || a.Ended {
		return charge
	}
	charge.Unseen = c.ending == GatewayStopping || c.Mode == WorstCase || c.Mode == Probable && c.Hangup == Finishes
	charge.Runs = charge.Unseen && (c.outlivesConnection() || !c.Request.Stream || c.Full() && len(a.Extra) > 0)
	return charge
}

// IfCrashed returns what a running call's own model is charged if this process ends now.
func (c *Call) IfCrashed(a *provider.Answer) Usage {
	soFar := a.Usage.Amounts()
	if !c.Guess.Reported(a) {
		soFar = c.counted(a, a.Made()).Amounts()
	}
	if a.Final || a.Ended {
		return soFar
	}
	return c.WithUnseen(a, soFar)
}

// outlivesConnection reports whether the provider goes on after a disconnect.
func (c *Call) outlivesConnection() bool { return c.Hangup != Cancels }

// MayGoOn reports whether the provider may be continuing a stream that has ended here.
func (c *Call) MayGoOn(a *provider.Answer) bool {
	return c.outlivesConnection() && c.Request.Stream && !(a.Told && a.Final) && !a.Ended && !a.Failed
}

// ofOpenAI matches the models whose tokens Call.Count counts exactly.
var ofOpenAI = regexp.MustCompile(`(^|/)(gpt-|chatgpt-|o\d)`)

// counted returns what a response has used that has not reported it, with so many tokens of text. The input
// is an estimate unless it was reported, and so is silent reasoning.
func (c *Call) counted(a *provider.Answer, text int64) provider.Usage {
	if c.Request.Endpoint.Media() && !a.Failed {
		return c.Request.MediaUsage(c.Guess.InTokens(), a) // what was begun is billed
	}
	u := a.Usage
	if u.Input == 0 {
		u.Input, u.Cached = c.Known.inputOf(c.Request, c.Guess.inputRatio/inputReserve)
	}
	text = c.billedText(a, text)
	hidden, rejected := c.unseenOutput(a, text)
	if text += rejected; a.Current { // the provider's own counts are better than ours
		text = u.Output - u.Reasoning
	}
	if a.Progress > 0 {
		hidden = c.hiddenByInterimUsage(a, text, hidden)
	}
	u.Reasoning = c.withinLimit(text, hidden)
	u.Output = max(u.Output, text+u.Reasoning)
	if !c.Reserved.reasons && !c.silence.sure { // it was reserved as text, and nothing says that it is none
		u.Reasoning = a.Usage.Reasoning
	}
	if a.ShownReasoning > 0 && (!a.Current || a.Usage.Reasoning == 0) { // text has it
		u.Reasoning += min(text, text*a.ShownReasoning/a.Made())
	}
	if u.OutputImage+u.OutputVideo == 0 && !a.Current {
		u.OutputImage, u.OutputVideo = a.Images()*c.Request.ImageTokens(), a.Videos()*c.Request.VideoTokens()
		u.Output = max(u.Output, u.OutputImage+u.OutputVideo+u.Reasoning)
	}
	if u.OutputAudio == 0 && c.Request.Speaks() {
		u.OutputAudio = u.Output - u.Reasoning - u.OutputImage - u.OutputVideo
	}
	return u
}

// billedText returns what the model probably counts for so many tokens of text.
func (c *Call) billedText(a *provider.Answer, text int64) int64 {
	if c.Guess.textRatio > 1 && !ofOpenAI.MatchString(cmp.Or(a.Model, c.Model)) {
		text = max(text, c.shown(a))
	}
	if limit := c.trustedLimit(); limit > 0 && !ignoresLimit(text, limit) {
		text = min(text, limit)
	}
	return text
}

// unseenOutput estimates the tokens besides the text: hidden reasoning, and the rejected part of a prediction.
func (c *Call) unseenOutput(a *provider.Answer, text int64) (hidden, rejected int64) {
	if c.silence.sure || !a.Ended || a.Broken { // a response that is complete may just have been slow
		hidden = c.hiddenTokens(c.pace())
	}
	if c.ending == BudgetRefused { // the limit holds only if nobody else can spend the margin
		hidden = c.hiddenTokens(c.pace() * paceReserve)
	}
	if text > 0 {
		hidden = max(hidden, c.usualReasoning())
	}
	if text > 0 && !a.Current { // nothing shows how much of a prediction was accepted
		rejected = c.withinLimit(text, c.predicted())
	}
	if c.Budgeted { // a guess must not take a budget past its limit
		rejected = min(rejected, max(0, c.Reserved.output-text))
		hidden = min(hidden, max(0, c.Reserved.output-text-rejected))
	}
	if c.uncovered { // the provider has not stopped where the reservation did
		hidden = max(hidden, c.hiddenTokens(c.pace()))
	}
	return hidden, rejected
}

// hiddenByInterimUsage corrects an estimate of hidden tokens by what the stream has reported on its way.
func (c *Call) hiddenByInterimUsage(a *provider.Answer, text, hidden int64) int64 {
	reported := a.Usage.Reasoning + c.unreported(a)
	switch {
	case !a.Current:
		return max(hidden, reported-a.ShownReasoning)
	case a.Usage.Reasoning == 0 && c.ending == BudgetRefused: // its count may be of a summary alone
		return max(reported, min(hidden, c.Reserved.output-text))
	}
	return reported
}

// unreported estimates the hidden tokens since a stream's latest interim usage, within the bounds of counted.
func (c *Call) unreported(a *provider.Answer) int64 {
	pace := c.pace()
	if c.ending == BudgetRefused {
		pace *= paceReserve
	}
	tokens := c.silence.sinceReport(pace)
	if c.Budgeted && !c.uncovered {
		tokens = min(tokens, max(0, c.Reserved.output-a.Usage.Output))
	}
	return tokens
}

// usualReasoning returns the hidden tokens of the account's usual call, as far as this one had time for them
// before its first output.
func (c *Call) usualReasoning() int64 {
	return min(c.Guess.reasoning*c.Request.Choices, int64(c.silence.beforeOutput.Seconds()*c.pace()*paceReserve))
}

// WithUnseen raises the usage of an unfinished call to what is reserved and may be billed unseen: the output if the
// provider goes on, the uses of hosted tools then or if no stream shows them, and a cache write that is not reported.
func (c *Call) WithUnseen(a *provider.Answer, used Usage) Usage {
	if c.Request.Stream && !c.outlivesConnection() && c.Reserved.writesFor == 0 {
		return used
	}
	held := c.Reserved.Usage()
	isOutput := func(name string, _ int64) bool {
		return strings.HasPrefix(name, "output_") || name == "reasoning_tokens"
	}
	allOutput := c.outlivesConnection() && held["output_tokens"] >= used["output_tokens"]
	if allOutput {
		maps.DeleteFunc(used, isOutput) // the kinds of output must add up
	}
	for name, amount := range held {
		isTool := !strings.HasSuffix(name, "tokens")
		if allOutput && isOutput(name, amount) || isTool && (c.outlivesConnection() || !c.Request.Stream) {
			used[name] = max(used[name], amount)
		}
		if strings.HasPrefix(name, "cache_creation_") && a.Usage.Input == 0 {
			used[name] = min(amount, used["input_tokens"]-used["cached_tokens"])
		}
	}
	return used
}
