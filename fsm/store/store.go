package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/compaction"
	"github.com/bursar-dev/bursar/internal/openfiles"
	"github.com/bursar-dev/bursar/internal/walfs"
)

// Sizes of one node's store, in bytes.
const (
	storeMemTableSize = 32 << 20 // takes several write buffers; with half the size each write buffer would be a file in level 0, see TestTailsShareAMemtable
	storeBlockCache   = 32 << 20
	storeCacheSize    = storeBlockCache + 3*storeMemTableSize // Pebble takes its memtables (written, flushed, reused) out of the cache
	storeBlockSize    = 16 << 10
	storeMaxOpenFiles = 512
	storeWALSyncEvery = 512 << 10 // begins to write early, so that a flush finds little left
	storeL0Sublevels  = 8         // of overlapping files before they are merged; with Pebble's 4, an event costs a seventh more processor time
	storeL0Stop       = 24        // of these before writers wait
	storeBaseBytes    = 256 << 20 // size of the next level, so that data passes through one level fewer
	filterBitsPerKey  = 10        // about 1 % false positives; Get does not use the filters of the lowest level
)

// SmallStoreShare divides the memory of a store with Options.SmallStore.
const SmallStoreShare = 8

// Store is one Pebble database. It stays open while any reader uses it.
type Store struct {
	Db    *kv.DB
	Dir   string
	fail  *Failure
	Users sync.WaitGroup
	Small bool // see Options.SmallStore
}

// Options configure Open.
type Options struct {
	FS vfs.FS
	// Failure latches the store's first error. The stores of one node share a Failure.
	Failure *Failure
	// NoLog turns Pebble's write-ahead log off. It is for loading a snapshot, which ends with a flush.
	NoLog bool
	// Small gives up write speed for memory, for several nodes in one process.
	Small bool
}

