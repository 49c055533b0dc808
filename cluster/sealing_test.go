package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// memArchive is an Archive in memory.
type memArchive struct {
	files sync.Map
	down  atomic.Bool

	location string
	locked   atomic.Bool  // as under a retention lock, no file is replaced
	refusals atomic.Int64 // of writes, for that reason
}

var errArchiveDown = errors.New("the archive is down")

func (a *memArchive) Put(_ context.Context, name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if a.down.Load() {
		return errArchiveDown
	}
	if _, exists := a.files.Load(name); exists && a.locked.Load() {
		a.refusals.Add(1)
		return errors.New("the file is under a retention lock")
	}
	if err := write(&b); err != nil {
		return err
	}
	a.files.Store(name, b.Bytes())
	return nil
}

func (a *memArchive) Get(_ context.Context, name string) (io.ReadCloser, error) {
	b, ok := a.files.Load(name)
	if a.down.Load() {
		return nil, errArchiveDown
	} else if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(b.([]byte))), nil
}

func (a *memArchive) Delete(_ context.Context, name string) error { a.files.Delete(name); return nil }
func (a *memArchive) Location(name string) string                 { return "mem://" + a.location + name }

func (a *memArchive) Files(_ context.Context, _ string, found func(string, int64)) error {
	if a.down.Load() {
		return errArchiveDown
	}
	for name, b := range a.files.Range {
		found(name.(string), int64(len(b.([]byte))))
	}
	return nil
}

// sealingRig is a cluster that seals the lines of account acme after two seconds.
type sealingRig struct {
	*rig
	events int
}

func startSealing(r *rig, edit func(p *machine)) *sealingRig {
	for _, p := range r.peers {
		p.config.Sealing.After = 2 * time.Second
		p.config.Tuning.TrailingLogs, p.config.Tuning.SnapshotThreshold, p.config.Tuning.SnapshotInterval = 8, 8, time.Second
		edit(p)
	}
	r.startAll()
	r.leader().mustPut("acme", "Acme")
	return &sealingRig{rig: r}
}

func (r *sealingRig) record(n int) {
	var events []schema.Event
	for range n {
		r.events++
		events = append(events, schema.Event{Account: "acme", ID: fmt.Sprint("evt-", r.events), Node: 1, At: time.Now().UnixMilli(), Chain: []string{"acme"},
			Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}}})
	}
	r.eventually(30*time.Second, "the events are settled", func() bool {
		p := r.leader()
		if p == nil {
			return false
		}
		me := p.node.nodes.Load().named(p.name)
		_, err := p.node.Reconcile(r.within(5*time.Second), &schema.Part{Node: me.Num, Boot: me.Boot, Events: events})
		return err == nil
	})
}

func (p *machine) segments() []schema.Segment {
	list, _, _ := p.machine.ListSegments("acme", 0, ledger.MaxPage)
	return list
}

func (p *machine) copies() (n int) {
	for _, s := range p.segments() {
		if p.machine.SegmentFiles().Has(&s.File) {
			n++
		}
	}
	return n
}

// awaitSealed waits until every running node knows that all lines are sealed, and nothing is left to evict.
func (r *sealingRig) awaitSealed() {
	r.t.Helper()
	for _, p := range r.peers {
		r.eventually(time.Minute, p.name+" sees all lines sealed", func() (done bool) {
			if done = p.node == nil; !done {
				p.machine.View(func(v *fsm.View) {
					x := v.Ledgers()
					done = len(x) == 1 && x[0].Sealed >= uint64(r.events) && x[0].Sealed == x[0].Last && v.NextEviction("acme") == nil
				})
			}
			return done
		})
	}
}

func (r *sealingRig) wantWhole(p *machine, lines int) {
	r.t.Helper()
	out, err := report.Verify(r.within(time.Minute), p.machine, "acme", nil)
	if err != nil || !out.Sound() || out.Lines != uint64(lines) {
		r.t.Fatalf("the ledger on %s, of %d lines: %+v, %v", p.name, lines, out, err)
	}
}

func TestPowerFailuresDuringSealingLoseNoLine(t *testing.T) {
	for seed, archive := range []*memArchive{nil, {}} {
		inBubble(t, 3, func(base *rig) {
			dice := rand.New(rand.NewPCG(uint64(seed), 1))
			r := startSealing(base, func(p *machine) {
				if archive != nil {
					p.config.Sealing.Archive, p.config.Sealing.CacheBytes = archive, 1
				}
			})
			for round := range 4 {
				r.record(150)
				// The power fails as soon as a node has the file, the entry, or the eviction.
				witness := r.peers[r.names()[dice.IntN(3)]]
				listed := len(witness.segments())
				files, _ := witness.fs.List("/data/state/segments/acme")
				for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
					if now, _ := witness.fs.List("/data/state/segments/acme"); round%2 == 0 && len(now) > len(files) || len(witness.segments()) > listed {
						break
					}
				}
				time.Sleep(time.Duration(dice.IntN(3)*6) * time.Millisecond)
				for _, name := range r.names() {
					r.peers[name].crash()
				}
				r.startAll()
			}
			r.awaitSealed()
			for _, p := range r.peers {
				r.wantWhole(p, r.events)
			}
			r.sameState()
		})
	}
}

