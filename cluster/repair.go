package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Each node keeps its own part of the invariant of package copies, in rounds: it hashes its files, trims its cache, asks
// the others what they have, and fetches what it should have. Each step works for a bounded time, so that a long copy
// holds up neither the others nor the status.

const (
	// maxSegmentPoll is the longest time between two rounds.
	maxSegmentPoll = 10 * time.Second
	// listingRest makes that time longer where the list is long: so many times what it took to read it.
	listingRest = 50
	// eagerRounds is how much sooner a round follows when something has changed. The pause then doubles.
	eagerRounds = 64
	// maxCheckEvery is how often each node hashes all its files, and the leader compares the archive with the list.
	maxCheckEvery = 24 * time.Hour
)

func (s *Sealing) checkEvery() time.Duration { return 24 * min(s.After, maxCheckEvery/24) }

// segmentState is what a node knows of the copies of segments.
type segmentState struct {
	holdings       *holdings
	cache          cacheState
	survey         atomic.Pointer[survey] // the latest; nil before the first
	foreignArchive atomic.Bool            // the archive's marker is missing, or another cluster's
	wake           chan struct{}          // capacity 1

	mu       sync.Mutex
	own      SegmentStatus // this node's counts
	ownIndex uint64        // was applied before they were made
}

// wakeSegments has the next round begin soon.
func (n *Node) wakeSegments() {
	select {
	case n.segments.wake <- struct{}{}:
	default:
	}
}

// repairer is the state of watchSegments.
type repairer struct {
	node      *Node
	confirmed time.Time // when it last found the archive to be this cluster's
	fetchFrom int       // the place in the list at which fetching goes on
	lacking   repeated
}

// watchSegments runs the rounds until the node stops.
func (n *Node) watchSegments() {
	if _, err := n.Admitted(n.ctx); err != nil { // before that, an empty list means nothing
		return
	}
	r := &repairer{node: n}
	for wait := time.Duration(0); ; {
		nodesChanged := n.onNodes()
		listing, busy := r.round()
		longest := max(n.cfg.Sealing.poll(), listingRest*listing)
		shortest := max(longest/eagerRounds, listing)
		if wait = min(max(2*wait, shortest), longest); busy {
			wait = shortest
		}
		if !pause.For(n.ctx, shortest) {
			return
		}
		select {
		case <-time.After(wait - shortest):
		case <-n.segments.wake:
			wait = 0
		case <-nodesChanged:
			wait = 0
		case <-n.ctx.Done():
			return
		}
	}
}

// round returns how long it took to read the list, and whether work is left that can go on at once.
func (r *repairer) round() (listing time.Duration, busy bool) {
	began := time.Now()
	index, _ := r.node.machine.Applied()
	listed, err := r.node.listSegments()
	listing = time.Since(began)
	if err != nil {
		r.node.log.Warn("the ledger's segments were not checked", "error", err)
		r.node.segments.survey.Store(nil)
		return listing, false
	}
	marked, mark := make(map[copies.ID]bool, len(listed)), r.node.archiveMark()
	for i := range listed {
		marked[idOf(&listed[i].File)] = mark != "" && listed[i].Archive == mark
	}
	r.node.segments.holdings.keepOnly(marked, began.Add(-replicateWait))

	busy = r.hashFiles(listed)
	if mark != "" && len(listed) > 0 {
		r.recheckArchive(listed)
		busy = r.trimCache(listed) || busy
	}
	r.node.publishOwn(listed, index)
	s := r.node.takeSurvey(r.node.ctx, listed, false)
	r.node.segments.survey.Store(s)
	return listing, r.fetchShort(s) || busy
}

// stepEnd returns when a step that begins now should stop.
func (r *repairer) stepEnd() time.Time { return time.Now().Add(r.node.cfg.Sealing.poll()) }

func (r *repairer) inTime(end time.Time) bool {
	return r.node.ctx.Err() == nil && time.Now().Before(end)
}

// hashFiles hashes the files that were not hashed yet, or not for long. It reports whether some are left.
func (r *repairer) hashFiles(listed []schema.Segment) (left bool) {
	files, holdings, every := r.node.machine.SegmentFiles(), r.node.segments.holdings, r.node.cfg.Sealing.checkEvery()
	var due []*schema.Segment
	for i := range listed {
		f := &listed[i].File
		hashed, faulty := holdings.local(f)
		// Between a half and the whole of the interval, so that files which were hashed together are not due together.
		interval := every/2 + time.Duration(uint64(idOf(f))%uint64(every/2))
		switch {
		case !files.Has(f):
			holdings.forget(f)
		case faulty && r.node.archiveCopy(&listed[i], r.node.archiveMark()) == copies.Verified:
			// The next reader replaces it, or it is evicted.
		case hashed.IsZero(), time.Since(hashed) > interval:
			due = append(due, &listed[i]) // also a faulty one: an operator may have put a sound file in its place
		}
	}
	for end := r.stepEnd(); len(due) > 0 && r.inTime(end); due = due[1:] {
		_ = r.node.hashLocalCopy(&due[0].File) // the holdings have the result
	}
	if len(due) == 0 {
		holdings.setComplete()
	}
	return len(due) > 0
}

// recheckArchive reads the marker now and then, and the files that were missing or damaged, which the leader repairs.
func (r *repairer) recheckArchive(listed []schema.Segment) {
	if r.node.segments.foreignArchive.Load() || time.Since(r.confirmed) >= r.node.cfg.Sealing.probeEvery() {
		if !r.node.confirmArchive(r.node.ctx) {
			return
		}
		r.confirmed = time.Now()
	}
	end := r.stepEnd()
	for i := range listed {
		if f := &listed[i].File; r.node.segments.holdings.isRefuted(f) && r.inTime(end) {
			_ = r.node.hashArchiveCopy(r.node.ctx, f) // the holdings have the result
		}
	}
}

// fetchShort fetches the segments that this node should have, and reports whether it got any. It goes on where it has
// stopped, so that files which cannot be had do not hold up the others.
func (r *repairer) fetchShort(s *survey) (fetched bool) {
	cacheFree := r.node.cfg.Sealing.CacheBytes - r.node.segments.cache.size()
	var failure error
	end := r.stepEnd()
	for ; r.fetchFrom < len(s.segments) && r.inTime(end); r.fetchFrom++ {
		x, f := s.segments[r.fetchFrom], &s.listed[r.fetchFrom].File
		if !s.census.Fetches(r.node.cfg.Name, x, cacheFree) {
			continue
		}
		if err := r.node.fetchSegment(r.node.ctx, f); err != nil {
			failure = err
			continue
		}
		cacheFree, fetched = cacheFree-f.Bytes, true
		r.node.log.Info("a ledger segment was fetched", "segment", f.Name())
	}
	if r.fetchFrom >= len(s.segments) {
		r.fetchFrom = 0
	}
	r.reportLack(s, failure)
	return fetched
}

func (r *repairer) reportLack(s *survey, fetchFailure error) {
	if (fetchFailure == nil && s.status.Unavailable == 0) || r.node.ctx.Err() != nil || !r.lacking.say() {
		return
	}
	if fetchFailure != nil {
		r.node.log.Error("this node lacks ledger segments", "error", fetchFailure)
	}
	var unavailable []*schema.Segment
	for i := range s.segments {
		if s.census.State(s.segments[i]) == copies.Unavailable {
			unavailable = append(unavailable, &s.listed[i])
		}
	}
	if len(unavailable) > 0 {
		r.node.log.Error("neither the archive nor a running node has a sound copy of some ledger segments", "segments", len(unavailable), "with", describeSegments(unavailable))
	}
}
