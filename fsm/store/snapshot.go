package store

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
	"github.com/bursar-dev/bursar/fsm/schema"
)

// snapshotMagic is the first eight bytes of every snapshot stream. The package comment draws the stream.
const snapshotMagic = "BURSNAP1"

const (
	// frameTarget is the size in bytes at which the writer ends a frame of a snapshot.
	frameTarget = 256 << 10
	// frameMax is the size in bytes of the largest frame that the reader accepts. The largest stored value is a ledger
	// line, which is smaller than the command that carried the line's event.
	frameMax = 2 * schema.MaxCommandBytes
)

// ErrDamagedSnapshot is wrapped by every error that reports a damaged snapshot or backup.
var ErrDamagedSnapshot = errors.New("the snapshot is damaged")

// BadSnapshot returns an error that wraps ErrDamagedSnapshot and describes the damage.
func BadSnapshot(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamagedSnapshot, fmt.Sprintf(format, args...))
}

// SnapshotHeader begins a snapshot. It holds the store format number, the index and term of the last applied log entry,
// and the state's checksum after that entry.
type SnapshotHeader struct {
	Format           uint32
	Index, Term, Sum uint64
}

// SnapshotSource is a consistent view of the state at one applied log index, from which a snapshot is written.
type SnapshotSource interface {
	kv.Reader
	// EachReplicatedRow calls visit with each key and value that is the same on every replica, in key order.
	EachReplicatedRow(visit func(key, value []byte) error) error
}

