package segment

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// RemoveAccounts deletes all files of some accounts, with their folders. It deletes nothing during a Hold.
func (d *Dir) RemoveAccounts(accounts []string) error {
	if len(accounts) == 0 || d.Held() {
		return nil
	}
	folders, err := d.fs.List(d.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	sorting.Strings(folders)
	for _, account := range accounts {
		if _, there := slices.BinarySearch(folders, Folder(account)); there {
			err = errors.Join(err, d.removeFolder(d.folder(account)))
		}
	}
	return err
}

func (d *Dir) removeFolder(folder string) error {
	names, err := d.fs.List(folder)
	if failed := d.prepareToDelete(names); failed != nil {
		return errors.Join(err, failed)
	}
	for _, name := range names {
		err = errors.Join(err, d.remove(d.fs.PathJoin(folder, name)))
	}
	return errors.Join(err, d.fs.RemoveAll(folder), durable.SyncDir(d.fs, d.dir))
}