func TestNoLineLeavesTheStoreUnlessAMajorityHasItsSegment(t *testing.T) {
	inBubble(t, 3, func(base *rig) {
		var full atomic.Bool
		r := startSealing(base, func(p *machine) {
			p.wrapFS = func(inner vfs.FS) vfs.FS {
				return errorfs.Wrap(inner, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if full.Load() && op.Kind == errorfs.OpFileSync && strings.Contains(op.Path, "segments") && p.node.lead.Load() == nil {
						return errors.New("no space left on device")
					}
					return nil
				}))
			}
		})
		full.Store(true)
		r.record(200)
		time.Sleep(10 * time.Second)
		leader := r.leader()
		if err := leader.node.Status().Segments.SealingError; len(leader.segments()) != 0 || !strings.Contains(fmt.Sprint(err), "1 of 3 voters") {
			t.Fatalf("%d segments are listed: %v", len(leader.segments()), err)
		}
		r.record(10)
		full.Store(false)
		r.awaitSealed()
		leader.crash()
		r.wantWhole(r.followers()[0], r.events)
	})
}

func TestANewNodeServesSealedLinesAndTheLastCopiesAreNotRemoved(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		r := startSealing(base, func(*machine) {})
		first := r.leader()
		r.record(200)
		r.awaitSealed()
		for i := range 20 {
			first.mustPut("acme", fmt.Sprint(i))
		}
		time.Sleep(5 * time.Second) // the log is truncated
		second := r.add("n2", 0, []string{first.addr})
		full := second.fillDisk()
		second.start()
		if err := second.node.CountSegments(r.within(20 * time.Second)); err != nil || second.node.Status().Segments.Missing != 1 {
			t.Fatalf("when the new node may be ready: %+v, %v", second.node.Status().Segments, err)
		}
		time.Sleep(10 * time.Second)
		if second.installs.Load() != 1 || second.copies() != 0 || len(first.node.voters()) != 1 {
			t.Fatalf("the new node has installed %d snapshots and has %d segments; the voters are %v", second.installs.Load(), second.copies(), first.node.voters())
		}
		if err := second.node.Remove(r.within(10*time.Second), tester, first.name); !errors.Is(err, schema.ErrConflict) {
			t.Fatalf("the only node with the history is removed: %v", err)
		}
		full.Store(false)
		r.settle(2)

		path := "/data/state/segments/" + second.segments()[0].File.Name()
		if err := second.fs.Remove(path); err != nil {
			t.Fatalf("the new voter lacks the history: %v", err)
		}
		void := fsm.Correct{Account: "acme", Items: []fsm.Correction{{ID: "c", Event: "evt-1", Kind: schema.KindVoid}}}
		if _, err := second.node.Propose(r.within(10*time.Second), tester, void); err != nil {
			t.Fatal(err)
		}
		r.wantWhole(second, r.events+1)
		if err := second.node.Remove(r.within(10*time.Second), tester, first.name); err != nil {
			t.Fatal(err)
		}
	})
}

func TestSealingWaitsForTheArchiveAndOnlyArchivedCopiesAreDeleted(t *testing.T) {
	inBubble(t, 3, func(base *rig) {
		shared := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive, p.config.Sealing.CacheBytes = shared, 1 })
		leader, cached, apart := r.leader(), r.followers()[0], r.followers()[1]
		apart.close()
		apart.config.Sealing.Archive = &memArchive{} // the same location, and other files
		apart.start()
		r.settle(3)

		shared.down.Store(true)
		r.record(200)
		time.Sleep(10 * time.Second)
		if err := leader.node.Status().Segments.ArchiveError; len(leader.segments()) != 0 || !errors.Is(err, errArchiveDown) {
			t.Fatalf("%d segments are listed: %v", len(leader.segments()), err)
		}
		shared.down.Store(false)
		r.awaitSealed()
		time.Sleep(3 * time.Second)
		if s := leader.segments(); len(s) != 1 || s[0].Archive == "" || leader.copies()+cached.copies() != 0 || apart.copies() != 1 {
			t.Fatalf("segments %+v; the nodes have %d, %d and %d copies", s, leader.copies(), cached.copies(), apart.copies())
		}

		apart.close()
		shared.down.Store(true)
		_, _, err := cached.machine.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, 1)
		if _, named := errors.AsType[*segment.UnavailableError](err); !named {
			t.Errorf("a page while no copy can be had: %v", err)
		}
		shared.down.Store(false)
		r.wantWhole(cached, r.events)
		time.Sleep(2 * schema.DefaultMaxStaleness) // until no write waits for the stopped node
		backup := cached.backup()
		fresh := r.add("n4", 0, nil)
		if _, err := fresh.restore(backup); err != nil {
			t.Fatal(err)
		}
		fresh.start()
		r.wantWhole(fresh, r.events)
	})
}

