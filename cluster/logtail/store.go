package logtail

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Stores is where raft keeps its log, its term and its vote. Each write is durable when it returns, all or none of it.
type Stores interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// largeShare of the file is the largest record. To write more twice would cost more than the sync that it saves.
const largeShare = 8

// SaltKey has the salt of the file in use among the stable values, or nothing (T5).
const SaltKey = "TailSalt"

var (
	errClosed   = errors.New("raft's log is closed")
	errReadOnly = errors.New("raft's log is open only for reading")
)

// Store is raft's stores with the file in front. It is safe for concurrent use.
type Store struct {
	Stores
	place place

	writing   sync.Mutex // held for each write; guards the next four
	named     []byte     // the value of SaltKey
	isExposed bool       // the stores' newest transaction has changed something (T6)
	file      *file      // nil until an append needs it
	failure   error      // after a failed write, nobody knows what the disk has

	reading sync.RWMutex // guards the rest, which changes only while writing is held, too
	tail    []*raft.Log  // only in the file; consecutive, unless a reader has met damage
	last    uint64
}

// Open moves what a crash has left in a directory's file into the stores. Those must be locked against other processes,
// and stay open after an error. Errors: ErrDamaged, schema.ErrFormat, the file system's and the stores'.
func Open(fs vfs.FS, dir string, stores Stores) (*Store, error) {
	return open(place{fs, dir, fileBytes}, stores)
}

// OpenReadOnly is Open for a reader, and changes nothing. It returns a store with an error too, which has the entries
// that could be read.
func OpenReadOnly(fs vfs.FS, dir string, stores Stores) (*Store, error) {
	s := &Store{Stores: stores, place: place{fs, dir, fileBytes}, failure: errReadOnly}
	return s, s.load()
}

func open(p place, stores Stores) (*Store, error) {
	s := &Store{Stores: stores, place: p}
	if err := s.load(); err != nil {
		return nil, err
	}
	if len(s.tail) > 0 {
		if err := stores.StoreLogs(s.tail); err != nil {
			return nil, err
		}
		s.tail = nil
	}
	return s, s.forgetFile()
}

// load reads the entries of the file that the stores name.
func (s *Store) load() (err error) {
	if s.last, err = s.Stores.LastIndex(); err != nil {
		return err
	}
	if s.named, err = s.Get([]byte(SaltKey)); err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	tail, isNamed, err := s.place.read(s.named)
	isReadable := err == nil || errors.Is(err, ErrDamaged) // at least in part
	if isReadable && !isNamed {
		tail = slices.DeleteFunc(tail, func(e *raft.Log) bool { return e.Index <= s.last })
		if len(s.named) == 0 && len(tail) == 0 {
			return nil
		}
		err = cmp.Or(err, fmt.Errorf("the log before it does not have its salt: %w", ErrDamaged))
	}
	if len(tail) > 0 {
		if first := tail[0].Index; first > s.last+1 {
			err = cmp.Or(err, fmt.Errorf("it begins at entry %d, and the log before it ends at %d: %w", first, s.last, ErrDamaged))
		}
		s.set(tail, max(s.last, tail[len(tail)-1].Index))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.place.path(), err)
	}
	return nil
}

// forgetFile ends the use of a file whose entries the stores have, and deletes it.
func (s *Store) forgetFile() error {
	if len(s.named) > 0 {
		if err := s.name(nil); err != nil {
			return err
		}
	}
	return s.place.remove()
}

// name gives the stores the salt of the file in use, or nil.
func (s *Store) name(salt []byte) error {
	s.named = salt
	s.isExposed = true
	if err := s.Stores.Set([]byte(SaltKey), salt); err != nil {
		return err
	}
	return s.cover()
}

// cover follows the stores' newest change by a transaction that changes nothing (T6).
func (s *Store) cover() error {
	if !s.isExposed {
		return nil
	}
	s.isExposed = false
	return s.Stores.Set([]byte(SaltKey), s.named)
}

// Set implements raft.StableStore.
func (s *Store) Set(key, value []byte) error {
	return s.write(func() error {
		s.isExposed = true
		return s.Stores.Set(key, value)
	})
}

// write makes one change, unless an earlier one has failed.
func (s *Store) write(change func() error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.failure == nil {
		s.failure = change()
	}
	return s.failure
}

