package rate

import (
	"math"
	"sync/atomic"
)

// Pool is what a node has of one bucket. Calls take from it without locks.
//
// The node has got − used − back tokens (R1). free is the part of it that no call has taken.
type Pool struct {
	key     Key
	permits bool                 // its tokens are permits
	next    atomic.Pointer[Pool] // the next pool at this place of the node's table
	limit   atomic.Pointer[Limit]
	word    atomic.Pointer[word] // what the leader has said last; nil: nothing yet

	free   atomic.Int64 // below zero: a debt; close to gone: the pool is forgotten
	used   atomic.Int64
	unused atomic.Int64
	wanted atomic.Int64 // tokens that waiting calls need
	waits  atomic.Int64 // number of waiting calls, including those that only ask for the bucket's level
	ties   atomic.Int64 // reservations that will be settled against this pool
	life   atomic.Int64 // permits: how long a reservation may live, as far as the leader knows (R7)
	longer atomic.Int64 // permits: the same, as the leader has to learn
	counts atomic.Bool  // its tokens are requests, so no call needs many

	kept         atomic.Int64 // how much of free the last look has allowed to lie idle
	expected     atomic.Int64 // what the report on its way asks for waiting calls
	refunded     atomic.Int64 // the part of unused that a leader has confirmed
	returning    atomic.Bool  // tokens were given back, and no leader has confirmed that
	refusesUntil atomic.Int64 // wordLasts after the leader's word has last refused a call

	// Node.mu guards the rest.
	index     int // in Node.pools
	got, back int64
	told      Item  // as it was last answered; a difference is news
	first     bool  // the leader of this term does not know the pool
	unsure    bool  // an answer was lost
	low       bool  // the latest copy shows the bucket nearly empty
	urgent    bool  // in Node.urgent
	seen      int64 // used at the last tick
	last      int64 // used in the tick before that
	pace      int64 // the lesser of the last two ticks' usage
	movedAt   int64 // when something was last used or wanted
	lent      int64 // tokens that the node has made itself, without a leader
	lentPart  uint64

	awaited              bool  // a caller waits for the next report to mention the pool
	largeCalls           bool  // the last call that waited needed more than the node's share
	refundsSent          int64 // the part of unused that a leader may have counted
	freeThen, wantedThen int64 // when the last report was made
}

// word is what the leader has said about a bucket, and when.
type word struct {
	level int64
	room  int64  // what the bucket and the pool had together, before any waiting call took its part
	short bool   // that was less than the waiting calls needed
	seq   uint64 // number of the report that it answered
	at    int64  // when the answer arrived
	since int64  // since when tokens have come back that are not in level
}

// isAfter reports whether the word answers a report that was made after a call arrived. w may be nil.
func (w *word) isAfter(asked uint64) bool { return w != nil && w.seq > asked }

const (
	// gone is the value of free in a forgotten pool. Nothing that is added later brings it near
	// zero.
	gone = math.MinInt64 / 2
	// wordLasts is how long a node may decide calls by what the leader has said, in
	// milliseconds. For a bucket in use, the leader answers on each tick.
	wordLasts = 250
	// askPause is how long a node waits before it asks again for tokens of an empty bucket, in
	// milliseconds.
	askPause = 20
)

// Claim is what one limit costs a call.
type Claim struct {
	Pool *Pool
	// Amount is what is taken. 0 takes nothing, but needs a bucket above zero. It is for costs that
	// are known only afterwards.
	Amount int64
	// Life is how long the reservation that takes a permit may live, in milliseconds. Otherwise it
	// is 0.
	Life int64
	// Final says that an admitted call costs this in any case, as a request does. Otherwise it is
	// an estimate or a permit, and something has to be settled when the call is over.
	Final bool

	waits bool  // it counts in Pool.waits
	wants int64 // and with this amount in Pool.wanted
}

// Gone reports whether the node has forgotten the pool because it was idle. Node.Pool then returns
// another.
func (p *Pool) Gone() bool { return p.free.Load() <= gone/2 }

// Limit returns the limit as the node knows it.
func (p *Pool) Limit() *Limit { return p.limit.Load() }

// Key returns the bucket's name.
func (p *Pool) Key() Key { return p.key }

