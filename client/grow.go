package client

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// Text shows how far a response has come. Reasoning is billed like text, but shows only in the usage at
// the end, and a response in one piece shows nothing before. For those the clock stands in.
const (
	askAgainAfter = 100 * time.Millisecond // how long a refusal counts: what others hold may be free then
	noteEvery     = 400 * time.Millisecond // how often the journal hears of a call's progress
	tickEvery     = 250 * time.Millisecond // how often a silent call is looked at
	pausedAfter   = 8 * tickEvery          // without a look: this process was paused
	usualLatency  = time.Second            // of silence that is not taken for reasoning, unless that was asked for
	paceReserve   = 1.25                   // a model may reason a quarter faster than it did
)

// ErrStopped: a call was ended because its hold could not grow. What it had used is recorded. The error
// also matches the refusal.
var ErrStopped = errors.New("the call was stopped")

// progress is how far a call has come.
type progress struct {
	answer    *provider.Answer // nil: the call is not running
	sent      time.Time
	first     time.Time   // when the first event came
	noted     time.Time   // when the journal last heard of it
	journaled servedModel // the model that it has heard of since the call began
	silence   silence
	clock     *time.Timer // nil: nobody looks at the time
	growing   *growth     // nil: none is under way
	grown     time.Time   // when the last one was answered
	steps     growthSteps
	backlog   backlog
	stopped   error // why the call must end
	beyond    bool  // its hold could not grow, and it cannot be stopped
	uncovered bool  // it has gone on while its hold could not grow, in an outage or a pause
}

// start begins to follow a call that is about to go out.
func (g *Governed) start() {
	g.lock()
	defer g.unlock()
	g.progress = progress{answer: new(provider.Answer), sent: time.Now(), silence: silence{sure: g.request.Reasoning == provider.ReasoningOn}}
	g.steps = growthStepsFrom(g.decision.Remaining)
	g.look()
	g.wind()
}

// stop ends the following, and returns what has come of the response; nil if it had ended before.
func (g *Governed) stop() *provider.Answer {
	a := g.answer
	if a != nil {
		g.lastLook()
	}
	if g.clock != nil {
		g.clock.Stop()
	}
	g.answer, g.clock = nil, nil
	return a
}

// wind sees to it that a silent call is looked at again.
func (g *Governed) wind() {
	if g.clock != nil || !g.silence.open && !g.mayResumeReasoning() {
		return
	}
	var clock *time.Timer
	clock = time.AfterFunc(tickEvery, func() {
		g.lock()
		defer g.unlock()
		if g.clock == clock {
			g.clock = nil
			g.tick()
			g.goOn()
		}
	})
	g.clock = clock
}

// goOn reports what the call has used so far, and holds more for the rest. If there is no room, it sets
// stopped and ends the call at the provider.
func (g *Governed) goOn() {
	a, now := g.answer, time.Now()
	if g.stopped != nil {
		return
	}
	g.followSpare()
	a.Recount(g.t.Count)
	g.uncovered = g.uncovered || g.silence.open && now.Sub(g.silence.at) > pausedAfter
	g.look()
	g.liftLimit(a)
	hidden := g.hiddenTokens(g.pace() * paceReserve)
	if now.Sub(g.noted) > noteEvery && (!g.first.IsZero() || hidden > g.event.Usage["output_tokens"]) {
		g.journalProgress(now)
	}
	if a.Final || a.Ended || g.beyond {
		return
	}
	made, rate := g.shown(a), g.guess.rate*float64(g.request.Choices)
	if !g.first.IsZero() {
		rate = max(rate, float64(max(made, a.Usage.Output))/(now.Sub(g.first)+noticeTime).Seconds())
	}
	if a.Progress > 0 {
		hidden = max(hidden, a.Usage.Output-made+g.silence.sinceReport(g.pace()*paceReserve))
	}
	if g.silence.open && hidden > 0 {
		hidden += int64(g.pace() * paceReserve * tickEvery.Seconds()) // until the next look
	} else if !g.silence.open && g.mayResumeReasoning() {
		hidden += int64(g.pace() * paceReserve * usualLatency.Seconds()) // until a pause is noticed
	}
	output := max(made+g.withinLimit(made, hidden+predicted(g.request, g.guess)), a.Usage.Output)
	err := g.coverInput(a.Usage)
	if err == nil {
		err = g.coverTools(a)
	}
	if err == nil {
		err = g.coverImages(a)
	}
	if err == nil {
		err = g.coverReasoning(output)
	}
	if err == nil {
		err = g.makeRoom(output, rate)
	}
	g.backlog.waitedSince(now)
	g.followSpare()
	undecided := outOfReach(err) || time.Since(now) > tickEvery // the reservation reached only until the next look
	switch {
	case err == nil:
		g.uncovered = undecided || g.uncovered && made+hidden > g.hold.output
	case g.route.Finishes, g.route.Drains && !g.request.Stream: // to hang up would save nothing, and lose the usage of what is billed
		g.beyond = !g.first.IsZero() // to ask again would hold up each event
	case g.mustStop():
		g.stopped, g.uncovered = err, g.uncovered || undecided
		g.tellStandby(err)
		g.backlog.readThen(g.hangUp)
		return
	default:
		g.uncovered = g.uncovered || undecided
	}
	g.wind()
}

