package backup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// as returns the job of another cluster, with the same store and keys.
func (r *rig) as(cluster string, lineage schema.Lineage) *rig {
	other := newRig(r.t, r.Store)
	other.keyFile, other.Recipients, other.origin = r.keyFile, r.Recipients, store.BackupOrigin{Cluster: cluster, Lineage: lineage}
	other.Segment = func(_ context.Context, _ string, through uint64) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(fmt.Sprint(through))), nil
	}
	return other
}

func (r *rig) later() (Backup, error) {
	time.Sleep(time.Hour)
	return r.Once(r.t.Context())
}

func (r *rig) owners() (all []string) {
	for _, b := range must(List(r.t.Context(), r.Store)) {
		all = append(all, b.Cluster)
	}
	return all
}

// nestedStore lists recursively, as a bucket does.
type nestedStore struct{ dir }

func (s nestedStore) Files(_ context.Context, prefix string, found func(string, int64)) error {
	return filepath.Walk(string(s.dir), func(path string, info os.FileInfo, err error) error {
		if name := filepath.ToSlash(must(filepath.Rel(string(s.dir), path))); err == nil && !info.IsDir() && strings.HasPrefix(name, prefix) {
			found(name, info.Size())
		}
		return err
	})
}

// A cluster, a copy of it and a stranger in a nested location back up and drop segments in any order, for weeks.
func TestEachClusterKeepsItsNewestBackupsWhateverOthersDoAtTheSamePlace(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			dice, outer := rand.New(rand.NewPCG(seed, 75)), t.TempDir()
			inner := filepath.Join(outer, "bursar-staging")
			if err := os.Mkdir(inner, 0o700); err != nil {
				t.Fatal(err)
			}
			base := newRig(t, nestedStore{dir(outer)})
			jobs := []*rig{base.as("clu_A", ""), base.as("clu_B", "clu_A@7"), base.as("clu_C", "")}
			jobs[2].Store = nestedStore{dir(inner)}
			kept := map[*rig][]Backup{}
			for step := range 12 {
				r := jobs[min(step, dice.IntN(len(jobs)))]
				r.segments = nil
				for _, n := range dice.Perm(4)[:2] {
					content := fmt.Append(nil, n)
					r.segments = append(r.segments, segment.File{Account: "acme", Through: uint64(n), Bytes: int64(len(content)), Hash: sha256.Sum256(content)})
				}
				time.Sleep(2 * abandonedAfter)
				kept[r] = slices.Insert(kept[r], 0, must(r.Once(t.Context())))
				for r, all := range kept {
					for i, b := range all {
						names := append(must(readList(t.Context(), r.Store, listOf(b.Name))), b.Name, listOf(b.Name), checksumsOf(b.Name), markOf(b.Name, b.Cluster))
						for _, name := range names {
							if _, err := os.Stat(r.Store.Location(name)); (err == nil) != (i < r.Keep) {
								t.Fatalf("seed %d, step %d: %s of backup %d of %s: %v", seed, step, name, i, b.Cluster, err)
							}
						}
					}
				}
			}
		})
	}
}

func TestAStrangersLocationIsRefusedUnlessItIsTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newRig(t, dir(t.TempDir()))
		only, second := must(first.later()), first.as("clu_B", "")
		if _, err := second.later(); err == nil || !strings.Contains(second.reports[0].Error, "--take-over "+ownCluster) {
			t.Errorf("%v, reported as %+v", err, second.reports)
		}
		first.wantFiles(only.Name)
		second.TakeOver = []string{ownCluster}
		for _, want := range [][]string{{"clu_B", ownCluster}, {"clu_B", "clu_B"}} {
			if must(second.later()); !slices.Equal(second.owners(), want) {
				t.Errorf("the backups are of %v, want %v", second.owners(), want)
			}
		}
	})
}

func TestABackupWithoutAMarkExpiresOnlyIfItsClusterHasReportedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, dir(t.TempDir()))
		r.put(newName(time.Now().Add(-time.Hour)))
		r.origin.Stored = []string{"s3://bucket/" + r.put(newName(time.Now()))}
		must(r.later())
		must(r.later())
		if want := []string{ownCluster, ownCluster, Unmarked}; !slices.Equal(r.owners(), want) {
			t.Errorf("the backups are of %v, want %v", r.owners(), want)
		}
		r.TakeOver = []string{Unmarked}
		if must(r.later()); len(r.owners()) != r.Keep {
			t.Errorf("after they were taken over, the backups are of %v", r.owners())
		}
	})
}

func TestTheNewestBackupIsChosenOnlyFromOneLineOfClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newRig(t, dir(t.TempDir()))
		second := first.as("clu_B", ownCluster+"@7")
		for i, step := range []struct {
			job       *rig
			ambiguous bool
		}{{first, false}, {second, false}, {first, true}, {second, true}} {
			b := must(step.job.later())
			if _, name, err := Find(t.Context(), first.Store.Location(""), S3Options{}); (err != nil) != step.ambiguous || name != b.Name {
				t.Errorf("after backup %d the newest is %s: %v", i, name, err)
			}
		}
	})
}

func FuzzParseMark(f *testing.F) {
	f.Add("bursar-20260301T120000.000Z-k3q7.clu_01JB.owner")
	f.Fuzz(func(t *testing.T, name string) {
		if backup, cluster, ok := parseMark(name); ok && (markOf(backup, cluster) != name || strings.Contains(name, "/")) {
			t.Errorf("%q is read as the mark of %q by %q", name, backup, cluster)
		}
	})
}
