package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
)

// A snapshot is every key and value of the store at one applied index. It is a stream whose numbers
// are big-endian:
//
//	"BURSNAP1" | format u32 | index u64 | term u64 | checksum u64
//	frame:  length u32 > 0 | length bytes of: key length uvarint, key, value length uvarint, value
//	…
//	end:    0 u32 | pairs u64 | xxhash64 of all that precedes it
//
// Keys ascend. Frames bound the reader's memory. The end tells a whole stream from one that was cut
// off.
const snapshotMagic = "BURSNAP1"

const (
	frameTarget = 256 << 10           // bytes after which a frame is closed
	frameMax    = 2 * MaxCommandBytes // bytes; the largest value is a ledger line, smaller than the command that brought it
)

// ErrSnapshot is wrapped by every error about a damaged snapshot.
var ErrSnapshot = errors.New("the snapshot is damaged")

func badSnapshot(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrSnapshot, fmt.Sprintf(format, args...))
}

// snapshotHeader is the header of a snapshot.
type snapshotHeader struct {
	Format           uint32
	Index, Term, Sum uint64
}

// WriteSnapshot streams a consistent copy of the state, with its applied index, while entries are
// applied. Its memory does not grow with the state. It lists the segments and lacks their files; see WriteBackup.
func (m *Machine) WriteSnapshot(w io.Writer) (index uint64, err error) {
	err = m.readSums(nil, func(snap *sumSnapshot) error {
		index, err = writeSnapshot(w, snap, func(_, _ []byte) error { return nil })
		return err
	})
	return index, err
}

// SnapshotSource is the state at one applied index.
type SnapshotSource interface {
	kv.Reader
	// EachReplicatedRow visits the rows that are the same on every replica, in the order of their keys.
	EachReplicatedRow(visit func(key, value []byte) error) error
}

// writeSnapshot streams a state as a snapshot, and returns the state's applied index. It shows each pair to note before
// it writes the pair.
func writeSnapshot(w io.Writer, source SnapshotSource, note func(key, value []byte) error) (index uint64, err error) {
	at, err := readApplied(source)
	if err != nil {
		return 0, err
	}
	var settings Settings
	if _, err := getFrom(source, keySettings, &settings); err != nil {
		return at.Index, err
	}
	version := settings.ClusterVersion()
	sw := newSnapshotWriter(w, snapshotHeader{version.StoreFormat(), at.Index, at.Term, at.Sum})
	err = source.EachReplicatedRow(func(key, value []byte) error {
		if bytes.Equal(key, keyFormat) {
			value = formatValue(version)
		}
		if err := note(key, value); err != nil {
			return err
		}
		_, err := sw.pair(key, value)
		return err
	})
	if err != nil {
		return at.Index, err
	}
	return at.Index, sw.end()
}

// snapshotWriter writes pairs as frames.
type snapshotWriter struct {
	w     io.Writer
	sum   hash.Hash64
	frame []byte
	pairs uint64
	err   error // the first one; nothing is written after it
}

func newSnapshotWriter(w io.Writer, h snapshotHeader) *snapshotWriter {
	s := &snapshotWriter{sum: xxhash.New()}
	s.w = io.MultiWriter(w, s.sum)
	head := binary.BigEndian.AppendUint32([]byte(snapshotMagic), h.Format)
	for _, n := range []uint64{h.Index, h.Term, h.Sum} {
		head = binary.BigEndian.AppendUint64(head, n)
	}
	s.write(head)
	return s
}

func (s *snapshotWriter) write(b []byte) {
	if s.err == nil {
		_, s.err = s.w.Write(b)
	}
}

// pair adds a pair. It has the signature of a scan's callback.
func (s *snapshotWriter) pair(key, value []byte) (bool, error) {
	for _, b := range [][]byte{key, value} {
		s.frame = binary.AppendUvarint(s.frame, uint64(len(b)))
		s.frame = append(s.frame, b...)
	}
	s.pairs++
	if len(s.frame) >= frameTarget {
		s.flush()
	}
	return true, s.err
}

func (s *snapshotWriter) flush() {
	if len(s.frame) == 0 {
		return
	}
	s.write(binary.BigEndian.AppendUint32(nil, uint32(len(s.frame))))
	s.write(s.frame)
	s.frame = s.frame[:0]
}

