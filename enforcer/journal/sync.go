package journal

import (
	"errors"
	iofs "io/fs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// Sync makes all records that are written survive a crash of the machine. Other callers go on writing meanwhile.
func (j *Journal) Sync() error {
	files, err := j.files()
	for _, f := range files {
		if f.base {
			continue
		}
		if segment, failed := j.fs.Open(j.segmentPath(f.seq)); failed == nil {
			err = errors.Join(err, segment.Sync(), segment.Close())
		} else if !errors.Is(failed, iofs.ErrNotExist) { // otherwise it is in a new base, which is durable
			err = errors.Join(err, failed)
		}
	}
	return errors.Join(err, durable.SyncDir(j.fs, j.dir))
}
