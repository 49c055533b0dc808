package fsm

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// A backup is a snapshot, followed by the file of each segment that the snapshot lists, in that order. The
// list has each file's size and hash, so the files need no framing.
//
// From cluster version 5 on, the whole is compressed with Zstandard. Before that it is a bare snapshot, which
// the older program can restore.

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// maxBackupWindow bounds the memory of decompressing.
const maxBackupWindow = 64 << 20

// WriteBackup streams a consistent copy of the state and of all sealed lines, while entries are applied. It
// fails if a segment is neither on this node nor to be had.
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
		if err := m.segments.Export(ctx, &files[i], w); err != nil {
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
	*l = append(*l, s.File)
	return nil
}

// BackupInfo describes a backup.
type BackupInfo struct {
	Index    uint64 // up to which its state was applied
	Pairs    uint64 // keys with their values
	Segments []segment.File
	Bytes    int64 // as it is stored
}

// CheckBackup reads a backup to its end and reports whether it is whole. Its error wraps ErrSnapshot, or says
// that this program does not read the format, or comes from r. Bytes after the end are damage, too.
func CheckBackup(r io.Reader) (BackupInfo, error) {
	return checkBackup(r, func(f *segment.File, r io.Reader) error { return f.Copy(io.Discard, r) })
}

// CheckBackupState is CheckBackup for what WriteBackupState has written.
func CheckBackupState(r io.Reader) (BackupInfo, error) {
	return checkBackup(r, func(*segment.File, io.Reader) error { return nil })
}

func checkBackup(r io.Reader, file func(*segment.File, io.Reader) error) (info BackupInfo, err error) {
	var files segmentList
	err = readBackup(io.TeeReader(r, (*byteCount)(&info.Bytes)), func(r io.Reader) (segmentList, error) {
		h, err := readSnapshot(r, func(key, value []byte) error {
			info.Pairs++
			return files.note(key, value)
		})
		info.Index, info.Segments = h.Index, files
		return files, err
	}, file)
	return info, err
}

// InstallBackup is InstallSnapshot for a backup. After an error the machine may lack segments, and must not be used.
func (m *Machine) InstallBackup(r io.Reader) error {
	return readBackup(r, func(r io.Reader) (files segmentList, err error) {
		if err := m.InstallSnapshot(r); err != nil {
			return nil, err
		}
		lower, upper := tableRange(tableSegment)
		err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) { return true, files.note(key, value) })
		return files, err
	}, m.segments.Receive)
}

func readBackup(stored io.Reader, state func(io.Reader) (segmentList, error), file func(*segment.File, io.Reader) error) error {
	source := &readFailure{r: stored}
	buffered := bufio.NewReader(source)
	var r io.Reader = buffered
	if begins, _ := buffered.Peek(len(zstdMagic)); bytes.Equal(begins, zstdMagic) {
		decoder, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxBackupWindow))
		if err != nil {
			return err
		}
		defer decoder.Close()
		r = decompressed{decoder, source}
	}
	files, err := state(r)
	if err != nil {
		return err
	}
	for i := range files {
		if err := file(&files[i], r); errors.Is(err, segment.ErrDamaged) {
			return badSnapshot("segment %s: %v; a scheduled backup is whole only beside its list and its folder of segments", files[i].Name(), err)
		} else if err != nil {
			return fmt.Errorf("segment %s: %w", files[i].Name(), err)
		}
	}
	if n, err := io.ReadFull(r, make([]byte, 1)); n > 0 {
		return badSnapshot("it goes on after its end")
	} else if errors.Is(err, ErrSnapshot) {
		return badSnapshot("its last bytes are missing or wrong, or it goes on after its end")
	} else if !errors.Is(err, io.EOF) {
		return fmt.Errorf("read snapshot: %w", err)
	}
	return nil
}

// readFailure remembers the first error of a reader other than its end, and repeats it.
type readFailure struct {
	r   io.Reader
	err error
}

func (f *readFailure) Read(b []byte) (n int, err error) {
	if f.err != nil {
		return 0, f.err
	}
	if n, err = f.r.Read(b); err != io.EOF {
		f.err = err
	}
	return n, err
}

// decompressed tells damage of a compressed stream from a failure to read it.
type decompressed struct {
	r      io.Reader
	source *readFailure
}

func (d decompressed) Read(b []byte) (int, error) {
	switch n, err := d.r.Read(b); {
	case err == nil || err == io.EOF || d.source.err != nil:
		return n, err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, badSnapshot("it ends early")
	default:
		return n, badSnapshot("it cannot be decompressed: %v", err)
	}
}
