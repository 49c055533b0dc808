package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/durable"
)

// dir is a Store in a directory. The directory has to exist: one made in place of a missing mount would
// take backups and lose them with the machine.
type dir string

// abandonedAfter is how long nobody has written to a partial file before it counts as left by a crash.
const abandonedAfter = 24 * time.Hour

// Put implements Store, as the methods below do.
func (d dir) Put(_ context.Context, name string, write func(io.Writer) error) error {
	if _, err := os.Stat(string(d)); err != nil {
		return err
	}
	folder, _ := path.Split(name)
	if folder != "" {
		if err := durable.MakeDir(vfs.Default, d.Location(folder)); err != nil {
			return err
		}
	}
	return durable.WriteWhole(d.Location(name), func(f *os.File) error {
		// The folder of shared segments may have millions of files, so it is swept once for each backup, with the list.
		if segmentForm.MatchString(name) {
			return write(f)
		}
		fresh, err := f.Stat() // a file server's clock need not agree with this machine's
		if err == nil {
			err = d.sweep(folder, strings.HasSuffix(name, listSuffix), fresh.ModTime())
		}
		if err != nil {
			return err
		}
		return write(f)
	})
}

// sweep deletes the partial files that a crash has left in a folder, and with shared also in its folders of segments.
func (d dir) sweep(folder string, shared bool, now time.Time) error {
	entries, err := os.ReadDir(d.Location(folder))
	for _, e := range entries {
		if isPartial(e.Name()) {
			if info, err := e.Info(); err == nil && now.Sub(info.ModTime()) > abandonedAfter {
				_ = d.Delete(context.Background(), folder+e.Name()) // the next sweep tries again
			}
		} else if shared && e.IsDir() && strings.HasPrefix(e.Name(), "segments-") {
			_ = d.sweep(e.Name()+"/", false, now) // the same
		}
	}
	return err
}

// isPartial reports whether a file is a backup or a segment under way. WriteWhole writes to .NAME-123.
func isPartial(base string) bool {
	name, hidden := strings.CutPrefix(base[:max(strings.LastIndex(base, "-"), 0)], ".")
	_, isBackup := timeOf(name)
	_, _, isSegment := segment.Range(name)
	return hidden && (isBackup || isSegment || segmentForm.MatchString("segments-00000000/"+name))
}

func (d dir) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.Location(name))
}

func (d dir) Delete(_ context.Context, name string) error {
	if err := os.Remove(d.Location(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d dir) Files(ctx context.Context, prefix string, found func(string, int64)) error {
	folder, begins := path.Split(prefix)
	entries, err := os.ReadDir(d.Location(folder))
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), begins) {
			continue
		}
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			found(folder+e.Name(), info.Size())
		} else if prefix == "" && e.IsDir() && e.Name() != "lost+found" { // which only root may read
			if err := d.Files(ctx, e.Name()+"/", found); err != nil {
				return err
			}
		}
	}
	return err
}

func (d dir) Location(name string) string { return filepath.Join(string(d), name) }

// splitFile splits a location that names one file. For a store's own location the name is empty.
func splitFile(location string) (parent, name string) {
	if strings.Contains(location, "://") {
		if parent, name = path.Split(location); strings.HasSuffix(name, ".age") && parent != s3Scheme {
			return parent, name
		}
		return location, ""
	}
	if info, err := os.Stat(location); err == nil && info.IsDir() {
		return location, ""
	}
	parent, name = filepath.Split(location)
	return cmp.Or(parent, "."), name
}
