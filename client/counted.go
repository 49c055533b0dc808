package client

import (
	"cmp"
	"errors"
	"regexp"

	"github.com/bursar-dev/bursar/client/provider"
)

// ofOpenAI matches the models whose tokens Transport.Count counts exactly.
var ofOpenAI = regexp.MustCompile(`(^|/)(gpt-|chatgpt-|o\d)`)

// counted returns what a response has used that has not reported it, with so many tokens of text. The input
// is an estimate unless it was reported, and so is silent reasoning.
func (g *Governed) counted(a *provider.Answer, text int64) provider.Usage {
	if g.request.Endpoint.Media() && !a.Failed {
		return g.request.MediaUsage(g.guess.inTokens(), a) // what was begun is billed
	}
	u := a.Usage
	if u.Input == 0 {
		u.Input, u.Cached = g.known.inputOf(g.request, g.guess.inputRatio/inputReserve)
	}
	text = g.billedText(a, text)
	hidden, rejected := g.unseenOutput(a, text)
	if text += rejected; a.Current { // the provider's own counts are better than ours
		text = u.Output - u.Reasoning
	}
	if a.Progress > 0 {
		hidden = g.hiddenByInterimUsage(a, text, hidden)
	}
	u.Reasoning = g.withinLimit(text, hidden)
	u.Output = max(u.Output, text+u.Reasoning)
	if !g.hold.reasons && !g.silence.sure { // it was reserved as text, and nothing says that it is none
		u.Reasoning = a.Usage.Reasoning
	}
	if a.ShownReasoning > 0 && (!a.Current || a.Usage.Reasoning == 0) { // text has it
		u.Reasoning += min(text, text*a.ShownReasoning/a.Made())
	}
	if u.OutputImage+u.OutputVideo == 0 && !a.Current {
		u.OutputImage, u.OutputVideo = a.Images()*g.request.ImageTokens(), a.Videos()*g.request.VideoTokens()
		u.Output = max(u.Output, u.OutputImage+u.OutputVideo+u.Reasoning)
	}
	if u.OutputAudio == 0 && g.request.Speaks() {
		u.OutputAudio = u.Output - u.Reasoning - u.OutputImage - u.OutputVideo
	}
	return u
}

// billedText returns what the model probably counts for so many tokens of text.
func (g *Governed) billedText(a *provider.Answer, text int64) int64 {
	if g.guess.textRatio > 1 && !ofOpenAI.MatchString(cmp.Or(a.Model, g.route.Model)) {
		text = max(text, g.shown(a))
	}
	if limit := outputLimit(g.request, g.guess); limit > 0 && !ignoresLimit(text, limit) {
		text = min(text, limit)
	}
	return text
}

// unseenOutput estimates the tokens besides the text: hidden reasoning, and the rejected part of a prediction.
func (g *Governed) unseenOutput(a *provider.Answer, text int64) (hidden, rejected int64) {
	if g.silence.sure || !a.Ended || a.Broken { // a response that is complete may just have been slow
		hidden = g.hiddenTokens(g.pace())
	}
	if errors.Is(g.stopped, ErrDenied) { // the limit holds only if nobody else can spend the margin
		hidden = g.hiddenTokens(g.pace() * paceReserve)
	}
	if text > 0 {
		hidden = max(hidden, g.usualReasoning())
	}
	if text > 0 && !a.Current { // nothing shows how much of a prediction was accepted
		rejected = g.withinLimit(text, predicted(g.request, g.guess))
	}
	if g.reservation != nil && g.event.Reservation != "" { // a guess must not take a budget past its limit
		rejected = min(rejected, max(0, g.hold.output-text))
		hidden = min(hidden, max(0, g.hold.output-text-rejected))
	}
	if g.uncovered { // the provider has not stopped where the reservation did
		hidden = max(hidden, g.hiddenTokens(g.pace()))
	}
	return hidden, rejected
}

// hiddenByInterimUsage corrects an estimate of hidden tokens by what the stream has reported on its way.
func (g *Governed) hiddenByInterimUsage(a *provider.Answer, text, hidden int64) int64 {
	reported := a.Usage.Reasoning + g.unreported(a)
	switch {
	case !a.Current:
		return max(hidden, reported-a.ShownReasoning)
	case a.Usage.Reasoning == 0 && errors.Is(g.stopped, ErrDenied): // its count may be of a summary alone
		return max(reported, min(hidden, g.hold.output-text))
	}
	return reported
}

// unreported estimates the hidden tokens since a stream's latest interim usage, within the bounds of counted.
func (g *Governed) unreported(a *provider.Answer) int64 {
	pace := g.pace()
	if errors.Is(g.stopped, ErrDenied) {
		pace *= paceReserve
	}
	tokens := g.silence.sinceReport(pace)
	if g.event.Reservation != "" && !g.uncovered {
		tokens = min(tokens, max(0, g.hold.output-a.Usage.Output))
	}
	return tokens
}

// usualReasoning returns the hidden tokens of the account's usual call, as far as this one had time for them
// before its first output.
func (g *Governed) usualReasoning() int64 {
	return min(g.guess.reasoning*g.request.Choices, int64(g.silence.beforeOutput.Seconds()*g.pace()*paceReserve))
}

// soFar returns what the call's own model has used until now.
func (g *Governed) soFar(a *provider.Answer) Usage {
	if g.guess.told(a) {
		return a.Usage.Amounts()
	}
	return g.counted(a, a.Made()).Amounts()
}