// StoreLog implements raft.LogStore.
func (s *Store) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. It keeps the entries, which must not change afterwards.
func (s *Store) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	return s.write(func() error {
		switch {
		case !s.isContinuedBy(entries):
			return s.inStores(func() error { return s.Stores.StoreLogs(entries) })
		case !s.hasRoom(recordBytes(entries)):
			return s.move(entries)
		}
		return s.append(entries)
	})
}

func (s *Store) isContinuedBy(entries []*raft.Log) bool {
	for i, e := range entries {
		if e.Index != s.last+1+uint64(i) {
			return false
		}
	}
	return true
}

func (s *Store) hasRoom(bytes int) bool {
	fits := s.file == nil || s.file.end+bytes+pageBytes <= s.place.size
	return bytes <= s.place.size/largeShare && fits
}

// append adds a record to the file.
func (s *Store) append(entries []*raft.Log) error {
	if s.file == nil {
		created, err := s.place.create()
		if err != nil {
			return err
		}
		s.file = created
		if err := s.name(created.salt[:]); err != nil {
			return err
		}
	}
	if err := s.cover(); err != nil {
		return err
	}
	if err := s.file.append(entries); err != nil {
		return err
	}
	s.set(append(s.tail, entries...), entries[len(entries)-1].Index)
	return nil
}

func (s *Store) set(tail []*raft.Log, last uint64) {
	s.reading.Lock()
	defer s.reading.Unlock()
	s.tail, s.last = tail, last
}

// move gives the stores the file's entries and those that follow, and then ends the generation (T2).
func (s *Store) move(following []*raft.Log) error {
	all, hadRecords := slices.Concat(s.tail, following), len(s.tail) > 0
	if len(all) == 0 {
		return nil
	}
	if err := s.Stores.StoreLogs(all); err != nil {
		return err
	}
	s.set(nil, all[len(all)-1].Index)
	s.isExposed = true
	if !hadRecords {
		return nil
	}
	if err := s.cover(); err != nil {
		return err
	}
	return s.file.nextGeneration()
}

// inStores makes a change that is no append.
func (s *Store) inStores(change func() error) error {
	if err := s.move(nil); err != nil {
		return err
	}
	s.isExposed = true
	if err := change(); err != nil {
		return err
	}
	last, err := s.Stores.LastIndex()
	if err == nil {
		s.set(nil, last)
	}
	return err
}

// DeleteRange implements raft.LogStore.
func (s *Store) DeleteRange(lo, hi uint64) error {
	return s.write(func() error { return s.inStores(func() error { return s.Stores.DeleteRange(lo, hi) }) })
}

// Scrub deletes the file, whose void records may have deleted entries. The next append makes a new one.
func (s *Store) Scrub() error { return s.write(s.dropFile) }

func (s *Store) dropFile() error {
	if s.file == nil {
		return nil
	}
	if err := s.move(nil); err != nil {
		return err
	}
	err := s.file.f.Close()
	s.file = nil
	return errors.Join(err, s.forgetFile())
}

// FirstIndex implements raft.LogStore.
func (s *Store) FirstIndex() (uint64, error) {
	s.reading.RLock()
	defer s.reading.RUnlock()
	first, err := s.Stores.FirstIndex()
	if first == 0 && len(s.tail) > 0 {
		first = s.tail[0].Index
	}
	return first, err
}

// LastIndex implements raft.LogStore.
func (s *Store) LastIndex() (uint64, error) {
	s.reading.RLock()
	defer s.reading.RUnlock()
	return s.last, nil
}

// GetLog implements raft.LogStore.
func (s *Store) GetLog(index uint64, entry *raft.Log) error {
	s.reading.RLock()
	tail := s.tail
	s.reading.RUnlock()
	at, isInTail := slices.BinarySearchFunc(tail, index, func(e *raft.Log, index uint64) int { return cmp.Compare(e.Index, index) })
	if !isInTail {
		return s.Stores.GetLog(index, entry)
	}
	*entry = *tail[at]
	return nil
}

// Close leaves everything in the stores, and closes them. After a failed write it leaves the file for the next Open.
func (s *Store) Close() (err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.failure == nil {
		err = s.dropFile()
	}
	if s.file != nil {
		err = errors.Join(err, s.file.f.Close())
	}
	s.file, s.failure = nil, errClosed
	return errors.Join(err, s.Stores.Close())
}
