package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// cacheState is what a node's cache holds: what the latest round has found, and what was fetched or evicted since. It may
// count a file that is gone, which is noticed when that file is due for eviction.
type cacheState struct {
	mu                sync.Mutex
	segments, indexes evictionQueue
	keptBytes         int64     // of segments that cannot be evicted before the next round
	postponed         time.Time // until then, fetches leave evictions to the rounds
}

// evictionQueue is files in the order of their eviction.
type evictionQueue struct {
	files    []cachedFile
	bytes    int64 // of files
	incoming int64 // of fetches under way
}

type cachedFile struct {
	file    segment.File
	fetched time.Time // zero: a round has found it
}

func (q *evictionQueue) size() int64 { return q.bytes + q.incoming }

func (q *evictionQueue) push(c cachedFile) {
	q.files, q.bytes = append(q.files, c), q.bytes+c.file.Bytes
}

// take removes the file at i, which is near the front.
func (q *evictionQueue) take(i int) cachedFile {
	c := q.files[i]
	copy(q.files[1:], q.files[:i])
	q.files, q.bytes = q.files[1:], q.bytes-c.file.Bytes
	return c
}

// replace makes found the queue, followed by the files that were fetched since a time.
func (q *evictionQueue) replace(found []*segment.File, since time.Time) {
	recent := slices.DeleteFunc(q.files, func(c cachedFile) bool { return c.fetched.Before(since) })
	isRecent := make(map[segment.File]bool, len(recent))
	for _, c := range recent {
		isRecent[c.file] = true
	}
	q.files, q.bytes = nil, 0
	for _, f := range found {
		if !isRecent[*f] {
			q.push(cachedFile{file: *f})
		}
	}
	for _, c := range recent {
		q.push(c)
	}
}

// size returns the bytes of the cache once the fetches under way have ended.
func (c *cacheState) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sizeLocked()
}

func (c *cacheState) sizeLocked() int64 { return c.segments.size() + c.indexes.size() + c.keptBytes }

// eachPart visits what a fetch of f leaves on the disk: a segment comes with its index. c.mu is held.
func (c *cacheState) eachPart(f *segment.File, visit func(*evictionQueue, *segment.File)) {
	if f.IsIndex {
		visit(&c.indexes, f)
		return
	}
	visit(&c.segments, f)
	if index := f.Index(); index != nil {
		visit(&c.indexes, index)
	}
}

// expect counts a file that is about to be fetched.
func (c *cacheState) expect(f *segment.File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.eachPart(f, func(q *evictionQueue, part *segment.File) { q.incoming += part.Bytes })
}

// arrived ends what expect has begun.
func (c *cacheState) arrived(f *segment.File, fetched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.eachPart(f, func(q *evictionQueue, part *segment.File) {
		if q.incoming -= part.Bytes; fetched {
			q.push(cachedFile{*part, time.Now()})
		}
	})
}

// recount takes what a round has found on the disk. Files that were fetched since a time stay, because it may have missed them.
func (c *cacheState) recount(segments, indexes []*segment.File, keptBytes int64, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.segments.replace(segments, since)
	c.indexes.replace(indexes, since)
	c.keptBytes = keptBytes
}

// takeIndexes returns the indexes to evict so that the others fit a limit.
func (c *cacheState) takeIndexes(limit int64) (surplus []cachedFile) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.indexes.files) > 0 && c.indexes.size() > limit {
		surplus = append(surplus, c.indexes.take(0))
	}
	return surplus
}

// takeSegment returns the next segment to evict, or nil if the cache fits a limit or all are spared. The caller evicts it, or calls keep.
func (c *cacheState) takeSegment(limit int64, spared func(*cachedFile) bool) *segment.File {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := 0; c.sizeLocked() > limit && i < len(c.segments.files); i++ {
		if !spared(&c.segments.files[i]) {
			return new(c.segments.take(i).file)
		}
	}
	return nil
}

// keep counts a segment that was taken and not evicted.
func (c *cacheState) keep(f *segment.File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keptBytes += f.Bytes
}

func (c *cacheState) mayEvictNow() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !time.Now().Before(c.postponed)
}

func (c *cacheState) postponeEvictions(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.postponed = time.Now().Add(d)
}