func TestARestoredClusterUsesOnlyAnArchiveOfItsOwn(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		old := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = old })
		p := r.leader()
		archive := func(lines int) {
			r.record(lines)
			r.awaitSealed()
			time.Sleep(3 * time.Second)
		}
		archive(200)
		backup := p.backup()
		archive(100)
		later := p.segments()[1].File
		p.close()

		fresh := r.add("n4", 0, nil)
		if _, err := fresh.restore(backup); err != nil {
			t.Fatal(err)
		}
		fresh.config.Sealing = p.config.Sealing
		fresh.start()
		for _, step := range []struct{ refusal, remove string }{{"is the archive of the cluster", archiveMarker}, {later.Name(), later.Name()}} {
			time.Sleep(10 * time.Second)
			if s := fresh.node.Status().Segments; !strings.Contains(fmt.Sprint(s.ArchiveError), step.refusal) || s.Unarchived != 1 {
				t.Fatalf("%+v, want an error with %q", s, step.refusal)
			}
			old.files.Delete(step.remove)
		}
		time.Sleep(10 * time.Second)
		if s := fresh.node.Status().Segments; s.ArchiveError != nil || s.Unarchived != 0 {
			t.Fatalf("%+v", s)
		}

		old.files.Clear() // as when a mount is lost
		time.Sleep(10 * time.Second)
		if err := fresh.node.Status().Segments.ArchiveError; !strings.Contains(fmt.Sprint(err), "has none of the files") {
			t.Errorf("with an empty archive: %v", err)
		}
		for name := range old.files.Range {
			t.Errorf("%s is written to the mount point", name)
		}
	})
}

func TestALostSegmentIsCountedAndHoldsUpNoOther(t *testing.T) {
	for _, archivedFirst := range []bool{false, true} {
		inBubble(t, 1, func(base *rig) {
			shared := &memArchive{}
			r := startSealing(base, func(p *machine) {
				if archivedFirst {
					p.config.Sealing.Archive = shared
				}
			})
			r.record(200)
			r.awaitSealed()
			time.Sleep(3 * time.Second)
			p := r.leader()
			lost := p.segments()[0].File
			p.close()
			if err := p.fs.Remove("/data/state/segments/" + lost.Name()); err != nil {
				t.Fatal(err)
			}
			shared.files.Delete(lost.Name())
			p.config.Sealing.Archive = shared
			p.start()
			r.settle(1)
			r.record(100)
			time.Sleep(20 * time.Second)
			if s, all := p.node.Status().Segments, p.segments(); s.Missing != 1 || s.ArchiveError != nil || len(all) != 2 || all[1].Archive != s.Mark {
				t.Errorf("archived first: %t: %+v, %+v", archivedFirst, s, all)
			}
		})
	}
}

func TestTheArchiveIsRepairedAndReportsFetchOnlyIndexes(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		shared := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
		r.record(200)
		r.awaitSealed()
		p := r.leader()
		r.eventually(time.Minute, "the segment is archived", func() bool { return p.segments()[0].Archive != "" })
		f := &p.segments()[0].File
		shared.files.Store(f.Name(), make([]byte, f.Bytes))
		shared.files.Delete(f.Index().Name())
		r.eventually(time.Minute, "the archive is repaired", func() bool {
			_, index := shared.files.Load(f.Index().Name())
			return index && ArchiveSource(shared)(r.within(time.Second), f, func(r io.Reader) error { return f.Copy(io.Discard, r) }) == nil
		})

		p.close()
		if err := p.fs.RemoveAll("/data/state/segments"); err != nil {
			t.Fatal(err)
		}
		p.start()
		s, err := report.DraftStatement(r.within(time.Minute), p.machine, "acme", fsm.StatementQuery{})
		if err != nil || s.Lines.Count != 200 || p.copies() != 0 {
			t.Fatalf("the statement %+v has fetched %d segments: %v", s, p.copies(), err)
		}
	})
}
