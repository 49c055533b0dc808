package recovery

// Root often restores for a node that runs as another user, and that user cannot open root's files.
// So the files get the owner of their directory. The user's name would not do: systemd's dynamic
// user does not exist while its unit is stopped.

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"

	"github.com/bursar-dev/bursar/cluster"
)

// inheritOwner gives name, all below it and the folders above it the owner of dir, which holds them.
// It follows no link out of dir. It does nothing unless root calls it on another user's directory.
func inheritOwner(dir, name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	uid, gid := ownerOf(info)
	if uid == 0 {
		return nil
	}
	for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
		if err := root.Lchown(folder, uid, gid); err != nil {
			return err
		}
	}
	return fs.WalkDir(root.FS(), name, func(file string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(file, uid, gid)
	})
}

// warnOfOwner reports a failure of inheritOwner. NFS may refuse a chown, and that must not undo a restore.
func warnOfOwner(w io.Writer, dir string, err error) {
	if err != nil {
		fmt.Fprintf(w, "Warning: could not change the owner of the files in %s: %v. Use chown so that the user that runs the node owns them.\n", dir, err)
	}
}

// ownedArchive is an archive in a directory, whose new files get the directory's owner.
// Each gets it at once, because the nodes run while a restore fills their archive.
type ownedArchive struct {
	cluster.Archive
	dir      string
	warnings io.Writer
	warned   sync.Once
}

// Put implements cluster.Archive.
func (a *ownedArchive) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := a.Archive.Put(ctx, name, write); err != nil {
		return err
	}
	if err := inheritOwner(a.dir, name); err != nil {
		a.warned.Do(func() { warnOfOwner(a.warnings, a.dir, err) })
	}
	return nil
}

// warnOfMovedLink notices that a dynamic user's link was moved aside in place of its data.
// systemd keeps /var/lib/NAME in /var/lib/private/NAME, and fails the unit if both are directories.
func warnOfMovedLink(w io.Writer, dataDir string) {
	dataDir = filepath.Clean(dataDir)
	private := filepath.Join(filepath.Dir(dataDir), "private", filepath.Base(dataDir))
	for _, dir := range []string{dataDir, private} {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			return
		}
	}
	fmt.Fprintf(w, "Warning: systemd does not start a node while both %s and %s are directories. The second one has the old data. Move it out of the way: mv %[2]s %[2]s.old\n", dataDir, private)
}
