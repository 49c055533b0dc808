package enforcer

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// View reads this node's replica. It may be stale unless the node is Ready.
func (e *Enforcer) View(read func(*fsm.View)) { e.m.View(read) }

// Index is the log index of the state that this node decides on.
func (e *Enforcer) Index() uint64 { return e.applied.Load() }

// Propose commits a command in this node's name. An *schema.Error says that it was rejected. After any
// other error its outcome is not known.
func (e *Enforcer) Propose(ctx context.Context, body fsm.Body) error {
	propose := e.propose.Load()
	if propose == nil {
		return ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, proposeWait)
	defer cancel()
	return (*propose)(ctx, body)
}

// Figures describe a node at one moment, for its metrics.
type Figures struct {
	Budgets      map[string]int // by state
	Reservations int64          // that are live

	OutboxEvents  int // accepted, and not settled yet
	OutboxAllowed int // how many of them there may be
	OutboxBytes   int64
	OutboxAge     time.Duration // of the oldest

	RefusedBacklog, RefusedFull uint64 // ingests, by the bound that they met

	JournalWrites, JournalRecords, JournalErrors uint64
}

// Figures looks at every budget of this node, so it is not for the path of a call.
func (e *Enforcer) Figures() Figures {
	waiting := e.ship.depth()
	return Figures{
		Budgets: e.book.states(), Reservations: e.table.count.Load(),
		OutboxEvents: waiting.events, OutboxAllowed: waiting.allowance, OutboxBytes: waiting.bytes, OutboxAge: waiting.age,
		RefusedBacklog: e.ship.refusedBacklog.Load(), RefusedFull: e.ship.refusedFull.Load(),
		JournalWrites: e.journal.Writes.Load(), JournalRecords: e.journal.Records.Load(), JournalErrors: e.journal.Errs.Load(),
	}
}

// Token returns the token with a secret, expired or not.
func (e *Enforcer) Token(secret []byte) (schema.Token, bool) {
	digest := sha256.Sum256(secret)
	if own := e.c.OwnToken; own != ([sha256.Size]byte{}) && subtle.ConstantTimeCompare(own[:], digest[:]) == 1 {
		return schema.Token{ID: "gateway", Role: schema.RoleService}, true
	}
	return e.tokens.find(e.m, digest)
}

// tokenCache keeps the tokens that callers present, by digest, so that a request does not wait
// while entries are applied. It is emptied when any token changes. It keeps only tokens that exist,
// so anonymous callers cannot fill it.
type tokenCache struct {
	mu    sync.RWMutex
	known map[[sha256.Size]byte]schema.Token
	round uint64 // how often the cache was emptied
}

const maxCachedTokens = 10_000

// forget empties the cache.
func (c *tokenCache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = nil
	c.round++
}

// find returns the token with the digest.
func (c *tokenCache) find(m *fsm.Machine, digest [sha256.Size]byte) (schema.Token, bool) {
	c.mu.RLock()
	t, ok := c.known[digest]
	round := c.round
	c.mu.RUnlock()
	if ok {
		return t, true
	}
	m.View(func(v *fsm.View) {
		if found := v.TokenByDigest(digest); found != nil {
			t, ok = *found, true
		}
	})
	// A look-up by digest gives nothing away about the secret. The constant-time comparison keeps
	// that true if the look-up changes.
	if !ok || subtle.ConstantTimeCompare(t.Digest[:], digest[:]) != 1 {
		return schema.Token{}, false
	}
	c.keep(t, round)
	return t, true
}

// keep remembers a token that was read in a round. If the cache was emptied since, the token may
// have been read before the change, and is not kept.
func (c *tokenCache) keep(t schema.Token, round uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.round != round {
		return
	}
	if c.known == nil || len(c.known) >= maxCachedTokens {
		c.known = make(map[[sha256.Size]byte]schema.Token)
	}
	c.known[t.Digest] = t
}

// TokenRound returns a number that rises whenever a token, a trust or a role changes.
func (e *Enforcer) TokenRound() uint64 {
	e.tokens.mu.RLock()
	defer e.tokens.mu.RUnlock()
	return e.tokens.round
}

// ListTokenRefusal adds a refused trusted token to this node's refusals. It replaces the one with the same
// Event, so strangers with bad tokens push out nothing else.
func (e *Enforcer) ListTokenRefusal(account string, x Refusal) {
	x.At = e.now()
	e.keepRefusal(account, &storedRefusal{Refusal: x, Caller: x.Key})
}
