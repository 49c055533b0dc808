package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// With an archive, a node's segments are a cache.
//
// Invariants:
//   - Only listed segments are uploaded, and only to the cluster's own archive (archive_owner.go). So no line is in two files, and SQL over all files counts it once.
//   - A segment is marked as archived only after the leader has read it back.
//   - A node deletes its copy only if the segment is marked, and the node itself finds the file in the archive.
//     So a directory that the nodes do not share loses nothing.

// Archive is a place for files that all nodes share. Names have at most one slash.
type Archive interface {
	// Put stores what write writes. If either fails, nothing appears under the name.
	Put(ctx context.Context, name string, write func(io.Writer) error) error
	// Get fails with fs.ErrNotExist if there is no such file.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	Delete(ctx context.Context, name string) error
	// Files calls found at least for each file whose name begins with prefix.
	Files(ctx context.Context, prefix string, found func(name string, bytes int64)) error
	// Location returns a file's path or URL. Without a name it is the archive's.
	Location(name string) string
}

const (
	archiveFileWait   = 5 * time.Minute  // for one segment
	archiveListWait   = 30 * time.Second // for a small request
	archiveScrubEvery = 10 * time.Minute
	// archiveGrace is how long a dropped segment stays in the archive, for backups and reports under way.
	archiveGrace = time.Hour
)

// ArchiveSource returns an archive as a source of segments.
func ArchiveSource(a Archive) segment.Source {
	return func(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
		ctx, cancel := context.WithTimeout(ctx, archiveFileWait)
		defer cancel()
		r, err := a.Get(ctx, f.Name())
		if err != nil {
			return err
		}
		defer r.Close()
		if err := receive(r); err != nil {
			return fmt.Errorf("%s: %w", a.Location(f.Name()), err)
		}
		return nil
	}
}

// archiver is the leader's work on the archive, in one term.
type archiver struct {
	*leadership
	archive  Archive
	probed   time.Time
	scrubbed time.Time
	accounts map[string]*archiveProgress
}

type archiveProgress struct {
	uploaded  uint64 // all segments up to this line are in the archive
	dropped   uint64 // lines up to this one were gone at droppedAt
	droppedAt time.Time
	deleted   uint64 // the files up to this line have left the archive
}

func newArchiver(l *leadership) archiver {
	return archiver{leadership: l, archive: l.n.cfg.Sealing.Archive, scrubbed: time.Now(), accounts: map[string]*archiveProgress{}}
}

// update brings an account's files in the archive in step with the list. lost is about a segment that no node can
// supply, which holds up no other; err is about the archive.
func (a *archiver) update(x fsm.LedgerExtent) (lost, err error) {
	if a.archive == nil {
		return nil, nil
	}
	p := a.accounts[x.Account]
	if p == nil {
		p = &archiveProgress{}
		a.accounts[x.Account] = p
	}
	for at := p.uploaded; at < x.Sealed; {
		page, _, err := a.n.machine.ListSegments(x.Account, at, 1)
		if err != nil {
			return lost, err
		}
		if len(page) == 0 {
			break
		}
		f := &page[0].File
		if !a.n.archived(&page[0]) {
			if err := a.upload(f); errors.As(err, new(*segment.UnavailableError)) {
				lost = err
			} else if err != nil {
				return lost, err
			}
		}
		if at = f.Through; lost == nil {
			p.uploaded = at
		}
	}
	return lost, a.deleteDropped(x, p)
}

func (a *archiver) upload(f *segment.File) error {
	if err := a.claim(); err != nil {
		return err
	}
	if err := a.store(f); err != nil {
		return err
	}
	return a.proposeDuty(a.ctx, fsm.MarkArchived{File: *f, Archive: a.n.archiveMark()})
}

// store returns once the archive has sound copies of a segment and its index.
func (a *archiver) store(f *segment.File) error {
	ctx, cancel := context.WithTimeout(a.ctx, archiveFileWait)
	defer cancel()
	files := a.n.machine.SegmentFiles()
	err := a.put(ctx, f, func(w io.Writer) error { return files.Export(ctx, f, w) })
	if err != nil || f.Index() == nil {
		return err
	}
	return a.put(ctx, f.Index(), func(w io.Writer) error {
		index, err := files.Index(ctx, f)
		if err == nil {
			_, err = w.Write(index)
		}
		return err
	})
}

func (a *archiver) put(ctx context.Context, f *segment.File, write func(io.Writer) error) error {
	check := func() error {
		return ArchiveSource(a.archive)(ctx, f, func(r io.Reader) error { return f.Copy(io.Discard, r) })
	}
	fault := check() // an earlier leader may have got this far, or the archive was copied to here
	if fault == nil {
		return nil
	}
	if errors.Is(fault, segment.ErrDamaged) {
		a.n.log.Error("a ledger segment is damaged in the archive", "error", fault)
	}
	var unread error
	if err := a.archive.Put(ctx, f.Name(), func(w io.Writer) error { unread = write(w); return unread }); err != nil {
		if errors.As(unread, new(*segment.UnavailableError)) { // an archive need not wrap it
			return unread
		}
		return err
	}
	return check()
}

