package enforcer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: credit grants renew and expire by the log's time, and the log may be late, because it has no
// leader or because a hundred thousand budgets are due together. Until then a node's lease may be cut from credits
// that have expired, and a budget that looks exhausted may have a new allowance.
//
//	N15  By its own clock, a node gives out nothing of a budget whose credits have expired, and refuses nothing
//	     because of one that is due to renew. It has the log bring that budget up to date first.
//
// A call that fits the lease does not wait for a renewal. One that may lower the limit, as after a plan's downgrade, counts as an expiry.

// headroomBeforeExpiry is how many milliseconds before an expiry a budget stops being ample, whatever it has left. A stream
// that reserves ahead would go on with expired credits.
const headroomBeforeExpiry = 60_000

// creditsExpired reports whether a call would take from a lease that expired credits may be part of. It needs no lock.
func (sc *scratch) creditsExpired(now int64) bool {
	for i := range sc.targets {
		if t := &sc.targets[i]; t.slot.CreditsExpired(now) && t.amount > 0 {
			return true
		}
	}
	return false
}

// creditsDue returns the assignments of a call's hard budgets whose grants should have renewed or expired by now.
func (sc *scratch) creditsDue(now int64) (due []uint64) {
	for i := range sc.targets {
		t := &sc.targets[i]
		t.slot.mu.Lock()
		if b := t.slot.Budget(); b.Leased && t.amount > 0 && b.Credits.DueBy(now) {
			due = append(due, b.Key.Assignment)
		}
		t.slot.mu.Unlock()
	}
	return due
}

// awaitCredits keeps rule N15. It returns nil if no budget of the call is due, errOutdated once the slots show
// that none is any more, and otherwise the errors of Check.
func (e *Enforcer) awaitCredits(ctx context.Context, c *Call, sc *scratch, until time.Time) error {
	now := e.now()
	due := sc.creditsDue(now)
	if len(due) == 0 {
		return nil
	}
	if c.shared {
		return ErrWouldWait
	}
	c.needs(neededAnswer)
	for first := true; len(due) > 0; first = false {
		if !first && !pause.For(ctx, askSoon) { // the replica is behind, or this node's clock is far ahead
			return ctx.Err()
		}
		// Asked first: a caller that cannot wait finds its budgets up to date when it tries again.
		b := e.renew(due)
		if err := e.waitFor(ctx, b.done, until); err != nil {
			return err
		}
		if b.err != nil {
			return b.err
		}
		sc.place(e, c.periodsAt(now))
		due = sc.creditsDue(now)
	}
	return errOutdated
}

// untilRenewal returns in how many milliseconds one of a call's balances is renewed, or 0 if it is not.
func (sc *scratch) untilRenewal(balance uint64, now int64) int64 {
	i := slices.IndexFunc(sc.targets, func(t target) bool { return t.item.meter.num == balance })
	if i < 0 {
		return 0
	}
	s := sc.targets[i].slot
	s.mu.Lock()
	defer s.mu.Unlock()
	if credits := s.Budget().Credits; credits != nil {
		if at, amount := credits.NextRenewal(); amount > 0 {
			return max(1, at-now)
		}
	}
	return 0
}

// renewalBatch is one RenewCredits.
type renewalBatch struct {
	assignments []uint64
	done        chan struct{}
	err         error // set before done is closed; wraps ErrUnavailable
}

// renewals has the budgets that calls on this node wait for. While an entry is under way, the next one fills up.
type renewals struct {
	mu      sync.Mutex
	queued  []*renewalBatch
	senders int
}

// renew has RenewCredits proposed for the budgets of one call, and returns the batch that they are in.
func (e *Enforcer) renew(assignments []uint64) *renewalBatch {
	q := &e.renewals
	assignments = assignments[:min(len(assignments), fsm.MaxRenewed)] // the call asks again for the others
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.queued); n == 0 || len(q.queued[n-1].assignments)+len(assignments) > fsm.MaxRenewed {
		b := &renewalBatch{done: make(chan struct{})}
		if n == maxBatchesQueued {
			b.err = errCrowded
			close(b.done)
			return b
		}
		q.queued = append(q.queued, b)
	}
	b := q.queued[len(q.queued)-1]
	for _, num := range assignments {
		if !slices.Contains(b.assignments, num) {
			b.assignments = append(b.assignments, num)
		}
	}
	if q.senders < maxBatchesInFlight {
		q.senders++
		go e.sendRenewals()
	}
	return b
}

// sendRenewals proposes batches until none is left.
func (e *Enforcer) sendRenewals() {
	q := &e.renewals
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.queued) > 0 {
		b := q.queued[0]
		q.queued = dropFront(q.queued, 1)
		q.mu.Unlock()
		if err := e.Propose(context.Background(), fsm.RenewCredits{Assignments: b.assignments, By: e.now()}); err != nil {
			b.err = fmt.Errorf("%w: credits that are due could not be renewed or expired: %v", ErrUnavailable, err)
		}
		close(b.done)
		q.mu.Lock()
	}
	q.senders--
}

// CreditBalance is what a refusal says of a budget with credit grants. A time is schema.Forever if its amount is 0.
type CreditBalance struct {
	Remaining, Overdraft int64
	ExpiresAt, Expiring  int64
	RenewsAt, Renewing   int64

	ExpiryZone, RenewalZone string `msgpack:",omitempty"` // empty: UTC
	PlanPaused              bool   `msgpack:",omitempty"`

	// Overage is the part of Overdraft that a plan invoices.
	Overage int64 `msgpack:",omitempty"`
}

// CreditBalanceOf returns the credits of a budget as of a time, or nil if it has had no grant.
func CreditBalanceOf(b lease.Budget, zones period.Rules, now int64) *CreditBalance {
	if b.Credits == nil {
		return nil
	}
	b = b.WithCreditsAt(zones, now)
	var x CreditBalance
	x.Remaining, x.Overdraft = b.CreditBalance()
	x.ExpiresAt, x.Expiring = b.Credits.NextExpiry()
	x.RenewsAt, x.Renewing = b.Credits.NextRenewal()
	x.ExpiryZone, x.RenewalZone = b.Credits.ZoneAt(x.ExpiresAt), b.Credits.ZoneAt(x.RenewsAt)
	x.PlanPaused = b.Credits.IsPaused()
	if standing, isOpen := b.Credits.PlanStanding(b.Used); isOpen {
		x.Overage = min(standing.Overage, x.Overdraft)
	}
	return &x
}
