package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

const ownCluster = "clu_own"

// rig is a job that backs up content, and then fails with failure.
type rig struct {
	Job
	t        *testing.T
	keyFile  string
	content  []byte
	origin   store.BackupOrigin
	segments []segment.File
	failure  error
	reports  []client.BackupReport
}

func newRig(t *testing.T, s Store) *rig {
	r := &rig{t: t, keyFile: filepath.Join(t.TempDir(), "key"), content: []byte("ada@acme.test"), origin: store.BackupOrigin{Cluster: ownCluster}}
	r.Job = Job{Store: s, Recipients: must(Recipients([]string{must(NewKey(r.keyFile))})), Keep: 2, Timeout: time.Hour, Log: slog.New(slog.DiscardHandler),
		Take: func(_ context.Context, w io.Writer) (store.BackupInfo, error) {
			_, err := w.Write(r.content)
			return store.BackupInfo{Origin: r.origin, Segments: r.segments}, errors.Join(err, r.failure)
		},
		Report: func(_ context.Context, x client.BackupReport) error { r.reports = append(r.reports, x); return nil },
	}
	return r
}

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

func (r *rig) put(name string) string {
	r.t.Helper()
	if err := r.Store.Put(r.t.Context(), name, func(w io.Writer) error { _, err := io.WriteString(w, "x"); return err }); err != nil {
		r.t.Fatal(err)
	}
	return name
}

// putBackup stores a backup of the rig's cluster with its mark.
func (r *rig) putBackup(age time.Duration) string {
	name := newName(time.Now().Add(-age))
	r.put(markOf(name, ownCluster))
	return r.put(name)
}

// wantFiles expects a mark beside each backup.
func (r *rig) wantFiles(want ...string) {
	r.t.Helper()
	for _, name := range want {
		if _, isBackup := timeOf(name); isBackup {
			want = append(want, markOf(name, ownCluster))
		}
	}
	var got []string
	err := r.Store.Files(r.t.Context(), "", func(name string, _ int64) { got = append(got, name) })
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); err != nil || diff != "" {
		r.t.Errorf("files (-want +got): %s %v", diff, err)
	}
}

// exercise is what every kind of store has to pass.
func (r *rig) exercise(o S3Options) {
	t, ctx := r.t, r.t.Context()
	foreign := r.put("bursar-notes.txt")
	oldest, old := r.putBackup(2*time.Hour), r.putBackup(time.Hour)

	r.failure = errors.New("the node went away")
	if _, err := r.Once(ctx); !errors.Is(err, r.failure) || len(r.reports) != 1 || r.reports[0].Error == "" {
		t.Errorf("a failed backup: %v, reported as %+v", err, r.reports)
	}
	r.wantFiles(foreign, oldest, old)

	r.failure = nil
	b := must(r.Once(ctx))
	r.wantFiles(foreign, old, b.Name)
	if want := (client.BackupReport{Location: b.Location, Bytes: b.Bytes}); len(r.reports) != 2 || r.reports[1] != want {
		t.Errorf("reports: %+v, want %+v last", r.reports, want)
	}
	for _, location := range []string{r.Store.Location(""), b.Location} {
		s, name, err := Find(ctx, location, o)
		if err != nil || name != b.Name {
			t.Fatalf("%s means %s, want %s: %v", location, name, b.Name, err)
		}
		in := must(s.Get(ctx, name))
		stored := must(io.ReadAll(in))
		in.Close()
		if got := must(io.ReadAll(must(Decrypt(bytes.NewReader(stored), r.keyFile)))); !bytes.Equal(got, r.content) || bytes.Contains(stored, r.content[:13]) {
			t.Errorf("%d bytes have come back of %d, or they are stored in the clear", len(got), len(r.content))
		}
	}
}

func TestADirectoryKeepsTheNewestGoodBackups(t *testing.T) {
	newRig(t, dir(t.TempDir())).exercise(S3Options{})
}

func TestBackupsFromTheFutureNeitherPushOutNorPassForTheNewest(t *testing.T) {
	r := newRig(t, dir(t.TempDir()))
	r.putBackup(2 * time.Hour)
	good, ahead := r.putBackup(time.Hour), r.putBackup(-2*time.Hour)
	r.wantFiles(good, ahead, must(r.Once(t.Context())).Name)
	if _, name, err := Find(t.Context(), r.Store.Location(""), S3Options{}); err == nil || !strings.Contains(err.Error(), ahead) {
		t.Errorf("the newest backup is %q: %v", name, err)
	}
}

