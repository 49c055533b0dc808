package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The state machine is durable by itself. So a snapshot that raft takes of it is only metadata:
// "everything up to this index is in the store, on disk". That has two consequences.
//
// A follower that needs the state is streamed the state machine as it is at that moment, which may
// be ahead of the metadata. The entries in between are committed, and the follower's state machine
// skips them when raft replays them.
//
// A received snapshot is completely on disk before raft learns that it is. It becomes metadata only
// once the state machine has installed it. If the process ends in between, the next start installs
// it before raft starts. Otherwise raft would count entries as applied that the state machine never
// saw.
const (
	snapshotsDir      = "snapshots" // below raftDir
	localMetaFile     = "local.json"
	receivedMetaFile  = "received.json"
	receivedStateFile = "received.state"
	outgoingPrefix    = "outgoing-"
)

// snapshotStore implements raft.SnapshotStore.
type snapshotStore struct {
	fs      vfs.FS
	dir     string
	machine *fsm.Machine
	logs    raft.LogStore
	held    *heldLog // the log for raft
	log     *slog.Logger

	mu       sync.Mutex
	local    atomic.Pointer[raft.SnapshotMeta] // nil: none yet; may be read without mu, which waits for the disk
	received *raft.SnapshotMeta                // received, but not installed yet; nil: none
	spools   int
}

// openSnapshots opens the store. It removes what a crash has left unfinished, and installs a
// snapshot that was received and not installed.
func openSnapshots(fs vfs.FS, dir string, m *fsm.Machine, logs raft.LogStore, log *slog.Logger) (*snapshotStore, error) {
	s := &snapshotStore{fs: fs, dir: dir, machine: m, logs: logs, log: log}
	s.held = &heldLog{LogStore: logs, log: log, holds: map[*logHold]struct{}{}}
	if err := durable.MakeDir(fs, dir); err != nil {
		return nil, err
	}
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasPrefix(name, outgoingPrefix) || strings.HasSuffix(name, ".tmp") {
			if err := fs.Remove(filepath.Join(dir, name)); err != nil {
				return nil, err
			}
		}
	}
	local, err := s.readMeta(localMetaFile)
	if err != nil {
		return nil, err
	}
	s.local.Store(local)
	if s.received, err = s.readMeta(receivedMetaFile); err != nil {
		return nil, err
	}
	if err := s.installReceived(); err != nil {
		return nil, store.Damaged(err)
	}
	local = s.local.Load()
	if applied, _ := m.Applied(); local != nil && applied < local.Index {
		return nil, store.Damaged(fmt.Errorf("the state holds entries up to %d, but the log begins after %d: the state directory is damaged or of another time",
			applied, local.Index))
	}
	return s, nil
}

func (s *snapshotStore) installReceived() error {
	if s.received == nil {
		return nil
	}
	if applied, _ := s.machine.Applied(); applied < s.received.Index {
		f, err := s.fs.Open(filepath.Join(s.dir, receivedStateFile))
		if err != nil {
			return fmt.Errorf("open the received snapshot: %w", err)
		}
		defer f.Close()
		if err := s.machine.InstallSnapshot(f); err != nil {
			return fmt.Errorf("install the received snapshot: %w", err)
		}
	}
	return s.installed()
}

// installed makes the received snapshot local metadata, now that the machine holds its state.
func (s *snapshotStore) installed() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.received == nil {
		return nil
	}
	// One whose installation has failed may have been overtaken since.
	if local := s.local.Load(); local == nil || local.Index < s.received.Index {
		// This comes first, so that a start after a crash does it again.
		if err := dropUnmatched(s.logs, s.received); err != nil {
			return err
		}
		meta := *s.received
		meta.ID, meta.Size = snapshotID("local", &meta), 0
		if err := s.writeMeta(localMetaFile, &meta); err != nil {
			return err
		}
		s.local.Store(&meta)
	}
	s.received = nil
	if err := s.fs.Remove(filepath.Join(s.dir, receivedMetaFile)); err != nil {
		return err
	}
	return s.fs.Remove(filepath.Join(s.dir, receivedStateFile))
}

func snapshotID(kind string, m *raft.SnapshotMeta) string {
	return fmt.Sprintf("%s-%d-%d", kind, m.Term, m.Index)
}

func (s *snapshotStore) readMeta(name string) (*raft.SnapshotMeta, error) {
	b, err := readFile(s.fs, filepath.Join(s.dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	m := new(raft.SnapshotMeta)
	return m, unsealJSON(filepath.Join(s.dir, name), b, m)
}

func (s *snapshotStore) writeMeta(name string, m *raft.SnapshotMeta) error {
	b, err := sealJSON(m)
	if err != nil {
		return err
	}
	return durable.WriteFile(s.fs, s.fs.PathJoin(s.dir, name), b)
}

// List implements raft.SnapshotStore.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var metas []*raft.SnapshotMeta
	for _, m := range []*raft.SnapshotMeta{s.received, s.local.Load()} {
		if m != nil {
			meta := *m
			metas = append(metas, &meta)
		}
	}
	slices.SortStableFunc(metas, func(a, b *raft.SnapshotMeta) int { return cmp.Compare(b.Index, a.Index) })
	return metas, nil
}

// Open implements raft.SnapshotStore. It returns a received snapshot for the state machine to
// install, or the present state for a follower. The latter has no size yet: the transport spools it
// to disk once the follower answers, and announces the size before the content.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	var meta raft.SnapshotMeta
	switch local := s.local.Load(); {
	case s.received != nil && s.received.ID == id:
		meta = *s.received
		s.mu.Unlock()
		f, err := s.fs.Open(filepath.Join(s.dir, receivedStateFile))
		return &meta, f, err
	case local != nil && local.ID == id:
		meta = *local
	default:
		s.mu.Unlock()
		return nil, nil, fmt.Errorf("there is no snapshot %q", id)
	}
	s.spools++
	path := filepath.Join(s.dir, fmt.Sprintf("%s%d", outgoingPrefix, s.spools))
	hold := s.held.hold(meta.Index) // under mu, so before a newer snapshot lets raft truncate
	s.mu.Unlock()
	return &meta, &spoolReader{store: s, path: path, hold: hold}, nil
}

