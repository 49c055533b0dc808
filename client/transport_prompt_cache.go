package client

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client/internal/meter"
	"github.com/bursar-dev/bursar/client/provider"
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
const (
	minPrefix    = 1024            // tokens; providers do not cache less
	keptPrefixes = 3               // of a prompt's last; the next turn may replace a message or two
	missPause    = 2 * time.Second // for the event of a miss to reach the budget
)

// prefixKey names a prefix among those of one account. No account learns what another has sent.
type prefixKey uint64

var prefixSeed = maphash.MakeSeed()

func (g *Governed) prefixKey(hash uint64, response string) prefixKey {
	type of struct {
		provider, model, response string
		hash                      uint64
	}
	return prefixKey(maphash.Comparable(prefixSeed, of{g.route.Provider, g.route.Model, response, hash}))
}

// knownPrefix returns the longest prefix of the request that the provider has cached, as far as is known.
func (g *Governed) knownPrefix() meter.Prefix {
	r := g.request
	if r.Tentative { // its session knows what the last response was billed for
		tokens, audio := r.SessionCache()
		return meter.Prefix{Tokens: tokens, Cached: tokens, Audio: audio, Estimated: tokens}
	}
	if r.CacheLifetime() == 0 {
		return meter.Prefix{}
	}
	for _, p := range slices.Backward(r.Prefixes()) {
		if known, ok := g.t.prefixes.get(g.tenant(), g.prefixKey(p.Hash, "")); ok {
			return known
		}
	}
	if r.Previous == "" {
		return meter.Prefix{}
	}
	known, _ := g.t.prefixes.get(g.tenant(), g.prefixKey(0, r.Previous))
	return known
}

// rememberPrompt notes what the provider has cached by a call whose usage it has reported.
func (g *Governed) rememberPrompt(a *provider.Answer) {
	r, u := g.request, a.Usage
	whole := meter.Prefix{Tokens: u.Input, Cached: u.Input, Estimated: r.Input + r.Past}
	if r.Endpoint.CachesOnRequest() { // the others do not report what they write
		whole.Cached = u.Cached + u.CacheCreation
	}
	lifetime := r.CacheLifetime()
	if lifetime == 0 || r.Tentative || whole.Cached < minPrefix || whole.Tokens > meter.MaxInputRatio*whole.Estimated { // more is not of the prompt: hosted tools add to it
		return
	}
	all := r.Prefixes()
	for i, p := range all {
		if i > 0 && i < len(all)-keptPrefixes { // other conversations may share the first
			continue
		}
		estimated := p.Tokens + r.Past
		tokens := int64(float64(whole.Tokens) * min(1, float64(estimated)/float64(whole.Estimated)))
		if tokens >= minPrefix {
			g.t.prefixes.put(g.tenant(), g.prefixKey(p.Hash, ""), meter.Prefix{Tokens: tokens, Cached: min(tokens, whole.Cached), Estimated: estimated}, lifetime)
		}
	}
	if r.Stores() && a.ID != "" {
		g.t.prefixes.put(g.tenant(), g.prefixKey(0, a.ID), meter.Prefix{Tokens: whole.Tokens, Cached: whole.Cached, Estimated: whole.Tokens}, lifetime)
	}
}

// cacheMayHelp reports whether a call that was refused may be tried at the cached price.
func (g *Governed) cacheMayHelp(d *CheckResponse) bool {
	return g.meter.Known.Cached > 0 && !g.meter.Full() && d.Holds != HoldsFull && d.DeniedBy != nil && d.followsCost(d.DeniedBy.Capability)
}

// betOnCache has the call count on a cache at a budget, and returns nil. If another call does so already, it returns that bet.
func (g *Governed) betOnCache(by *Denial) (other *cacheBet) {
	at := spenderKey{account: g.asked.Account, entity: by.Entity}
	if g.request.Tentative {
		at.subject = by.Subject
	}
	if other = g.t.cacheBets.enter(at, g.request.Standing); other == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.decided = func() { g.t.cacheBets.leave(at) }
	}
	return other
}

// awaitCacheBet is betOnCache for a call that may wait for another to be decided. inDoubt says that a tentative one would have.
func (g *Governed) awaitCacheBet(ctx context.Context, by *Denial) (counts, inDoubt bool) {
	ctx, cancel := context.WithTimeout(ctx, holdWait)
	defer cancel()
	for {
		other := g.betOnCache(by)
		switch {
		case other == nil:
			return true, false
		case other.session != "": // it lasts as long as its session does
			return false, false
		case g.request.Tentative:
			return false, true
		}
		select {
		case <-other.decided:
		case <-ctx.Done():
			return false, false
		}
	}
}

// changeToCache has a call that a budget has refused more count its known prefix at the cached price. Its reservation keeps its
// amount, so the difference pays for what was refused. It returns nil if the call does, and otherwise the refusal or grow's error.
func (g *Governed) changeToCache(a *provider.Answer, refusal error, grow func(add Usage) (remaining Usage, err error)) error {
	denied, _ := errors.AsType[*DeniedError](refusal)
	need := g.meter.CacheGrowth(a)
	if need.Kind == meter.Nothing || !lacksMoney(refusal) || !g.cacheMayHelp(denied.Decision) {
		return refusal
	}
	// Only a session bets here: it reports its usage last, a cut would end it, and it knows whether its provider caches.
	if confirmed := g.meter.Known.Hit(a.Usage); !confirmed && (!g.request.Tentative || g.betOnCache(denied.Decision.DeniedBy) != nil) {
		return refusal
	}
	remaining, err := grow(need.Add)
	if err != nil {
		g.cacheDecided(0)
		return err
	}
	g.meter.Granted(need, remaining)
	return nil
}

// goOnWithCache is changeToCache for a running call, and reports whether it has changed. The caller has the turn.
func (g *Governed) goOnWithCache(a *provider.Answer, refusal error) bool {
	return g.changeToCache(a, refusal, func(add Usage) (Usage, error) { return g.grower(add, nil)() }) == nil
}

// cacheDecided lets the next call count on a cache after a pause, if this one did.
func (g *Governed) cacheDecided(pause time.Duration) {
	g.mu.Lock()
	leave := g.decided
	g.decided = nil
	g.mu.Unlock()
	switch {
	case leave == nil:
	case pause == 0:
		leave()
	default:
		time.AfterFunc(pause, leave)
	}
}

// cacheBets lists the spenders for whom a call counts on a cache. It has an entry for each such call or session under way.
type cacheBets struct {
	mu   sync.Mutex
	open map[spenderKey]*cacheBet
}

type spenderKey struct{ account, entity, subject string }

type cacheBet struct {
	session string        // whose responses share it; empty: it is one call's
	calls   int           // under the mu of its list
	decided chan struct{} // closed when the last of them leaves
}

// enter returns nil if a call has entered, and otherwise the bet that is there.
func (b *cacheBets) enter(at spenderKey, session string) (other *cacheBet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		b.open = map[spenderKey]*cacheBet{}
	}
	if other = b.open[at]; other == nil {
		b.open[at] = &cacheBet{session, 1, make(chan struct{})}
	} else if session != "" && session == other.session {
		other.calls++
		return nil
	}
	return other
}

func (b *cacheBets) leave(at spenderKey) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bet := b.open[at]
	if bet.calls--; bet.calls == 0 {
		close(bet.decided)
		delete(b.open, at)
	}
}
