package cluster

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazard: a node's copy may be the last sound one, whatever the list says and whatever names and sizes the archive
// shows. So a node reads the archive's copy to its end, and checks its hash, right before it deletes its own.

const (
	// sparedFetches is how many of the latest fetches are not evicted for one round: their readers are at work on them.
	sparedFetches = 4
	// maxEvictionMisses bounds the files of one round that turn out not to be in the archive.
	maxEvictionMisses = 16
)

// cacheState is the size of a node's cache, and its latest additions.
type cacheState struct {
	bytes atomic.Int64 // at the latest round, and what was fetched since

	mu     sync.Mutex
	latest [sparedFetches]fetch
}

type fetch struct {
	id copies.ID
	at time.Time
}

func (c *cacheState) fetching(f *segment.File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !f.IsIndex {
		copy(c.latest[1:], c.latest[:])
		c.latest[0] = fetch{idOf(f), time.Now()}
	}
}

func (c *cacheState) fetchedWithin(f *segment.File, d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.latest[:], func(x fetch) bool { return x.id == idOf(f) && time.Since(x.at) < d })
}

// noteCacheGrowth starts a round when a fetch has filled the cache, so that a long export does not fill the disk.
func (n *Node) noteCacheGrowth(f *segment.File) {
	if n.cfg.Sealing.Archive != nil && n.segments.cache.bytes.Add(f.Bytes) > n.cfg.Sealing.CacheBytes {
		n.wakeSegments()
	}
}

// trimCache deletes the least recently read of this node's segments while they take too much disk, as far as the archive
// has them. listed has the newest first. It reports whether it has run out of time.
func (r *repairer) trimCache(listed []fsm.Segment) (left bool) {
	cache, limit := &r.segments.cache, r.cfg.Sealing.CacheBytes
	candidates, bytes := r.evictionOrder(listed)
	cache.bytes.Store(bytes + r.trimIndexes(listed))
	if cache.bytes.Load() <= limit || len(candidates) == 0 || !r.confirmArchive(r.ctx) {
		return false
	}
	end, misses := r.stepEnd(), 0
	for _, f := range candidates {
		if cache.bytes.Load() <= limit || misses == maxEvictionMisses {
			return false
		}
		if !r.inTime(end) {
			return true
		}
		evicted, err := r.evict(f)
		if err != nil {
			r.log.Warn("the cache of ledger segments stays over its size", "error", err)
			return false
		}
		if !evicted {
			misses++
		}
	}
	return false
}

// evictionOrder returns the files that this node may try to evict, and the size of all that it has. Marked files come
// first. The archive may have the others too, as after a restore.
func (r *repairer) evictionOrder(listed []fsm.Segment) (order []*segment.File, bytes int64) {
	files, mark := r.machine.SegmentFiles(), r.archiveMark()
	var marked, unmarked []*segment.File
	lastUse := map[*segment.File]uint64{}
	for i := range slices.Backward(listed) {
		f := &listed[i].File
		if !files.Has(f) {
			continue
		}
		bytes, lastUse[f] = bytes+f.Bytes, files.LastUse(f)
		switch {
		case r.segments.holdings.isRefuted(f):
		case listed[i].Archive == mark:
			marked = append(marked, f)
		default:
			unmarked = append(unmarked, f)
		}
	}
	byUse := func(a, b *segment.File) int { return cmp.Compare(lastUse[a], lastUse[b]) }
	slices.SortStableFunc(marked, byUse)
	slices.SortStableFunc(unmarked, byUse)
	order = slices.DeleteFunc(append(marked, unmarked...), func(f *segment.File) bool {
		return r.segments.cache.fetchedWithin(f, r.cfg.Sealing.poll())
	})
	return order, bytes
}

// evict deletes this node's copy of a segment if the archive has a sound one.
func (r *repairer) evict(f *segment.File) (evicted bool, err error) {
	s := copies.Segment{ID: idOf(f), Bytes: f.Bytes, Archive: copies.Verified}
	if err := r.hashArchiveCopy(r.ctx, f); isFault(err) {
		s.Archive = copies.NotArchived
	} else if err != nil {
		return false, err
	}
	if !s.Evictable() {
		return false, nil
	}
	r.segments.holdings.forget(f)
	r.segments.cache.bytes.Add(-f.Bytes)
	return true, r.machine.SegmentFiles().Evict(f)
}

// trimIndexes keeps the newest indexes in up to half of the cache, and returns their size. Reports read indexes far more
// often than lines. An index is no copy that counts: its segment contains it.
func (r *repairer) trimIndexes(listed []fsm.Segment) (bytes int64) {
	files := r.machine.SegmentFiles()
	for i := range listed {
		switch index := listed[i].File.Index(); {
		case index == nil || !files.Has(index):
		case listed[i].Archive == "" && files.Has(&listed[i].File): // not part of the cache yet
		case bytes+index.Bytes <= r.cfg.Sealing.CacheBytes/2:
			bytes += index.Bytes
		default:
			_ = files.Evict(index) // the next round tries again
		}
	}
	return bytes
}
