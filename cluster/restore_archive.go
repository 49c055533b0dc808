package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// A restore puts the history straight into the new cluster's archive, so no disk has to hold it. The cluster may run
// meanwhile. The restore marks nothing as archived: the leader does that as it reads each file.
//
// The hazard: the archive of the backed-up cluster may have segments from after the backup. The new cluster gives their
// line numbers to other events, and they are the only copy of theirs. So they are renamed, and never deleted.

// SetAsideSuffix ends the name of such a segment. SQL over *.parquet does not see it.
const SetAsideSuffix = ".after-backup"

// LaterSegmentsError says that an archive has segments which a backup does not list.
type LaterSegmentsError struct {
	Location string
	Names    []string
}

func (e *LaterSegmentsError) Error() string {
	return fmt.Sprintf("%s has %d segments that the backup does not list, such as %s", e.Location, len(e.Names), e.Names[0])
}

// Adoption says how far a restore may go to get an archive.
type Adoption struct {
	SetAside bool   // rename later segments; otherwise they are a *LaterSegmentsError
	TakeOver string // id of a cluster that loses the archive without being asked
	Asking   func() // called before the wait for the owner's answer; may be nil
}

// AdoptArchive makes an archive that of a restored cluster, whose state m has. It must be new, or that of the cluster
// which was backed up, and that cluster must not answer. listed are the backup's segments. It returns the former names
// of the segments that it has set aside.
func AdoptArchive(ctx context.Context, a Archive, m *fsm.Machine, made *Restored, listed []segment.File, how Adoption) (later []string, err error) {
	owner, marked, err := readArchiveMarker(ctx, a)
	if err != nil {
		return nil, err
	}
	switch takenOver := how.TakeOver != "" && how.TakeOver == owner.cluster; {
	case !marked || takenOver:
	case how.TakeOver != "":
		return nil, fmt.Errorf("--take-over names the cluster %.64q, but %s is the archive of %.64q", how.TakeOver, a.Location(""), owner.cluster)
	case owner.cluster != made.From:
		return nil, fmt.Errorf("%s is the archive of the cluster %.64q, but the backup is of %q. Give --archive a location of its own. "+
			"If you have permanently stopped the archive's cluster, and the restored cluster replaces it, add --take-over %.64[2]s instead", a.Location(""), owner.cluster, made.From)
	default:
		if _, err := laterSegments(ctx, a, m, listed, how.SetAside); err != nil { // a refusal needs no wait
			return nil, err
		}
		if how.Asking != nil {
			how.Asking()
		}
		if err := mustBeSilent(ctx, a, owner.cluster); err != nil {
			return nil, err
		}
	}
	if later, err = laterSegments(ctx, a, m, listed, how.SetAside); err != nil {
		return nil, err
	}
	for _, name := range later {
		if err := renameArchived(ctx, a, name, name+SetAsideSuffix); err != nil {
			return nil, err
		}
	}
	return later, writeArchiveMarker(ctx, a, archiveOwner{made.Cluster, made.Lineage})
}

// MayFillArchive returns why the segments of a backup do not belong into an archive, or nil. They belong into that of the
// backup's cluster, and into that of a cluster which was restored from this backup or a later one.
func MayFillArchive(ctx context.Context, a Archive, b *store.BackupInfo) error {
	owner, marked, err := readArchiveMarker(ctx, a)
	if err != nil || !marked || owner.cluster == b.Origin.Cluster {
		return err
	}
	fork, descends := owner.lineage.Fork(b.Origin.Cluster)
	switch {
	case !descends:
		return fmt.Errorf("%s is the archive of the cluster %.64q, but the backup is of %q. Choose a backup of the archive's cluster", a.Location(""), owner.cluster, b.Origin.Cluster)
	case b.Index > fork:
		return fmt.Errorf("%s is the archive of the cluster %.64q, which was restored from an earlier backup, as of index %d. Choose that earlier backup, or a backup of the restored cluster", a.Location(""), owner.cluster, fork)
	}
	return nil
}

func laterSegments(ctx context.Context, a Archive, m *fsm.Machine, listed []segment.File, allowed bool) (later []string, err error) {
	known, dropped := map[string]bool{}, map[string]uint64{}
	for i := range listed {
		known[listed[i].Name()] = true
	}
	m.View(func(v *fsm.View) {
		for _, x := range v.Ledgers() {
			dropped[segment.Folder(x.Account)] = x.Dropped
		}
	})
	err = a.Files(ctx, "", func(name string, _ int64) {
		if !known[name] && hasKeptLines(name, dropped) {
			later = append(later, name)
		}
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("create or mount the archive first: %w", err)
	}
	if err == nil && len(later) > 0 && !allowed {
		err = &LaterSegmentsError{a.Location(""), later}
	}
	return later, err
}

func renameArchived(ctx context.Context, a Archive, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, archiveFileWait)
	defer cancel()
	r, err := a.Get(ctx, from)
	if err != nil {
		return err
	}
	err = a.Put(ctx, to, func(w io.Writer) error { _, err := io.Copy(w, r); return err })
	if _ = r.Close(); err != nil { // it was only read
		return err
	}
	return a.Delete(ctx, from)
}

// ArchiveHas reports whether an archive has a sound copy of a file. It reads the copy.
func ArchiveHas(ctx context.Context, a Archive, f *segment.File) (bool, error) {
	err := ArchiveSource(a)(ctx, f, func(r io.Reader) error { return f.Copy(io.Discard, r) })
	if segment.IsAbsent(err) {
		return false, nil
	}
	return err == nil, err
}

// ArchiveSegment uploads a segment, whose hash was checked. Its index goes first, or the leader would download the
// segment to make one.
func ArchiveSegment(ctx context.Context, a Archive, f *segment.File, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, archiveFileWait)
	defer cancel()
	put := func(f *segment.File, content []byte) error {
		return a.Put(ctx, f.Name(), func(w io.Writer) error { _, err := w.Write(content); return err })
	}
	if f.Index() != nil {
		index, err := segment.IndexIn(content)
		there := false
		if err == nil {
			there, err = ArchiveHas(ctx, a, f.Index())
		}
		if err == nil && !there {
			err = put(f.Index(), index)
		}
		if err != nil {
			return err
		}
	}
	return put(f, content)
}
