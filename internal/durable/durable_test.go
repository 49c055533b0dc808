package durable

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func write(text string) func(vfs.File) error {
	return func(f vfs.File) error {
		_, err := f.Write([]byte(text))
		return err
	}
}

func read(t *testing.T, fs vfs.FS, path string) string {
	t.Helper()
	f, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestWhatWasMadeSurvivesACrash(t *testing.T) {
	fs := vfs.NewCrashableMem()
	if err := errors.Join(MakeDir(fs, "/a/b/c"), ReplaceFile(fs, "/a/b/c/name", write("first")), ReplaceFile(fs, "/a/b/c/name", write("second"))); err != nil {
		t.Fatal(err)
	}
	if got := read(t, fs.CrashClone(vfs.CrashCloneCfg{}), "/a/b/c/name"); got != "second" {
		t.Errorf("after a crash: %q", got)
	}
}

func TestFileThatCannotBeWrittenLeavesTheOldOne(t *testing.T) {
	fs, full := vfs.NewCrashableMem(), errors.New("disk full")
	if err := errors.Join(MakeDir(fs, "/a"), ReplaceFile(fs, "/a/name", write("old"))); err != nil {
		t.Fatal(err)
	}
	if err := ReplaceFile(fs, "/a/name", func(vfs.File) error { return full }); !errors.Is(err, full) {
		t.Errorf("%v, want the error of the write", err)
	}
	if got := read(t, fs, "/a/name"); got != "old" {
		t.Errorf("the file is %q now", got)
	}
}

func TestPrivateFilesAreReplacedWhole(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for _, content := range []string{"a longer first content", "second"} {
		if err := WritePrivate(path, []byte(content)); err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(path)
		if err != nil || string(data) != content {
			t.Fatalf("read %q, %v", data, err)
		}
		if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
			t.Errorf("mode %v, want 0600", info.Mode())
		}
	}
	entries, _ := os.ReadDir(filepath.Dir(path))
	if len(entries) != 1 {
		t.Errorf("%d files are left, want 1", len(entries))
	}
}
