package cluster

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// spiedArchive fails the test at every change but those of a roll call.
type spiedArchive struct {
	*memArchive
	t *testing.T
}

func (a spiedArchive) changes(name string) {
	if name != rollCallFile && !strings.HasPrefix(name, "bursar-running-") {
		a.t.Errorf("the second cluster changes %s in the first one's archive", name)
	}
}

func (a spiedArchive) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	a.changes(name)
	return a.memArchive.Put(ctx, name, write)
}

func (a spiedArchive) Delete(ctx context.Context, name string) error {
	a.changes(name)
	return a.memArchive.Delete(ctx, name)
}

// beside returns the only node of another cluster on the same network.
func (r *rig) beside(archive Archive) (*sealingRig, *machine) {
	other := &rig{t: r.t, net: r.net, peers: map[string]*machine{}}
	p := other.add("copy", 0, nil)
	p.config.Sealing = Sealing{After: 2 * time.Second, Archive: archive, CacheBytes: 1}
	return &sealingRig{rig: other}, p
}

func (p *machine) purge(account string) {
	p.r.t.Helper()
	for _, body := range []fsm.Body{fsm.FreezeAccount{ID: account, Frozen: true}, fsm.DeleteAccount{ID: account, PurgeAfterMS: fsm.MinPurgeAfter.Milliseconds()}} {
		if _, err := p.node.Propose(p.r.within(time.Minute), tester, body); err != nil {
			p.r.t.Fatal(err)
		}
	}
	p.r.eventually(time.Minute, account+" is purged", func() bool { return len(p.node.deletions(isPurged)) > 0 })
}

// runBeside restores a second cluster at the archive of a running one, where it seals, backs up and purges.
func (r *sealingRig) runBeside(backup []byte, shared *memArchive, drill bool) {
	r.t.Helper()
	spied := spiedArchive{shared, r.t}
	second, p := r.beside(spied)
	var err error
	if drill {
		_, err = p.restoreWith(backup, RestoreOptions{Drill: true}, nil, Adoption{})
	} else if _, err = p.restoreWith(backup, RestoreOptions{}, spied, Adoption{SetAside: true}); errors.As(err, new(*RunningError)) {
		err = nil // and its operator starts it all the same
	} else {
		r.t.Fatalf("a restore at the archive of a running cluster: %v", err)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	second.startAll()
	defer p.close()
	second.events = r.events
	second.record(70)
	time.Sleep(5 * time.Second)
	if s := p.node.Status().Segments; drill && (s.ArchiveError != nil || s.SealingError != nil || s.Unarchived != 0) {
		r.t.Errorf("the drill has %+v", s)
	}
	second.wantWhole(p, second.events)
	if err := MayFillArchive(r.t.Context(), spied, r.infoOf(p.backup())); err == nil {
		r.t.Error("the second cluster's backup may be copied into the first one's archive")
	}
	p.purge("acme")
	time.Sleep(5 * time.Second)
}

func TestASecondClusterChangesNothingInTheArchiveOfARunningOne(t *testing.T) {
	for _, drill := range []bool{false, true} {
		inBubble(t, 1, func(base *rig) {
			shared := &memArchive{}
			r := startSealing(base, func(p *machine) { p.config.Sealing.Archive, p.config.Sealing.CacheBytes = shared, 1 })
			r.sealArchived(70)
			r.runBeside(r.leader().backup(), shared, drill)
			r.sealArchived(70)
			r.wantWhole(r.leader(), r.events)
			for name := range shared.files.Range {
				if _, _, ok := ledgerFile(name.(string)); !ok && name != archiveMarker {
					t.Errorf("%s is left in the archive", name)
				}
			}
		})
	}
}

func TestARestoreGetsTheArchiveOfAClusterThatIsSilentOrNamed(t *testing.T) {
	for _, runs := range []bool{false, true} {
		inBubble(t, 1, func(base *rig) {
			shared := &memArchive{}
			r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
			nested := "staging/" + r.sealArchived(70).Name()
			shared.files.Store(nested, []byte("of another cluster"))
			old, how := r.leader(), Adoption{SetAside: true}
			earlier, backup, later := old.backup(), old.backup(), old.backup()
			_, p := r.beside(shared)
			if _, err := p.restoreWith(backup, RestoreOptions{}, shared, Adoption{TakeOver: "clu_other"}); err == nil {
				t.Error("the archive is taken over by the name of another cluster")
			}
			if p.emptyDisk(); runs {
				how.TakeOver = old.settings().ClusterID
			} else {
				old.crash()
			}
			made, err := p.restoreWith(backup, RestoreOptions{}, shared, how)
			if err != nil {
				t.Fatal(err)
			}
			if owner, _, _ := readArchiveMarker(base.t.Context(), shared); owner.cluster != made.Cluster || shared.file(nested) == nil {
				t.Errorf("the archive is that of %+v, want %s; a nested file has %q", owner, made.Cluster, shared.file(nested))
			}
			for i, b := range [][]byte{earlier, backup, later} {
				if err := MayFillArchive(base.t.Context(), shared, r.infoOf(b)); (err == nil) != (i < 2) {
					t.Errorf("segments from backup %d, after a restore of backup 1: %v", i, err)
				}
			}
		})
	}
}

func TestOfTwoRollCallsAtOnceOnlyOneEndsInSilence(t *testing.T) {
	inBubble(t, 0, func(base *rig) {
		shared, first := &memArchive{}, make(chan error)
		go func() { first <- mustBeSilent(base.t.Context(), shared, "clu_1") }()
		time.Sleep(time.Second + time.Millisecond)
		if second := mustBeSilent(base.t.Context(), shared, "clu_1"); <-first == nil {
			t.Errorf("the first has lost its question, and takes that for silence; the second ends with %v", second)
		}
	})
}

func TestFilesOfAPurgedAccountLeaveTheArchiveAgainAndNoOthers(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		shared := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
		f := r.sealArchived(70)
		others := []string{"acme/" + archiveMarker, "acme/" + f.Name(), "acme/bursar-20260301T120000.000Z-k3q7.age", "acme2/" + f.Name()[len("acme/"):]}
		for _, name := range others {
			shared.files.Store(name, []byte("of another cluster, or account"))
		}
		r.leader().purge("acme")
		own := []string{f.Name(), f.Index().Name(), f.Name() + SetAsideSuffix}
		for range 2 {
			r.eventually(time.Minute, "the account's files are gone", func() bool {
				return shared.file(own[0]) == nil && shared.file(own[1]) == nil && shared.file(own[2]) == nil
			})
			time.Sleep(time.Second)
			for _, name := range own {
				shared.files.Store(name, []byte("back"))
			}
		}
		for _, name := range others {
			if shared.file(name) == nil {
				t.Errorf("%s is deleted", name)
			}
		}
	})
}
