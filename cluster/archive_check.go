package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Nothing reads most of an archive for years. So the leader compares its listing with the list of segments every day,
// which finds files that are gone or cut, and slowly reads all files, which finds those that are damaged. The comparison
// also finds files of purged accounts that have returned.

const (
	archiveScrubEvery = 10 * time.Minute
	// scrubsPerPass spreads the reading of a large archive over 90 days.
	scrubsPerPass = 90 * 24 * 6
)

// check does the comparison and the reading that are due.
func (a *archiver) check(listed []schema.Segment) {
	if len(listed) == 0 && len(a.n.deletions(isPurged)) == 0 {
		return
	}
	now, holdings := a.n.cfg.Wall(time.Now()), a.n.segments.holdings
	if now-holdings.noteCompared(0) >= a.n.cfg.Sealing.checkEvery().Milliseconds() && time.Now().After(a.compareAfter) {
		if err := a.compare(listed); err == nil {
			holdings.noteCompared(now)
			a.n.wakeSegments()
		} else if a.ctx.Err() == nil {
			a.compareAfter = time.Now().Add(a.n.cfg.Sealing.probeEvery())
			a.n.log.Warn("the archive was not compared with the list of segments", "error", err)
		}
	}
	a.scrub(listed)
}

// compare looks for each marked segment, and its index, in a listing of the whole archive.
func (a *archiver) compare(listed []schema.Segment) error {
	wanted, mark := map[string]int64{}, a.n.archiveMark()
	for i := range listed {
		if f := &listed[i].File; listed[i].Archive == mark {
			wanted[f.Name()] = f.Bytes
			if index := f.Index(); index != nil {
				wanted[index.Name()] = index.Bytes
			}
		}
	}
	returned, err := a.newReturnedFiles()
	if err != nil {
		return err
	}
	err = a.eachFile(func(name string, bytes int64) {
		returned.note(name)
		if wanted[name] == bytes {
			delete(wanted, name)
		}
	})
	if err != nil {
		return err
	}
	a.clearReturned(returned)
	lacks := func(f *segment.File) bool { return f != nil && wanted[f.Name()] != 0 }
	for i := range listed {
		f := &listed[i].File
		if lacks(f) {
			a.n.noteArchiveCopy(f, fmt.Errorf("the listing has no such file of %d bytes: %w", f.Bytes, fs.ErrNotExist))
		} else if lacks(f.Index()) {
			a.backlog = append(a.backlog, f)
		}
	}
	return nil
}

// eachFile lists the whole archive. That may take any time, as long as files keep coming.
func (a *archiver) eachFile(found func(name string, bytes int64)) error {
	ctx, cancel := context.WithCancel(a.ctx)
	defer cancel()
	stalled := time.AfterFunc(archiveFileWait, cancel)
	defer stalled.Stop()
	return a.archive.Files(ctx, "", func(name string, bytes int64) {
		stalled.Reset(archiveFileWait)
		found(name, bytes)
	})
}

// scrub adds the next segments to the backlog, which has them read, and repaired if need be. The clock chooses which,
// so that a new leader goes on with the next.
func (a *archiver) scrub(listed []schema.Segment) {
	every := min(archiveScrubEvery, a.n.cfg.Sealing.After)
	if len(listed) == 0 || time.Since(a.scrubbed) < every {
		return
	}
	a.scrubbed = time.Now()
	turns := min(len(listed), scrubsPerPass)
	turn := int(a.scrubbed.UnixNano() / int64(every) % int64(turns))
	if len(listed) > scrubsPerPass { // by hash, because the places of a list that grows and shrinks would shift
		for i := range listed {
			if int(idOf(&listed[i].File)%scrubsPerPass) == turn {
				a.backlog = append(a.backlog, &listed[i].File)
			}
		}
		return
	}
	a.backlog = append(a.backlog, &listed[len(listed)-1-turn].File)
}
