package meter

import (
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Text shows how far a response has come. Reasoning is billed like text, but shows only in the usage at
// the end, and a response in one piece shows nothing before. For those the clock stands in.
const (
	TickEvery    = 250 * time.Millisecond // how often a silent call is observed
	usualLatency = time.Second            // of silence that is not taken for reasoning, unless that is expected
	paceReserve  = 1.25                   // a model may reason a quarter faster than it did
)

// silence adds up the time in which a model may have made tokens that do not show.
type silence struct {
	open  bool      // it may be making them now
	sure  bool      // it was asked to reason, or has said that it does
	at    time.Time // of the last sample
	made  int64     // tokens that had shown by then
	took  time.Duration
	shown int64 // tokens that showed in that time

	beforeOutput time.Duration // from the request to the first output, whether or not reasoning was expected
	pause        time.Duration // that the reader has waited since the latest output; in whole ticks until it counts

	progress   int64         // of the latest interim usage
	unreported time.Duration // of took, since that has changed
}

func (s *silence) sample(now time.Time, made int64, open bool) {
	if s.open {
		s.add(now.Sub(s.at))
		s.shown += made - s.made
	}
	if s.open && s.paused() {
		s.pause += now.Sub(s.at)
	}
	if s.made == 0 && !s.at.IsZero() {
		s.beforeOutput += now.Sub(s.at)
	}
	s.at, s.made, s.open = now, made, open
}

// beginAt forgets all time before t.
func (s *silence) beginAt(t time.Time) { *s = silence{sure: s.sure, at: t} }

func (s *silence) add(d time.Duration) { s.took, s.unreported = s.took+d, max(0, s.unreported+d) }

func (s *silence) paused() bool { return s.pause >= usualLatency }

// sinceReport estimates the tokens that the latest interim usage lacks.
func (s *silence) sinceReport(pace float64) int64 { return int64(s.unreported.Seconds() * pace) }

// hiddenTokens estimates what did not show, at pace tokens a second.
func (c *Call) hiddenTokens(pace float64) int64 {
	took := c.silence.took
	if !c.expectsHiddenOutput() {
		took -= usualLatency
	}
	return max(0, int64(took.Seconds()*pace)-c.silence.shown)
}

func (c *Call) expectsHiddenOutput() bool { return c.silence.sure || c.Guess.hidesOutput }

// pace returns how many tokens a second the call makes while nothing shows. Choices are made side by side.
func (c *Call) pace() float64 { return c.Guess.pace * float64(c.Request.Choices) }

// silent reports whether the provider may now be making tokens that do not show.
func (c *Call) silent(a *provider.Answer) bool {
	r := c.Request
	anotherChoiceMayReason := r.Choices > 1 && c.expectsHiddenOutput()
	switch {
	case r.Endpoint.Media() || r.Endpoint.InputOnly() || a.Final || a.Ended || a.Queued:
		return false
	case a.Thinking || !r.Stream:
		return true
	case c.mayResumeReasoning(a) && (c.silence.paused() || anotherChoiceMayReason):
		return true
	case a.Made() > 0 || c.cannotReason():
		return false
	case c.Full() || c.Guess.hidesOutput:
		return true
	}
	return r.MayReasonSilently() && (r.Reasoning == provider.ReasoningOn || !c.Guess.plain)
}

// cannotReason reports whether the model reasons only if asked, and neither this call nor an earlier one says otherwise.
func (c *Call) cannotReason() bool { return c.ReasonsOnlyIfAsked && !c.expectsHiddenOutput() }

// DoubtsReasoning reports whether ReasonsOnlyIfAsked would decide how a stream's silence counts.
func (c *Call) DoubtsReasoning() bool {
	r := c.Request
	isExpected := r.Reasoning == provider.ReasoningOn || c.Guess.hidesOutput
	seemsPlain := c.Guess.plain || !r.MayReasonSilently()
	isRuledOut := !c.Full() && seemsPlain
	return r.Stream && len(r.Others) == 0 && !isExpected && !isRuledOut
}

// mayResumeReasoning reports whether a pause in the text may be reasoning.
func (c *Call) mayResumeReasoning(a *provider.Answer) bool {
	assumesReasoning := c.Full() && !c.cannotReason()
	mayReason := c.expectsHiddenOutput() || assumesReasoning
	return mayReason && c.Request.ReasonsUnannounced() && !a.Finished && !a.Queued
}

// NeedsTicks reports whether the call must be observed every TickEvery, even if no event comes.
func (c *Call) NeedsTicks(a *provider.Answer) bool { return c.silence.open || c.mayResumeReasoning(a) }

// Waited says that the reader has waited for the provider since the last tick. A pause in the text that lasts counts
// from its beginning. Waited reports whether one has just begun to count.
func (c *Call) Waited(a *provider.Answer) (counts bool) {
	c.inBothModes(func() { counts = c.extendPause(a) || counts })
	return counts
}

func (c *Call) extendPause(a *provider.Answer) (counts bool) {
	s := &c.silence
	if s.open || !c.mayResumeReasoning(a) {
		return false
	}
	s.pause += TickEvery
	if s.paused() {
		s.add(s.pause)
	}
	return s.paused()
}

// sample brings the call's silence up to now.
func (c *Call) sample(a *provider.Answer, now time.Time) {
	c.inBothModes(func() { c.sampleInMode(a, now) })
}

func (c *Call) sampleInMode(a *provider.Answer, now time.Time) {
	s := &c.silence
	if a.Queued {
		s.beginAt(now)
	}
	if a.Thinking || a.ShownReasoning+a.Usage.Reasoning > 0 {
		s.sure = true
	}
	if a.Made() > s.made {
		s.pause = 0
	}
	s.sample(now, a.Made(), c.silent(a))
	if a.Progress != s.progress {
		s.progress, s.unreported = a.Progress, 0
	}
}

// WasQueuedAt says that a background response still waited in its provider's queue at a time.
func (c *Call) WasQueuedAt(t time.Time) { c.inBothModes(func() { c.silence.beginAt(t) }) }

// EndedInQueue says that a background response was cancelled before its provider began it.
func (c *Call) EndedInQueue() { c.ending = CancelledInQueue }

// WentOnUntil says that a background response, which is lost, has been made ever since it left the queue.
func (c *Call) WentOnUntil(now time.Time) {
	c.inBothModes(func() {
		c.silence.sure = true
		c.silence.open = true
		c.silence.sample(now, c.silence.made, false)
	})
}
