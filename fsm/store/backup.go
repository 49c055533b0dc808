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

// zstdMagic begins every Zstandard stream. A backup that begins with other bytes is read as uncompressed.
var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// lostMarker takes the place of a lost segment file in a backup. No segment file begins with these bytes.
const lostMarker = "bursar: lost segment, form 1\n"

// maxBackupWindow is the largest Zstandard window, in bytes, that a backup may use. It bounds the decoder's memory.
const maxBackupWindow = 64 << 20

// ErrLostBeforeBackup reports that an undamaged backup lacks a segment file, which the cluster had already lost.
var ErrLostBeforeBackup = errors.New("the cluster had lost it when the backup was taken")

// ActionBackupStore is the action of the audit entry that records a stored scheduled backup. The entry's JSON document
// gives the backup's "location".
const ActionBackupStore = "backup.store"

// BackupWriter writes a backup. Call WriteState, WriteSegments and Close, in that order.
type BackupWriter struct {
	// compressor is a *zstd.Encoder. Naming that type would make every importer compile its generic code again.
	compressor io.WriteCloser
	files      segmentList
}

// NewBackupWriter returns a writer that compresses a backup into w.
func NewBackupWriter(w io.Writer) (*BackupWriter, error) {
	compressor, err := newCompressor(w)
	return &BackupWriter{compressor: compressor}, err
}

// WriteState writes a snapshot of the state into the backup, and returns the state's applied log index.
func (b *BackupWriter) WriteState(source SnapshotSource) (index uint64, err error) {
	return WriteSnapshot(b.compressor, source, b.files.note)
}

// WriteSegments appends each segment file that the backup's snapshot lists. It writes a marker in place of a lost file.
func (b *BackupWriter) WriteSegments(ctx context.Context, segments *segment.Dir) error {
	for i := range b.files {
		err := segments.Export(ctx, &b.files[i], b.compressor)
		// If the segment file is lost, Export has written nothing, so write lostMarker where the file would be.
		if errors.Is(err, segment.ErrLost) {
			_, err = io.WriteString(b.compressor, lostMarker)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Close ends the backup's compressed stream. It does not close the underlying writer.
func (b *BackupWriter) Close() error { return b.compressor.Close() }

// BackupOrigin identifies the cluster from which a backup was taken.
type BackupOrigin struct {
	Cluster string
	Lineage schema.Lineage
	// Stored lists the locations of the scheduled backups that the cluster has recorded in its audit trail. The list
	// omits backups from before the cluster's last restore, and backups whose audit entries have moved to segment
	// files.
	Stored []string
}

// note inspects one key and value of a snapshot. From the cluster's settings it records the cluster's identity, and
// from the audit entries the locations of scheduled backups since the last restore. Audit entries must come oldest
// first.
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

// BackupInfo describes a backup. A BackupReader fills in the fields as it reads.
type BackupInfo struct {
	// Origin identifies the cluster from which the backup was taken. Only CheckState sets Origin.
	Origin BackupOrigin
	// Index is the last Raft log index that the backup's state includes.
	Index uint64
	// Pairs is the number of key-value pairs in the backup's state. Only CheckState sets Pairs.
	Pairs uint64
	// Segments lists the segment files that the backup's state refers to.
	Segments []segment.File
	// Lost lists the segment files that the cluster had already lost when the backup was taken.
	Lost []segment.File
	// Bytes is the size of the backup as stored, before decompression.
	Bytes int64
}

// BackupReader reads a backup. Call CheckState or State first, then Next for each file in Segments, and then End. An
// error wraps ErrDamagedSnapshot if the backup is damaged. Other errors report an unknown format or a failed read.
type BackupReader struct {
	BackupInfo
	r *bufio.Reader
	// decoder is a *zstd.Decoder, or nil if the backup is not compressed.
	decoder interface{ Close() }
}

// OpenBackup returns a reader for a compressed or uncompressed backup. The caller must close the reader.
func OpenBackup(stored io.Reader) (b *BackupReader, err error) {
	b = &BackupReader{}
	source := &readFailure{r: io.TeeReader(stored, (*byteCount)(&b.Bytes))}
	b.r = bufio.NewReader(source)
	if begins, _ := b.r.Peek(len(zstdMagic)); bytes.Equal(begins, zstdMagic) {
		decoder, err := zstd.NewReader(b.r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxBackupWindow))
		if err != nil {
			return nil, err
		}
		b.decoder = decoder
		b.r = bufio.NewReader(&readFailure{r: decompressed{decoder, source}})
	}
	return b, nil
}

// Close frees the reader's memory.
func (b *BackupReader) Close() {
	if b.decoder != nil {
		b.decoder.Close()
	}
}

// CheckState reads the backup's snapshot without installing it, and returns an error if the snapshot is damaged.
func (b *BackupReader) CheckState() error {
	h, err := ReadSnapshot(b.r, func(key, value []byte) error {
		b.Pairs++
		return cmp.Or((*segmentList)(&b.Segments).note(key, value), b.Origin.note(key, value))
	})
	b.Index = h.Index
	return err
}

// State returns the backup's decompressed stream, positioned at the start of the snapshot. Install the snapshot from
// that stream, then call NoteInstalled.
func (b *BackupReader) State() io.Reader { return b.r }

// NoteInstalled sets the reader's Index and Segments from the state that the caller has installed from the backup.
func (b *BackupReader) NoteInstalled(index uint64, installed schema.RowReader) error {
	b.Index = index
	lower, upper := schema.TableRange(schema.TableSegment)
	return installed.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		return true, (*segmentList)(&b.Segments).note(key, value)
	})
}

