package store

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
)

// Names of the files and folders in a state directory. The package comment draws the directory.
const (
	currentFile = "CURRENT"
	currentTemp = "CURRENT.new"
	// currentTitle is the first line of the file CURRENT. The line ends with the directory's format number.
	currentTitle = "bursar state 1"
	// SegmentsDir is the folder of the segment files, which hold old ledger lines.
	SegmentsDir  = "segments"
	storePattern = "store-%06d"
)

// PrepareDirectory returns the name of the current store in a state directory, and deletes any other store or temporary
// file that a crash left there. It creates the directory and the file CURRENT if they do not exist.
func PrepareDirectory(fs vfs.FS, dir string) (string, error) {
	if err := durable.MakeDir(fs, dir); err != nil {
		return "", fmt.Errorf("create the state directory: %w", err)
	}
	names, err := fs.List(dir)
	if err != nil {
		return "", fmt.Errorf("read the state directory: %w", err)
	}
	if !slices.Contains(names, currentFile) {
		return firstStore(fs, dir, names)
	}
	name, err := readCurrent(fs, dir)
	if err != nil {
		return "", err
	}
	if !slices.Contains(names, name) {
		return "", Damaged(fmt.Errorf("%s names %s, which is missing", fs.PathJoin(dir, currentFile), name))
	}
	for _, n := range names {
		if n != name && n != currentFile && debris(n) {
			if err := fs.RemoveAll(fs.PathJoin(dir, n)); err != nil {
				return "", fmt.Errorf("delete what a crash left behind: %w", err)
			}
		}
	}
	return name, nil
}

// firstStore initializes a state directory that has no file CURRENT, and returns the name of the first store. It reuses
// the files of an initialization that crashed, and refuses a directory with any other content.
func firstStore(fs vfs.FS, dir string, names []string) (string, error) {
	name := fmt.Sprintf(storePattern, 1)
	for _, n := range names {
		if !debris(n) && n != SegmentsDir {
			return "", fmt.Errorf("%s holds %q, which is not Bursar state: choose an empty data directory", dir, n)
		}
		if n == currentTemp {
			continue
		}
		if inside, err := fs.List(fs.PathJoin(dir, n)); err != nil || n != name || len(inside) > 0 {
			return "", Damaged(fmt.Errorf("%s holds %s but no %s", dir, n, currentFile))
		}
	}
	if err := fs.MkdirAll(fs.PathJoin(dir, name), 0o700); err != nil {
		return "", err
	}
	return name, WriteCurrent(fs, dir, name)
}

// debris reports whether a crash can leave a file with this name in a state directory: a store, or CURRENT.new.
func debris(name string) bool {
	if name == currentTemp {
		return true
	}
	var n int
	_, err := fmt.Sscanf(name, storePattern, &n)
	return err == nil && name == fmt.Sprintf(storePattern, n)
}

// NextName returns the name of the store that follows the named store, such as store-000002 for store-000001.
func NextName(name string) string {
	var n int
	// Sscanf cannot fail, because readCurrent has validated the store's name.
	_, _ = fmt.Sscanf(name, storePattern, &n)
	return fmt.Sprintf(storePattern, n+1)
}

// readCurrent validates the file CURRENT of a state directory, and returns the store name that the file contains.
func readCurrent(fs vfs.FS, dir string) (string, error) {
	p := fs.PathJoin(dir, currentFile)
	f, err := fs.Open(p)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 256))
	if err != nil {
		return "", err
	}
	title, name, _ := strings.Cut(string(text), "\n")
	name = strings.TrimSuffix(name, "\n")
	number, isOurs := strings.CutPrefix(title, currentTitle[:len(currentTitle)-1])
	if format, err := strconv.Atoi(number); isOurs && err == nil && format > 1 {
		return "", schema.UnknownFormat(p, format)
	}
	if title != currentTitle || !debris(name) {
		return "", Damaged(fmt.Errorf("%s is not that of a Bursar state directory of this version", p))
	}
	return name, nil
}

// WriteCurrent makes the named store the current store, by replacing the file CURRENT atomically and durably.
func WriteCurrent(fs vfs.FS, dir, name string) error {
	temp := fs.PathJoin(dir, currentTemp)
	f, err := fs.Create(temp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, currentTitle+"\n"+name+"\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	// The store's directory entry must be on disk before CURRENT refers to the store.
	if err := durable.SyncDir(fs, dir); err != nil {
		return err
	}
	if err := fs.Rename(temp, fs.PathJoin(dir, currentFile)); err != nil {
		return err
	}
	return durable.SyncDir(fs, dir)
}

// HasOtherStore reports whether a state directory holds a store besides the store named present.
func HasOtherStore(fs vfs.FS, dir, present string) (bool, error) {
	names, err := fs.List(dir)
	isOther := func(name string) bool { return name != present && name != currentTemp && debris(name) }
	return slices.ContainsFunc(names, isOther), err
}
