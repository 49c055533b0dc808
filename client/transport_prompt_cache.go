package client

import (
	"context"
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
// Invariant: of the calls of a Transport that one budget has refused at the full price, at most one runs
// without its cache hit being confirmed. So a budget is passed by one missed prefix at most.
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
	if lifetime == 0 || whole.Cached < minPrefix || whole.Tokens > meter.MaxInputRatio*whole.Estimated { // more is not of the prompt: hosted tools add to it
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

// countOnCache waits until no other call counts on a cache at that budget. It reports false if that takes too long.
func (g *Governed) countOnCache(ctx context.Context, by *Denial) bool {
	leave := g.t.cacheBets.enter(ctx, [2]string{g.asked.Account, by.Entity})
	if leave == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.decided = leave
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

// cacheBets lists the budgets on which a call was admitted at the cached price.
// It has an entry for each such call under way.
type cacheBets struct {
	mu   sync.Mutex
	open map[[2]string]chan struct{} // by account and entity; closed when the call leaves
}

// enter waits until no other call is at that budget. It returns nil if that takes too long.
func (b *cacheBets) enter(ctx context.Context, at [2]string) (leave func()) {
	ctx, cancel := context.WithTimeout(ctx, holdWait)
	defer cancel()
	for {
		other := b.tryEnter(at)
		if other == nil {
			return func() { b.leave(at) }
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil
		}
	}
}

// tryEnter returns nil if the caller has entered, and otherwise what to wait for.
func (b *cacheBets) tryEnter(at [2]string) (other chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		b.open = map[[2]string]chan struct{}{}
	}
	if other = b.open[at]; other == nil {
		b.open[at] = make(chan struct{})
	}
	return other
}

func (b *cacheBets) leave(at [2]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.open[at])
	delete(b.open, at)
}
