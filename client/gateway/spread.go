package gateway

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// spread orders each run of providers of equal priority by weight, in place. A run in which none has a weight
// keeps its order; otherwise one without a weight counts as 1.
//
// It is weighted rendezvous hashing: each provider draws a waiting time whose rate is its weight, and the
// shortest is first. A session draws by a hash, so it gets the same order on every gateway, and moves only if
// its own provider goes or a new one wins it. A call without a session draws at random.
func spread(to []route, account, session string) []route {
	for rest := to; len(rest) > 1; {
		n := 1
		for n < len(rest) && rest[n].Own == rest[0].Own && rest[n].Priority == rest[0].Priority {
			n++
		}
		run := rest[:n]
		if rest = rest[n:]; n == 1 || !slices.ContainsFunc(run, func(t route) bool { return t.Weight > 0 }) {
			continue
		}
		waits := make(map[*Provider]float64, n)
		for _, t := range run {
			waits[t.Provider] = -math.Log(draw(account, session, t.ID)) / float64(max(t.Weight, 1))
		}
		slices.SortStableFunc(run, func(a, b route) int { return cmp.Compare(waits[a.Provider], waits[b.Provider]) })
	}
	return to
}

// draw returns a number above 0 and up to 1.
func draw(account, session, provider string) float64 {
	n := rand.Uint64()
	if session != "" {
		sum := sha256.Sum256([]byte(account + "\x00" + provider + "\x00" + session))
		n = binary.BigEndian.Uint64(sum[:])
	}
	return float64(n>>11+1) / (1 << 53)
}

// When a provider is paused.
const (
	pauseAfter = 3 // failures in a row
	firstPause = 30 * time.Second
	lastPause  = 5 * time.Minute // each failure after a pause doubles it, up to this
)

// pauses has the providers that fail. A paused provider is tried last, never left out, so a pause cannot
// refuse a call. It is safe for concurrent use.
type pauses struct {
	mu      sync.RWMutex
	failing map[pauseKey]pause // without those whose last request succeeded
}

// pauseKey has the model because providers limit and grant each apart, and the credential so that a
// corrected one is tried at once.
type pauseKey struct{ account, id, url, credential, model string }

type pause struct {
	failures int
	length   time.Duration
	until    time.Time
}

func pauseKeyOf(account string, t route) pauseKey {
	if !t.Own {
		account = ""
	}
	return pauseKey{account, t.ID, t.BaseURL, t.Credential, t.model}
}

// note counts the end of a request, and returns until when the provider is paused.
func (p *pauses) note(account string, t route, failed bool) time.Time {
	key, now := pauseKeyOf(account, t), time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !failed || !plain(t.model) {
		delete(p.failing, key)
		return time.Time{}
	}
	if p.failing == nil || len(p.failing) >= maxWatched {
		p.failing = map[pauseKey]pause{}
	}
	s := p.failing[key]
	if s.failures++; s.failures >= pauseAfter && !now.Before(s.until) { // requests that fail during a pause add nothing
		s.length = min(max(2*s.length, firstPause), lastPause)
		s.until = now.Add(s.length)
	}
	p.failing[key] = s
	return s.until
}

// has reports whether a provider is paused.
func (p *pauses) has(account string, t route) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	s, failing := p.failing[pauseKeyOf(account, t)]
	return failing && time.Now().Before(s.until)
}

// last moves the paused providers behind the others, in place.
func (p *pauses) last(account string, to []route) []route {
	if len(to) == 1 {
		return to
	}
	var paused []route
	ready := to[:0]
	for _, t := range to {
		if p.has(account, t) {
			paused = append(paused, t)
		} else {
			ready = append(ready, t)
		}
	}
	return append(ready, paused...)
}
