package enforcer

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// This file keeps INV5 of package fsm: no call of a spender that is behind its defaults is decided.
//
// The replica shows an entry a moment before the slots have taken it over. A level that is compiled in that
// moment is not behind any more, while its slots still have the old limit. So a level with budgets from a
// default names the index that the slots must have reached.

// behind is the compiled.ready of a spender that needs an ApplyDefaults.
const behind = math.MaxUint64

// matchCall collects the assignments that a call charges, unless it refuses the call. Errors: errOutdated,
// and those of Check.
func (e *Enforcer) matchCall(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) (refused bool, err error) {
	sc.call, sc.trial, sc.growth = c, c.asked, c.growth
	sc.tagProvider(c)
	c.Subjects = e.readableByAll(c.Subjects)
	sc.addSpenders(e, ap, c.Subjects, sc.member(c.Member), e.c.Wall(at))
	if d.AllowUnpriced && sc.meetsOperatorsCap() { // an account's policy puts no call outside that cap
		d.AllowUnpriced = false
	}
	if sc.full != "" {
		d.Code, d.Detail = CodeTooManySubjects, sc.full
		return true, nil
	}
	if sc.places > 0 && sc.places == len(sc.behind) && !c.asked && c.growth == nil {
		if refused, err := e.tryWithoutPlace(ctx, c, d, sc, at); refused || err != nil {
			return refused, err
		}
	}
	if sc.ready != 0 && sc.ready > e.applied.Load() {
		return false, e.awaitDefaults(ctx, c, sc, ap, at)
	}
	if err := sc.match(e); err != nil || !sc.escapesAllLimits() {
		return false, err
	}
	d.Code = CodeEntityBlocked
	d.Detail = escapedDetail
	sc.targets = sc.targets[:0]
	return true, nil
}

// tryWithoutPlace asks the limits and budgets that exist already, so that a call which they refuse takes no
// place of a subject.
func (e *Enforcer) tryWithoutPlace(ctx context.Context, call *Call, d *Decision, sc *scratch, at time.Time) (refused bool, err error) {
	c, trial, answer := *call, getScratch(), new(Decision)
	defer putScratch(trial)
	c.asked, c.probe, c.ReserveTTL = true, true, 0
	c.OutputLimit = 0 // without a reservation it would ask about that limit, and pad the usage that it shares with the call
	err = e.answerCall(ctx, &c, answer, trial, at)
	if call.needs(c.needed); err != nil || answer.Allowed {
		return false, err
	}
	*d, sc.targets = *answer, append(sc.targets, trial.targets...)
	sc.observed = append(sc.observed, trial.observed...)
	e.m.View(func(v *fsm.View) { // a gateway shows no dollars to a caller who has a budget of credits
		for _, sp := range sc.behind {
			for _, b := range v.BudgetsOf(string(c.Account), sp) {
				sc.unmet = append(sc.unmet, b.Capability)
				sc.hasUnmetCredits = sc.hasUnmetCredits || v.IsInCredits(b)
			}
		}
	})
	return true, nil
}

// awaitDefaults has the defaults applied to the call's spenders, and waits until the slots show it. It returns
// errOutdated when the call is to be read again.
func (e *Enforcer) awaitDefaults(ctx context.Context, c *Call, sc *scratch, ap *accountPlans, at time.Time) error {
	if c.shared {
		return ErrWouldWait
	}
	if sc.ready != behind {
		return outdatedUnless(e.m.WaitApplied(ctx, sc.ready))
	}
	until := at.Add(e.wait(c))
	c.needs(neededAnswer)
	// Asked first: a caller that cannot wait finds its budgets when it tries again.
	batches := e.applyDefaults(ap.id, sc.behind)
	if err := e.awaitLeader(ctx, until); err != nil {
		return err
	}
	for _, b := range batches {
		if err := e.waitFor(ctx, b.done, until); err != nil {
			return err
		}
		if b.err != nil {
			return b.err
		}
	}
	return errOutdated
}

func outdatedUnless(err error) error {
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return errOutdated
}

// lackingDefaults collects events whose spenders are behind.
type lackingDefaults struct {
	items    []*IngestItem
	spenders map[string][]schema.Spender // by account
}

func (l *lackingDefaults) add(it *IngestItem, behind []schema.Spender) {
	if len(behind) == 0 {
		return
	}
	if l.spenders == nil {
		l.spenders = map[string][]schema.Spender{}
	}
	l.items, l.spenders[it.Event.Account] = append(l.items, it), append(l.spenders[it.Event.Account], behind...)
}

