package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// A check that this node cannot decide alone waits: for its row, for a grant, for what others give back.
// Each takes an entry of the log or two. That is milliseconds on a quiet cluster and may be a hundred of them
// on a busy one.
// The AI call behind the check takes seconds, so the check waits as long as its caller says (wait_ms).
//
// That includes an election, and a leader with a slow disk. Only a node that is stale or stopping ends the wait sooner:
// it may not decide any more.

const (
	// DefaultWait is how long a check waits if it does not say. Two entries of the log fit in, even
	// if each takes the 400 ms of a stalled disk.
	DefaultWait = time.Second
	// MaxWait bounds what one check, or a list of checks, may ask for.
	MaxWait = 10 * time.Second
	// NoWait is the Call.Wait of a call that waits in no queue.
	NoWait = -1
	// leastTrip is how long even such a call waits for the leader. A small budget could never admit it otherwise.
	leastTrip = 50 * time.Millisecond

	// leaderSilence is after how long a leader that does not answer this node counts as absent. The node asks
	// on each tick, so five answers are missing by then. Followers wait as long before they elect another.
	leaderSilence = 5 * tick
	// leaderPoll is how soon a check notices that there is a leader again.
	leaderPoll = 20 * time.Millisecond
)

// NoLeader is in the error of a check whose node's leader is silent.
const NoLeader = "this node has had no leader"

// Reasons why a check was not decided.
var (
	errUndecided   = unavailable(ReasonTimeout, "the cluster did not decide within wait_ms; retry")
	errLeaderless  = unavailable(ReasonNoLeader, "%s for %v, and cannot check the budget; retry on another node", NoLeader, leaderSilence)
	errRateUnknown = unavailable(ReasonTimeout, "the leader did not say in time whether the rate limit allows the call")
	errNoDefaults  = unavailable(ReasonTimeout, "the caller's default budgets could not be set up")
	errCrowded     = fmt.Errorf("%w: too many checks wait for a decision on this node; retry on another node", ErrUnavailable)
	errQueueFull   = unavailable(ReasonTimeout, "too many checks wait for one budget; retry")
	errInDoubt     = unavailable(ReasonLeaseUnreachable, "what is left of a budget is with a node that is down, which may have spent it; retry later")
)

// Reason tells callers why a call was not decided. An error has it in its chain, also if it comes from another node.
type Reason string

// The reasons, as a problem of the data plane has them.
const (
	ReasonNoLeader         Reason = "no_leader"
	ReasonTimeout          Reason = "timeout"
	ReasonLeaseUnreachable Reason = "lease_unreachable"
	ReasonStale            Reason = "stale"
)

func (r Reason) Error() string { return string(r) }

// unavailableError is ErrUnavailable with a reason.
type unavailableError struct {
	reason Reason
	words  string
}

func unavailable(reason Reason, format string, args ...any) error {
	return &unavailableError{reason: reason, words: ErrUnavailable.Error() + ": " + fmt.Sprintf(format, args...)}
}

func (e *unavailableError) Error() string { return e.words }

func (e *unavailableError) Unwrap() []error { return []error{ErrUnavailable, e.reason} }

// UnavailableReason returns the code of why a call was not decided, or nothing if callers need not tell it from others.
func UnavailableReason(err error) string {
	reason, _ := errors.AsType[Reason](err)
	return string(reason)
}

// wait returns how long the call may wait.
func (e *Enforcer) wait(c *Call) time.Duration {
	switch {
	case c.Wait < 0:
		return 0
	case c.Wait == 0:
		return e.c.CheckWait
	}
	return time.Duration(c.Wait) * time.Millisecond
}

// tripWait returns how long a call may wait for the leader's answers. A long reservation always needs one,
// so wait_ms, which is meant for the end of a budget, does not shorten that.
func (e *Enforcer) tripWait(c *Call) time.Duration {
	if c.ReserveTTL > maxLocalTTL {
		return max(e.wait(c), e.c.CheckWait)
	}
	return max(e.wait(c), afar(e.peers, leastTrip))
}