func (s *snapshotStore) spool(path string) (vfs.File, int64, error) {
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, 0, err
	}
	w := &fileWriter{file: f}
	index, err := s.machine.WriteSnapshot(pause.Writer(w))
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, 0, fmt.Errorf("write the state for a follower: %w", err)
	}
	s.log.Info("streaming the state to a follower", "index", index, "bytes", w.n)
	r, err := s.fs.Open(path, vfs.SequentialReadsOption)
	return r, w.n, err
}

// fileWriter writes to a vfs.File, which may change the bytes that it is given.
type fileWriter struct {
	file vfs.File
	buf  []byte
	n    int64 // bytes written
}

func (w *fileWriter) Write(p []byte) (int, error) {
	w.buf = append(w.buf[:0], p...)
	n, err := w.file.Write(w.buf)
	w.n += int64(n)
	return n, err
}

// spoolReader is the state for a follower. Its file is written when it is first needed, and removed by Close.
type spoolReader struct {
	store *snapshotStore
	path  string
	hold  *logHold
	file  vfs.File // nil: not written yet
	size  int64
}

func (r *spoolReader) fill() (err error) {
	if r.file == nil {
		r.file, r.size, err = r.store.spool(r.path)
	}
	return err
}

func (r *spoolReader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	return r.file.Read(p)
}

func (r *spoolReader) Close() (err error) {
	r.store.held.closed(r.hold)
	if r.file != nil {
		err = r.file.Close()
	}
	if removed := r.store.fs.Remove(r.path); !errors.Is(removed, os.ErrNotExist) {
		err = errors.Join(err, removed)
	}
	return err
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != 1 {
		return nil, fmt.Errorf("unsupported snapshot version %d", version)
	}
	meta := raft.SnapshotMeta{Version: version, Index: index, Term: term, Configuration: configuration, ConfigurationIndex: configurationIndex}
	meta.ID = snapshotID("local", &meta)
	return &snapshotSink{store: s, meta: meta}, nil
}

// snapshotSink receives a snapshot. Of a local one nothing is written; of one that a leader sends,
// the whole state is.
type snapshotSink struct {
	store *snapshotStore
	meta  raft.SnapshotMeta
	file  *fileWriter // for a received one
	done  bool
}

// ID implements raft.SnapshotSink.
func (k *snapshotSink) ID() string { return k.meta.ID }

// Write implements raft.SnapshotSink.
func (k *snapshotSink) Write(p []byte) (int, error) {
	if k.file == nil {
		f, err := k.store.fs.Create(filepath.Join(k.store.dir, receivedStateFile+".tmp"), vfs.WriteCategoryUnspecified)
		if err != nil {
			return 0, err
		}
		k.file = &fileWriter{file: f}
		k.meta.ID = snapshotID("received", &k.meta)
	}
	n, err := k.file.Write(p)
	k.meta.Size = k.file.n
	return n, err
}

// Close implements raft.SnapshotSink: the snapshot is complete.
func (k *snapshotSink) Close() error {
	if k.done {
		return nil
	}
	k.done = true
	s := k.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.file == nil {
		// raft takes a snapshot beside its main loop, which may have received a newer one since. The
		// log does not reach back from that one to this, and a start would panic at the gap.
		for _, m := range []*raft.SnapshotMeta{s.local.Load(), s.received} {
			if m != nil && m.Index > k.meta.Index {
				return fmt.Errorf("snapshot %d is overtaken by snapshot %d", k.meta.Index, m.Index)
			}
		}
		if err := s.writeMeta(localMetaFile, &k.meta); err != nil {
			return err
		}
		s.local.Store(&k.meta)
		return nil
	}
	err := k.file.file.Sync()
	if err = errors.Join(err, k.file.file.Close()); err != nil {
		return err
	}
	path := filepath.Join(s.dir, receivedStateFile)
	if m := s.local.Load(); m != nil && m.Index >= k.meta.Index { // the leader's next try is answered by acceptCovered
		return errors.Join(fmt.Errorf("snapshot %d is covered by snapshot %d", k.meta.Index, m.Index), s.fs.Remove(path+".tmp"))
	}
	// An earlier received snapshot loses its metadata before its content, and the new one gets its
	// content before its metadata. So whichever metadata exists has its content.
	if s.received != nil {
		s.received = nil
		if err := s.fs.Remove(filepath.Join(s.dir, receivedMetaFile)); err != nil {
			return err
		}
	}
	if err := s.fs.Rename(path+".tmp", path); err != nil {
		return err
	}
	if err := s.writeMeta(receivedMetaFile, &k.meta); err != nil {
		return err
	}
	s.received = &k.meta
	return nil
}

// Cancel implements raft.SnapshotSink.
func (k *snapshotSink) Cancel() error {
	if k.done || k.file == nil {
		k.done = true
		return nil
	}
	k.done = true
	return errors.Join(k.file.file.Close(), k.store.fs.Remove(filepath.Join(k.store.dir, receivedStateFile+".tmp")))
}
