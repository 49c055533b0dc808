package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Segments travel outside raft. The state lists them, and each node fetches the files that it lacks: in the
// background, and at once when a reader needs one. So a new node decides calls before it has the history.

const (
	segmentChunkBytes = 1 << 20
	segmentChunkWait  = 10 * time.Second
	// maxSegmentPoll is the longest time between two looks at the list of segments.
	maxSegmentPoll = 10 * time.Second
	// listingRest makes that time longer where the list is long: so many times what it took to read it.
	listingRest = 50
	// scrubEvery is how often a node hashes the next of its files, to find damage before a reader does.
	scrubEvery = time.Minute
)

type readSegmentRequest struct {
	File   segment.File `msgpack:"f"`
	Offset int64        `msgpack:"o"`
}

// SegmentStatus is the state of sealed lines as one node sees it.
type SegmentStatus struct {
	Segments   int    // in the list
	Missing    int    // that this node should have, and lacks or has found damaged
	Unarchived int    // that the archive does not have yet; 0 without an archive
	Mark       string // the fsm.Segment.Archive of those that it has; empty without an archive

	SealingError, ArchiveError error // why the latest attempt failed; nil unless this node leads
}

// segmentState is what a node's background work has found.
type segmentState struct {
	status     atomic.Pointer[SegmentStatus]
	unreadable sync.Map // of segment.File: no source had it when it was last asked for, although the archive should

	// Owned by watchSegments:
	scrubbed time.Time
	scrubs   int
	damaged  map[segment.File]bool
}

func (n *Node) segmentStatus() (s SegmentStatus) {
	if latest := n.segments.status.Load(); latest != nil {
		s = *latest
	}
	s.Mark = n.archiveMark()
	if l := n.lead.Load(); l != nil {
		if failures := l.sealing.Load(); failures != nil {
			s.SealingError, s.ArchiveError = failures.sealing, failures.archive
		}
	}
	return s
}

// segmentSource is the segment.Source of a node: the leader, the other nodes, and the archive. Nodes that are
// dead come last, because each may take long to fail.
func (n *Node) segmentSource(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	var live, dead []segment.Source
	for _, name := range n.members() {
		source := func(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
			return receive(&peerFile{ctx: ctx, n: n, from: name, request: readSegmentRequest{File: *f}})
		}
		switch {
		case name == n.cfg.Name:
		case n.isDead(name):
			dead = append(dead, source)
		case name == n.leader():
			live = slices.Insert(live, 0, source)
		default:
			live = append(live, source)
		}
	}
	if archive := n.cfg.Sealing.Archive; archive != nil {
		live = append(live, ArchiveSource(archive))
	}
	err := segment.FirstOf(append(live, dead...)...)(ctx, f, receive)
	if err != nil && ctx.Err() == nil && !f.IsIndex {
		n.segments.unreadable.Store(*f, true)
	}
	return err
}

func (n *Node) isDead(name string) bool {
	m := n.nodes.Load().named(name)
	return m != nil && m.Dead
}

// peerFile reads another node's copy of a segment.
type peerFile struct {
	ctx     context.Context // of the one fetch that it serves
	n       *Node
	from    string
	request readSegmentRequest
	chunk   []byte
}

// Read implements io.Reader.
func (p *peerFile) Read(b []byte) (int, error) {
	if len(p.chunk) == 0 {
		ctx, cancel := context.WithTimeout(p.ctx, segmentChunkWait)
		defer cancel()
		if err := p.n.rpc.Call(ctx, p.n.target(p.from), methodReadSegment, &p.request, &p.chunk); err != nil {
			return 0, err
		}
		if p.request.Offset += int64(len(p.chunk)); len(p.chunk) == 0 {
			return 0, io.EOF
		}
	}
	n := copy(b, p.chunk)
	p.chunk = p.chunk[n:]
	return n, nil
}

// readSegment answers with the next bytes of this node's copy. The receiver checks the hash.
func (n *Node) readSegment(r *readSegmentRequest) ([]byte, error) {
	if r.Offset < 0 || r.Offset >= r.File.Bytes || !n.machine.SegmentFiles().Has(&r.File) {
		return nil, errors.New("it has no copy")
	}
	b := make([]byte, min(segmentChunkBytes, r.File.Bytes-r.Offset))
	if read, err := n.machine.SegmentFiles().ReadAt(&r.File, b, r.Offset); read < len(b) {
		return nil, err
	}
	return b, nil
}

// watchSegments keeps this node's files in step with the list.
func (n *Node) watchSegments() {
	n.segments.scrubbed, n.segments.damaged = time.Now(), map[segment.File]bool{}
	for listing := time.Duration(0); pause.For(n.ctx, max(n.cfg.Sealing.poll(), listingRest*listing)); {
		began := time.Now()
		listed, err := n.listSegments()
		listing = time.Since(began)
		if err != nil {
			n.log.Warn("the ledger's segments were not checked", "error", err)
			continue
		}
		n.publishSegments(listed)
		n.scrub(listed)
		n.fetchMissing(listed)
		n.trimCache(listed)
		n.publishSegments(listed)
	}
}

