package meter

import (
	"cmp"
	"regexp"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// ofOpenAI matches the models whose tokens Call.Count counts exactly.
var ofOpenAI = regexp.MustCompile(`(^|/)(gpt-|chatgpt-|o\d)`)

// seen returns what a response has used so far, with so many tokens of text and of hidden reasoning. What the provider
// has reported on the way comes first. The input is otherwise an estimate.
func (c *Call) seen(a *provider.Answer, text, hidden int64) provider.Usage {
	r, u := c.Request, a.Usage
	if r.Endpoint.Media() && !a.Failed {
		return r.MediaUsage(c.Guess.InTokens(), a) // what was begun is billed
	}
	if u.Input == 0 {
		u.Input, u.Cached = c.Known.inputOf(r, c.Guess.billedInput)
		if c.Known.Unproven {
			u.Cached = 0
		}
		u.InputAudio = max(u.InputAudio, min(u.Input, r.SessionAudio()))
		u.CachedAudio = min(u.InputAudio, c.Known.Audio)
	}

	text = c.billedText(a, text)
	if text > 0 {
		hidden = max(hidden, c.withinReservation(text, c.usualReasoning()))
	}
	switch {
	case a.Current: // the provider's own counts are better than ours
		text, hidden = u.Output-u.Reasoning, u.Reasoning+c.silence.sinceReport(c.pace())
	case a.Progress > 0:
		hidden = max(hidden, u.Reasoning+c.silence.sinceReport(c.pace())-a.ShownReasoning)
	}
	// Nothing shows how much of a prediction was rejected. If that has used up a budget, the next call must not find it free.
	if predictionCounts := c.Full() || c.ending == BudgetRefused; predictionCounts && text > 0 && !a.Current {
		text += c.withinReservation(text, c.withinLimit(text, c.predicted()))
	}
	u.Reasoning = c.withinLimit(text, hidden)
	u.Output = max(u.Output, text+u.Reasoning)

	// The rest says of which kinds the output is.
	if !c.Reserved.reasons && !c.silence.sure { // it was reserved as text, and nothing says that it is none
		u.Reasoning = a.Usage.Reasoning
	}
	if countedAsReasoning := a.Current && a.Usage.Reasoning > 0; a.ShownReasoning > 0 && !countedAsReasoning {
		u.Reasoning += min(text, text*a.ShownReasoning/a.Made())
	}
	if u.OutputImage+u.OutputVideo == 0 && !a.Current {
		u.OutputImage, u.OutputVideo = a.Images()*r.ImageTokens(), a.Videos()*r.VideoTokens()
		u.Output = max(u.Output, u.OutputImage+u.OutputVideo+u.Reasoning)
	}
	if u.OutputAudio == 0 && r.Speaks() {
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

// usualReasoning returns the hidden tokens of the account's usual call, as far as this one had time for them
// before its first output.
func (c *Call) usualReasoning() int64 {
	return min(c.Guess.reasoning*c.Request.Choices, int64(c.silence.beforeOutput.Seconds()*c.pace()*paceReserve))
}
