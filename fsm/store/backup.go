package store

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// A backup is a snapshot, followed by the file of each segment that the snapshot lists, in that order. The
// list has each file's size and hash, so the files need no framing. A segment that is written off has no file. In place
// of one that is lost stands lostMarker, with which no file begins.
//
// The whole is compressed with Zstandard. Backups of releases up to 0.3.0 are bare snapshots.

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

const lostMarker = "bursar: lost segment, form 1\n"

// maxBackupWindow bounds the memory of decompressing.
const maxBackupWindow = 64 << 20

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

// BackupWriter writes a backup in order: WriteState, WriteSegments, and Close.
type BackupWriter struct {
	compressor *zstd.Encoder
	files      segmentList
}

// NewBackupWriter begins a backup.
func NewBackupWriter(w io.Writer) (*BackupWriter, error) {
	compressor, err := newCompressor(w)
	return &BackupWriter{compressor: compressor}, err
}

// WriteState writes a snapshot of the state, and returns the state's applied index.
func (b *BackupWriter) WriteState(source SnapshotSource) (index uint64, err error) {
	return WriteSnapshot(b.compressor, source, b.files.note)
}

// WriteSegments writes the file of each segment that the state lists, or a marker for a file that is lost.
func (b *BackupWriter) WriteSegments(ctx context.Context, segments *segment.Dir) error {
	for i := range b.files {
		err := segments.Export(ctx, &b.files[i], b.compressor)
		if errors.Is(err, segment.ErrLost) { // nothing of the file was written
			_, err = io.WriteString(b.compressor, lostMarker)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Close ends the backup.
func (b *BackupWriter) Close() error { return b.compressor.Close() }

// segmentList collects the segments among the pairs of a snapshot.
type segmentList []segment.File

func (l *segmentList) note(key, value []byte) error {
	if len(key) == 0 || key[0] != schema.TableSegment {
		return nil
	}
	var s schema.Segment
	if err := schema.DecodeValue(value, &s); err != nil {
		return BadSnapshot("its list of segments cannot be read: %v", err)
	}
	if !s.WrittenOff {
		*l = append(*l, s.File)
	}
	return nil
}

// ErrLostBeforeBackup is the error of a segment that a backup lacks by no fault of its own.
var ErrLostBeforeBackup = errors.New("the cluster had lost it when the backup was taken")

// BackupOrigin says whose a backup is.
type BackupOrigin struct {
	Cluster string
	Lineage schema.Lineage
	// Stored has the locations of the scheduled backups that this cluster, and no ancestor, has reported, as far as its
	// audit trail is not sealed.
	Stored []string
}

// ActionBackupStore is the audit action of a scheduled backup that was stored. Its document has the "location".
const ActionBackupStore = "backup.store"

// note looks at a pair of a snapshot. Audit entries come in their order.
func (o *BackupOrigin) note(key, value []byte) error {
	if bytes.Equal(key, schema.KeySettings) {
		var s schema.Settings
		if err := schema.DecodeValue(value, &s); err != nil {
			return BadSnapshot("its settings cannot be read: %v", err)
		}
		o.Cluster, o.Lineage = s.ClusterID, s.Lineage
	}
	var e schema.AuditEntry
	if len(key) == 0 || key[0] != schema.TableAudit || schema.DecodeValue(value, &e) != nil || e.Reason != "" {
		return nil
	}
	switch e.Action {
	case schema.ActionClusterRestore:
		o.Stored = nil
	case ActionBackupStore:
		var stored struct{ Location string }
		if json.Unmarshal(e.To, &stored) == nil {
			o.Stored = append(o.Stored, stored.Location)
		}
	}
	return nil
}

// BackupInfo describes a backup.
type BackupInfo struct {
	Origin   BackupOrigin // CheckState finds it
	Index    uint64       // up to which its state was applied
	Pairs    uint64       // keys with their values; CheckState counts them
	Segments []segment.File
	Lost     []segment.File // those of them that the cluster had lost when the backup was taken
	Bytes    int64          // as it is stored
}

// BackupReader reads a backup in order: CheckState or State, Next for each of Segments, and End. Its errors wrap
// ErrSnapshot, or say that this program does not read the format, or come from the stream.
type BackupReader struct {
	BackupInfo
	r       *bufio.Reader
	decoder *zstd.Decoder // nil: the backup is not compressed
}

// OpenBackup begins to read a backup. Close the reader.
func OpenBackup(stored io.Reader) (b *BackupReader, err error) {
	b = &BackupReader{}
	source := &readFailure{r: io.TeeReader(stored, (*byteCount)(&b.Bytes))}
	b.r = bufio.NewReader(source)
	if begins, _ := b.r.Peek(len(zstdMagic)); bytes.Equal(begins, zstdMagic) {
		if b.decoder, err = zstd.NewReader(b.r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxBackupWindow)); err != nil {
			return nil, err
		}
		b.r = bufio.NewReader(&readFailure{r: decompressed{b.decoder, source}})
	}
	return b, nil
}

// Close frees the reader's memory.
func (b *BackupReader) Close() {
	if b.decoder != nil {
		b.decoder.Close()
	}
}

// CheckState reads the state, and reports whether it is whole.
func (b *BackupReader) CheckState() error {
	h, err := ReadSnapshot(b.r, func(key, value []byte) error {
		b.Pairs++
		return cmp.Or((*segmentList)(&b.Segments).note(key, value), b.Origin.note(key, value))
	})
	b.Index = h.Index
	return err
}

// State returns the stream at the backup's snapshot. After installing that snapshot, call NoteInstalled.
func (b *BackupReader) State() io.Reader { return b.r }

// NoteInstalled takes the backup's index and its list of segments from the state that was installed.
func (b *BackupReader) NoteInstalled(index uint64, installed schema.RowReader) error {
	b.Index = index
	lower, upper := schema.TableRange(schema.TableSegment)
	return installed.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		return true, (*segmentList)(&b.Segments).note(key, value)
	})
}

