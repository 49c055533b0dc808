package bursartest

import (
	"bytes"
	"errors"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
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

func TestAClientOfANodeThatIsGoneEndsWithoutSendingItsCommits(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	t.Run("outage", func(t *testing.T) {
		gone := &Server{URL: "http://127.0.0.1:0", Token: "bt_test", exited: make(chan struct{})}
		close(gone.exited)
		c := (&Node{Server: gone, t: t}).Client(client.Options{WhenAway: client.FailOpen})
		r, err := c.Reserve(t.Context(), client.CheckRequest{Account: "acme"}, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Commit(t.Context(), client.Usage{"requests": 1}); !errors.Is(err, client.ErrQueued) {
			t.Fatal(err)
		}
	})
	if strings.Contains(logged.String(), "ERROR") {
		t.Errorf("the cleanup has logged:\n%s", &logged)
	}
}
