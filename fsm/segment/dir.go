package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/parquet-go/parquet-go"
	"golang.org/x/sync/singleflight"

	"github.com/bursar-dev/bursar/internal/durable"
)

const (
	tempFolder = ".incoming" // no account's folder begins with a dot
	// minFreeBytes stay free after a segment is written. History can wait for space, and the log and the state cannot.
	minFreeBytes = 256 << 20
)

// Dir is a node's directory of segments. It is safe for concurrent use.
type Dir struct {
	// BeforeDelete is called before Prune and RemoveAccounts delete a file, and its error keeps the file. It makes the list
	// of segments durable, so that no crash brings back a list with deleted files. Set it before any use, or leave it nil.
	BeforeDelete func() error

	fs       vfs.FS
	dir      string
	log      *slog.Logger
	readOnly bool

	source   atomic.Pointer[Source]
	temps    atomic.Uint64
	holds    atomic.Int64
	checking singleflight.Group
	cache    cache

	mu    sync.Mutex
	sound map[string]soundFile // by path
	uses  uint64
	inUse map[string]int // readers, by path
}

// soundFile records that a file has had its hash.
type soundFile struct {
	modified time.Time
	lastUse  uint64
}

// Open returns the segments in dir, which is made when the first one is written.
func Open(fs vfs.FS, dir string, log *slog.Logger) (*Dir, error) {
	d := OpenReadOnly(fs, dir, log)
	d.readOnly = false
	if _, err := fs.Stat(dir); err != nil {
		return d, nil
	}
	return d, fs.RemoveAll(fs.PathJoin(dir, tempFolder))
}

// OpenReadOnly is Open for a reader that changes nothing in dir.
func OpenReadOnly(fs vfs.FS, dir string, log *slog.Logger) *Dir {
	return &Dir{fs: fs, dir: dir, log: log, readOnly: true, sound: map[string]soundFile{}, inUse: map[string]int{}}
}

// SetSource says where missing and damaged files come from.
func (d *Dir) SetSource(s Source) { d.source.Store(&s) }

func (d *Dir) folder(account string) string { return d.fs.PathJoin(d.dir, Folder(account)) }
func (d *Dir) path(f *File) string          { return d.fs.PathJoin(d.folder(f.Account), f.base()) }

// Has reports whether there is a file of the right name and size.
func (d *Dir) Has(f *File) bool {
	info, err := d.fs.Stat(d.path(f))
	return err == nil && info.Size() == f.Bytes
}

// Fetch returns once the directory durably has a sound copy of a file.
func (d *Dir) Fetch(ctx context.Context, f *File) error {
	defer d.use(f)()
	if err := d.ensure(ctx, f, false); err != nil {
		return err
	}
	return durable.SyncDir(d.fs, d.folder(f.Account)) // an earlier process may have ended before that
}

// Check hashes a file now, and fetches it again if it is missing or damaged.
func (d *Dir) Check(ctx context.Context, f *File) error { return d.ensure(ctx, f, true) }

func (d *Dir) ensure(ctx context.Context, f *File, distrust bool) error {
	if !distrust && d.trusts(f) {
		return nil
	}
	for {
		done := d.checking.DoChan(d.path(f), func() (any, error) {
			defer d.use(f)() // it goes on when its caller has given up
			err := d.repair(ctx, f)
			return ctx.Err() != nil, err
		})
		select {
		case r := <-done:
			if abandoned := r.Val.(bool); r.Err == nil || !abandoned || ctx.Err() != nil {
				return r.Err
			} // another caller began the work, and has given up
		case <-ctx.Done():
			return &UnavailableError{*f, ctx.Err()}
		}
	}
}

