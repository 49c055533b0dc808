package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	askAgainAfter = 100 * time.Millisecond // how long a refusal counts: what others hold may be free then
	noteEvery     = 400 * time.Millisecond // how often the journal hears of a call's progress
)

// ErrStopped: a call was ended because its hold could not grow. What it had used is recorded. The error
// also matches the refusal.
var ErrStopped = errors.New("the call was stopped")

// errResponseLost is ErrStopped for a call without a stream.
var errResponseLost = fmt.Errorf("%w", ErrStopped)

// progress is what a running call has under way. Its meter has the amounts.
type progress struct {
	answer    *provider.Answer // nil: the call is not running
	noted     time.Time        // when the journal last heard of it
	notedID   bool             // the journal has the response's id
	journaled servedModel      // the model that it has heard of since the call began
	clock     *time.Timer      // of the next tick; nil: none is needed
	growing   *growth          // nil: none is under way
	grown     time.Time        // when the last one was answered
	ahead     *aheadStream     // nil: it has not reserved ahead
	backlog   backlog
	stopped   error // why the call must end
	readsOn   bool  // its reservation could not grow, and it is not asked for again

	holdsLimit bool // it is among the Transport's limitHolders
}

// start begins to follow a call that is about to go out.
func (g *Governed) start() {
	g.lock()
	defer g.unlock()
	g.t.limits.remove(g)
	g.progress = progress{answer: new(provider.Answer)}
	g.meter.Start(g.decision.Remaining, time.Now())
	if g.reservesMoreThanProbable() {
		g.journalProgress(time.Now())
	}
	g.scheduleTick()
	g.watchAhead()
	g.t.limits.add(g)
}

// reservesMoreThanProbable reports whether a crash must not be charged the reservation, which the journal has at first.
func (g *Governed) reservesMoreThanProbable() bool { return !g.meter.Full() && g.meter.Unstoppable() }

// stop ends the following, and returns what has come of the response; nil if it had ended before. The call has ended
// as otherwise says, unless Bursar has stopped it.
func (g *Governed) stop(otherwise meter.Ending) *provider.Answer {
	a := g.answer
	if a != nil {
		g.meter.Stop(a, endingOf(g.stopped, otherwise), time.Now())
	}
	if g.clock != nil {
		g.clock.Stop()
	}
	g.answer, g.clock = nil, nil
	g.t.ahead.remove(g.ahead)
	g.t.limits.remove(g)
	return a
}

func endingOf(stopped error, otherwise meter.Ending) meter.Ending {
	switch {
	case stopped == nil:
		return otherwise
	case errors.Is(stopped, ErrDenied):
		return meter.BudgetRefused
	case errors.Is(stopped, errInterrupted):
		return meter.GatewayStopping
	}
	return meter.NoDecision
}

// scheduleTick sees to it that a silent call is observed again.
func (g *Governed) scheduleTick() {
	if g.clock != nil || !g.meter.NeedsTicks(g.answer) {
		return
	}
	var clock *time.Timer
	clock = time.AfterFunc(meter.TickEvery, func() {
		g.lock()
		defer g.unlock()
		if g.clock != clock {
			return
		}
		g.clock = nil
		if g.awaited.Load() && g.meter.Waited(g.answer) {
			g.journalPause()
		}
		g.observe()
	})
	g.clock = clock
}

// observe reports what the call has used so far, and reserves more for the rest. If that is refused, it may set
// stopped and end the call at the provider. The caller has the turn.
func (g *Governed) observe() {
	a, now := g.answer, time.Now()
	if g.stopped != nil {
		return
	}
	g.followSpare()
	g.meter.Observe(a, now)
	hasNews := g.meter.Begun() || g.reservesMoreThanProbable() || g.meter.Hidden() > g.event.Usage["output_tokens"]
	isDue := hasNews && now.Sub(g.noted) > noteEvery
	hasNewID := g.again != nil && a.ID != "" && !g.notedID // by which its caller cancels it, and the next process asks for it
	if isDue || hasNewID {
		g.journalProgress(now)
	} else if !hasNews {
		g.journalEstimate(a)
	}
	if a.Final || a.Ended || g.readsOn {
		return
	}
	if a.Usage.Input > 0 && g.meter.Known.Hit(a.Usage) {
		g.cacheStake.Withdraw(0)
	}
	err := g.makeRoom(a)
	if err == nil {
		err = g.coverTools(a)
	}
	g.backlog.waitedSince(now)
	g.followSpare()
	onlyEstimateLags := g.meter.WithinReservedLimit() && !errors.Is(err, ErrDenied)
	if err != nil && !onlyEstimateLags {
		switch g.meter.WithoutGrowth() {
		case meter.Cut:
			g.stopped = err
			g.tellStandby(err)
			g.backlog.readThen(g.hangUp)
			return
		case meter.ReadOn:
			g.readsOn = g.meter.Begun() // to ask again would hold up each event
		}
	}
	g.scheduleTick()
}