func (s *snapshotWriter) end() error {
	s.flush()
	s.write(binary.BigEndian.AppendUint64(make([]byte, 4), s.pairs))
	s.write(binary.BigEndian.AppendUint64(nil, s.sum.Sum64()))
	return s.err
}

// readSnapshot decodes a stream and calls pair for each pair, in order. If it returns an error, the
// stream was not whole, and all pairs are void. Key and value are valid during the call only.
func readSnapshot(r io.Reader, pair func(key, value []byte) error) (h snapshotHeader, err error) {
	sr := snapshotReader{r: r, sum: xxhash.New()}
	if h, err = sr.header(); err != nil {
		return h, err
	}
	for {
		frame, err := sr.frame()
		if err != nil {
			return h, err
		}
		if frame == nil {
			return h, sr.trailer()
		}
		if err := sr.split(frame, pair); err != nil {
			return h, err
		}
	}
}

// byteCount counts what is written to it.
type byteCount int64

func (c *byteCount) Write(b []byte) (int, error) {
	*c += byteCount(len(b))
	return len(b), nil
}

// snapshotReader reads a stream and computes its checksum.
type snapshotReader struct {
	r     io.Reader
	sum   hash.Hash64
	buf   bytes.Buffer
	last  []byte // key before
	pairs uint64
}

// read returns the next n bytes, which are valid until the next read. It allocates as data arrives,
// so a damaged length costs nothing.
func (s *snapshotReader) read(n int64) ([]byte, error) {
	s.buf.Reset()
	if _, err := io.CopyN(&s.buf, s.r, n); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, badSnapshot("it ends early")
		}
		if errors.Is(err, ErrSnapshot) {
			return nil, err
		}
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	_, _ = s.sum.Write(s.buf.Bytes())
	return s.buf.Bytes(), nil
}

func (s *snapshotReader) header() (h snapshotHeader, err error) {
	b, err := s.read(int64(len(snapshotMagic)) + 4 + 3*8)
	if err != nil {
		return h, err
	}
	if string(b[:len(snapshotMagic)]) != snapshotMagic {
		return h, badSnapshot("it does not begin like one")
	}
	b = b[len(snapshotMagic):]
	h.Format = binary.BigEndian.Uint32(b)
	h.Index, h.Term, h.Sum = binary.BigEndian.Uint64(b[4:]), binary.BigEndian.Uint64(b[12:]), binary.BigEndian.Uint64(b[20:])
	return h, checkStoreFormat("the snapshot", h.Format)
}

// frame returns the next frame's bytes, or nil at the end.
func (s *snapshotReader) frame() ([]byte, error) {
	b, err := s.read(4)
	if err != nil {
		return nil, err
	}
	switch n := binary.BigEndian.Uint32(b); {
	case n == 0:
		return nil, nil
	case n > frameMax:
		return nil, badSnapshot("a frame claims %d bytes", n)
	default:
		return s.read(int64(n))
	}
}

func (s *snapshotReader) split(frame []byte, pair func(key, value []byte) error) error {
	for len(frame) > 0 {
		key, rest, ok := cutUvarint(frame)
		if !ok {
			return badSnapshot("a key is longer than its frame")
		}
		value, rest, ok := cutUvarint(rest)
		if !ok {
			return badSnapshot("a value is longer than its frame")
		}
		if s.pairs > 0 && bytes.Compare(s.last, key) >= 0 {
			return badSnapshot("its keys do not ascend")
		}
		if err := pair(key, value); err != nil {
			return err
		}
		s.last = append(s.last[:0], key...)
		s.pairs++
		frame = rest
	}
	return nil
}

// cutUvarint splits a length-prefixed string off b.
func cutUvarint(b []byte) (head, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, false
	}
	return b[size : size+int(n)], b[size+int(n):], true
}

func (s *snapshotReader) trailer() error {
	b, err := s.read(8)
	if err != nil {
		return err
	}
	if n := binary.BigEndian.Uint64(b); n != s.pairs {
		return badSnapshot("it has %d pairs and says %d", s.pairs, n)
	}
	want := s.sum.Sum64()
	if b, err = s.read(8); err != nil {
		return err
	}
	if binary.BigEndian.Uint64(b) != want {
		return badSnapshot("its checksum does not match")
	}
	return nil
}

