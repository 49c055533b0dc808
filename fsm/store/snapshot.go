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
	frameTarget = 256 << 10                  // bytes after which a frame is closed
	frameMax    = 2 * schema.MaxCommandBytes // bytes; the largest value is a ledger line, smaller than the command that brought it
)

// ErrSnapshot is wrapped by every error about a damaged snapshot.
var ErrSnapshot = errors.New("the snapshot is damaged")

func BadSnapshot(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrSnapshot, fmt.Sprintf(format, args...))
}

// snapshotHeader is the header of a snapshot.
type snapshotHeader struct {
	Format           uint32
	Index, Term, Sum uint64
}

// SnapshotSource is the state at one applied index.
type SnapshotSource interface {
	kv.Reader
	// EachReplicatedRow visits the rows that are the same on every replica, in the order of their keys.
	EachReplicatedRow(visit func(key, value []byte) error) error
}

// WriteSnapshot streams a state as a snapshot, and returns the state's applied index. It shows each pair to note before
// it writes the pair.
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
	sw := newSnapshotWriter(w, snapshotHeader{version.StoreFormat(), at.Index, at.Term, at.Sum})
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

// ReadSnapshot decodes a stream and calls pair for each pair, in order. If it returns an error, the
// stream was not whole, and all pairs are void. Key and value are valid during the call only.
func ReadSnapshot(r io.Reader, pair func(key, value []byte) error) (h snapshotHeader, err error) {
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
			return nil, BadSnapshot("it ends early")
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
		return h, BadSnapshot("it does not begin like one")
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
		return nil, BadSnapshot("a frame claims %d bytes", n)
	default:
		return s.read(int64(n))
	}
}

func (s *snapshotReader) split(frame []byte, pair func(key, value []byte) error) error {
	for len(frame) > 0 {
		key, rest, ok := schema.CutUvarint(frame)
		if !ok {
			return BadSnapshot("a key is longer than its frame")
		}
		value, rest, ok := schema.CutUvarint(rest)
		if !ok {
			return BadSnapshot("a value is longer than its frame")
		}
		if s.pairs > 0 && bytes.Compare(s.last, key) >= 0 {
			return BadSnapshot("its keys do not ascend")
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

// installBatchBytes bounds the memory of loading a snapshot.
const installBatchBytes = 4 << 20

// Fill writes a snapshot's pairs into an empty store.
func (st *Store) Fill(r io.Reader) (snapshotHeader, error) {
	batch := st.Db.NewBatch()
	defer func() { _ = batch.Close() }()
	h, err := ReadSnapshot(r, func(key, value []byte) error {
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