// scrub reads one archived segment now and then, and uploads it again if it is missing or damaged. The clock
// chooses which, so that a new leader goes on with the next.
func (a *archiver) scrub() {
	every := min(archiveScrubEvery, a.n.cfg.Sealing.After)
	if a.archive == nil || time.Since(a.scrubbed) < every {
		return
	}
	a.scrubbed = time.Now()
	listed, err := a.n.listSegments()
	if err != nil || len(listed) == 0 {
		return // watchSegments reports the error
	}
	s := &listed[len(listed)-1-int(uint64(a.scrubbed.UnixNano()/int64(every))%uint64(len(listed)))]
	if !a.n.archived(s) {
		return
	}
	if err := a.store(&s.File); err != nil && a.ctx.Err() == nil {
		a.n.log.Error("a ledger segment cannot be read from the archive, nor written there again", "segment", s.File.Name(), "error", err)
	}
}

// deleteDropped deletes the files whose lines retention has all dropped, archiveGrace ago or more.
func (a *archiver) deleteDropped(x fsm.LedgerExtent, p *archiveProgress) error {
	if p.dropped == p.deleted {
		p.dropped, p.droppedAt = x.Dropped, time.Now()
	}
	if p.dropped == p.deleted || time.Since(p.droppedAt) < archiveGrace {
		return nil
	}
	ctx, cancel := context.WithTimeout(a.ctx, archiveFileWait)
	defer cancel()
	var names []string
	folder := segment.Folder(x.Account) + "/"
	err := a.archive.Files(ctx, folder, func(name string, _ int64) {
		if base, ours := strings.CutPrefix(name, folder); ours {
			if _, through, ok := segment.Range(base); ok && through <= p.dropped {
				names = append(names, name)
			}
		}
	})
	for _, name := range names {
		err = cmp.Or(err, a.archive.Delete(ctx, name))
	}
	if err == nil {
		p.deleted = p.dropped
	} else if a.ctx.Err() == nil { // no reason to stop sealing: the bucket may forbid deletions
		a.n.log.Warn("segments that retention has dropped stay in the archive", "account", x.Account, "error", err)
		p.droppedAt = time.Now()
	}
	return nil
}

// trimCache deletes the least recently read of this node's archived segments while they take too much disk.
// listed has the newest first.
func (n *Node) trimCache(listed []fsm.Segment) {
	files, excess := n.machine.SegmentFiles(), n.trimIndexes(listed)-n.cfg.Sealing.CacheBytes
	var cached []*segment.File
	lastUse := map[*segment.File]uint64{}
	for i := range slices.Backward(listed) {
		if f := &listed[i].File; n.archived(&listed[i]) && files.Has(f) {
			cached, excess, lastUse[f] = append(cached, f), excess+f.Bytes, files.LastUse(f)
		}
	}
	slices.SortStableFunc(cached, func(a, b *segment.File) int { return cmp.Compare(lastUse[a], lastUse[b]) })
	for _, f := range cached {
		if excess <= 0 {
			return
		}
		there, err := n.archiveHas(f)
		if there {
			err, excess = files.Evict(f), excess-f.Bytes
		} else if err == nil {
			n.log.Error("a ledger segment is not in the archive, so this node keeps its copy; all nodes must share one archive", "location", n.cfg.Sealing.Archive.Location(f.Name()))
		}
		if err != nil {
			n.log.Warn("the cache of ledger segments stays over its size", "error", err)
			return
		}
	}
}

// trimIndexes keeps the newest indexes of archived segments in up to half of the cache, and returns their size.
// Reports read indexes far more often than lines.
func (n *Node) trimIndexes(listed []fsm.Segment) (bytes int64) {
	files := n.machine.SegmentFiles()
	for i := range listed {
		switch index := listed[i].File.Index(); {
		case index == nil || !n.archived(&listed[i]) || !files.Has(index):
		case bytes+index.Bytes <= n.cfg.Sealing.CacheBytes/2:
			bytes += index.Bytes
		default:
			_ = files.Evict(index) // the next round tries again
		}
	}
	return bytes
}

func (n *Node) archiveHas(f *segment.File) (there bool, err error) {
	ctx, cancel := context.WithTimeout(n.ctx, archiveListWait)
	defer cancel()
	err = n.cfg.Sealing.Archive.Files(ctx, f.Name(), func(name string, bytes int64) { there = there || name == f.Name() && bytes == f.Bytes })
	return there && err == nil, err
}
