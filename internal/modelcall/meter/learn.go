package meter

import (
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// maxModelBytes bounds a name that a provider has chosen, before the history keeps it.
const maxModelBytes = 256

// Learn takes in the reported usage of a call that has ended now.
func (c *Call) Learn(a *provider.Answer, now time.Time) {
	r, u := c.Request, a.Usage
	s := usageSample{estimatedInput: r.Input + r.Past, input: u.Input, output: u.Output / r.Choices, reasoning: u.Reasoning / r.Choices, took: now.Sub(c.sent)}
	s.estimatedFiles = attachment.Of(r).Files
	s.hasTools = r.OffersTools()
	s.ended = now
	if c.toolInput() > 0 {
		s.offersTools, s.toolInput = true, c.broughtIn(u)
	}
	if c.Begun() {
		s.streamed = now.Sub(c.first)
		s.hidOutput = s.streamed > 0 && u.Output > 2*a.Made()+firstOutput
	}
	allShown := !c.silence.sure && !s.hidOutput && u.Reasoning+r.Predicted == 0
	if onlyText := u.OutputImage+u.OutputAudio == 0 && len(r.Tools)+len(a.Extra) == 0; allShown && onlyText {
		s.estimatedText = a.Made() / r.Choices
	}
	c.History.learn(c.key(c.Model), s)
	for _, p := range a.Extra {
		c.History.learn(c.toolKey(p.Asked), usageSample{output: p.Usage.Output})
	}
}

// LearnReasoning notes that the call's model has reasoned. What a batch shows counts only for batches.
func (c *Call) LearnReasoning(inBatch bool) { c.History.hasReasoned(c.key(c.Model), inBatch) }

// LearnLimit notes a call whose text and reasoning have passed its output limit, also one that was cut off.
// Each turn of a hosted tool has the limit anew.
func (c *Call) LearnLimit(a *provider.Answer, limit int64) {
	r, u := c.Request, a.Usage
	if limit == 0 || len(r.Tools) > 0 {
		return
	}
	made := u.Output - u.OutputImage - u.OutputAudio - u.OutputVideo - r.Predicted*r.Choices
	if onlyText := a.Images()+a.Videos() == 0 && !r.Speaks(); onlyText && !a.HasFinalUsage() && a.Made() > limit {
		made = max(made, a.Counted(c.Count))
	}
	if !ignoresLimit(made, limit) {
		return
	}
	for _, model := range [...]string{c.Model, a.Model} {
		if model != "" && len(model) <= maxModelBytes {
			c.History.hasPassedLimit(c.key(model), a.ShownReasoning > 0 || a.Made() <= limit)
		}
	}
}

// The hazard: a model reasons although the request does not say so. Its output is then reserved as text, while reasoning
// may have a higher price or a budget of its own.

// ExpectCostlyReasoning has this call and later ones expect reasoning, if their requests leave that open. Otherwise
// only a reservation of the worst case covers it.
func (c *Call) ExpectCostlyReasoning() {
	c.Guess.costlyReasoning = true
	c.History.hasCostlyReasoning(c.key(c.Model))
	if c.Request.Reasoning == provider.ReasoningUnknown && c.Request.MayReasonSilently() {
		c.Guess.reasoned, c.Guess.hidesOutput, c.Guess.plain = true, true, false
		c.LearnReasoning(false)
	}
}

// LacksCostlyReasoning reports whether the call has reserved as text what it now expects as reasoning at a higher price.
func (c *Call) LacksCostlyReasoning() bool {
	return c.Guess.costlyReasoning && !c.Reserved.reasons && c.Wanted().reasons
}

// InBatch makes the call a request of a batch, which nothing can stop once the provider has it.
func (c *Call) InBatch() {
	c.Mode = WorstCase
	if c.Guess.inBatch && c.Request.Reasoning != provider.ReasoningOff {
		c.Guess.reasoned = true
	}
}

// PlainGuess returns the guess for a call that has been made already, and of which no history is used.
func PlainGuess(m Measures) Guess {
	return Guess{inputRatio: inputReserve, fileMargin: inputMargin, Measures: m}
}