// listSegments returns all segments, the newest first, and deletes the files of others.
func (n *Node) listSegments() (all []fsm.Segment, err error) {
	for _, x := range n.ledgers() {
		if x.Sealed == 0 {
			continue
		}
		listed, err := n.machine.PruneSegments(x.Account)
		if err != nil {
			return nil, err
		}
		all = append(all, listed...)
	}
	slices.SortStableFunc(all, func(a, b fsm.Segment) int { return cmp.Compare(b.LastSettled, a.LastSettled) })
	return all, nil
}

func (n *Node) ledgers() (all []fsm.LedgerExtent) {
	n.machine.View(func(v *fsm.View) { all = v.Ledgers() })
	slices.SortFunc(all, func(a, b fsm.LedgerExtent) int { return cmp.Compare(a.Account, b.Account) })
	return all
}

// lacks reports whether this node should have a segment's file, and has no sound one. Only watchSegments calls it.
func (n *Node) lacks(s *fsm.Segment) bool {
	if _, unreadable := n.segments.unreadable.Load(s.File); unreadable {
		return true
	}
	return !n.archived(s) && (n.segments.damaged[s.File] || !n.machine.SegmentFiles().Has(&s.File))
}

func (n *Node) publishSegments(listed []fsm.Segment) {
	status := &SegmentStatus{Segments: len(listed)}
	for i := range listed {
		s := &listed[i]
		if n.lacks(s) {
			status.Missing++
		}
		if n.cfg.Sealing.Archive != nil && !n.archived(s) {
			status.Unarchived++
		}
	}
	n.segments.status.Store(status)
}

func (n *Node) scrub(listed []fsm.Segment) {
	state, files := &n.segments, n.machine.SegmentFiles()
	if len(listed) == 0 || time.Since(state.scrubbed) < min(scrubEvery, n.cfg.Sealing.After) {
		return
	}
	state.scrubbed, state.scrubs = time.Now(), state.scrubs+1
	// From the oldest on, so that new segments do not shift the turn.
	if f := &listed[len(listed)-1-state.scrubs%len(listed)].File; files.Has(f) && files.Check(n.ctx, f) != nil {
		state.damaged[*f] = true
	}
}

// fetchMissing tries every missing file once, so that one which nobody has does not hold up the others.
func (n *Node) fetchMissing(listed []fsm.Segment) {
	var failure error
	for i := range listed {
		if s := &listed[i]; n.ctx.Err() == nil && n.lacks(s) {
			if err := n.machine.SegmentFiles().Fetch(n.ctx, &s.File); err != nil {
				failure = err
				continue
			}
			delete(n.segments.damaged, s.File)
			n.segments.unreadable.Delete(s.File)
			n.log.Info("a ledger segment was fetched", "segment", s.File.Name())
		}
	}
	if failure != nil && n.ctx.Err() == nil {
		n.log.Error("this node lacks ledger segments", "error", failure)
	}
}

// countMissing answers how many segments this node lacks that the archive does not have, once it has applied an index.
func (n *Node) countMissing(ctx context.Context, index uint64) (missing int, err error) {
	if err := n.machine.WaitApplied(ctx, index); err != nil {
		return 0, err
	}
	listed, err := n.listSegments()
	for i := range listed {
		if !n.archived(&listed[i]) && !n.machine.SegmentFiles().Has(&listed[i].File) {
			missing++
		}
	}
	return missing, err
}

// historyStays refuses to remove a running node while most of the others still lack segments that it may have.
// Otherwise nodes could be replaced faster than the history is copied. A node that does not answer gives no copy,
// and may go.
func (l *leadership) historyStays(ctx context.Context, leaving string) error {
	n := l.n
	if !slices.ContainsFunc(n.ledgers(), func(x fsm.LedgerExtent) bool { return x.Sealed > x.Dropped }) {
		return nil
	}
	index, _ := n.machine.Applied()
	ask := func(name string) (missing int, err error) {
		ctx, cancel := context.WithTimeout(ctx, missingWait)
		defer cancel()
		if name == n.cfg.Name {
			return n.countMissing(ctx, index)
		}
		err = n.rpc.Call(ctx, n.target(name), methodCountMissing, indexRequest{index}, &missing)
		return missing, err
	}
	own, err := ask(leaving)
	if err != nil {
		return ctx.Err()
	}
	others, complete := 0, 0
	for _, name := range n.voters() {
		if name == leaving {
			continue
		}
		others++
		if missing, err := ask(name); err == nil && missing <= own {
			complete++
		}
	}
	if complete > others/2 {
		return nil
	}
	return &fsm.Error{
		Code:    fsm.CodeConflict,
		Message: fmt.Sprintf("only %d of the %d other voters have all ledger segments of node %q: keep it running until bursar_ledger_segments_missing is 0 on them, then retry", complete, others, leaving),
	}
}

// missingWait is how long a node has to count its missing segments.
const missingWait = 2 * time.Second
