package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

const (
	balanceFresh    = 2 * time.Second  // until a call has its key's balance read again
	balanceUsable   = 15 * time.Second // until no balance is better than the known one
	balanceWait     = 5 * time.Second  // for one read
	maxBalances     = 10_000           // keys
	maxBalanceReads = 32               // at once
)

// balances remembers the balances of the keys that have called lately. They are only shown, and decide nothing.
//
// Invariant: a key has at most one read running, and mu is not held during it. So no call waits for a node.
type balances struct {
	client *client.Client
	log    *slog.Logger
	open   context.Context
	close  context.CancelFunc

	mu    sync.Mutex
	byKey map[[sha256.Size]byte]*keyBalance
	reads int
	swept time.Time
}

type keyBalance struct {
	budgets []client.Allowance // never changed in place
	asOf    time.Time
	asked   time.Time
	reading bool
}

func newBalances(c *client.Client, log *slog.Logger) *balances {
	b := &balances{client: c, log: log, byKey: map[[sha256.Size]byte]*keyBalance{}}
	b.open, b.close = context.WithCancel(context.Background())
	return b
}

// of returns a key's budgets, or nil if they have not been read lately.
func (b *balances) of(key string) []client.Allowance {
	digest := sha256.Sum256([]byte(key))
	b.mu.Lock()
	defer b.mu.Unlock()
	known := b.byKey[digest]
	if known == nil || time.Since(known.asOf) > balanceUsable {
		return nil
	}
	return known.budgets
}

// refresh has a key's balance read in the background, if that is due. Policies judge the caller's address.
func (b *balances) refresh(key, address string) {
	known := b.beginRead(sha256.Sum256([]byte(key)))
	if known == nil {
		return
	}
	go func() {
		budgets, err := b.read(key, address)
		if err != nil {
			b.log.Debug("a balance could not be read for a coding agent", "error", err)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.reads--
		known.reading = false
		if err == nil {
			known.budgets, known.asOf = budgets, known.asked
		}
	}()
}

// beginRead returns the entry to read into, or nil if no read is due or there is no room for one.
func (b *balances) beginRead(digest [sha256.Size]byte) *keyBalance {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sweep()
	known := b.byKey[digest]
	switch {
	case b.reads == maxBalanceReads, known == nil && len(b.byKey) == maxBalances:
		return nil
	case known == nil:
		known = new(keyBalance)
		b.byKey[digest] = known
	case known.reading, time.Since(known.asked) < balanceFresh:
		return nil
	}
	b.reads++
	known.reading, known.asked = true, time.Now()
	return known
}

// sweep forgets, now and then, the balances that are too old to show.
func (b *balances) sweep() {
	now := time.Now()
	if now.Sub(b.swept) < balanceUsable {
		return
	}
	b.swept = now
	maps.DeleteFunc(b.byKey, func(_ [sha256.Size]byte, known *keyBalance) bool {
		return !known.reading && now.Sub(known.asked) > balanceUsable
	})
}

// read asks as the key's holder would, so the gateway learns nothing that the holder may not see.
func (b *balances) read(key, address string) ([]client.Allowance, error) {
	ctx, cancel := context.WithTimeout(b.open, balanceWait)
	defer cancel()
	ask := nodeapi.HolderRequest{Key: key, IP: address, Method: http.MethodGet, Target: client.HolderPrefix + "balance"}
	out, err := nodeapi.Of(b.client).ForHolder(ctx, ask)
	if err != nil {
		return nil, err
	}
	if out.Status != http.StatusOK {
		return nil, fmt.Errorf("status %d", out.Status)
	}
	var balance client.List[client.Allowance]
	err = json.Unmarshal(out.Body, &balance)
	return balance.Items, err
}
