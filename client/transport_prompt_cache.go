package client

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client/internal/meter"
	"github.com/bursar-dev/bursar/client/provider"
)

// An agent sends its whole conversation with each turn, and the provider bills nearly all of it at a tenth
// of the price. If that input were always held at the full price, a budget would end long before it is
// used. So a call that finds no room at the full price is admitted with its known prefix at the cached price,
// and one that would be cut goes on with it at that price.
//
// The hazard: the provider may have dropped the prefix, and then bills more than was held.
//
// Invariant: of the calls of a Transport that one budget has refused at the full price, at most one runs
// or stands without its cache hit being confirmed. So a budget is passed by one missed prefix at most.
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
	at := [2]string{g.asked.Account, by.Entity}
	if other = g.t.cacheBets.enter(at, &g.standing); other == nil {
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
		case other.standing.Load(): // nothing decides it while its session is idle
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

// goOnWithCache has a running call that a budget has refused count its known prefix at the cached price, and reports whether it
// does. The reservation keeps its amount, so the difference pays for more output. The caller has the turn.
func (g *Governed) goOnWithCache(a *provider.Answer, refusal error) bool {
	denied, _ := errors.AsType[*DeniedError](refusal)
	need := g.meter.CacheGrowth(a)
	if need.Kind == meter.Nothing || !lacksMoney(refusal) || !g.cacheMayHelp(denied.Decision) {
		return false
	}
	if confirmed := g.meter.Known.Hit(a.Usage); !confirmed && g.betOnCache(denied.Decision.DeniedBy) != nil {
		return false
	}
	remaining, err := g.grower(need.Add, nil)()
	if err != nil {
		g.cacheDecided(0)
		return false
	}
	g.meter.Granted(need, remaining)
	return true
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

// cacheBets lists the budgets on which a call counts on a cache. It has an entry for each such call under way.
type cacheBets struct {
	mu   sync.Mutex
	open map[[2]string]*cacheBet // by account and entity
}

type cacheBet struct {
	standing *atomic.Bool  // of its call
	decided  chan struct{} // closed when the call leaves
}

// enter returns nil if the caller has entered, and otherwise who is there.
func (b *cacheBets) enter(at [2]string, standing *atomic.Bool) (other *cacheBet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		b.open = map[[2]string]*cacheBet{}
	}
	if other = b.open[at]; other == nil {
		b.open[at] = &cacheBet{standing, make(chan struct{})}
	}
	return other
}

func (b *cacheBets) leave(at [2]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.open[at].decided)
	delete(b.open, at)
}
