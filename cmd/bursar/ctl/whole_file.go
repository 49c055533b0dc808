package ctl

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// NotThere refuses to write over an existing file, unless force is set. It is called before
// anything is fetched.
func NotThere(path string, force bool) error {
	if _, err := os.Lstat(path); err == nil && !force {
		return UsageError{fmt.Errorf("%s already exists: use --force to replace it", path)}
	}
	return nil
}

// WriteWhole writes to a new file and renames it. So the file is whole or unchanged, even after a
// power cut. Only its owner may read it.
func WriteWhole(path string, write func(f *os.File) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+"-*") // mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := write(f); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return durable.SyncDir(vfs.Default, dir)
}