// installBatchBytes bounds the memory of loading a snapshot.
const installBatchBytes = 4 << 20

// InstallSnapshot reads what WriteSnapshot has written into a new store beside the present one,
// verifies it, and switches to it. After any error but a failed store, the present state is still
// in use. The observer is told with Full. It must not run together with Apply.
//
// A crash leaves either state, because one rename of CURRENT decides (see store.go).
func (m *Machine) InstallSnapshot(r io.Reader) error {
	if err := m.fail.err(); err != nil {
		return err
	}
	m.installing.Store(true)
	m.replacing.Lock()
	defer m.replacing.Unlock()
	m.installing.Store(false)
	name := nextStore(m.fs.PathBase(m.store.dir))
	dir := m.fs.PathJoin(m.dir, name)
	st, s, err := m.buildStore(dir, r)
	if err == nil {
		if err = writeCurrent(m.fs, m.dir, name); err != nil {
			// The rename may or may not be on disk. Only opening the directory again can tell which
			// store is in use.
			m.fail.set(fmt.Errorf("switch to the installed snapshot: %w", err))
			return m.fail.err()
		}
		m.swap(st, s)
		return nil
	}
	if st != nil {
		err = errors.Join(err, st.close())
	}
	return fmt.Errorf("install snapshot: %w", errors.Join(err, m.fs.RemoveAll(dir)))
}

// buildStore writes the snapshot into a new store in dir and loads its state. If it returns a store
// with an error, the store is still open.
func (m *Machine) buildStore(dir string, r io.Reader) (st *store, s *state, err error) {
	defer guard(&err)
	if err := m.fs.RemoveAll(dir); err != nil { // may be left from an install that failed
		return nil, nil, err
	}
	if err := m.fs.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	loading := m.storeOptions()
	loading.NoLog = true
	if st, err = openStore(dir, loading); err != nil {
		return nil, nil, err
	}
	h, err := st.fill(r)
	if err != nil {
		return st, nil, err
	}
	if err := st.flush(); err != nil {
		return st, nil, err
	}
	if err := st.close(); err != nil {
		return nil, nil, err
	}
	if st, err = openStore(dir, m.storeOptions()); err != nil {
		return nil, nil, err
	}
	if _, err := st.format(); err != nil {
		return st, nil, err
	}
	if err := st.claim(); err != nil {
		return st, nil, err
	}
	if s, err = loadState(st); err != nil {
		return st, nil, err
	}
	if err := s.loadModules(st, m.s.modules); err != nil {
		return st, nil, err
	}
	if s.index != h.Index || s.term != h.Term || s.sum != h.Sum {
		return st, nil, badSnapshot("its header is of index %d and its content of index %d", h.Index, s.index)
	}
	return st, s, m.fail.err()
}

// fill writes a snapshot's pairs into an empty store.
func (st *store) fill(r io.Reader) (snapshotHeader, error) {
	batch := st.db.NewBatch()
	defer func() { _ = batch.Close() }()
	h, err := readSnapshot(r, func(key, value []byte) error {
		if err := batch.Set(key, value, nil); err != nil {
			return err
		}
		if batch.Len() < installBatchBytes {
			return nil
		}
		if err := batch.Commit(pebble.NoSync); err != nil {
			return err
		}
		batch.Reset()
		return nil
	})
	if err != nil {
		return h, err
	}
	return h, batch.Commit(pebble.NoSync)
}

// swap replaces the present store by the installed one. The old store is closed and deleted once
// its last reader is done.
func (m *Machine) swap(st *store, s *state) {
	m.writer.Lock()
	m.mu.Lock()
	old := m.store
	if err := m.writeBuffer.drop(); err != nil {
		m.log.Warn("what the replaced state had not committed was not freed", "error", err)
	}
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
func (m *Machine) retire(st *store) {
	st.users.Wait()
	if err := errors.Join(st.close(), m.fs.RemoveAll(st.dir)); err != nil {
		m.log.Warn("the replaced state could not be deleted; the next start will", "dir", st.dir, "error", err)
	}
}
