package journal

import (
	"errors"
	"io/fs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// Sync makes a record that was just written survive a crash of the machine. It is for the rare record
// whose loss the watermark does not cover. Other callers go on writing meanwhile.
func (j *Journal) Sync() error {
	j.mu.Lock()
	for j.writing {
		j.wrote.Wait()
	}
	last := j.seq
	j.mu.Unlock()
	// A new segment may have begun since the record was written.
	err := errors.Join(j.syncSegment(last-1), j.syncSegment(last), durable.SyncDir(j.fs, j.dir))
	if err != nil {
		return j.count(err)
	}
	return nil
}

func (j *Journal) syncSegment(seq uint64) error {
	f, err := j.fs.Open(j.segmentPath(seq))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it is in the base, which is durable
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
