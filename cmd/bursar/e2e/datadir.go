package e2e

import (
	"os"
	"testing"
)

// DataDir returns a directory for the state of nodes, which is removed when the test ends.
//
// It is in memory if the machine has room. On a disk that the linker and other tests fill, an fsync
// can take seconds, and nodes then rightly declare each other dead. A killed process leaves the same
// files in both places. With TMPDIR or BURSAR_LONG the directory is an ordinary temporary one.
func DataDir(t *testing.T) string {
	t.Helper()
	if memory := memoryDir(); memory != "" && os.Getenv("TMPDIR") == "" && !Long() {
		if dir, err := os.MkdirTemp(memory, "bursar-e2e-"); err == nil {
			t.Cleanup(func() {
				if err := os.RemoveAll(dir); err != nil {
					t.Error(err)
				}
			})
			return dir
		}
	}
	return t.TempDir()
}
