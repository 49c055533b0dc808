package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Segments travel outside raft. The state lists them, and each node fetches the files that it lacks: in the
// background (repair.go), and at once when a reader needs one. So a new node decides calls before it has the history.

const (
	segmentChunkBytes = 1 << 20
	segmentChunkWait  = 10 * time.Second
	// noCopy begins the answer of a node that lacks a file, in every release.
	noCopy = "it has no "
)

type readSegmentRequest struct {
	File   segment.File `msgpack:"f"`
	Offset int64        `msgpack:"o"`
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
			err := receive(&peerFile{ctx: ctx, n: n, from: name, request: readSegmentRequest{File: *f}})
			// A dead node may never return, so backups do not wait for it. A write-off does.
			if err != nil && (n.isDead(name) || strings.Contains(err.Error(), noCopy)) {
				return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
			}
			return err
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
	if n.cfg.Sealing.Archive != nil {
		live = append(live, n.readArchive)
	}
	n.noteLocalCopy(f, segment.ErrDamaged) // or missing: the directory asks for no file that it has
	done := n.reserveCache(ctx, f)
	err := segment.FirstOf(append(live, dead...)...)(ctx, f, receive)
	done(err == nil)
	switch {
	case err == nil:
		n.noteLocalCopy(f, nil)
	case errors.Is(err, segment.ErrLost) && n.cfg.Sealing.Archive != nil && !n.confirmArchive(ctx):
		return fmt.Errorf("%w; %w", err, segment.ErrArchiveAbsent) // an empty mount point lacks every file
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

// readSegment answers with the next bytes of this node's copy. The receiver checks the hash. This node checks it too,
// or it would go on offering a damaged copy.
func (n *Node) readSegment(r *readSegmentRequest) ([]byte, error) {
	if r.Offset < 0 || r.Offset >= r.File.Bytes || r.Offset == 0 && n.hashLocalCopy(&r.File) != nil {
		return nil, errors.New(noCopy + "sound copy")
	}
	b := make([]byte, min(segmentChunkBytes, r.File.Bytes-r.Offset))
	if read, err := n.machine.SegmentFiles().ReadAt(&r.File, b, r.Offset); read < len(b) {
		return nil, err
	}
	return b, nil
}

// listSegments returns all segments that are not written off, the newest first, and deletes the files of others.
func (n *Node) listSegments() (all []schema.Segment, err error) {
	if err := n.machine.DeletePurgedSegments(); err != nil {
		return nil, err
	}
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
	slices.SortStableFunc(all, func(a, b schema.Segment) int { return cmp.Compare(b.LastSettled, a.LastSettled) })
	return all, nil
}

func (n *Node) ledgers() (all []fsm.LedgerExtent) {
	n.machine.View(func(v *fsm.View) { all = v.Ledgers() })
	slices.SortFunc(all, func(a, b fsm.LedgerExtent) int { return cmp.Compare(a.Account, b.Account) })
	return all
}

// listedNow returns a file's present entry in the list, or nil if it has none or is written off.
func (n *Node) listedNow(f *segment.File) *schema.Segment {
	page, _, err := n.machine.ListSegments(f.Account, f.Through-1, 1)
	if err != nil || len(page) == 0 || page[0].File != *f || page[0].WrittenOff {
		return nil
	}
	return &page[0]
}
