package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// With an archive, a node's segments are a cache (cache.go).
//
// Invariants:
//   - Only listed segments are uploaded, and only to the cluster's own archive (archive_owner.go). So no line is in two files, and SQL over all files counts it once.
//   - A segment is marked as archived only after the leader has read it back.
//   - A marked file that is found missing or damaged is uploaded again, or loses its mark.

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
	archiveFileWait = 5 * time.Minute  // for one segment
	archiveListWait = 30 * time.Second // for a small request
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

// isFault reports whether an error of reading a copy proves that the copy is missing or damaged. Any other error is
// an outage, and proves nothing.
func isFault(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, segment.ErrDamaged)
}

// readArchive is ArchiveSource for this node's archive. It notes what the reading has shown.
func (n *Node) readArchive(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
	err := ArchiveSource(n.cfg.Sealing.Archive)(ctx, f, receive)
	n.noteArchiveCopy(f, err)
	return err
}

// hashArchiveCopy returns nil if the archive has a sound copy of a file. It takes no disk.
func (n *Node) hashArchiveCopy(ctx context.Context, f *segment.File) error {
	return n.readArchive(ctx, f, func(r io.Reader) error { return f.Copy(io.Discard, r) })
}

// archiver is the leader's work on the archive, in one term.
type archiver struct {
	*leadership
	archive      Archive
	drill        bool // the archive is only read
	probed       time.Time
	scrubbed     time.Time
	compareAfter time.Time // after a comparison has failed
	clearAfter   time.Time // after a deletion of purged files has failed
	accounts     map[string]*archiveProgress
	backlog      []*segment.File // what is left of one turn through the files that need work
	stuck        error           // about a file of that turn, or of the one before
}

type archiveProgress struct {
	uploaded  uint64 // segments up to this line are in the archive, or left to maintain
	dropped   uint64 // lines up to this one were gone at droppedAt
	droppedAt time.Time
	deleted   uint64 // the files up to this line have left the archive
}

// fileError is a failure that concerns one file, and holds up no other.
type fileError struct{ error }

func (e fileError) Unwrap() error { return e.error }

func newArchiver(l *leadership) archiver {
	a := archiver{leadership: l, archive: l.n.cfg.Sealing.Archive, drill: l.n.machine.IsDrill(), scrubbed: time.Now(), accounts: map[string]*archiveProgress{}}
	if a.drill && a.archive != nil {
		a.archive = readOnlyArchive{a.archive}
	}
	return a
}

// maintain works for a while on the segments that the archive is not known to have. After a move or a restore those are
// all, and sealing must not wait for them. stuck is about a single file; err is about the archive.
func (a *archiver) maintain() (stuck, err error) {
	if a.archive == nil {
		return nil, nil
	}
	if err := a.probe(); err != nil {
		return nil, err
	}
	latest := a.n.segments.survey.Load()
	if latest == nil {
		return nil, nil
	}
	var onNodes, others []*segment.File
	for i, s := range latest.segments {
		switch f := &latest.listed[i].File; {
		case s.Archive == copies.Verified:
		case latest.census.OnSomeNode(s): // first, because votes and caches wait for these
			onNodes = append(onNodes, f)
		default:
			others = append(others, f)
		}
	}
	if _, stuck, err = a.secureSome(onNodes); err != nil {
		return stuck, err
	}
	if len(a.backlog) == 0 {
		a.backlog, a.stuck = others, nil
	}
	var stuckNow error
	a.backlog, stuckNow, err = a.secureSome(a.backlog)
	a.stuck = cmp.Or(stuckNow, a.stuck)
	if err == nil {
		a.check(latest.listed)
	}
	return cmp.Or(stuck, a.stuck), err
}

// secureSome secures files for half of a round, and returns those that are left.
func (a *archiver) secureSome(files []*segment.File) (left []*segment.File, stuck, err error) {
	for end := time.Now().Add(a.n.cfg.Sealing.poll() / 2); len(files) > 0 && time.Now().Before(end); files = files[1:] {
		if err := a.secure(files[0]); errors.As(err, new(fileError)) {
			stuck = err
		} else if err != nil {
			return files[1:], stuck, err // the next turn has this file again
		}
	}
	return files, stuck, nil
}

