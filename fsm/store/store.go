package store

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/internal/compaction"
	"github.com/bursar-dev/bursar/internal/openfiles"
	"github.com/bursar-dev/bursar/internal/walfs"
)

// Pebble's settings for one node's store.
const (
	// storeMemTableSize is the size of a memtable in bytes. A memtable must hold several of the batches that package
	// fsm commits: at half this size, each batch would become a file in level 0 (TestTailsShareAMemtable).
	storeMemTableSize = 32 << 20
	// storeBlockCache is the part of Pebble's cache, in bytes, that is left for data blocks.
	storeBlockCache = 32 << 20
	// storeCacheSize is the size of Pebble's cache in bytes. Pebble charges three memtables to the cache: the memtable
	// being written, the memtable being flushed, and a memtable kept for reuse.
	storeCacheSize    = storeBlockCache + 3*storeMemTableSize
	storeBlockSize    = 16 << 10
	storeMaxOpenFiles = 512
	// storeL0Sublevels is the number of overlapping files in level 0 that starts a compaction. With Pebble's default of
	// 4, an event costs a seventh more processor time.
	storeL0Sublevels = 8
	// storeL0Stop is the number of overlapping files in level 0 at which writers wait for compaction.
	storeL0Stop = 24
	// storeBaseBytes is the size in bytes of Pebble's first level below level 0. A large size means fewer levels, so
	// compactions rewrite the data less often.
	storeBaseBytes = 256 << 20
	// filterBitsPerKey gives Pebble's Bloom filters about 1% false positives. Pebble's Get does not use the filters of
	// the lowest level.
	filterBitsPerKey = 10
)

// SmallStoreDivisor is the factor by which Options.Small reduces a store's memtables, cache and write buffers.
const SmallStoreDivisor = 8

// Options configure Open.
type Options struct {
	// FS is the file system that holds the database.
	FS vfs.FS
	// Failure records the store's first error. All stores of one node share a Failure.
	Failure *Failure
	// Small makes the store use less memory and write more slowly, so that several nodes fit into one process.
	Small bool
}

// Store is one Pebble database, which holds a node's copy of the replicated state.
type Store struct {
	// DB is the open Pebble database, and Dir is the database's folder.
	DB   *kv.DB
	Dir  string
	fail *Failure
	// Pins counts the readers that are using the store. The store's owner waits for them before closing the store.
	Pins sync.WaitGroup
	// Small is true if the store was opened with Options.Small.
	Small bool
}

// Open opens or creates the Pebble database in dir.
//
// The store keeps no write-ahead log, because Raft's log has every entry that the store has not flushed. A store of an
// older release may have such a log, whose contents Pebble flushes while opening. If the flush fails, as on a full disk,
// Pebble retries forever. Open then returns the failure that Pebble reported and abandons the retrying goroutine,
// because the process is about to exit.
func Open(dir string, o Options) (*Store, error) {
	fs, failure := o.FS, o.Failure
	s := &Store{Dir: dir, fail: failure, Small: o.Small}
	err := s.UnlessFailed(func() (err error) {
		if err := walfs.CheckManifest(fs, dir); err != nil {
			return err
		}
		options := pebbleOptions(fs, failure)
		if o.Small {
			options.MemTableSize /= SmallStoreDivisor
			options.CacheSize /= SmallStoreDivisor
		}
		s.DB, err = kv.Open(dir, options)
		return err
	})
	if err == nil {
		err = failure.Err()
	}
	switch {
	case err == nil:
		return s, nil
	case isLocked(fs, dir):
		return nil, fmt.Errorf("open the store in %s (is another process using it?): %w", dir, err)
	}
	return nil, Damaged(fmt.Errorf("open the store in %s: %w", dir, err))
}

// OpenReadOnly opens the current store in the state directory of a stopped node. It writes only the LOCK file.
func OpenReadOnly(fs vfs.FS, dir string, log *slog.Logger) (*Store, error) {
	name, err := readCurrent(fs, dir)
	if err != nil {
		return nil, fmt.Errorf("%s is not a node's state: %w", dir, err)
	}
	s := &Store{Dir: fs.PathJoin(dir, name), fail: NewFailure(log)}
	options := pebbleOptions(fs, s.fail)
	options.ReadOnly = true
	// Collecting table statistics is the only background work of a read-only database, and could make Close hang.
	options.DisableTableStats = true
	err = func() (err error) {
		defer RecoverFatal(&err)
		s.DB, err = kv.Open(s.Dir, options)
		return err
	}()
	if err != nil {
		return nil, fmt.Errorf("open the store in %s: %w", s.Dir, err)
	}
	return s, nil
}

// Flush makes Pebble write its memtables to files. No write survives a crash or Close before that.
func (s *Store) Flush() error { return s.UnlessFailed(kv.Pebble(s.DB).Flush) }

// Close closes the store. If the store has failed, Close leaves Pebble untouched and returns nil.
func (s *Store) Close() error {
	if err := s.fail.Err(); err != nil && !errors.Is(err, ErrClosed) {
		return nil
	}
	return s.UnlessFailed(s.DB.Close)
}

// UnlessFailed runs a function that waits for Pebble's background work, and returns the function's error. If the
// background work fails, the function would wait forever. UnlessFailed then returns the store's failure and abandons
// the function's goroutine, because the process is about to exit.
func (s *Store) UnlessFailed(work func() error) error {
	done := make(chan error, 1)
	go func() {
		err := errors.New("the store has panicked")
		defer func() { done <- err }()
		defer RecoverFatal(&err)
		err = work()
	}()
	select {
	case err := <-done:
		return err
	case <-s.fail.Ended:
	}
	if err := s.fail.Err(); !errors.Is(err, ErrClosed) {
		return err
	}
	// fail.Ended fired because the state machine was closed, not because the store failed. So work will still return.
	return <-done
}

// pebbleOptions returns Pebble's configuration for a store.
func pebbleOptions(fs vfs.FS, failure *Failure) *pebble.Options {
	o := &pebble.Options{
		FS:                 fs,
		CacheSize:          storeCacheSize,
		DisableWAL:         true,
		FormatMajorVersion: pebble.FormatValueSeparation,
		MemTableSize:       storeMemTableSize,
		LBaseMaxBytes:      storeBaseBytes,
		MaxOpenFiles:       min(storeMaxOpenFiles, openfiles.ForStore(openfiles.Limit())),

		L0CompactionThreshold: storeL0Sublevels,
		L0StopWritesThreshold: storeL0Stop,

		Logger:        storeLogger{failure},
		EventListener: failureListener(failure),
		CompactionConcurrencyRange: func() (lower, upper int) {
			return 1, 2
		},
	}
	o.Experimental.CompactionScheduler = compaction.NewScheduler()
	for i := range o.Levels {
		o.Levels[i].BlockSize = storeBlockSize
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(filterBitsPerKey)
	}
	return o
}

// isLocked reports whether Pebble's lock file in dir cannot be locked, as when another process has the store open.
func isLocked(fs vfs.FS, dir string) bool {
	lock, err := pebble.LockDirectory(dir, fs)
	return err != nil || lock.Close() != nil
}