// resolveAgain resolves events again once their spenders have their defaults. Where that takes too long
// they become early events, which are acknowledged now and charged later.
func (e *Enforcer) resolveAgain(ctx context.Context, l *lackingDefaults) {
	applied := len(l.items) > 0 && e.hasLeaderContact() && e.awaitDefaultsOf(ctx, l.spenders)
	for _, it := range l.items {
		if it.early = true; !applied {
			continue
		}
		again := *it.Event
		again.Unprice()
		if behind, err := e.resolve(&again); err == nil && len(behind) == 0 {
			*it.Event, it.early = again, false
		}
	}
}

// errBehind says that an early event cannot be charged before its spenders have their defaults.
type errBehind map[string][]schema.Spender // by account

func (errBehind) Error() string { return "default budgets are still to be set up" }

// awaitDefaultsOf is awaitDefaults for events. It reports whether all their spenders were seen to.
func (e *Enforcer) awaitDefaultsOf(ctx context.Context, spenders map[string][]schema.Spender) bool {
	var batches []*spenderBatch
	for _, account := range sorting.Keys(spenders) {
		batches = append(batches, e.applyDefaults(account, spenders[account])...)
	}
	ctx, cancel := context.WithTimeout(ctx, e.c.CheckWait)
	defer cancel()
	for _, b := range batches {
		select {
		case <-b.done:
		case <-ctx.Done():
			return false
		}
		if b.err != nil {
			return false
		}
	}
	return true
}

const (
	// maxBatchesInFlight bounds the proposals of one account. A flood of new values then fills larger
	// entries, and leaves the log to the other accounts.
	maxBatchesInFlight = 2
	maxBatchesQueued   = 64
)

// spenderBatch is one ApplyDefaults.
type spenderBatch struct {
	spenders []schema.Spender
	done     chan struct{}
	err      error // set before done is closed; wraps ErrUnavailable
}

// spenderQueue has the spenders of one account that wait for their defaults.
type spenderQueue struct {
	queued  []*spenderBatch
	batchOf map[schema.Spender]*spenderBatch // queued or in flight
	senders int
}

// spenderQueues has a queue for each account that has spenders waiting.
type spenderQueues struct {
	mu       sync.Mutex
	accounts map[string]*spenderQueue
}

// applyDefaults has ApplyDefaults proposed for spenders, and returns the batches that they are in.
func (e *Enforcer) applyDefaults(account string, spenders []schema.Spender) (batches []*spenderBatch) {
	qs := &e.spenders
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.accounts[account]
	if q == nil {
		q = &spenderQueue{batchOf: map[schema.Spender]*spenderBatch{}}
		qs.accounts[account] = q
	}
	for _, sp := range spenders {
		if b := q.add(sp); !slices.Contains(batches, b) {
			batches = append(batches, b)
		}
	}
	if q.senders < maxBatchesInFlight {
		q.senders++
		go e.sendSpenders(account, q)
	}
	return batches
}

func (q *spenderQueue) add(sp schema.Spender) *spenderBatch {
	if b := q.batchOf[sp]; b != nil {
		return b
	}
	if n := len(q.queued); n == 0 || len(q.queued[n-1].spenders) == fsm.MaxSpenders {
		b := &spenderBatch{done: make(chan struct{})}
		if n == maxBatchesQueued {
			b.err = errCrowded
			close(b.done)
			return b
		}
		q.queued = append(q.queued, b)
	}
	b := q.queued[len(q.queued)-1]
	b.spenders, q.batchOf[sp] = append(b.spenders, sp), b
	return b
}

// sendSpenders proposes an account's batches until none is left.
func (e *Enforcer) sendSpenders(account string, q *spenderQueue) {
	qs := &e.spenders
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for len(q.queued) > 0 {
		b := q.queued[0]
		q.queued = dropFront(q.queued, 1)
		qs.mu.Unlock()
		if err := e.Propose(context.Background(), fsm.ApplyDefaults{Account: account, Spenders: b.spenders, Called: true}); err != nil {
			b.err = fmt.Errorf("%w: %v", e.unlessLeaderless(errNoDefaults), err)
		}
		qs.mu.Lock()
		for _, sp := range b.spenders {
			delete(q.batchOf, sp)
		}
		close(b.done)
	}
	if q.senders--; q.senders == 0 {
		delete(qs.accounts, account)
	}
}
