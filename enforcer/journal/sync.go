package journal

import (
	"errors"
	"io/fs"
	"sync/atomic"

	"github.com/bursar-dev/bursar/internal/durable"
)

// syncs lets callers share a sync, as they share a write. A sync that begins after a call of Sync
// covers that caller's records.
type syncs struct {
	begun atomic.Uint64
	turn  chan struct{} // holds one while a sync is under way
	done  uint64        // the latest that has succeeded; the turn guards it
}

// Sync makes all records that are written survive a crash of the machine. It is for the rare record
// whose loss the watermark does not cover. Other callers go on writing meanwhile.
func (j *Journal) Sync() error {
	came := j.syncs.begun.Load()
	j.syncs.turn <- struct{}{}
	defer func() { <-j.syncs.turn }()
	if j.syncs.done > came {
		return nil
	}
	n := j.syncs.begun.Add(1)
	files, err := j.files()
	for _, f := range files {
		if !f.base {
			err = errors.Join(err, j.syncSegment(f.seq))
		}
	}
	if err := errors.Join(err, durable.SyncDir(j.fs, j.dir)); err != nil {
		return j.count(err)
	}
	j.syncs.done = n
	return nil
}

func (j *Journal) syncSegment(seq uint64) error {
	f, err := j.fs.Open(j.segmentPath(seq))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it is in a new base, which is durable
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