// Next passes the content of the backup's next segment file to receive, and skips any bytes that receive leaves unread.
// It returns ErrLostBeforeBackup if the backup marks the file as lost. Next is a segment.Source.
func (b *BackupReader) Next(_ context.Context, f *segment.File, receive func(io.Reader) error) error {
	if begins, _ := b.r.Peek(len(lostMarker)); string(begins) == lostMarker {
		b.Lost = append(b.Lost, *f)
		// Discard cannot fail, because Peek has buffered the marker.
		_, _ = b.r.Discard(len(lostMarker))
		return ErrLostBeforeBackup
	}
	file := io.LimitReader(b.r, f.Bytes)
	err := receive(file)
	// A read error can be ignored here, because the backup's next read returns the same error.
	_, _ = io.Copy(io.Discard, file)
	return err
}

// End returns an error unless the backup ends at the reader's position. Extra bytes count as damage.
func (b *BackupReader) End() error {
	switch _, err := b.r.ReadByte(); {
	case err == nil:
		return BadSnapshot("it goes on after its end")
	case errors.Is(err, ErrDamagedSnapshot):
		return BadSnapshot("its last bytes are missing or wrong, or it goes on after its end")
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read snapshot: %w", err)
	}
	return nil
}

// CheckBackup reads a whole backup, and returns a BackupReader's error if the snapshot or a segment file is damaged.
func CheckBackup(r io.Reader) (BackupInfo, error) {
	return ReadBackup(r, (*BackupReader).CheckState,
		func(f *segment.File, r io.Reader) error { return f.Copy(io.Discard, r) })
}

// CheckBackupState is like CheckBackup for a backup without segment files, as fsm.Machine.WriteBackupState writes it.
func CheckBackupState(r io.Reader) (BackupInfo, error) {
	return ReadBackup(r, (*BackupReader).CheckState, nil)
}

// ReadBackup reads a whole backup. It calls readState to consume the snapshot, and then readFile for each segment file
// that is not lost. Pass a nil readFile for a backup that holds only the snapshot.
func ReadBackup(
	stored io.Reader, readState func(*BackupReader) error, readFile func(*segment.File, io.Reader) error,
) (BackupInfo, error) {
	b, err := OpenBackup(stored)
	if err != nil {
		return BackupInfo{}, err
	}
	defer b.Close()
	err = readState(b)
	for i := 0; err == nil && readFile != nil && i < len(b.Segments); i++ {
		f := &b.Segments[i]
		switch err = b.Next(context.Background(), f, func(r io.Reader) error { return readFile(f, r) }); {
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

// CompressSegment compresses one segment file, so that the result can be appended to the state part of a backup. It
// fails if the content of r does not match the file's recorded size and hash.
func CompressSegment(w io.Writer, f *segment.File, r io.Reader) error {
	compressor, err := newCompressor(w)
	if err != nil {
		return err
	}
	return errors.Join(f.Copy(compressor, r), compressor.Close())
}

// DecompressSegment decompresses a segment file that CompressSegment wrote, and passes the file's content to receive.
func DecompressSegment(stored io.Reader, receive func(io.Reader) error) error {
	b, err := OpenBackup(stored)
	if err != nil {
		return err
	}
	defer b.Close()
	return receive(b.r)
}

func newCompressor(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
}

// segmentList collects the segment files that a snapshot lists, which are the files that follow it in a backup.
type segmentList []segment.File

// note adds a segment's file to the list if key and value are the segment's record in a snapshot. It skips a segment
// that was written off as permanently lost.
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

// readFailure wraps a reader, and repeats the reader's first error other than io.EOF on every later read.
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

// decompressed wraps a Zstandard decoder. It reports a decoding error as a damaged backup, unless the cause was a
// failure to read the compressed source.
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

// byteCount is an io.Writer that only counts the bytes written.
type byteCount int64

func (c *byteCount) Write(b []byte) (int, error) {
	*c += byteCount(len(b))
	return len(b), nil
}
