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

// The directory of a Machine:
//
//	CURRENT        text: what this is, and the name of the present store
//	store-000001   a Pebble database
//	segments       sealed ledger lines (package segment)
//
// A snapshot is installed as the next store-N. One rename replaces CURRENT and makes it the present
// store. A store that CURRENT does not name was left by a crash, and is deleted at the next Open.
const (
	currentFile  = "CURRENT"
	currentTemp  = "CURRENT.new"
	currentTitle = "bursar state 1"
	SegmentsDir  = "segments"
	storePattern = "store-%06d"
)

// Current returns the name of the present store in dir, and deletes what a crash has left
// behind. It creates dir and CURRENT if they do not exist.
func Current(fs vfs.FS, dir string) (string, error) {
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

// firstStore begins a new state directory. It overwrites what a crash at this point may have left,
// and refuses a directory with anything else.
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

// debris reports whether a crash of ours may have left a file with this name.
func debris(name string) bool {
	if name == currentTemp {
		return true
	}
	var n int
	_, err := fmt.Sscanf(name, storePattern, &n)
	return err == nil && name == fmt.Sprintf(storePattern, n)
}

// NextName returns the name of the store after name.
func NextName(name string) string {
	var n int
	_, _ = fmt.Sscanf(name, storePattern, &n) // readCurrent has checked the name
	return fmt.Sprintf(storePattern, n+1)
}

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

// WriteCurrent makes name the present store, durably, at once or not at all.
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
	if err := durable.SyncDir(fs, dir); err != nil { // the store's own name must be on disk before CURRENT refers to it
		return err
	}
	if err := fs.Rename(temp, fs.PathJoin(dir, currentFile)); err != nil {
		return err
	}
	return durable.SyncDir(fs, dir)
}

// HasOther reports whether a state directory holds a store besides the named one.
func HasOther(fs vfs.FS, dir, present string) (bool, error) {
	names, err := fs.List(dir)
	isOther := func(name string) bool { return name != present && name != currentTemp && debris(name) }
	return slices.ContainsFunc(names, isOther), err
}
