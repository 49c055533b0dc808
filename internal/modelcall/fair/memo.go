package fair

import (
	"sync"
	"time"
)

// maxMemoEntries bounds a memo.
const maxMemoEntries = 100_000

// Memo remembers values of accounts for a while. Callers choose the keys, so an account that fills it evicts its
// own. The zero value is ready, and safe for concurrent use.
type Memo[K comparable, V any] struct {
	mu      sync.Mutex
	entries Map[K, memoEntry[V]]
	swept   time.Time
}

// sweepEvery is how often a memo drops what has expired, so that a full one evicts live entries only if it must.
const sweepEvery = time.Minute

type memoEntry[V any] struct {
	value V
	until time.Time
}

// Recall returns a value that has not expired.
func Recall[K comparable, V any](m *Memo[K, V], account string, key K) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, found := Get(&m.entries, account, key)
	if !found || !time.Now().Before(e.until) {
		return value, false
	}
	return e.value, true
}

// Remember keeps a value for a lifetime, in place of an earlier one.
func Remember[K comparable, V any](m *Memo[K, V], account string, key K, value V, lifetime time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.swept) >= sweepEvery {
		m.swept = now
		deleteFunc(&m.entries, func(e memoEntry[V]) bool { return !now.Before(e.until) })
	}
	Put(&m.entries, account, key, memoEntry[V]{value, now.Add(lifetime)}, maxMemoEntries)
}

// Forget removes a value.
func Forget[K comparable, V any](m *Memo[K, V], account string, key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	Delete(&m.entries, account, key)
}
