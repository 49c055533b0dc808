package enforcer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Leave gives the leases back while calls are still running, so that little is in doubt if the machine goes before they have
// ended (rule N18). From then on every reservation is a row. Without a leader, it leaves all to Drain.
//
// The invariant: from keep until the entry is applied, nothing takes from a lease and nothing is released of one. Otherwise
// the entry would give back what is in use. So a later try proposes the same entry: releases go on once the first is applied.
func (e *Enforcer) Leave(ctx context.Context) error {
	isAlone := e.roster.Load().members == 1 // no other node could use them
	if isAlone || e.Ready() != nil || !e.hasLeaderContact() {
		return nil
	}
	e.leaving.Store(true)
	e.handOver(ctx)
	for e.agent.releasesAmounts() {
		if !pause.For(ctx, drainPoll) {
			return fmt.Errorf("wait for releases: %w", ctx.Err())
		}
	}
	e.keptEarly.once.Do(func() { e.keptEarly.amounts = e.keep() })
	command := fsm.DrainNode{Node: e.c.Node, Boot: e.boot.Load(), Keep: e.keptEarly.amounts, Early: true}
	for {
		err := e.Propose(ctx, command)
		if err == nil {
			return nil
		}
		if !pause.For(ctx, proposeAgain) {
			return fmt.Errorf("give the leases back: %w", err)
		}
	}
}

// keptEarly is what the entry of Leave keeps of the leases.
type keptEarly struct {
	once    sync.Once
	amounts []schema.Keep
}

// givingBack reports whether Leave is under way.
func (e *Enforcer) givingBack() bool { return e.leaving.Load() && !e.roster.Load().self.Leaving }

// ensureLeft tries Leave once more if the log does not have it, as after a slow election. Only that entry tells other nodes
// to wait for this node's permits when it no longer takes their events.
func (e *Enforcer) ensureLeft(ctx context.Context) {
	if e.roster.Load().self.Leaving || e.draining.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, afar(e.peers, handBackWait))
	defer cancel()
	_ = e.Leave(ctx) // the last entry gives the leases back all the same
}

// Drain stops admitting, ships the outbox and gives the leases back, within ctx. Run must still be
// running. Live reservations become rows; what the rest holds is kept. A node that may have forgotten some keeps everything.
//
// The last step tells the log how much is kept of each lease. It waits until all releases are seen
// applied, because a release that arrived after it would take from what is kept.
func (e *Enforcer) Drain(ctx context.Context) error {
	e.ensureLeft(ctx)
	if !e.draining.Swap(true) {
		close(e.stopping)
	}
	if err := e.ship.drained(ctx); err != nil {
		return fmt.Errorf("drain: ship the outbox: %w", err)
	}
	// Calls that passed the gate before it closed are through after this pause.
	e.closed.Store(true)
	if !pause.For(ctx, 3*tick) {
		return fmt.Errorf("drain: %w", ctx.Err())
	}
	if err := e.ship.drained(ctx); err != nil {
		return fmt.Errorf("drain: ship the outbox: %w", err)
	}
	e.handOver(ctx)
	e.agent.stop()
	for {
		releases, parts := e.agent.inFlight()
		if releases == 0 && parts == 0 {
			break
		}
		e.agent.kick()
		select {
		case <-ctx.Done():
			return fmt.Errorf("drain: %d releases are not settled: %w", releases, ctx.Err())
		case <-time.After(drainPoll):
		}
	}
	propose := e.propose.Load()
	if propose == nil || !e.begun.Load() {
		return nil // nothing was ever given out
	}
	if !e.mayGive(e.now()) {
		e.log.Warn("this node keeps its leases until it is back: since its machine crashed, it does not know what callers hold of them")
		return nil
	}
	e.sealed.Store(true)
	last := fsm.DrainNode{Node: e.c.Node, Boot: e.boot.Load(), Keep: e.keep()}
	e.listPermits(&last)
	if err := (*propose)(ctx, last); err != nil {
		return fmt.Errorf("drain: give the leases back: %w", err)
	}
	return nil
}

// handOverWait bounds how long a node that stops waits for its reservations to become rows.
const handOverWait = 2 * time.Second

// handOver makes rows of the reservations on this node's leases, so that other nodes can extend and settle them.
func (e *Enforcer) handOver(ctx context.Context) {
	if !e.begun.Load() || !e.mayGive(e.now()) {
		return
	}
	e.agent.moveAll.Store(true)
	defer e.agent.moveAll.Store(false)
	for until := time.Now().Add(handOverWait); time.Now().Before(until) && e.hasLeaderContact(); {
		left, now := false, e.now()
		e.table.each(func(_ *tableShard, r *reservation) {
			if !r.logged && !r.spansNodes && r.live(now) {
				left = true
			}
		})
		if e.agent.kick(); !left || !pause.For(ctx, drainPoll) {
			return
		}
	}
}

// keep closes every slot's room and returns what is still set aside.
func (e *Enforcer) keep() []schema.Keep {
	var keep []schema.Keep
	e.book.each(func(s *slot) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.gone || !s.Budget().Leased {
			return
		}
		if held := s.Drain(); held > 0 {
			keep = append(keep, schema.Keep{Budget: s.key, Amount: held})
		}
	})
	return keep
}
