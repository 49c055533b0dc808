package client

import (
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// silence adds up the time in which a model may have made tokens that do not show.
type silence struct {
	open  bool      // it may be making them now
	sure  bool      // it was asked to reason, or has said that it does
	at    time.Time // of the last look
	made  int64     // tokens that had shown by then
	took  time.Duration
	shown int64 // tokens that showed in that time

	beforeOutput time.Duration // from the request to the first output, whether or not reasoning was expected
	pause        time.Duration // that the reader has waited since the latest output; in whole ticks until it counts

	progress   int64         // of the latest interim usage
	unreported time.Duration // of took, since that has changed
}

func (s *silence) look(now time.Time, made int64, open bool) {
	if s.open {
		if s.add(now.Sub(s.at)); s.paused() {
			s.pause += now.Sub(s.at)
		}
		s.shown += made - s.made
	}
	if s.made == 0 && !s.at.IsZero() {
		s.beforeOutput += now.Sub(s.at)
	}
	s.at, s.made, s.open = now, made, open
}

func (s *silence) add(d time.Duration) { s.took, s.unreported = s.took+d, max(0, s.unreported+d) }

func (s *silence) paused() bool { return s.pause >= usualLatency }

// sinceReport estimates the tokens that the latest interim usage lacks.
func (s *silence) sinceReport(pace float64) int64 { return int64(s.unreported.Seconds() * pace) }

// hiddenTokens estimates what did not show, at pace tokens a second.
func (g *Governed) hiddenTokens(pace float64) int64 {
	took := g.silence.took
	if !g.expectsHiddenOutput() {
		took -= usualLatency
	}
	return max(0, int64(took.Seconds()*pace)-g.silence.shown)
}

func (g *Governed) expectsHiddenOutput() bool { return g.silence.sure || g.guess.hidesOutput }

// pace returns how many tokens a second the call makes while nothing shows. Choices are made side by side.
func (g *Governed) pace() float64 { return g.guess.pace * float64(g.request.Choices) }

// silent reports whether the provider may now be making tokens that do not show.
func (g *Governed) silent() bool {
	r, a := g.request, g.answer
	switch {
	case r.Endpoint.Media() || r.Endpoint.InputOnly() || a.Final || a.Ended:
		return false
	case a.Thinking || !r.Stream:
		return true
	case g.mayResumeReasoning() && (g.silence.paused() || r.Choices > 1 && g.expectsHiddenOutput()): // one choice may write while another reasons
		return true
	}
	return a.Made() == 0 && (g.full || g.guess.hidesOutput || r.MayReasonSilently() && (r.Reasoning == provider.ReasoningOn || !g.guess.plain))
}

// mayResumeReasoning reports whether a pause in the text may be reasoning.
func (g *Governed) mayResumeReasoning() bool {
	return (g.full || g.expectsHiddenOutput()) && g.request.ReasonsUnannounced() && !g.answer.Finished
}

// tick measures a pause in the text. One that lasts counts from its beginning.
func (g *Governed) tick() {
	if s := &g.silence; !s.open && g.awaited.Load() && g.mayResumeReasoning() {
		if s.pause += tickEvery; s.paused() {
			s.add(s.pause)
		}
	}
}

// look brings the estimate of the call's silent tokens up to now.
func (g *Governed) look() {
	s, a := &g.silence, g.answer
	if s.sure = s.sure || a.Thinking || a.ShownReasoning+a.Usage.Reasoning > 0; a.Made() > s.made {
		s.pause = 0
	}
	if s.look(time.Now(), a.Made(), g.silent()); a.Progress != s.progress {
		s.progress, s.unreported = a.Progress, 0
	}
}

// lastLook is look at the end of a call. If its client or its provider has ended it in a pause, a provider that hangs is
// likelier than reasoning, and that must not use up a budget.
func (g *Governed) lastLook() {
	g.look()
	if s := &g.silence; s.paused() && g.stopped == nil && !g.full && !g.answer.Thinking && !g.answer.Finished {
		s.add(-s.pause)
	}
}
