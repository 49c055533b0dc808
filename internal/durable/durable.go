package durable

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TempSuffix ends the name of a file that ReplaceFile has not finished. A crash may leave one behind.
const TempSuffix = ".tmp"

// MakeDir makes a directory, and those above it that are missing, for this user alone.
func MakeDir(fs vfs.FS, dir string) error {
	parent := fs.PathDir(dir)
	if _, err := fs.Stat(dir); err != nil && parent != dir {
		if err := MakeDir(fs, parent); err != nil {
			return err
		}
		if err := fs.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	return SyncDir(fs, parent) // also of one that exists: the process may have crashed before its sync
}

// SyncDir makes the names in a directory durable.
func SyncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// WriteFile is ReplaceFile for content that is at hand.
func WriteFile(fs vfs.FS, path string, content []byte) error {
	return ReplaceFile(fs, path, func(f vfs.File) error {
		_, err := f.Write(content)
		return err
	})
}

// ReplaceFile writes a new file beside path, syncs it and renames it to path. After a crash at any
// point, path is the old file or the new one.
func ReplaceFile(fs vfs.FS, path string, write func(vfs.File) error) error {
	temp := path + TempSuffix
	f, err := fs.Create(temp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = fs.Rename(temp, path)
	}
	if err == nil {
		err = SyncDir(fs, fs.PathDir(path))
	}
	return err
}

// WriteWhole writes to a new file and renames it. So the file is whole or unchanged, even after a
// power cut. Only its owner may read it. Unlike ReplaceFile, it is for directories that others
// write to: its temporary file has a name of its own, and is removed after an error.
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
	return SyncDir(vfs.Default, dir)
}

// WritePrivate is WriteWhole for content that is at hand.
func WritePrivate(path string, content []byte) error {
	return WriteWhole(path, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
}