func (p *Pool) take(c *Claim, asked uint64, now int64) bool {
	if c.Amount == 0 {
		return p.free.Load() > 0 || p.hasSomething(asked, now)
	}
	if c.Life > 0 && c.Life > p.life.Load() {
		return false
	}
	for {
		free := p.free.Load()
		if free < c.Amount {
			return false
		}
		if p.free.CompareAndSwap(free, free-c.Amount) {
			return true
		}
	}
}

// Spend notes that the call for which claims were taken is admitted. Permits stay taken until
// Return.
func Spend(claims []Claim) {
	for i := range claims {
		if c := &claims[i]; c.Amount != 0 && !c.Pool.permits {
			c.Pool.used.Add(c.Amount)
			if c.Final && !c.Pool.counts.Load() {
				c.Pool.counts.Store(true)
			}
		}
	}
}

// Return gives back what was taken for a call that something else has refused, or the permit of a
// call that is over.
func Return(claims []Claim) {
	for i := range claims {
		if c := &claims[i]; c.Amount != 0 {
			c.Pool.free.Add(c.Amount)
		}
	}
}

// Tie keeps the pool for a reservation that will be settled against it, until Untie.
func (p *Pool) Tie()   { p.ties.Add(1) }
func (p *Pool) Untie() { p.ties.Add(-1) }

// Charge charges what a call has used beyond what was taken for it. A negative amount is what the
// call has not used. The pool may go into debt, which the leader pays out of the bucket. It returns
// false if the pool is gone.
func (p *Pool) Charge(amount int64) bool {
	if amount < 0 {
		p.unused.Add(-amount)
		return !p.Gone()
	}
	l := p.Limit()
	floor := -l.Burst - l.Amount // the bucket cannot pay for more
	for {
		free := p.free.Load()
		if free <= gone/2 {
			return false
		}
		owed := min(amount, max(0, free-floor))
		if p.free.CompareAndSwap(free, free-owed) {
			p.used.Add(owed)
			return true
		}
	}
}

// level returns what the pool and the bucket have together, going by a word of the leader.
func (p *Pool) level(w *word, now int64) int64 {
	back, _ := p.Limit().made(now-w.since, 0)
	return max(p.free.Load(), gone/2) + w.level + back
}

// hasSomething reports whether the leader has lately shown the bucket above zero.
func (p *Pool) hasSomething(asked uint64, now int64) bool {
	w := p.word.Load()
	if w == nil {
		return false
	}
	isRecent := w.isAfter(asked) || now-w.at <= wordLasts
	return isRecent && p.level(w, now) > 0
}

// probablyRefuses reports whether the bucket has just refused a call, and is not known to have room for this claim.
func (p *Pool) probablyRefuses(c *Claim, now int64) bool {
	if c.Amount > p.Limit().Burst {
		return true
	}
	w := p.word.Load()
	return w != nil && now < p.refusesUntil.Load() && p.level(w, now) < max(c.Amount, 1)
}

// Refused reports whether the bucket surely cannot cover a claim (R10). wait is the number of
// milliseconds until it can (0: unknown). If it returns false, the leader has to be asked.
func (p *Pool) Refused(c *Claim, asked uint64, now int64) (wait int64, refused bool) {
	l, w := p.limit.Load(), p.word.Load()
	if c.Amount > l.Burst {
		return 0, true
	}
	if w == nil || c.Life > p.life.Load() {
		return 0, false
	}
	need := max(c.Amount, 1)
	// Requests are never refunded, so a caller who has just passed their limit costs no further message.
	isStillOver := c.Final && now < p.refusesUntil.Load()
	if p.level(w, now) >= need {
		// The leader has room again. A node that has just been told that there is none does not ask at once.
		pause := min(askPause, l.until(l.Burst/4)) - (now - w.at)
		pauses := isStillOver && w.level <= 0 && pause > 0 && p.free.Load() < need
		return max(0, pause), pauses
	}
	wasExhausted := w.short || w.room < need // otherwise a later call has taken what was granted for this one
	if w.isAfter(asked) && wasExhausted {
		p.refusesUntil.Store(w.at + wordLasts)
	} else if !isStillOver {
		return 0, false
	}
	if l.Permits() {
		return 0, true
	}
	lack := need - w.level - max(p.free.Load(), gone/2) // what was missing at w.since
	return max(1, min(maxWait, l.until(lack)-(now-w.since))), true
}
