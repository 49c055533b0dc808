package enforcer

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// A check that finds no room, where room may still come, waits in the queue of the budget that is
// short. It holds nothing while it waits. When something changes it is woken and decides again. It
// keeps its place in the queue until it leaves.
//
// A check that needs several budgets stands in one queue at a time, and moves on as room comes.
// Meanwhile all its budgets know what it needs, and none gives that much back. Otherwise
// the first budget could be trimmed each time the second has room, and the check would go round
// until its time is up.
//
// Invariant: a call that is left in a queue will be woken. If no grant, release or row is
// still to come, a slot has told as many waiters as fit that there is room. Each of them passes the word on
// once it has taken the room or given up, and the next are told that there is more, or none.

// waiter is one waiting check.
type waiter struct {
	// need is the amount that the check needs of the budget in whose queue it waits.
	need int64
	via  route
	// arrived numbers the waiting checks in the order in which they began to wait.
	arrived uint64
	// woken holds one signal.
	woken chan struct{}
	// wokenBy is the slot that has woken the check because there is room. Other checks may wait behind it there.
	// It is nil until then, and guarded by that slot's mu while the check is in its queue.
	wokenBy *slot
	counted []counted
}

// counted is a need that has been added to a slot's needed.
type counted struct {
	s    *slot
	need int64
}

// waitQueue is ordered by arrival. The mu of its slot guards it.
type waitQueue struct {
	waiters []*waiter
	sum     int64 // of the needs
}

const (
	// MaxInFlight is how many requests other than ingests a server may hand to this node at once.
	MaxInFlight = 8_192
	// maxWaiters bounds the checks that wait on this node. The rest of MaxInFlight is for
	// those that are decided at once: a cluster that decides nothing must not stop them.
	maxWaiters = MaxInFlight * 3 / 4
	// maxWaitersPerBudget bounds the checks that wait for one budget, so that the others have places, too.
	maxWaitersPerBudget = maxWaiters * 2 / 3
)

func (q *waitQueue) len() int { return len(q.waiters) }

// join inserts w by its arrival.
func (q *waitQueue) join(w *waiter) bool {
	if len(q.waiters) >= maxWaitersPerBudget {
		return false
	}
	i := len(q.waiters)
	for i > 0 && q.waiters[i-1].arrived > w.arrived {
		i--
	}
	q.waiters = slices.Insert(q.waiters, i, w)
	q.sum = saturate.Add(q.sum, w.need)
	return true
}

func (q *waitQueue) leave(w *waiter) {
	i := slices.Index(q.waiters, w)
	if i < 0 {
		return
	}
	q.waiters = slices.Delete(q.waiters, i, i+1)
	if q.sum < math.MaxInt64 {
		q.sum -= w.need
		return
	}
	q.sum = 0
	for _, w := range q.waiters {
		q.sum = saturate.Add(q.sum, w.need)
	}
}

// least returns the smallest need; 0: the queue is empty.
func (q *waitQueue) least() int64 {
	var least int64
	for i, w := range q.waiters {
		if i == 0 || w.need < least {
			least = w.need
		}
	}
	return least
}

// wakeReady wakes the oldest waiters that fit together into the present room, and every waiter
// whose verdict has changed. They decide again. mu is held.
func (s *slot) wakeReady() {
	var promised int64
	for _, w := range s.queue.waiters {
		switch v, _ := s.judge(w.need, w.via); {
		case v == short:
		case v == fits && w.via != viaNothing && w.need <= s.pool(w.via):
			if promised+w.need <= s.pool(w.via) {
				promised += w.need
				w.wokenBy = s
				w.wake()
			}
		default:
			w.wake()
		}
	}
}

func (w *waiter) wake() { kickOn(w.woken) }

// newWaiter makes a waiter with a place in the order of arrival. It fails if too many checks wait.
func (e *Enforcer) newWaiter() (*waiter, error) {
	if e.waiting.Add(1) > maxWaiters {
		e.waiting.Add(-1)
		return nil, errCrowded
	}
	return &waiter{arrived: e.waiterSeq.Add(1), woken: make(chan struct{}, 1)}, nil
}

// count adds a need to a slot's needed, once, until doneWaiting takes it back.
func (w *waiter) count(s *slot, need int64) {
	if need <= 0 || slices.ContainsFunc(w.counted, func(c counted) bool { return c.s == s }) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.needed > math.MaxInt64-need {
		return // the needs of the others exceed any amount already
	}
	s.needed += need
	w.counted = append(w.counted, counted{s, need})
}

// passOn lets the slot that had room for w judge those behind w again: w has taken it, or does not.
func (w *waiter) passOn() {
	s := w.wokenBy
	if s == nil {
		return
	}
	w.wokenBy = nil
	s.mu.Lock()
	s.wakeReady()
	s.mu.Unlock()
}

// doneWaiting undoes newWaiter. What the slots kept for the check may be given back now.
func (e *Enforcer) doneWaiting(w *waiter) {
	w.passOn()
	for _, c := range w.counted {
		c.s.mu.Lock()
		c.s.needed -= c.need
		work := e.agent.hasWork(c.s, time.Now())
		c.s.mu.Unlock()
		if work {
			e.agent.attend(c.s)
		}
	}
	e.waiting.Add(-1)
}

// await waits in a target's queue until its slot may no longer be short, or until the given time. It
// judges the slot again under its lock once w stands in the queue, so no change is lost between the
// decision and the wait.
func (e *Enforcer) await(ctx context.Context, sc *scratch, t *target, w *waiter, via route, until time.Time) error {
	for i := range sc.targets {
		w.count(sc.targets[i].slot, sc.targets[i].amount)
	}
	w.passOn()
	s := t.slot
	s.mu.Lock()
	if s.gone {
		s.mu.Unlock()
		return nil
	}
	w.need, w.via = t.amount, via
	if !s.queue.join(w) {
		s.mu.Unlock()
		return errQueueFull
	}
	s.watched.Store(true)
	v, _ := s.judge(w.need, via)
	s.mu.Unlock()

	var err error
	if v == short {
		e.agent.activate(s) // some asks are left to the tick
		e.agent.attend(s)
		err = e.waitFor(ctx, w.woken, until)
	}
	s.mu.Lock()
	s.queue.leave(w)
	s.watch()
	s.mu.Unlock()
	return err
}