// shown returns the tokens that the model counts for the text that has come. A learned ratio is no sign that the
// provider ignores the output limit.
func (g *Governed) shown(a *provider.Answer) int64 {
	made := a.Made()
	return made + g.withinLimit(made, g.guess.asBilled(made)-made)
}

// withinLimit returns how many of the hidden tokens can have been made besides those that showed.
func (g *Governed) withinLimit(made, hidden int64) int64 {
	if limit := outputLimit(g.request, g.guess); limit > 0 {
		return min(hidden, max(0, limit-made))
	}
	return hidden
}

// mustStop reports whether a call ends because its hold could not grow. A response in one piece is lost
// as a whole, so it ends only if the provider stops, too.
func (g *Governed) mustStop() bool {
	return g.request.Stream || !g.first.IsZero() || !g.unstoppable && !g.standIn
}

// coverInput holds the input that a stream has reported, where that is more than was estimated.
func (g *Governed) coverInput(u provider.Usage) error {
	if u.Input == 0 || g.hold.media != nil {
		return nil
	}
	if g.hitCache(u) {
		g.cacheDecided(0)
	}
	grown := g.hold.union(hold{input: u.Input, cached: u.Cached})
	if grown.input == g.hold.input {
		return nil
	}
	_, err := g.grower(beyond(grown.amounts(), g.hold.amounts()), nil)()
	if err == nil {
		g.hold = grown
	}
	return err
}

// coverImages holds the images of a stream beyond those that it began with. Nothing announces one.
func (g *Governed) coverImages(a *provider.Answer) error {
	if a.Images() == 0 || g.event.Reservation == "" {
		return nil
	}
	more := max(a.Images()*g.request.ImageTokens(), a.Usage.OutputImage) - g.hold.images
	if more <= 0 {
		return nil
	}
	_, err := g.grower(Usage{"output_tokens": more, "output_image_tokens": more}, nil)()
	if err == nil {
		g.hold.output, g.hold.images = g.hold.output+more, g.hold.images+more
	}
	return err
}

// growth is a request for more room that is under way.
type growth struct {
	add       int64
	large     bool // more than the call needs now
	done      chan struct{}
	remaining Usage // once done: what the budgets have left
	err       error // once done: nil if it was granted
}

// makeRoom sees to it that the hold stays ahead of a call that has made so many tokens, at so many a
// second. It returns at once as long as there is room, waits when there is next to none, and returns
// why the call must end: a *DeniedError, or that Bursar cannot be asked.
func (g *Governed) makeRoom(made int64, rate float64) error {
	if g.event.Reservation == "" {
		return g.withinStandIn(made) // no budget applies
	}
	for {
		add, inTime := g.hold.next(made, rate, g.steps.size)
		if add == 0 {
			return nil
		}
		if g.growing == nil && (!inTime || g.mayAsk()) {
			g.growing = g.grow(add)
		}
		if g.growing == nil {
			return nil
		}
		if inTime {
			select {
			case <-g.growing.done:
			default:
				return nil
			}
		}
		<-g.growing.done
		answer := g.growing
		g.growing, g.grown = nil, time.Now()
		switch {
		case answer.err == nil:
			g.hold.output += answer.add
			g.steps.granted(answer.add, answer.remaining)
		case answer.large && (errors.Is(answer.err, ErrDenied) || inTime && lacksLease(answer.err)): // a small step may fit
			g.steps.refused()
			g.grown = time.Time{}
		case !inTime:
			return answer.err
		default:
			return nil
		}
	}
}

func (g *Governed) mayAsk() bool { return g.grown.IsZero() || time.Since(g.grown) > askAgainAfter }

// grow asks for add more output tokens in the background.
func (g *Governed) grow(add int64) *growth {
	a := &growth{add: add, large: g.steps.size > 0, done: make(chan struct{})}
	more := Usage{"output_tokens": add}
	if g.hold.audio {
		more["output_audio_tokens"] = add
	} else if g.hold.reasons {
		more["reasoning_tokens"] = add
	}
	ask := g.grower(more, nil)
	go func() {
		defer close(a.done)
		a.remaining, a.err = ask()
	}()
	return a
}
