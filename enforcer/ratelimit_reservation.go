package enforcer

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
)

// maxCallLimits bounds the rate limits that apply to one call.
const maxCallLimits = journal.MaxTies

// tied adds to ties what an admitted call has taken from its limits and will settle later.
func tied(ties []hold.Tie, claims []rate.Claim) []hold.Tie {
	for i := range claims {
		if c := &claims[i]; c.Amount != 0 && !c.Final {
			ties = append(ties, hold.Tie{Key: c.Pool.Key(), Amount: c.Amount, Permit: c.Pool.Limit().Permits(), Pool: c.Pool})
		}
	}
	return ties
}

// untie settles the ties of a reservation that has ended: it returns permits, and charges the
// difference between estimates and usage. used is what the settling event costs. It is empty if the
// reservation was released or has expired, or if another node has recorded the event and charges
// it.
func (r *rates) untie(ties []hold.Tie, used []rate.Claim) {
	for i := range ties {
		t := &ties[i]
		if t.Permit {
			r.permitBack(t)
			continue
		}
		charge, pool := -t.Amount, t.Pool
		for j := range used {
			if u := &used[j]; u.Amount != 0 && u.Pool.Key() == t.Key {
				charge, pool, u.Amount = charge+u.Amount, u.Pool, 0
			}
		}
		if pool != nil {
			pool.Charge(charge)
		}
		if t.Pool != nil {
			t.Pool.Untie()
		}
	}
	for i := range used {
		if u := &used[i]; u.Amount != 0 {
			u.Pool.Charge(u.Amount)
		}
	}
}

// permitBack returns a permit. If another node may be waiting for it, the leader is told at once;
// see arrived.
func (r *rates) permitBack(t *hold.Tie) {
	if t.Pool == nil {
		return // the node has more buckets in use than it keeps
	}
	rate.Return([]rate.Claim{{Pool: t.Pool, Amount: t.Amount}})
	t.Pool.Untie()
	if t.Pool.Scarce() {
		seq := r.node.Attend(t.Pool)
		r.mu.Lock()
		r.gave = max(r.gave, seq)
		r.mu.Unlock()
		kickOn(r.wake)
	}
}

// arrived waits until the leader knows every permit that has been returned here, or ctx ends. A
// caller that has been told that its call is over may let the next one go on, on any node.
func (r *rates) arrived(ctx context.Context) {
	r.mu.Lock()
	gave := r.gave
	r.mu.Unlock()
	for {
		r.mu.Lock()
		told, over := r.told, r.next
		r.mu.Unlock()
		if told >= gave {
			return
		}
		select {
		case <-over:
		case <-ctx.Done():
			return
		}
	}
}

// lengthen tells the leader that permits are held for longer.
func (r *rates) lengthen(ties []hold.Tie, ttl int64) {
	for i := range ties {
		if t := &ties[i]; t.Permit && t.Pool != nil {
			r.node.Lengthen(t.Pool, ttl)
		}
	}
}

// restoreTies takes the permits of a reservation that was read from the journal.
func (r *rates) restoreTies(ties []hold.Tie, expires int64) {
	for i := range ties {
		if t := &ties[i]; t.Permit {
			if t.Pool = r.node.Restore(t.Key, t.Amount, max(0, expires-r.e.c.Wall(time.Now()))); t.Pool != nil {
				t.Pool.Tie()
			}
		}
	}
}