// update uploads the segments of an account that this leader has sealed, and deletes those that retention has dropped.
// Its errors are those of maintain.
func (a *archiver) update(x fsm.LedgerExtent) (stuck, err error) {
	if a.archive == nil {
		return nil, nil
	}
	p := a.accounts[x.Account]
	if p == nil {
		p = &archiveProgress{uploaded: x.Sealed}
		a.accounts[x.Account] = p
	}
	for p.uploaded < x.Sealed {
		page, _, err := a.n.machine.ListSegments(x.Account, p.uploaded, 1)
		if err != nil {
			return stuck, err
		}
		if len(page) == 0 {
			break
		}
		if !a.n.archived(&page[0]) {
			if err := a.secure(&page[0].File); errors.As(err, new(fileError)) {
				stuck = err
			} else if err != nil {
				return stuck, err
			}
		}
		p.uploaded = page[0].File.Through
	}
	return stuck, a.deleteDropped(x, p)
}

// secure gives the archive sound copies of a segment and its index, from any source, and makes the segment's mark true.
func (a *archiver) secure(f *segment.File) error {
	s := a.n.listedNow(f)
	if s == nil {
		return nil
	}
	if err := a.claim(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(a.ctx, archiveFileWait)
	defer cancel()
	files := a.n.machine.SegmentFiles()
	faulty, err := a.put(ctx, f, func(w io.Writer) error { return files.Export(ctx, f, w) })
	if faulty && a.drill { // the nodes keep what the archive lacks
		err = nil
	}
	if faulty && s.Archive != "" { // without the mark, every node keeps a copy
		return cmp.Or(a.proposeDuty(a.ctx, fsm.MarkArchived{File: *f}), err)
	}
	if faulty || err != nil {
		return err
	}
	if f.Index() != nil && !a.drill {
		_, err = a.put(ctx, f.Index(), func(w io.Writer) error {
			index, err := files.Index(ctx, f)
			if err == nil {
				_, err = w.Write(index)
			}
			return err
		})
	}
	indexStuck := errors.As(err, new(fileError)) // the segment is safe all the same: it contains its index
	if a.n.archived(s) || (err != nil && !indexStuck) {
		return err
	}
	return cmp.Or(a.proposeDuty(a.ctx, fsm.MarkArchived{File: *f, Archive: a.n.archiveMark()}), err)
}

// put uploads a file unless the archive has a sound copy, and reads it back. faulty says that the archive's copy is known
// to be missing or damaged, and err then says why it was not replaced.
func (a *archiver) put(ctx context.Context, f *segment.File, write func(io.Writer) error) (faulty bool, err error) {
	fault := a.n.hashArchiveCopy(ctx, f) // an earlier leader may have got this far, or the archive was copied to here
	if !isFault(fault) {
		return false, fault
	}
	var unread error
	err = a.archive.Put(ctx, f.Name(), func(w io.Writer) error { unread = write(w); return unread })
	switch {
	case err == nil:
		err = a.n.hashArchiveCopy(ctx, f)
		return err != nil, err
	case errors.As(unread, new(*segment.UnavailableError)): // an archive need not wrap it
		return true, fileError{unread}
	case errors.Is(fault, segment.ErrDamaged): // under a retention lock a bucket takes new files, and replaces none
		return true, fileError{fmt.Errorf("%w, and it cannot be replaced: %w", fault, err)}
	}
	return true, err
}

// deleteDropped deletes the files whose lines retention has all dropped, archiveGrace ago or more.
func (a *archiver) deleteDropped(x fsm.LedgerExtent, p *archiveProgress) error {
	if p.dropped == p.deleted {
		p.dropped, p.droppedAt = x.Dropped, time.Now()
	}
	if a.drill || p.dropped == p.deleted || time.Since(p.droppedAt) < archiveGrace {
		return nil
	}
	err := a.deleteIn(x.Account, func(_, base string) bool {
		_, through, ok := segment.Range(base)
		return ok && through <= p.dropped
	})
	if err == nil {
		p.deleted = p.dropped
	} else if a.ctx.Err() == nil { // no reason to stop sealing: the bucket may forbid deletions
		a.n.log.Warn("segments that retention has dropped stay in the archive", "account", x.Account, "error", err)
		p.droppedAt = time.Now()
	}
	return nil
}

// deleteIn deletes those files of an account's ledger for which goes is true.
func (a *archiver) deleteIn(account string, goes func(name, base string) bool) error {
	if err := a.claim(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(a.ctx, archiveFileWait)
	defer cancel()
	var names []string
	own := segment.Folder(account)
	err := a.archive.Files(ctx, own+"/", func(name string, _ int64) {
		if folder, base, ok := ledgerFile(name); ok && folder == own && goes(name, base) {
			names = append(names, name)
		}
	})
	if errors.Is(err, fs.ErrNotExist) { // claim has shown that the archive itself is there
		return nil
	}
	for _, name := range names {
		err = cmp.Or(err, a.archive.Delete(ctx, name))
	}
	return err
}