func TestTwoJobsAtOnceDoNotDeleteEachOthersBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, dir(t.TempDir()))
		r.Keep = 1
		other, later := r.Job, Backup{}
		r.Take = func(ctx context.Context, _ io.Writer) (store.BackupInfo, error) {
			time.Sleep(time.Second)
			later, _, _ = other.store(ctx)
			return store.BackupInfo{Origin: r.origin}, nil
		}
		b := must(r.Once(t.Context()))
		r.wantFiles(b.Name, later.Name) // the other job may delete the first now
	})
}

func TestOnlyAbandonedPartialFilesAreSweptUp(t *testing.T) {
	r := newRig(t, dir(t.TempDir()))
	abandoned, busy, foreign := r.put("."+newName(time.Now())+"-1"), r.put("."+newName(time.Now())+"-2"), r.put(".profile")
	for _, name := range []string{abandoned, foreign} {
		if err := os.Chtimes(r.Store.Location(name), time.Time{}, must(os.Stat(r.Store.Location(busy))).ModTime().Add(-2*abandonedAfter)); err != nil {
			t.Fatal(err)
		}
	}
	r.wantFiles(busy, foreign, must(r.Once(t.Context())).Name)
}

// lagging lists only the files that it had at first. With forgets, it loses the others.
type lagging struct {
	dir
	listed  string
	forgets bool
}

func (l lagging) Files(_ context.Context, _ string, found func(string, int64)) error {
	found(l.listed, 1)
	return nil
}

func (l lagging) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if l.forgets {
		return nil, os.ErrNotExist
	}
	return l.dir.Get(ctx, name)
}

func TestABackupThatIsNotListedYetCountsUnlessItIsLost(t *testing.T) {
	for _, forgets := range []bool{false, true} {
		store := dir(t.TempDir())
		r := newRig(t, store)
		old := r.putBackup(time.Hour)
		r.Keep, r.Store = 1, lagging{store, old, forgets}
		b, err := r.Once(t.Context())
		if r.Store = store; (err != nil) != forgets {
			t.Errorf("the store loses it: %v; the job's error: %v", forgets, err)
		} else if forgets {
			r.wantFiles(old)
		} else {
			r.wantFiles(old, b.Name)
		}
	}
}

// lossy acknowledges files of which it drops the end.
type lossy struct{ dir }

func (l lossy) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	return errors.Join(l.dir.Put(ctx, name, write), os.Truncate(l.Location(name), 1))
}

func TestABackupThatTheStoreCutsShortReplacesNothing(t *testing.T) {
	r := newRig(t, lossy{dir(t.TempDir())})
	r.Keep = 1
	good := r.putBackup(time.Hour)
	if _, err := r.Once(t.Context()); err == nil || r.reports[0].Error == "" {
		t.Errorf("%v, reported as %+v", err, r.reports)
	}
	r.wantFiles(good)
}

func TestTheScheduleContinuesFromTheStoreAndRetriesSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, dir(t.TempDir())), time.Now()
		r.put(newName(began.Add(-4 * time.Hour)))
		r.put(newName(began.Add(100 * time.Hour))) // by a wrong clock
		var at []time.Duration
		r.Take = func(context.Context, io.Writer) (store.BackupInfo, error) {
			if at = append(at, time.Since(began)); len(at) == 2 {
				return store.BackupInfo{}, errors.New("no leader")
			}
			return store.BackupInfo{Origin: r.origin}, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Hour)
		defer cancel()
		r.Every(ctx, 6*time.Hour)
		if want := []time.Duration{2 * time.Hour, 8 * time.Hour, 8*time.Hour + retryAfter, 14*time.Hour + retryAfter}; !slices.Equal(at, want) {
			t.Errorf("backups at %v, want %v", at, want)
		}
	})
}

func TestAWrongKeyOrDamageIsNamed(t *testing.T) {
	r, other := newRig(t, dir(t.TempDir())), newRig(t, nil)
	b := must(r.Once(t.Context()))
	stored := must(os.ReadFile(b.Location))
	for keyFile, want := range map[string]string{"": "--backup-key-file", other.keyFile: "a different key", b.Location: "has no private key"} {
		if _, err := Decrypt(bytes.NewReader(stored), keyFile); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q: %v, want %q", keyFile, err, want)
		}
	}
	if _, err := io.ReadAll(must(Decrypt(bytes.NewReader(stored[:len(stored)-1]), r.keyFile))); err == nil {
		t.Error("a backup without its last byte is read")
	}
	private := strings.Fields(string(must(os.ReadFile(r.keyFile))))[4]
	if _, err := Recipients([]string{private}); err == nil || strings.Contains(err.Error(), private) {
		t.Errorf("a private key in place of a public one: %v", err)
	}
	if _, err := NewKey(r.keyFile); !errors.Is(err, os.ErrExist) {
		t.Errorf("a key is written over: %v", err)
	}
}