// pebbleOptions returns the options of a store. wal is off only while a snapshot is loaded, which
// ends with a flush.
func pebbleOptions(fs vfs.FS, f *Failure, wal bool) *pebble.Options {
	if wal {
		fs = walfs.Wrap(fs, f.logFailed)
	}
	o := &pebble.Options{
		FS:                 fs,
		CacheSize:          storeCacheSize,
		DisableWAL:         !wal,
		FormatMajorVersion: pebble.FormatValueSeparation,
		MemTableSize:       storeMemTableSize,
		LBaseMaxBytes:      storeBaseBytes,
		MaxOpenFiles:       min(storeMaxOpenFiles, openfiles.ForStore(openfiles.Limit())),
		WALBytesPerSync:    storeWALSyncEvery,

		L0CompactionThreshold: storeL0Sublevels,
		L0StopWritesThreshold: storeL0Stop,

		Logger:        storeLogger{f},
		EventListener: failureListener(f),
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

// Open opens or creates the database in dir.
//
// Before Open returns, Pebble writes out what its log has. If that fails, as on a full disk, Pebble
// retries for ever. Then Open returns the failure that Pebble has reported, and leaves its
// goroutine behind, because the process is about to end. It does the same if the store's log has
// failed without Pebble's knowledge (see walfs).
func Open(dir string, o Options) (*Store, error) {
	fs, f := o.FS, o.Failure
	s := &Store{Dir: dir, fail: f, Small: o.Small}
	err := s.UnlessFailed(func() (err error) {
		if err := walfs.CheckManifest(fs, dir); err != nil {
			return err
		}
		options := pebbleOptions(fs, f, !o.NoLog)
		if o.Small {
			options.MemTableSize /= SmallStoreShare
			options.CacheSize /= SmallStoreShare
		}
		s.Db, err = kv.Open(dir, options)
		return err
	})
	if err == nil {
		err = f.Err()
	}
	switch {
	case err == nil:
		return s, nil
	case isLocked(fs, dir):
		return nil, fmt.Errorf("open the store in %s (is another process using it?): %w", dir, err)
	}
	return nil, Damaged(fmt.Errorf("open the store in %s: %w", dir, err))
}

// OpenReadOnly opens the present store in the state directory of a stopped node, and changes no file.
func OpenReadOnly(fs vfs.FS, dir string, log *slog.Logger) (*Store, error) {
	name, err := readCurrent(fs, dir)
	if err != nil {
		return nil, fmt.Errorf("%s is not a node's state: %w", dir, err)
	}
	s := &Store{Dir: fs.PathJoin(dir, name), fail: NewFailure(log)}
	options := pebbleOptions(fs, s.fail, true)
	options.ReadOnly = true
	options.DisableTableStats = true // the only background work of a reader, which could hang when it is closed
	err = func() (err error) {
		defer Guard(&err)
		s.Db, err = kv.Open(s.Dir, options)
		return err
	}()
	if err != nil {
		return nil, fmt.Errorf("open the store in %s: %w", s.Dir, err)
	}
	return s, nil
}

// isLocked reports whether a store's lock cannot be taken.
func isLocked(fs vfs.FS, dir string) bool {
	lock, err := pebble.LockDirectory(dir, fs)
	return err != nil || lock.Close() != nil
}

// Flush makes Pebble write its memtables to files.
func (s *Store) Flush() error { return s.UnlessFailed(kv.Pebble(s.Db).Flush) }

// Close closes the store, unless it has failed.
func (s *Store) Close() error {
	if err := s.fail.Err(); err != nil && !errors.Is(err, ErrClosed) {
		return nil
	}
	return s.UnlessFailed(s.Db.Close)
}

// UnlessFailed calls f, which waits for Pebble's background work. If that work fails, it never
// ends. Then UnlessFailed returns the failure and leaves f's goroutine behind, because the process
// is about to end.
func (s *Store) UnlessFailed(f func() error) error {
	done := make(chan error, 1)
	go func() {
		err := errors.New("the store has panicked")
		defer func() { done <- err }()
		defer Guard(&err)
		err = f()
	}()
	select {
	case err := <-done:
		return err
	case <-s.fail.Ended:
	}
	if err := s.fail.Err(); !errors.Is(err, ErrClosed) {
		return err
	}
	return <-done // the machine is closed, so f ends, with or without an error
}

// checkStoreFormat refuses the format of a store or a snapshot unless this program reads it.
func checkStoreFormat(what string, format uint32) error {
	if format == 0 || format > schema.LatestVersion.StoreFormat() {
		return schema.UnknownFormat(what, format)
	}
	return nil
}

func FormatValue(v schema.Version) []byte { return binary.BigEndian.AppendUint32(nil, v.StoreFormat()) }

// Format returns the store's format if this program reads it, and 0 for an empty store.
func (s *Store) Format() (uint32, error) {
	v, closer, err := s.Db.Get(schema.KeyFormat)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, Scan(s.Db, nil, nil, false, func(_, _ []byte) (bool, error) {
			return false, fmt.Errorf("%s is damaged, or a database of another program", s.Dir)
		})
	}
	if err != nil {
		return 0, err
	}
	defer closer.Close()
	if len(v) != 4 {
		return 0, fmt.Errorf("the format number of %s is damaged", s.Dir)
	}
	format := binary.BigEndian.Uint32(v)
	return format, checkStoreFormat("the state in "+s.Dir, format)
}

// Claim gives the store this program's format, durably.
func (s *Store) Claim() error {
	return s.Db.Set(schema.KeyFormat, FormatValue(schema.LatestVersion), pebble.Sync)
}

// AppliedMark says how far a store has applied the log. It is the value under KeyApplied: four big-endian numbers of
// 8 bytes. Every commit writes the mark together with the entries' changes.
type AppliedMark struct {
	Index, Term uint64
	Sum         uint64 // checksum of the state
	Now         int64  // the log's clock, in Unix milliseconds
}

// Value returns the mark as it is stored.
func (a AppliedMark) Value() []byte {
	v := make([]byte, 0, appliedMarkSize)
	for _, n := range []uint64{a.Index, a.Term, a.Sum, uint64(a.Now)} {
		v = binary.BigEndian.AppendUint64(v, n)
	}
	return v
}

const appliedMarkSize = 32

// ReadApplied reads the applied mark of a store. A store without a mark has applied nothing.
func ReadApplied(r kv.Reader) (a AppliedMark, err error) {
	err = Scan(r, schema.KeyApplied, schema.KeyAfter(schema.KeyApplied), false, func(_, v []byte) (bool, error) {
		if len(v) != appliedMarkSize {
			return false, fmt.Errorf("the applied mark has %d bytes instead of %d", len(v), appliedMarkSize)
		}
		a.Index = binary.BigEndian.Uint64(v)
		a.Term = binary.BigEndian.Uint64(v[8:])
		a.Sum = binary.BigEndian.Uint64(v[16:])
		a.Now = int64(binary.BigEndian.Uint64(v[24:]))
		return false, nil
	})
	return a, err
}
