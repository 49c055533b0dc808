package cluster

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazard: a node's copy may be the last sound one, whatever the list says and whatever names and sizes the archive
// shows. So a node reads the archive's copy to its end, and checks its hash, right before it deletes its own.
//
// A reader fetches faster than rounds trim. So a fetch first evicts as much as it brings, and the cache exceeds its size
// only by files that are being read or just were, or that the archive cannot be shown to have.

const (
	// maxEvictionMisses bounds the files of one trim that turn out not to be in the archive.
	maxEvictionMisses = 16
	// evictionWait is how long a fetch waits for evictions. If the archive is that slow, another node may have the file.
	evictionWait = 5 * time.Second
)

// reserveCache evicts files so that one more fits. Call done once the fetch has ended.
func (n *Node) reserveCache(ctx context.Context, f *segment.File) (done func(fetched bool)) {
	if n.cfg.Sealing.Archive == nil {
		return func(bool) {}
	}
	cache := &n.segments.cache
	cache.expect(f)
	if cache.mayEvictNow() {
		ctx, cancel := context.WithTimeout(ctx, evictionWait)
		defer cancel()
		if _, answered := n.shrinkCache(ctx, time.Now().Add(evictionWait), 0); !answered {
			cache.postponeEvictions(n.cfg.Sealing.poll())
		}
	}
	return func(fetched bool) {
		if cache.arrived(f, fetched); cache.size() > n.cfg.Sealing.CacheBytes {
			n.wakeSegments()
		}
	}
}

// trimCache counts this node's files, and evicts while they take too much disk. listed has the newest first. It reports
// whether it has run out of time.
func (r *repairer) trimCache(listed []schema.Segment) (left bool) {
	// A long reader takes one row group after the other, so a round spares the latest fetches.
	spare, began := r.node.cfg.Sealing.poll(), time.Now()
	order, keptBytes := r.evictionOrder(listed)
	r.node.segments.cache.recount(order, r.trimIndexes(listed), keptBytes, began.Add(-spare))
	left, _ = r.node.shrinkCache(r.node.ctx, r.stepEnd(), spare)
	return left
}

// shrinkCache deletes the least recently read of this node's segments while they take too much disk, as far as the archive
// has them. It spares those that are being read, or were fetched within spare. left says that it has stopped at end,
// and answered is false if the archive has failed.
func (n *Node) shrinkCache(ctx context.Context, end time.Time, spare time.Duration) (left, answered bool) {
	cache, files, limit := &n.segments.cache, n.machine.SegmentFiles(), n.cfg.Sealing.CacheBytes
	for _, index := range cache.takeIndexes(limit / 2) {
		_ = files.Evict(&index.file) // the next round tries again
	}
	spared := func(c *cachedFile) bool { return time.Since(c.fetched) < spare || files.InUse(&c.file) }
	for confirmed, misses := false, 0; misses < maxEvictionMisses; {
		if !time.Now().Before(end) {
			return true, true
		}
		f := cache.takeSegment(limit, spared)
		if f == nil {
			break
		}
		if !files.Has(f) {
			continue
		}
		if confirmed = confirmed || n.confirmArchive(ctx); !confirmed {
			cache.keep(f)
			return false, false
		}
		switch evicted, err := n.evict(ctx, f); {
		case err != nil:
			cache.keep(f)
			n.log.Warn("the cache of ledger segments stays over its size", "error", err)
			return false, false
		case !evicted:
			cache.keep(f)
			misses++
		}
	}
	return false, true
}

// evictionOrder returns the files that this node may try to evict, and the size of its others. Marked files come
// first. The archive may have the unmarked ones too, as after a restore.
func (r *repairer) evictionOrder(listed []schema.Segment) (order []*segment.File, keptBytes int64) {
	files, mark := r.node.machine.SegmentFiles(), r.node.archiveMark()
	var marked, unmarked []*segment.File
	lastUse := map[*segment.File]uint64{}
	for i := range slices.Backward(listed) {
		f := &listed[i].File
		if !files.Has(f) {
			continue
		}
		lastUse[f] = files.LastUse(f)
		switch {
		case r.node.segments.holdings.isRefuted(f):
			keptBytes += f.Bytes
		case listed[i].Archive == mark:
			marked = append(marked, f)
		default:
			unmarked = append(unmarked, f)
		}
	}
	byUse := func(a, b *segment.File) int { return cmp.Compare(lastUse[a], lastUse[b]) }
	slices.SortStableFunc(marked, byUse)
	slices.SortStableFunc(unmarked, byUse)
	return append(marked, unmarked...), keptBytes
}

// evict deletes this node's copy of a segment if the archive has a sound one, and no reader has come meanwhile.
func (n *Node) evict(ctx context.Context, f *segment.File) (evicted bool, err error) {
	s := copies.Segment{ID: idOf(f), Bytes: f.Bytes, Archive: copies.Verified}
	if err := n.hashArchiveCopy(ctx, f); isFault(err) {
		s.Archive = copies.NotArchived
	} else if err != nil {
		return false, err
	}
	files := n.machine.SegmentFiles()
	if !s.Evictable() || files.InUse(f) {
		return false, nil
	}
	n.segments.holdings.forget(f)
	if evicted, err = files.EvictUnused(f); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return evicted, err
}

// trimIndexes keeps the newest indexes in up to half of the cache, and returns them, the oldest first. Reports read indexes
// far more often than lines. An index is no copy that counts: its segment contains it.
func (r *repairer) trimIndexes(listed []schema.Segment) (kept []*segment.File) {
	files, bytes := r.node.machine.SegmentFiles(), int64(0)
	for i := range listed {
		switch index := listed[i].File.Index(); {
		case index == nil || !files.Has(index):
		case listed[i].Archive == "" && files.Has(&listed[i].File): // not part of the cache yet
		case bytes+index.Bytes <= r.node.cfg.Sealing.CacheBytes/2:
			kept, bytes = append(kept, index), bytes+index.Bytes
		default:
			_ = files.Evict(index) // the next round tries again
		}
	}
	slices.Reverse(kept)
	return kept
}
