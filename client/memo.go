package client

import (
	"sync"
	"time"
)

// memoGeneration bounds a memo: it has at most twice as many entries.
const memoGeneration = 50_000

// memo remembers values for a while. Callers choose the keys, so it forgets the older half when it is
// full. The zero value is ready, and safe for concurrent use.
type memo[K comparable, V any] struct {
	mu         sync.Mutex
	young, old map[K]memoEntry[V]
}

type memoEntry[V any] struct {
	value V
	until time.Time
}

func (m *memo[K, V]) get(key K) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, ok := m.young[key]
	if !ok {
		e = m.old[key]
	}
	if !time.Now().Before(e.until) {
		return value, false
	}
	return e.value, true
}

func (m *memo[K, V]) put(key K, value V, lifetime time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.young == nil || len(m.young) >= memoGeneration {
		m.old, m.young = m.young, map[K]memoEntry[V]{}
	}
	m.young[key] = memoEntry[V]{value, time.Now().Add(lifetime)}
}

func (m *memo[K, V]) forget(key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.young, key)
	delete(m.old, key)
}