// trusts reports whether a file is unchanged since it was hashed.
func (d *Dir) trusts(f *File) bool {
	path := d.path(f)
	info, err := d.fs.Stat(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	known, ok := d.sound[path]
	if !ok || err != nil || info.Size() != f.Bytes || !info.ModTime().Equal(known.modified) {
		return false
	}
	d.uses++
	d.sound[path] = soundFile{known.modified, d.uses}
	return true
}

// hash reads a whole file, and records whether it is sound.
func (d *Dir) hash(f *File) error {
	path := d.path(f)
	info, err := d.fs.Stat(path)
	if err == nil && info.Size() != f.Bytes {
		err = fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, info.Size(), f.Bytes)
	}
	if err == nil {
		err = f.Copy(io.Discard, io.NewSectionReader(fileAt{d.fs, path}, 0, f.Bytes))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		delete(d.sound, path)
		return err
	}
	known, ok := d.sound[path]
	if !ok {
		known.lastUse = d.uses
	}
	d.sound[path] = soundFile{info.ModTime(), known.lastUse}
	return nil
}

// repair leaves a damaged file in place until there is a sound one.
func (d *Dir) repair(ctx context.Context, f *File) error {
	fault := d.hash(f)
	switch {
	case fault == nil:
		return nil
	case errors.Is(fault, fs.ErrNotExist):
		fault = errors.New("it is not on this node")
	default:
		d.log.Error("a ledger segment is damaged", "segment", f.Name(), "error", fault)
		d.cache.forget(f.Hash)
	}
	source := d.source.Load()
	if source == nil && !d.readOnly {
		source = new(FirstOf())
	}
	if d.readOnly {
		return &UnavailableError{*f, fault}
	}
	if err := (*source)(ctx, f, func(r io.Reader) error { return d.Receive(f, r) }); err != nil {
		return &UnavailableError{*f, fmt.Errorf("%w, and fetching it failed: %w", fault, err)}
	}
	return nil
}

// Receive stores the file that r has next, durably, if it has the right hash.
func (d *Dir) Receive(f *File, r io.Reader) error {
	temp, err := d.createTemp(f.Bytes)
	if err != nil {
		return err
	}
	defer temp.discard()
	if err := f.Copy(temp, r); err != nil {
		return err
	}
	return d.install(temp, f)
}

func (d *Dir) install(temp *tempFile, f *File) error {
	if err := errors.Join(temp.file.Sync(), temp.close(), durable.MakeDir(d.fs, d.folder(f.Account))); err != nil {
		return err
	}
	if err := d.fs.Rename(temp.path, d.path(f)); err != nil {
		return err
	}
	if err := errors.Join(durable.SyncDir(d.fs, d.folder(f.Account)), d.hash(f)); err != nil || f.Index() == nil {
		return err
	}
	return openFile(d, f, func(p *parquet.File) error {
		index, err := indexOf(p)
		if err == nil {
			d.saveIndex(f, index)
		}
		return err
	})
}

// saveIndex writes the copy of an index. It needs no sync and may fail: a reader checks it, and has the file's own.
func (d *Dir) saveIndex(f *File, index []byte) {
	temp, err := d.createTemp(int64(len(index)))
	if err != nil {
		return
	}
	defer temp.discard()
	if _, err := temp.Write(index); errors.Join(err, temp.close()) == nil {
		_ = d.fs.Rename(temp.path, d.path(f.Index()))
	}
}

// LastUse orders files by when they were last read.
func (d *Dir) LastUse(f *File) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sound[d.path(f)].lastUse
}

// InUse reports whether a file is being read, or fetched for a reader.
func (d *Dir) InUse(f *File) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.inUse[d.path(f)] > 0
}

// use makes InUse true until release is called.
func (d *Dir) use(f *File) (release func()) {
	path := d.path(f)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inUse[path]++
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.inUse[path]--; d.inUse[path] == 0 {
			delete(d.inUse, path)
		}
	}
}

// Evict deletes a file that can be fetched again. A segment's index stays.
func (d *Dir) Evict(f *File) error { return d.remove(d.path(f)) }

// EvictUnused is Evict unless the file is in use. No reader can come between the look and the deletion.
func (d *Dir) EvictUnused(f *File) (evicted bool, err error) {
	path := d.path(f)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inUse[path] > 0 {
		return false, nil
	}
	delete(d.sound, path)
	return true, d.fs.Remove(path)
}

func (d *Dir) remove(path string) error {
	d.mu.Lock()
	delete(d.sound, path)
	d.mu.Unlock()
	return d.fs.Remove(path)
}

