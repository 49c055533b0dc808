package journal

import (
	"errors"
	iofs "io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// forgotName is an empty file in the journal's directory. It exists from the first start after a
// crash of the machine, or in an empty directory, until the node has copied its rows from the state,
// however often the process restarts meanwhile.
const forgotName = "forgot"

// markForgot notes durably that the journal may lack rows.
func (j *Journal) markForgot() error {
	f, err := j.fs.Create(j.fs.PathJoin(j.dir, forgotName), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), durable.SyncDir(j.fs, j.dir))
}

// Forgot reports whether the journal may lack rows.
func (j *Journal) Forgot() (bool, error) {
	_, err := j.fs.Stat(j.fs.PathJoin(j.dir, forgotName))
	if errors.Is(err, iofs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Remembered notes that the journal lacks no rows any more.
func (j *Journal) Remembered() error {
	if err := j.fs.Remove(j.fs.PathJoin(j.dir, forgotName)); !errors.Is(err, iofs.ErrNotExist) {
		return errors.Join(err, durable.SyncDir(j.fs, j.dir))
	}
	return nil
}
