package fsm

import (
	"context"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// A backup is a snapshot, followed by the file of each segment that the snapshot lists, in that order. The
// list has each file's size and hash, so the files need no framing. A segment that is written off has no file. In place
// of one that is lost stands lostMarker, with which no file begins.
//
// From cluster version 5 on, the whole is compressed with Zstandard. Before that it is a bare snapshot, which
// the older program can restore.

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

const lostMarker = "bursar: lost segment, form 1\n"

// maxBackupWindow bounds the memory of decompressing.
const maxBackupWindow = 64 << 20

// WriteBackup streams a consistent copy of the state and of all sealed lines, while entries are applied. It goes on
// without a segment that is lost, which the backup then says. It fails if a source of segments does not answer.
func (m *Machine) WriteBackup(ctx context.Context, w io.Writer) (index uint64, err error) {
	return m.writeBackup(ctx, w, true)
}

// WriteBackupState is WriteBackup without the segments. It becomes a backup when each that it lists is appended to it,
// by CompressSegment.
func (m *Machine) WriteBackupState(ctx context.Context, w io.Writer) (index uint64, err error) {
	return m.writeBackup(ctx, w, false)
}

// CompressSegment writes a segment as a part of a backup. It fails unless r has the file's content.
func CompressSegment(w io.Writer, f *segment.File, r io.Reader) error {
	compressor, err := newCompressor(w)
	if err != nil {
		return err
	}
	return errors.Join(f.Copy(compressor, r), compressor.Close())
}

func newCompressor(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
}

func (m *Machine) writeBackup(ctx context.Context, w io.Writer, withSegments bool) (index uint64, err error) {
	defer m.segments.Hold()()
	var compressor *zstd.Encoder
	if m.Version() >= Version5 {
		if compressor, err = newCompressor(w); err != nil {
			return 0, err
		}
		w = compressor
	}
	var files segmentList
	if index, err = m.writeSnapshot(w, files.note); err != nil {
		return 0, err
	}
	for i := 0; withSegments && i < len(files); i++ {
		err := m.segments.Export(ctx, &files[i], w)
		if errors.Is(err, segment.ErrLost) { // nothing of it was written
			_, err = io.WriteString(w, lostMarker)
		}
		if err != nil {
			return 0, err
		}
	}
	if compressor != nil {
		err = compressor.Close()
	}
	return index, err
}

// segmentList collects the segments among the pairs of a snapshot.
type segmentList []segment.File

func (l *segmentList) note(key, value []byte) error {
	if len(key) == 0 || key[0] != tableSegment {
		return nil
	}
	var s Segment
	if err := decodeValue(value, &s); err != nil {
		return badSnapshot("its list of segments cannot be read: %v", err)
	}
	if !s.WrittenOff {
		*l = append(*l, s.File)
	}
	return nil
}