// Hold keeps Prune from deleting anything until release is called. A long reader calls it before it reads the list of segments.
func (d *Dir) Hold() (release func()) {
	d.holds.Add(1)
	return func() { d.holds.Add(-1) }
}

// Held reports whether a reader keeps Prune from deleting.
func (d *Dir) Held() bool { return d.holds.Load() > 0 }

// Prune deletes those of an account's files that begin at or before a line and are not listed.
func (d *Dir) Prune(account string, through uint64, listed []File) error {
	names, err := d.fs.List(d.folder(account))
	if errors.Is(err, fs.ErrNotExist) || d.holds.Load() > 0 {
		return nil
	}
	keep := make(map[string]bool, len(listed))
	for i := range listed {
		keep[listed[i].base()] = true
		if index := listed[i].Index(); index != nil {
			keep[index.base()] = true
		}
	}
	unlisted := slices.DeleteFunc(names, func(name string) bool {
		from, _, ok := Range(name)
		return !ok || from > through || keep[name]
	})
	if failed := d.prepareToDelete(unlisted); failed != nil {
		return errors.Join(err, failed)
	}
	for _, name := range unlisted {
		err = errors.Join(err, d.remove(d.fs.PathJoin(d.folder(account), name)))
	}
	return err
}

// prepareToDelete calls BeforeDelete if there is anything to delete.
func (d *Dir) prepareToDelete(names []string) error {
	if len(names) == 0 || d.BeforeDelete == nil {
		return nil
	}
	return d.BeforeDelete()
}

// Bytes returns the size of this node's files of an account. With "" it is that of all files.
func (d *Dir) Bytes(account string) (bytes uint64) {
	folders := []string{Folder(account)}
	if account == "" {
		folders, _ = d.fs.List(d.dir) // there is none before the first segment
	}
	for _, folder := range folders {
		names, _ := d.fs.List(d.fs.PathJoin(d.dir, folder))
		for _, name := range names {
			if info, err := d.fs.Stat(d.fs.PathJoin(d.dir, folder, name)); err == nil {
				bytes += uint64(info.Size())
			}
		}
	}
	return bytes
}

// tempFile is a file on its way into the directory.
type tempFile struct {
	fs     vfs.FS
	path   string
	file   vfs.File
	buf    []byte
	bytes  int64
	closed bool
}

func (d *Dir) createTemp(bytes int64) (*tempFile, error) {
	if d.readOnly {
		return nil, fs.ErrPermission
	}
	folder := d.fs.PathJoin(d.dir, tempFolder)
	if err := d.fs.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}
	if usage, err := d.fs.GetDiskUsage(folder); err == nil && usage.AvailBytes < uint64(bytes)+minFreeBytes {
		return nil, fmt.Errorf("the disk has only %d MiB free, and a segment is written only if %d MiB remain", usage.AvailBytes>>20, minFreeBytes>>20)
	}
	if err := durable.SyncDir(d.fs, d.fs.PathDir(d.dir)); err != nil {
		return nil, err
	}
	t := &tempFile{fs: d.fs, path: d.fs.PathJoin(folder, strconv.FormatUint(d.temps.Add(1), 10))}
	var err error
	t.file, err = d.fs.Create(t.path, vfs.WriteCategoryUnspecified)
	return t, err
}

// Write implements io.Writer. A vfs.File may change the bytes that it is given.
func (t *tempFile) Write(p []byte) (int, error) {
	t.buf = append(t.buf[:0], p...)
	n, err := t.file.Write(t.buf)
	t.bytes += int64(n)
	return n, err
}

func (t *tempFile) close() error {
	if t.closed {
		return nil
	}
	t.closed = true
	return t.file.Close()
}

// discard removes the file unless it was renamed. What it fails to remove, the next Open does.
func (t *tempFile) discard() {
	_ = t.close()
	_ = t.fs.Remove(t.path)
}

// fileAt reads a file without keeping it open, so that it can be replaced or deleted at any time.
type fileAt struct {
	fs   vfs.FS
	path string
}

// ReadAt implements io.ReaderAt.
func (f fileAt) ReadAt(b []byte, offset int64) (int, error) {
	file, err := f.fs.Open(f.path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(b, offset)
}
