package recovery

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const serviceUID, serviceGID = 61001, 61002

// serviceDir returns an empty directory of another user.
func serviceDir(t *testing.T) string {
	dir := t.TempDir()
	if err := os.Chown(dir, serviceUID, serviceGID); err != nil {
		t.Skip("this needs root:", err)
	}
	return dir
}

func expectOwner(t *testing.T, dir string, wantUID, wantGID int) {
	t.Helper()
	err := filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if uid, gid := ownerOf(info); uid != wantUID || gid != wantGID {
			t.Errorf("%s belongs to %d:%d, want %d:%d", name, uid, gid, wantUID, wantGID)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestWhatRootRestoresBelongsToTheDirectorysOwner(t *testing.T) {
	data, archive := serviceDir(t), serviceDir(t)
	b := newBackedUp(t)
	link := filepath.Join(t.TempDir(), "bursar") // as systemd makes one
	b.ok(os.Symlink(data, link))
	out, err := b.restore(RestoreCmd{File: b.file, DataDir: link, Archive: "file://" + archive}, func(text string) {
		if strings.Contains(text, "can start the nodes now") {
			expectOwner(t, data, serviceUID, serviceGID)
			expectOwner(t, archive, serviceUID, serviceGID)
		}
	})
	if err != nil || !strings.Contains(out, "can start the nodes now") {
		t.Fatalf("%v\n%s", err, out)
	}
	expectOwner(t, archive, serviceUID, serviceGID)
}

func TestARefusedRestoreGivesAwayOnlyItsLock(t *testing.T) {
	data := serviceDir(t)
	b := newBackedUp(t)
	b.ok(os.WriteFile(data+"/other", nil, 0o600))
	if _, err := b.restore(RestoreCmd{File: b.file, DataDir: data}, nil); err == nil {
		t.Fatal("a directory that has a file was restored into")
	}
	expectOwner(t, data+"/LOCK", serviceUID, serviceGID)
	expectOwner(t, data+"/other", 0, os.Getegid())
}

func TestAnOwnerIsNotInheritedThroughALink(t *testing.T) {
	data, outside := serviceDir(t), t.TempDir()
	if err := os.Symlink(outside, data+"/link"); err != nil {
		t.Fatal(err)
	}
	if err := inheritOwner(data, "."); err != nil {
		t.Fatal(err)
	}
	expectOwner(t, outside, 0, os.Getegid())
}

func TestARestoreWarnsIfOnlySystemdsLinkWasMovedAside(t *testing.T) {
	b := newBackedUp(t)
	for _, moved := range []bool{false, true} {
		lib := t.TempDir()
		b.ok(os.MkdirAll(lib+"/private/bursar", 0o700))
		if !moved {
			b.ok(os.Symlink("private/bursar", lib+"/bursar"))
		}
		out, err := b.restore(RestoreCmd{File: b.file, DataDir: lib + "/bursar/"}, nil)
		if err != nil || strings.Contains(out, "mv "+lib+"/private/bursar ") != moved {
			t.Errorf("link moved: %v: %v\n%s", moved, err, out)
		}
	}
}
