package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

const (
	// maxInventoryPage and maxRefutedTold bound one answer.
	maxInventoryPage = 1 << 16
	maxRefutedTold   = 1 << 12
	// rehashWait is how long a node hashes its files again before a removal relies on them.
	rehashWait = time.Second
)

// holdings is what this node has found out by reading copies. It is kept in memory alone: after a restart the disk may
// be another, so every file is hashed again.
type holdings struct {
	mu       sync.Mutex
	sound    map[copies.ID]soundCopy
	faulty   map[copies.ID]bool // this node's copy was missing or damaged when it was last read
	refuted  map[copies.ID]bool // the same of the archive's copy, although the segment is marked
	complete bool               // since the start, every file on the disk was hashed
	compared int64              // when any node last compared the archive with the list, in Unix milliseconds
}

// soundCopy is a file on this node's disk, and when it last had its hash.
type soundCopy struct {
	file   segment.File
	hashed time.Time
}

func newHoldings() *holdings {
	return &holdings{sound: map[copies.ID]soundCopy{}, faulty: map[copies.ID]bool{}, refuted: map[copies.ID]bool{}}
}

func idOf(f *segment.File) copies.ID { return copies.ID(binary.BigEndian.Uint64(f.Hash[:])) }

// local returns when this node's copy was last found sound, or the zero time, and whether it was found faulty.
func (h *holdings) local(f *segment.File) (hashed time.Time, faulty bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sound[idOf(f)].hashed, h.faulty[idOf(f)]
}

func (h *holdings) isRefuted(f *segment.File) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.refuted[idOf(f)]
}

// forget notes that this node has no file of a segment.
func (h *holdings) forget(f *segment.File) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.sound, idOf(f))
	delete(h.faulty, idOf(f))
}

// keepOnly forgets the segments that have left the list, and the refutations of marks that are gone. A copy that was
// hashed after since stays, because a file is fetched before it is listed.
func (h *holdings) keepOnly(marked map[copies.ID]bool, since time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	unlisted := func(id copies.ID) bool { _, listed := marked[id]; return !listed }
	maps.DeleteFunc(h.sound, func(id copies.ID, c soundCopy) bool { return unlisted(id) && c.hashed.Before(since) })
	maps.DeleteFunc(h.faulty, func(id copies.ID, _ bool) bool { return unlisted(id) })
	maps.DeleteFunc(h.refuted, func(id copies.ID, _ bool) bool { return !marked[id] })
}

func (h *holdings) setComplete() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.complete = true
}

// noteCompared notes a comparison of the archive with the list, and returns the time of the latest.
func (h *holdings) noteCompared(at int64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.compared = max(h.compared, at)
	return h.compared
}

// noteLocalCopy notes the result of hashing this node's copy of a segment.
func (n *Node) noteLocalCopy(f *segment.File, fault error) {
	if f.IsIndex {
		return
	}
	h, id := n.segments.holdings, idOf(f)
	h.mu.Lock()
	defer h.mu.Unlock()
	if fault == nil {
		h.sound[id] = soundCopy{*f, time.Now()}
		delete(h.faulty, id)
		return
	}
	if _, counted := h.sound[id]; counted {
		n.wakeSegments()
	}
	delete(h.sound, id)
	h.faulty[id] = true
}

// noteArchiveCopy notes the result of reading the archive's copy of a segment.
func (n *Node) noteArchiveCopy(f *segment.File, err error) {
	if f.IsIndex || (err != nil && !isFault(err)) {
		return
	}
	if err != nil {
		if s := n.listedNow(f); s == nil || !n.archived(s) {
			return
		}
	}
	h, id := n.segments.holdings, idOf(f)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.refuted[id] == (err != nil) {
		return
	}
	n.wakeSegments()
	if err == nil {
		delete(h.refuted, id)
		return
	}
	h.refuted[id] = true
	n.log.Error("a ledger segment is missing or damaged in the archive", "location", n.cfg.Sealing.Archive.Location(f.Name()), "error", err)
}

// hashLocalCopy returns nil if this node has a sound copy of a file. It fetches nothing.
func (n *Node) hashLocalCopy(f *segment.File) error {
	err := n.machine.SegmentFiles().Offer(n.ctx, f, func(r io.Reader) error { return f.Copy(io.Discard, r) })
	if errors.Is(err, segment.ErrDamaged) {
		n.log.Error("a ledger segment is damaged", "segment", f.Name(), "error", err)
	}
	n.noteLocalCopy(f, err)
	return err
}

// fetchSegment returns once this node durably has a verified copy of a file.
func (n *Node) fetchSegment(ctx context.Context, f *segment.File) error {
	err := n.machine.SegmentFiles().Check(ctx, f)
	if err != nil {
		return err
	}
	n.noteLocalCopy(f, nil)
	return n.machine.SegmentFiles().Fetch(ctx, f)
}

type inventoryRequest struct {
	From   copies.ID `msgpack:"f,omitempty"` // the least ID to name
	Rehash bool      `msgpack:"r,omitempty"` // first hash copies again, for rehashWait
}

// inventory is a page of a node's holdings.
type inventory struct {
	Sound    []copies.ID `msgpack:"s"` // in ascending order
	More     bool        `msgpack:"m,omitempty"`
	Complete bool        `msgpack:"c,omitempty"`
	AgeMS    int64       `msgpack:"a,omitempty"` // of the check of its least recently checked copy

	Mark     string      `msgpack:"k,omitempty"` // of the archive that the following fields are about
	Refuted  []copies.ID `msgpack:"r,omitempty"`
	Compared int64       `msgpack:"p,omitempty"`
}

func (n *Node) inventory(r *inventoryRequest) *inventory {
	if r.Rehash {
		n.rehash()
	}
	out, h := &inventory{Mark: n.archiveMark()}, n.segments.holdings
	h.mu.Lock()
	out.Complete, out.Compared = h.complete, h.compared
	for id, c := range h.sound {
		out.AgeMS = max(out.AgeMS, time.Since(c.hashed).Milliseconds())
		if id >= r.From {
			out.Sound = append(out.Sound, id)
		}
	}
	for id := range h.refuted {
		if len(out.Refuted) < maxRefutedTold {
			out.Refuted = append(out.Refuted, id)
		}
	}
	h.mu.Unlock()
	slices.Sort(out.Sound)
	if len(out.Sound) > maxInventoryPage {
		out.Sound, out.More = out.Sound[:maxInventoryPage], true
	}
	return out
}

// rehash hashes this node's verified copies again, for rehashWait. It begins with those whose check is the oldest.
func (n *Node) rehash() {
	end := time.Now().Add(rehashWait)
	h := n.segments.holdings
	h.mu.Lock()
	all := slices.Collect(maps.Values(h.sound))
	h.mu.Unlock()
	slices.SortFunc(all, func(a, b soundCopy) int { return a.hashed.Compare(b.hashed) })
	for i := 0; i < len(all) && time.Now().Before(end); i++ {
		_ = n.hashLocalCopy(&all[i].file) // the holdings have the result
	}
}

// archiveCopy returns what this node knows of a segment's copy in the archive.
func (n *Node) archiveCopy(s *schema.Segment, mark string) copies.Archived {
	switch {
	case mark == "", s.Archive == "", n.segments.holdings.isRefuted(&s.File):
		return copies.NotArchived
	case s.Archive != mark, n.segments.foreignArchive.Load():
		return copies.Unverified
	}
	return copies.Verified
}