// Next is the segment.Source of the next file. The error is ErrLostBeforeBackup if the backup says that the file was lost.
// What receive leaves unread is passed over.
func (b *BackupReader) Next(_ context.Context, f *segment.File, receive func(io.Reader) error) error {
	if begins, _ := b.r.Peek(len(lostMarker)); string(begins) == lostMarker {
		b.Lost = append(b.Lost, *f)
		_, _ = b.r.Discard(len(lostMarker)) // they are buffered
		return ErrLostBeforeBackup
	}
	file := io.LimitReader(b.r, f.Bytes)
	err := receive(file)
	_, _ = io.Copy(io.Discard, file) // the next read repeats an error
	return err
}

// End reports whether the backup ends here. Bytes after its end are damage, too.
func (b *BackupReader) End() error {
	switch _, err := b.r.ReadByte(); {
	case err == nil:
		return BadSnapshot("it goes on after its end")
	case errors.Is(err, ErrSnapshot):
		return BadSnapshot("its last bytes are missing or wrong, or it goes on after its end")
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read snapshot: %w", err)
	}
	return nil
}

// DecompressSegment reverses CompressSegment, and calls receive with the result.
func DecompressSegment(stored io.Reader, receive func(io.Reader) error) error {
	b, err := OpenBackup(stored)
	if err != nil {
		return err
	}
	defer b.Close()
	return receive(b.r)
}

// CheckBackup reads a backup to its end and reports whether it is whole. Its errors are those of a BackupReader.
func CheckBackup(r io.Reader) (BackupInfo, error) {
	return ReadBackup(r, (*BackupReader).CheckState,
		func(f *segment.File, r io.Reader) error { return f.Copy(io.Discard, r) })
}

// CheckBackupState is CheckBackup for what WriteBackupState has written.
func CheckBackupState(r io.Reader) (BackupInfo, error) {
	return ReadBackup(r, (*BackupReader).CheckState, nil)
}

// ReadBackup reads a whole backup. file is nil if it has the state alone.
func ReadBackup(
	stored io.Reader, state func(*BackupReader) error, file func(*segment.File, io.Reader) error,
) (BackupInfo, error) {
	b, err := OpenBackup(stored)
	if err != nil {
		return BackupInfo{}, err
	}
	defer b.Close()
	err = state(b)
	for i := 0; err == nil && file != nil && i < len(b.Segments); i++ {
		f := &b.Segments[i]
		switch err = b.Next(context.Background(), f, func(r io.Reader) error { return file(f, r) }); {
		case errors.Is(err, ErrLostBeforeBackup):
			err = nil
		case errors.Is(err, segment.ErrDamaged):
			err = BadSnapshot("segment %s: %v", f.Name(), err)
		case err != nil:
			err = fmt.Errorf("segment %s: %w", f.Name(), err)
		}
	}
	if err == nil {
		err = b.End()
	}
	return b.BackupInfo, err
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
		return n, BadSnapshot("it ends early")
	default:
		return n, BadSnapshot("it cannot be decompressed: %v", err)
	}
}
