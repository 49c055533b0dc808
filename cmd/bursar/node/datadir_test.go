package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDataDirectoryHasOneOwner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "data")
	first, err := LockDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := LockDataDir(dir); err == nil || !strings.Contains(err.Error(), "in use by another bursar process") {
		t.Errorf("a second owner: %v", err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := LockDataDir(dir)
	if err != nil {
		t.Fatalf("after the first owner has gone: %v", err)
	}
	second.Close()
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != ModeDir {
		t.Errorf("the directory has mode %v (%v), want 0700", info.Mode(), err)
	}
}
