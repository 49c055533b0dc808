package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// verifier proves that this node still leads its term, by a round of heartbeats to a majority.
// Callers share rounds. A caller that asks during a round is answered by the next one, because a
// round must begin after the question.
type verifier struct {
	verify  func() error
	current func() bool // reports whether the term is the same

	mu      sync.Mutex
	running bool
	next    *round
	proven  time.Time // start of the last successful round
}

type round struct {
	done chan struct{}
	err  error
}

func newVerifier(verify func() error, current func() bool) *verifier {
	return &verifier{verify: verify, current: current}
}

// now returns nil if this node led the term at some moment after the call.
func (v *verifier) now(ctx context.Context) error {
	v.mu.Lock()
	r := v.nextRound()
	v.mu.Unlock()
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// nextRound returns a round that has not begun yet, and sees to it that it does. mu is held.
func (v *verifier) nextRound() *round {
	if v.next == nil {
		v.next = &round{done: make(chan struct{})}
	}
	if !v.running {
		v.running = true
		go v.run()
	}
	return v.next
}

// renew begins a round, unless one is under way.
func (v *verifier) renew() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.running {
		v.nextRound()
	}
}

// within returns how long ago it is known that this node led the term, at most d before the call.
//
// A proof is renewed at half its life, so that callers need not wait. A node's report that waited would hold back the
// next one, and the permits which that returns would refuse calls meanwhile.
func (v *verifier) within(ctx context.Context, d time.Duration) (ago time.Duration, err error) {
	if ago = v.age(); ago <= d {
		if ago > d/2 {
			v.renew()
		}
		return ago, nil
	}
	if err := v.now(ctx); err != nil {
		return 0, err
	}
	return v.age(), nil
}

func (v *verifier) age() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return time.Since(v.proven)
}

// run performs rounds as long as callers ask for them.
func (v *verifier) run() {
	for {
		v.mu.Lock()
		r := v.next
		v.next = nil
		if r == nil {
			v.running = false
			v.mu.Unlock()
			return
		}
		v.mu.Unlock()
		began := time.Now()
		err := v.verify()
		switch {
		case err != nil:
			r.err = fmt.Errorf("%w: %w", ErrNotLeader, err)
		case !v.current():
			r.err = ErrNotLeader
		default:
			v.mu.Lock()
			v.proven = began
			v.mu.Unlock()
		}
		close(r.done)
	}
}
