package promptcache

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// An agent sends its whole conversation with each turn, and the provider bills nearly all of it at a tenth
// of the price. If that input were always held at the full price, a budget would end long before it is
// used. So a call that finds no room at the full price is admitted with its known prefix at the cached price.
//
// The hazard: the provider may have dropped the prefix, and then bills more than was held.
//
// Invariant: of the calls of a Transport that one entity's budgets have refused at the full price, at most one runs or stands
// without its cache hit being confirmed. So a budget is passed by one missed prefix at most. That includes the budgets of its
// subjects, whose misses would add up at the entity's own. Only a session that a subject's budget has refused has a bet for that
// subject alone: it lasts too long for other end users to wait for it.
//
// A session's responses share one bet, or nobody could interrupt them: the next stands while one runs. The provider reports
// the one before it begins the other, and after a miss the session reserves anew.

// Bets lists the spenders for whom a call counts on a cache. The zero value is ready, and safe for concurrent use.
type Bets struct {
	mu   sync.Mutex
	open map[Spender]*bet
}

// Spender is the owner of a budget that has refused a call at the full price.
type Spender struct{ Account, Entity, Subject string }

type bet struct {
	list    *Bets
	spender Spender
	session string        // whose responses share it; empty: it is one call's
	calls   int           // under list.mu
	decided chan struct{} // closed when the last of them leaves
}

// Stake is a call's part in a bet. The zero value has none. It is safe for concurrent use.
type Stake struct{ bet atomic.Pointer[bet] }

// Place gives a request's call a stake, and reports false if another call has the spender's bet.
func (b *Bets) Place(s *Stake, at Spender, r *provider.Request) bool { return b.enter(s, at, r) == nil }

// Await is Place for a call that may wait for another to be decided. inDoubt says that a tentative one would have.
func (b *Bets) Await(ctx context.Context, patience time.Duration, s *Stake, at Spender, r *provider.Request) (placed, inDoubt bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		other := b.enter(s, at, r)
		switch {
		case other == nil:
			return true, false
		case other.session != "": // it lasts as long as its session does
			return false, false
		case r.Tentative:
			return false, true
		}
		select {
		case <-other.decided:
		case <-ctx.Done():
			return false, false
		}
	}
}

// enter returns nil if the call has entered, and otherwise the bet that is in its way.
func (b *Bets) enter(s *Stake, at Spender, r *provider.Request) *bet {
	if !r.Tentative {
		at.Subject = ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		b.open = map[Spender]*bet{}
	}
	open, session := b.open[at], r.Standing
	switch {
	case open == nil:
		open = &bet{list: b, spender: at, session: session, decided: make(chan struct{})}
		b.open[at] = open
	case session != "" && session == open.session:
	default:
		return open
	}
	open.calls++
	s.bet.Store(open)
	return nil
}

// Withdraw lets the next call count on a cache after a pause, if this one did.
func (s *Stake) Withdraw(pause time.Duration) {
	switch held := s.bet.Swap(nil); {
	case held == nil:
	case pause == 0:
		held.leave()
	default:
		time.AfterFunc(pause, held.leave)
	}
}

func (b *bet) leave() {
	b.list.mu.Lock()
	defer b.list.mu.Unlock()
	b.calls--
	if b.calls == 0 {
		close(b.decided)
		delete(b.list.open, b.spender)
	}
}
