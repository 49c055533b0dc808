package segment

import (
	"container/list"
	"sync"
)

// maxCacheBytes bounds the memory of what was read lately.
const maxCacheBytes = 32 << 20

type cacheKind uint8

const (
	cachedFooter cacheKind = iota
	cachedSection
	cachedLines
	cachedRows
)

// cacheKey names a part of a file. Files never change, so no entry is ever stale.
type cacheKey struct {
	hash   [32]byte
	kind   cacheKind
	number int
}

type cacheEntry struct {
	key   cacheKey
	value any
	bytes int
}

// cache drops the least recently used entries first. Its zero value is empty.
type cache struct {
	mu      sync.Mutex
	entries map[cacheKey]*list.Element
	order   list.List // the latest first
	bytes   int
}

// cached returns the value under a key, or loads it. Concurrent callers may each load it.
func cached[T any](c *cache, key cacheKey, load func() (value T, bytes int, err error)) (T, error) {
	if value, ok := c.get(key); ok {
		return value.(T), nil
	}
	value, bytes, err := load()
	if err == nil {
		const overheadBytes = 256
		c.put(cacheEntry{key, value, bytes + overheadBytes})
	}
	return value, err
}

func (c *cache) get(key cacheKey) (any, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		return nil, false
	}
	c.order.MoveToFront(e)
	return e.Value.(cacheEntry).value, true
}

func (c *cache) put(e cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[e.key] != nil {
		return
	}
	if c.entries == nil {
		c.entries = map[cacheKey]*list.Element{}
	}
	c.entries[e.key] = c.order.PushFront(e)
	for c.bytes += e.bytes; c.bytes > maxCacheBytes; {
		oldest := c.order.Remove(c.order.Back()).(cacheEntry)
		delete(c.entries, oldest.key)
		c.bytes -= oldest.bytes
	}
}

// forget drops everything that was read of a file.
func (c *cache) forget(hash [32]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		if key.hash == hash {
			c.bytes -= c.order.Remove(e).(cacheEntry).bytes
			delete(c.entries, key)
		}
	}
}