// growth is a request for more output that is under way.
type growth struct {
	meter.Growth
	done      chan struct{}
	remaining Usage // once done: what the budgets have left
	err       error // once done: nil if it was granted
}

// makeRoom sees to it that the reservation stays ahead of the call. It returns at once as long as there is room, waits
// when there is next to none, and returns why the call must end: a *DeniedError, or that Bursar cannot be asked.
func (g *Governed) makeRoom(a *provider.Answer) error {
	for yields := 0; ; {
		need := g.meter.Needs(a, g.growing != nil)
		var answer *growth
		switch need.Kind {
		case meter.Nothing:
			if g.meter.PassesAllowance() {
				return ErrUnavailable
			}
			return nil
		case meter.Output:
			if answer = g.growOutput(need); answer == nil {
				return nil
			}
		default:
			answer = &growth{Growth: need}
			answer.remaining, answer.err = g.grower(need.Add, nil)()
		}
		smallerMayFit := errors.Is(answer.err, ErrDenied) || !need.Urgent && lacksLease(answer.err)
		switch {
		case answer.err == nil:
			g.meter.Granted(answer.Growth, answer.remaining)
			if !g.meter.HasGenerousLimit() {
				g.t.limits.remove(g)
			}
		case answer.Kind == meter.Input && yields < maxYields && g.takeFromLimit(answer.err):
			yields++
		case answer.Kind == meter.Reasoning && g.dropOwnHold(answer.err):
		case answer.Optional && smallerMayFit:
			g.meter.Refused(answer.Growth)
			g.grown = time.Time{}
		case yields < maxYields && g.takeFromLimit(answer.err):
			yields++
			g.grown = time.Time{}
		case answer.Kind == meter.Images && g.dropOwnHold(answer.err):
		case need.Urgent && errors.Is(answer.err, ErrDenied) && g.makeWay != nil && g.makeWay():
		case need.Urgent && g.goOnWithCache(a, answer.err):
		case need.Urgent:
			return answer.err
		default:
			return nil
		}
	}
}

// growOutput asks for more output in the background, unless that is under way. It returns the growth once that is
// decided, and otherwise nil. It waits only for an urgent one.
func (g *Governed) growOutput(need meter.Growth) *growth {
	if g.growing == nil {
		if !need.Urgent && time.Since(g.grown) <= askAgainAfter {
			return nil
		}
		g.t.ahead.remove(g.ahead) // it has used up what it reserved ahead
		asked, ask := &growth{Growth: need, done: make(chan struct{})}, g.grower(need.Add, nil)
		g.growing = asked
		go func() {
			defer close(asked.done)
			asked.remaining, asked.err = ask()
		}()
	}
	answer := g.growing
	if !need.Urgent {
		select {
		case <-answer.done:
		default:
			return nil
		}
	}
	g.backlog.await(answer.done)
	g.growing, g.grown = nil, time.Now()
	return answer
}

// runsBegun returns how many runs of o a stream has shown.
func runsBegun(a *provider.Answer, o provider.OtherModel) (runs int64) {
	for _, p := range a.Extra {
		switch {
		case p.Asked != o.Model:
		case o.Images:
			runs += max(1, p.Usage.Output/o.ImageUsage().Output)
		default:
			runs++
		}
	}
	return runs
}

// coverTools holds each further run of an advisor or an image tool as it begins. It returns why the call
// must end, as makeRoom does.
func (g *Governed) coverTools(a *provider.Answer) error {
	if len(a.Extra) == 0 || !g.meter.Budgeted {
		return nil
	}
	for _, o := range g.request.Others {
		for o.Extra && runsBegun(a, o) > g.meter.FirstRuns(o)+g.runs[o.Model] {
			if err := g.holdRun(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// holdRun has the reservation's part for o grow by one run.
func (g *Governed) holdRun(o provider.OtherModel) error {
	run, parts := g.other(o), cloneParts(g.parts)
	run.Usage = g.meter.Runs(o, 1, &g.meter.Reserved)
	if i := slices.IndexFunc(parts, func(p Part) bool { return p.Model == run.Model }); i < 0 {
		parts = append(parts, run)
	} else {
		for name, amount := range run.Usage {
			parts[i].Usage[name] += amount
		}
	}
	_, err := g.grower(nil, parts)()
	for range maxYields {
		madeRoom := g.takeFromLimit(err) || g.dropOwnHold(err)
		if !madeRoom {
			break
		}
		_, err = g.grower(nil, parts)()
	}
	if err != nil {
		return err
	}
	if g.parts = parts; g.runs == nil {
		g.runs = map[string]int64{}
	}
	g.runs[o.Model]++
	g.journalAnew()
	return nil
}