// hasLeaderContact reports whether a leader has answered lately.
func (e *Enforcer) hasLeaderContact() bool {
	return time.Since(e.peers.HeardLeader()) <= afar(e.peers, leaderSilence)
}

// mayReachLeader reports whether a wait for the leader is likely to end: one is heard, or this node is only starting.
// A new leader may answer reports, and so refuse calls for this node's permits, before it has answered a heartbeat.
func (e *Enforcer) mayReachLeader() bool {
	isStarting := !e.begun.Load() || e.peers.HeardLeader().IsZero()
	answersReports := e.rates.silence() <= afar(e.peers, leaderSilence)
	return isStarting || e.hasLeaderContact() || answersReports
}

// unlessLeaderless returns the error of a wait in vain, or errLeaderless if that is the cause. Clients fail open only for that.
func (e *Enforcer) unlessLeaderless(err error) error {
	if !e.hasLeaderContact() {
		return errLeaderless
	}
	return err
}

// WaitAtMost shortens the call's wait to d.
func (e *Enforcer) WaitAtMost(c *Call, d time.Duration) {
	if d >= e.wait(c) {
		return
	}
	if c.Wait = d.Milliseconds(); c.Wait <= 0 {
		c.Wait = NoWait
	}
}

// giveUp returns why a check that may wait until a time should stop waiting, or nil.
func (e *Enforcer) giveUp(until time.Time) error {
	now := time.Now()
	stale := e.stale(now)
	switch {
	case e.draining.Load():
		return errDraining
	case now.Before(until) && !stale:
		return nil
	case !e.hasLeaderContact():
		return errLeaderless
	case stale:
		return errStale
	}
	return errUndecided
}

// isTimeout reports whether giveUp may have returned err only because the time was up.
func isTimeout(err error) bool { return err == errUndecided || err == errLeaderless }

// awaitLeader waits through an election. Errors: those of giveUp, errCrowded, and the context's.
func (e *Enforcer) awaitLeader(ctx context.Context, until time.Time) error {
	if err := e.giveUp(until); err != nil || e.hasLeaderContact() {
		return err
	}
	defer e.waiting.Add(-1)
	if e.waiting.Add(1) > maxWaiters {
		return errCrowded
	}
	for pause.For(ctx, min(leaderPoll, time.Until(until))) {
		if err := e.giveUp(until); err != nil || e.hasLeaderContact() {
			return err
		}
	}
	return ctx.Err()
}

// waitFor waits until woken receives something, or until there is a reason to give up.
func (e *Enforcer) waitFor(ctx context.Context, woken <-chan struct{}, until time.Time) error {
	for {
		if err := e.giveUp(until); err != nil {
			return err
		}
		timer := time.NewTimer(min(time.Until(until), leaderSilence)) // the node may become stale meanwhile
		select {
		case <-woken:
			timer.Stop()
			return e.unlessStale()
		case <-timer.C:
		case <-e.stopping:
			timer.Stop()
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		}
	}
}

// unlessStale returns errStale if the node may not use its leases any more (rule N17).
func (e *Enforcer) unlessStale() error {
	if e.stale(time.Now()) {
		return errStale
	}
	return nil
}

// errOutdated says that a call waited while what it is decided by was changed.
var errOutdated = fmt.Errorf("%w: the configuration changed meanwhile", ErrUnavailable)

// outdated reports whether the account, or a level of the call's chains, has changed since the call
// was read. A key may have been revoked. Once that was answered, no call may be let in with the
// key.
func (sc *scratch) outdated(e *Enforcer, ap *accountPlans) bool {
	ref := lookUp(e.catalog.Load().accounts, []byte(ap.id))
	return ref == nil || ref.now.Load() != ap || slices.ContainsFunc(sc.path, isStale) || slices.ContainsFunc(sc.values, isStale)
}

func isStale(at *compiled) bool { return at.stale.Load() }
