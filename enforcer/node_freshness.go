package enforcer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// freshness is the moment up to which this node has seen everything that was committed. An answer
// of the leader is not enough: after a partition the node hears a leader again before it has
// applied the entries that it missed.
type freshness struct {
	at atomic.Pointer[time.Time] // everything committed before this is applied here; nil: not known yet

	turn chan struct{} // holds one while the leader is being asked what is committed

	mu     sync.Mutex
	sent   time.Time // when a reconcile was sent whose commit index is not applied here yet; zero: none
	commit uint64    // the commit index in the answer to that reconcile
}

// answered notes that a leader has named an index that covers what was committed until a moment.
// applied is what this node has applied.
func (f *freshness) answered(sent time.Time, commit, applied uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.sent.IsZero() && applied >= f.commit {
		f.reach(f.sent)
		f.sent = time.Time{}
	}
	if applied >= commit {
		f.reach(sent)
	} else if f.sent.IsZero() {
		f.sent, f.commit = sent, commit
	}
}

// reach moves the moment forward. mu is held.
func (f *freshness) reach(t time.Time) {
	if t.After(f.moment()) {
		f.at.Store(&t)
	}
}

// caughtUp notes that everything committed before a moment is applied here.
func (f *freshness) caughtUp(t time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reach(t)
}

func (f *freshness) moment() time.Time {
	if t := f.at.Load(); t != nil {
		return *t
	}
	return time.Time{}
}

// catchUpTo applies everything that was committed until a moment. It returns false if it cannot now. Callers
// share one question to the leader. A replica that always lags by more than one try waits still gets there.
func (e *Enforcer) catchUpTo(ctx context.Context, moment time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, afar(e.peers, reconcileWait))
	defer cancel()
	select {
	case e.fresh.turn <- struct{}{}:
		defer func() { <-e.fresh.turn }()
	case <-ctx.Done():
		return e.fresh.moment().After(moment)
	}
	if e.fresh.moment().After(moment) {
		return true
	}
	ask, cancel := context.WithTimeout(ctx, afar(e.peers, askAgain))
	defer cancel()
	asked := time.Now()
	index, err := e.peers.Committed(ask)
	if err != nil || e.m.WaitApplied(ctx, index) != nil {
		return e.fresh.moment().After(moment)
	}
	e.fresh.caughtUp(asked)
	return true
}

// awaitLog is catchUpTo for a check, which tries until a time.
func (e *Enforcer) awaitLog(ctx context.Context, moment, until time.Time) error {
	wait, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for ctx.Err() == nil {
		if err := e.awaitLeader(ctx, until); err != nil {
			return err
		}
		if e.catchUpTo(wait, moment) {
			return nil
		}
		pause.For(wait, askSoon)
	}
	return ctx.Err()
}
