package bursartest

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// The tests with a real node are those of client/example, and TestBursartestWorksOutsideTheCheckout.
func TestANodeThatCannotStartSaysWhyAndLeavesNothing(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a shell")
	}
	program, temporary := filepath.Join(t.TempDir(), "bursar"), t.TempDir()
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho the disk is full >&2\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", temporary)
	for named, want := range map[string]string{program: "the disk is full", program + "-typo": "no such file"} {
		t.Setenv("BURSAR_PROGRAM", named)
		if _, err := Launch(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", named, err, want)
		}
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("it has left %v", left)
	}
}