// WriteSnapshot writes the state as a snapshot stream, and returns the state's applied log index. It calls note with
// each key and value before writing them. The snapshot has the format number of the cluster version, so that the
// cluster's older nodes can read the snapshot.
func WriteSnapshot(w io.Writer, source SnapshotSource, note func(key, value []byte) error) (index uint64, err error) {
	at, err := ReadApplied(source)
	if err != nil {
		return 0, err
	}
	var settings schema.Settings
	if _, err := Get(source, schema.KeySettings, &settings); err != nil {
		return at.Index, err
	}
	version := settings.ClusterVersion()
	sw := newSnapshotWriter(w, SnapshotHeader{version.StoreFormat(), at.Index, at.Term, at.Sum})
	err = source.EachReplicatedRow(func(key, value []byte) error {
		if bytes.Equal(key, schema.KeyFormat) {
			value = FormatValue(version)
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

// snapshotWriter groups key-value pairs into the frames of a snapshot stream, and computes the stream's checksum.
type snapshotWriter struct {
	w     io.Writer
	sum   hash.Hash64
	frame []byte
	pairs uint64
	// err is the first write error. Nothing is written after an error.
	err error
}

func newSnapshotWriter(w io.Writer, h SnapshotHeader) *snapshotWriter {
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

// pair appends a key and its value to the current frame, and writes the frame once the frame is full.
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

// end writes the last frame and the snapshot's trailer, and returns the first write error.
func (s *snapshotWriter) end() error {
	s.flush()
	s.write(binary.BigEndian.AppendUint64(make([]byte, 4), s.pairs))
	s.write(binary.BigEndian.AppendUint64(nil, s.sum.Sum64()))
	return s.err
}

// ReadSnapshot decodes a snapshot stream, and calls visit with each key and value in key order. The key and the value
// are valid only during the call. The checksum comes last in the stream, so after an error the caller must discard
// every pair that it has received.
func ReadSnapshot(r io.Reader, visit func(key, value []byte) error) (h SnapshotHeader, err error) {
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
		if err := sr.split(frame, visit); err != nil {
			return h, err
		}
	}
}

// snapshotReader decodes a snapshot stream and computes the stream's checksum.
type snapshotReader struct {
	r           io.Reader
	sum         hash.Hash64
	buf         bytes.Buffer
	previousKey []byte
	pairs       uint64
}

// read returns the stream's next n bytes, which are valid until the next call. The buffer grows only as data arrives,
// so a damaged length cannot cause a large allocation.
func (s *snapshotReader) read(n int64) ([]byte, error) {
	s.buf.Reset()
	if _, err := io.CopyN(&s.buf, s.r, n); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, BadSnapshot("it ends early")
		}
		if errors.Is(err, ErrDamagedSnapshot) {
			return nil, err
		}
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	_, _ = s.sum.Write(s.buf.Bytes())
	return s.buf.Bytes(), nil
}

func (s *snapshotReader) header() (h SnapshotHeader, err error) {
	b, err := s.read(int64(len(snapshotMagic)) + 4 + 3*8)
	if err != nil {
		return h, err
	}
	if string(b[:len(snapshotMagic)]) != snapshotMagic {
		return h, BadSnapshot("it does not begin like one")
	}
	b = b[len(snapshotMagic):]
	h.Format = binary.BigEndian.Uint32(b)
	h.Index, h.Term, h.Sum = binary.BigEndian.Uint64(b[4:]), binary.BigEndian.Uint64(b[12:]), binary.BigEndian.Uint64(b[20:])
	return h, checkStoreFormat("the snapshot", h.Format)
}

// frame returns the content of the snapshot's next frame, or nil after the last frame.
func (s *snapshotReader) frame() ([]byte, error) {
	b, err := s.read(4)
	if err != nil {
		return nil, err
	}
	switch n := binary.BigEndian.Uint32(b); {
	case n == 0:
		return nil, nil
	case n > frameMax:
		return nil, BadSnapshot("a frame claims %d bytes", n)
	default:
		return s.read(int64(n))
	}
}

// split calls visit with each key and value of a frame, and checks that the keys ascend.
func (s *snapshotReader) split(frame []byte, visit func(key, value []byte) error) error {
	for len(frame) > 0 {
		key, rest, ok := schema.CutUvarint(frame)
		if !ok {
			return BadSnapshot("a key is longer than its frame")
		}
		value, rest, ok := schema.CutUvarint(rest)
		if !ok {
			return BadSnapshot("a value is longer than its frame")
		}
		if s.pairs > 0 && bytes.Compare(s.previousKey, key) >= 0 {
			return BadSnapshot("its keys do not ascend")
		}
		if err := visit(key, value); err != nil {
			return err
		}
		s.previousKey = append(s.previousKey[:0], key...)
		s.pairs++
		frame = rest
	}
	return nil
}

// trailer reads the end of the snapshot, and checks the number of pairs and the checksum.
func (s *snapshotReader) trailer() error {
	b, err := s.read(8)
	if err != nil {
		return err
	}
	if n := binary.BigEndian.Uint64(b); n != s.pairs {
		return BadSnapshot("it has %d pairs and says %d", s.pairs, n)
	}
	want := s.sum.Sum64()
	if b, err = s.read(8); err != nil {
		return err
	}
	if binary.BigEndian.Uint64(b) != want {
		return BadSnapshot("its checksum does not match")
	}
	return nil
}

// installBatchBytes is the size at which LoadSnapshot commits a batch. It bounds the memory of loading.
const installBatchBytes = 4 << 20

// LoadSnapshot writes the keys and values of a snapshot stream into an empty store, and returns the snapshot's header.
// The format number is written last, because it marks the store as whole. LoadSnapshot does not flush, so the caller
// must flush the store afterwards.
func (s *Store) LoadSnapshot(r io.Reader) (SnapshotHeader, error) {
	batch := s.DB.NewBatch()
	defer func() { _ = batch.Close() }()
	var format []byte
	h, err := ReadSnapshot(r, func(key, value []byte) error {
		if bytes.Equal(key, schema.KeyFormat) {
			format = bytes.Clone(value)
			return nil
		}
		if err := batch.Add(key, value); err != nil {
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
	if err == nil && format != nil {
		err = batch.Add(schema.KeyFormat, format)
	}
	if err != nil {
		return h, err
	}
	return h, batch.Commit(pebble.NoSync)
}
