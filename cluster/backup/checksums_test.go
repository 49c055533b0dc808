package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// sharingRig backs up a cluster with three segments into a directory.
type sharingRig struct {
	*rig
	dir     string
	fetched []uint64
	refused map[uint64]error
}

func segmentContent(n uint64) []byte { return fmt.Appendf(nil, "segment %d", n) }

func newSharingRig(t *testing.T) *sharingRig {
	r := &sharingRig{dir: t.TempDir(), refused: map[uint64]error{}}
	r.rig = newRig(t, dir(r.dir))
	for n := uint64(1); n <= 3; n++ {
		content := segmentContent(n)
		r.segments = append(r.segments, segment.File{Account: "acme", From: n, Through: n, Bytes: int64(len(content)), Hash: sha256.Sum256(content)})
	}
	r.Segment = func(_ context.Context, _ string, through uint64) (io.ReadCloser, error) {
		r.fetched = append(r.fetched, through)
		return io.NopCloser(bytes.NewReader(segmentContent(through))), r.refused[through]
	}
	return r
}

func (r *sharingRig) take() (Backup, error) {
	time.Sleep(time.Hour)
	r.fetched, r.reports = nil, nil
	return r.Once(r.t.Context())
}

func (r *sharingRig) path(n int) string {
	return filepath.Join(r.dir, r.segmentFolder(), sharedName(&r.segments[n-1]))
}

func (r *sharingRig) wantFetched(want ...uint64) {
	r.t.Helper()
	if !slices.Equal(r.fetched, want) {
		r.t.Errorf("segments %v were copied, want %v", r.fetched, want)
	}
}

func TestABackupRepairsTheFilesThatItShares(t *testing.T) {
	for name, damage := range map[string]func(stored []byte) []byte{
		"emptied":  func([]byte) []byte { return nil },
		"cut":      func(b []byte) []byte { return b[:len(b)-1] },
		"extended": func(b []byte) []byte { return append(b, 0) },
		"one bit":  func(b []byte) []byte { b[len(b)-20] ^= 1; return b },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newSharingRig(t)
				must(r.take())
				if err := os.WriteFile(r.path(2), damage(must(os.ReadFile(r.path(2)))), 0o600); err != nil {
					t.Fatal(err)
				}
				r.refused[2] = errors.New("the node went away")
				if _, err := r.take(); err == nil {
					t.Error("a backup that cannot repair a shared file succeeds")
				}
				clear(r.refused)
				must(r.take())
				r.wantFetched(2)
				if _, err := io.ReadAll(must(Decrypt(bytes.NewReader(must(os.ReadFile(r.path(2)))), r.keyFile))); err != nil {
					t.Errorf("the repaired file: %v", err)
				}
				must(r.take())
				r.wantFetched()
			})
		})
	}
}

func TestFilesWithoutAChecksumAreCopiedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSharingRig(t)
		r.refused[3] = errors.New("the node went away")
		if _, err := r.take(); err == nil {
			t.Fatal("a backup without a segment succeeds")
		}
		clear(r.refused)
		must(r.take())
		r.wantFetched(3) // it goes on where the failed one has stopped
		for _, record := range must(filepath.Glob(r.dir + "/*" + checksumsSuffix)) {
			if err := os.WriteFile(record, make([]byte, 1<<17), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		must(r.take())
		r.wantFetched(1, 2, 3)
	})
}

func TestABackupGoesOnWithoutALostSegmentAndNamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSharingRig(t)
		must(r.take())
		r.refused[2] = segment.ErrLost
		if b := must(r.take()); len(b.Missing) != 0 {
			t.Errorf("the store has a sound copy, and the backup lacks %v", b.Missing)
		}
		last := r.path(2)
		r.Recipients = must(Recipients([]string{must(NewKey(filepath.Join(t.TempDir(), "key")))}))
		for range r.Keep + 1 {
			b, name := must(r.take()), r.segments[1].Name()
			if !slices.Equal(b.Missing, []string{name}) || len(r.reports) != 2 || !strings.Contains(r.reports[1].Error, name) {
				t.Errorf("the backup lacks %v, and reports %+v", b.Missing, r.reports)
			}
			source := must(SharedSegments(t.Context(), r.Store, b.Name, r.keyFile))
			if err := source(t.Context(), &r.segments[1], nil); !errors.Is(err, store.ErrLostBeforeBackup) {
				t.Errorf("a restore is told: %v", err)
			}
		}
		if _, err := os.Stat(last); err != nil {
			t.Errorf("the last copy, under the former key: %v", err)
		}
	})
}

func FuzzChecksum(f *testing.F) {
	f.Add("segments-00000000/a.age 12 " + strings.Repeat("ab", 32) + " 17")
	f.Add(checksumsHeader)
	f.Fuzz(func(t *testing.T, line string) {
		if name, sum, ok := parseChecksum(line); ok {
			if _, again, _ := parseChecksum(fmt.Sprintf("%s %d %x %d", name, sum.bytes, sum.hash, sum.checked)); again != sum {
				t.Errorf("%q is read as %v, and then as %v", line, sum, again)
			}
		}
	})
}
