package fsm

import (
	"errors"
	"fmt"
	"io"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/store"
)

// WriteSnapshot streams a consistent copy of the state, with its applied index, while entries are
// applied. Its memory does not grow with the state. It lists the segments and lacks their files; see WriteBackup.
func (m *Machine) WriteSnapshot(w io.Writer) (index uint64, err error) {
	err = m.readSums(nil, func(snap *ledger.Snapshot) error {
		index, err = store.WriteSnapshot(w, snap, func(_, _ []byte) error { return nil })
		return err
	})
	return index, err
}

// InstallSnapshot reads what WriteSnapshot has written into a new store beside the present one,
// verifies it, and switches to it. After any error but a failed store, the present state is still
// in use. The observer is told with Full. It must not run together with Apply.
//
// A crash leaves either state, because one rename of CURRENT decides (see package store).
func (m *Machine) InstallSnapshot(r io.Reader) error {
	if err := m.fail.Err(); err != nil {
		return err
	}
	m.installing.Store(true)
	m.replacing.Lock()
	defer m.replacing.Unlock()
	m.installing.Store(false)
	name := store.NextName(m.fs.PathBase(m.store.Dir))
	dir := m.fs.PathJoin(m.dir, name)
	st, s, err := m.buildStore(dir, r)
	if err == nil {
		if err = store.WriteCurrent(m.fs, m.dir, name); err != nil {
			// The rename may or may not be on disk. Only opening the directory again can tell which
			// store is in use.
			m.fail.Set(fmt.Errorf("switch to the installed snapshot: %w", err))
			return m.fail.Err()
		}
		m.swap(st, s)
		return nil
	}
	if st != nil {
		err = errors.Join(err, st.Close())
	}
	return fmt.Errorf("install snapshot: %w", errors.Join(err, m.fs.RemoveAll(dir)))
}

// buildStore writes the snapshot into a new store in dir and loads its state. If it returns a store
// with an error, the store is still open.
func (m *Machine) buildStore(dir string, r io.Reader) (st *store.Store, s *state, err error) {
	defer store.RecoverFatal(&err)
	if err := m.fs.RemoveAll(dir); err != nil { // may be left from an install that failed
		return nil, nil, err
	}
	if err := m.fs.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	if st, err = store.Open(dir, m.storeOptions()); err != nil {
		return nil, nil, err
	}
	h, err := st.LoadSnapshot(r)
	if err != nil {
		return st, nil, err
	}
	if _, err := st.Format(); err != nil {
		return st, nil, err
	}
	if err := st.ClaimFormat(); err != nil { // which flushes the snapshot too
		return st, nil, err
	}
	if s, err = loadState(st); err != nil {
		return st, nil, err
	}
	if err := s.loadModules(st, m.s.modules); err != nil {
		return st, nil, err
	}
	if s.index != h.Index || s.term != h.Term || s.sum != h.Sum {
		return st, nil, store.BadSnapshot("its header is of index %d and its content of index %d", h.Index, s.index)
	}
	return st, s, m.fail.Err()
}

// swap replaces the present store by the installed one. The old store is closed and deleted once
// its last reader is done.
func (m *Machine) swap(st *store.Store, s *state) {
	m.writer.Lock()
	m.mu.Lock()
	old := m.store
	if err := m.writeBuffer.drop(); err != nil {
		m.log.Warn("what the replaced state had not committed was not freed", "error", err)
	}
	s.longPath = m.s.longPath
	m.store, m.s, m.writeBuffer = st, s, newWriteBuffer(st, s)
	m.publish()
	m.sums = checksums{}
	m.sums.add(s.index, s.sum)
	m.mu.Unlock()
	m.writer.Unlock()
	m.retiring.Go(func() { m.retire(old) })
	m.log.Info("snapshot installed", "index", s.index, "term", s.term)
	m.notify(&Changes{Index: s.index, Full: true})
}

// retire closes and deletes a store that is no longer in use.
func (m *Machine) retire(st *store.Store) {
	st.Pins.Wait()
	if err := errors.Join(st.Close(), m.fs.RemoveAll(st.Dir)); err != nil {
		m.log.Warn("the replaced state could not be deleted; the next start will", "dir", st.Dir, "error", err)
	}
}
