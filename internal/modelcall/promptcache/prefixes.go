package promptcache

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// MinTokens is the shortest prompt that providers usually cache.
const MinTokens = 1024

const (
	keptPrefixes = 3         // of a prompt's last; the next turn may replace a message or two
	hitsLast     = time.Hour // how long a hit shows that a provider's model has a cache
)

// Prefixes remembers the prompts that providers have billed. No account learns what another has sent. The zero value is
// ready, and safe for concurrent use.
type Prefixes struct {
	prefixes fair.Memo[key, meter.Prefix]
	hitSeen  fair.Memo[key, struct{}] // the models with a hit since their last miss
}

// key names a provider's model, or a prefix or a stored response there.
type key uint64

var keySeed = maphash.MakeSeed()

func keyOf(c *meter.Call, prefix uint64, response string) key {
	type of struct {
		provider, model, response string
		prefix                    uint64
	}
	return key(maphash.Comparable(keySeed, of{c.Provider, c.Model, response, prefix}))
}

// Known returns the longest prefix of a call's request that its provider has billed, with how much of it is cached.
func (m *Prefixes) Known(c *meter.Call) meter.Prefix {
	r := c.Request
	if r.Tentative { // its session knows what the last response was billed for
		tokens, audio := r.SessionCache()
		return meter.Prefix{Tokens: tokens, Cached: tokens, Audio: audio, Estimated: tokens}
	}
	if r.CacheLifetime() == 0 {
		return meter.Prefix{}
	}
	for _, p := range slices.Backward(r.Prefixes()) {
		if known, ok := fair.Recall(&m.prefixes, c.Account, keyOf(c, p.Hash, "")); ok {
			return known
		}
	}
	if r.Previous == "" {
		return meter.Prefix{}
	}
	known, _ := fair.Recall(&m.prefixes, c.Account, keyOf(c, 0, r.Previous))
	return known
}

// Learn takes in a response with reported usage. It replaces what earlier reports have said about the same prompt.
func (m *Prefixes) Learn(c *meter.Call, a *provider.Answer) {
	r, u := c.Request, a.Usage
	lifetime, estimated := r.CacheLifetime(), r.Input+r.Past
	addedByTools := u.Input > meter.MaxInputRatio*estimated
	if lifetime == 0 || r.Tentative || u.Input < MinTokens || addedByTools {
		return
	}
	cached, unproven := cachedAfter(c, u), !m.showsCache(c, u)
	all := r.Prefixes()
	for i, p := range all {
		if i > 0 && i < len(all)-keptPrefixes { // other conversations may share the first
			continue
		}
		part := meter.Prefix{Estimated: p.Tokens + r.Past, Unproven: unproven}
		part.Tokens = int64(float64(u.Input) * min(1, float64(part.Estimated)/float64(estimated)))
		part.Files = max(0, attachment.Of(r).Files-(estimated-part.Estimated))
		part.Cached = min(part.Tokens, cached)
		if part.Tokens >= MinTokens {
			fair.Remember(&m.prefixes, c.Account, keyOf(c, p.Hash, ""), part, lifetime)
		}
	}
	if r.Stores() && a.ID != "" {
		whole := meter.Prefix{Tokens: u.Input, Cached: cached, Estimated: u.Input, Unproven: unproven}
		fair.Remember(&m.prefixes, c.Account, keyOf(c, 0, a.ID), whole, lifetime)
	}
}

// cachedAfter returns how much of a call's input its provider probably has in its cache now.
func cachedAfter(c *meter.Call, u provider.Usage) int64 {
	reportsWrites := c.Request.Endpoint.CachesOnRequest() || u.CacheCreation > 0
	repeated := meter.Prefix{Cached: min(c.Known.Tokens, u.Input)}
	if reportsWrites || !repeated.Hit(u) {
		return u.Cached + u.CacheCreation
	}
	return u.Input
}

// showsCache reports whether this usage, or the last that could, has shown a cache at the call's provider and model.
func (m *Prefixes) showsCache(c *meter.Call, u provider.Usage) bool {
	model := keyOf(c, 0, "")
	switch {
	case u.Cached > 0:
		fair.Remember(&m.hitSeen, c.Account, model, struct{}{}, hitsLast)
	case c.Known.Tokens > 0: // a new prompt could not have hit
		fair.Forget(&m.hitSeen, c.Account, model)
	}
	_, seen := fair.Recall(&m.hitSeen, c.Account, model)
	return seen || u.CacheCreation > 0
}
