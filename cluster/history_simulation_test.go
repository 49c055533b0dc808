package cluster

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// The simulation of sealed history runs three real nodes in virtual time. From a seed it damages and deletes files, on
// nodes and in the archive, loses and replaces disks, moves the archive, and restores backups, in any order. At some point a
// second cluster is restored beside the first, at the same archive, and purges and backs up (archive_owner_test.go).
//
// The oracle reads the disks and the archive itself. A segment is excused only if a fault has left no sound copy of it.
// Every other segment must have a sound copy before each fault, and at the end be readable through every node, be on a
// majority or in the archive, and be reported so.

var (
	historySeeds     = flag.Int("history-seeds", 0, "how many seeds the simulation of sealed history runs; 0: the fixed ones")
	historyFirstSeed = flag.Uint64("history-first-seed", 1, "the first of them")
)

const historySteps = 14

func TestSealedHistorySurvivesFaultsInAnyOrder(t *testing.T) {
	seeds := *historySeeds
	if seeds == 0 {
		seeds = suite.Size(2, 12)
	}
	if testing.Short() {
		seeds = min(seeds, 2)
	}
	for i := range uint64(seeds) {
		seed := *historyFirstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, 3, func(base *rig) { simulateHistory(base, seed) })
		})
	}
}

type historyWorld struct {
	*sealingRig
	dice    *rand.Rand
	config  Config      // of a new node
	archive *memArchive // nil: none
	made    int         // nodes and archives, for their names
	excused map[string]bool
	story   []string

	backup       []byte
	backupEvents int
}

func simulateHistory(base *rig, seed uint64) {
	w := &historyWorld{dice: rand.New(rand.NewPCG(seed, 55)), made: 3, excused: map[string]bool{}}
	defer func() {
		if base.t.Failed() {
			base.t.Logf("the steps were: %q", w.story)
		}
	}()
	cache := []int64{1, 30 << 10, 1 << 30}[w.dice.IntN(3)]
	if seed%3 != 0 {
		w.archive = &memArchive{}
	}
	w.sealingRig = startSealing(base, func(p *machine) {
		if w.archive != nil {
			p.config.Sealing.Archive, p.config.Sealing.CacheBytes = w.archive, cache
		}
		w.config = p.config
	})
	w.seal()
	w.seal()
	w.takeBackup()
	steps := []func(){
		w.seal, w.takeBackup, w.restore, w.moveArchive, w.outage, w.crash, w.read, w.loseDisk,
		w.replaceDisk, w.replaceDisk, w.harmNodes, w.harmNodes, w.harmNodes, w.harmArchive, w.harmArchive,
	}
	for step := range uint64(historySteps) {
		if step == seed%historySteps {
			w.secondCluster(seed%2 == 0)
		}
		steps[w.dice.IntN(len(steps))]()
		time.Sleep([]time.Duration{0, 0, 100 * time.Millisecond, 3 * time.Second}[w.dice.IntN(4)])
	}
	w.judge()
}

func (w *historyWorld) note(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func (w *historyWorld) anyNode() *machine { return w.peers[w.names()[w.dice.IntN(len(w.peers))]] }

func (w *historyWorld) awaitLeader() (p *machine) {
	w.eventually(time.Minute, "there is a leader", func() bool { p = w.leader(); return p != nil })
	return p
}

func (w *historyWorld) listed() []schema.Segment { return w.awaitLeader().segments() }

func (w *historyWorld) anyFile() *segment.File {
	all := w.listed()
	return &all[w.dice.IntN(len(all))].File
}

// soundCopies looks at the disks of the cluster's nodes, and at its archive.
func (w *historyWorld) soundCopies(f *segment.File) (onNodes int, inArchive bool) {
	for _, p := range w.peers {
		if sha256.Sum256(p.file(f)) == f.Hash {
			onNodes++
		}
	}
	return onNodes, w.archive != nil && sha256.Sum256(w.archive.file(f.Name())) == f.Hash
}

func (w *historyWorld) withoutCopy(listed []schema.Segment) (names []string) {
	for i := range listed {
		if onNodes, inArchive := w.soundCopies(&listed[i].File); onNodes == 0 && !inArchive {
			names = append(names, listed[i].File.Name())
		}
	}
	return names
}

// fault does harm while every node is idle. What had no copy before it, the cluster has lost by itself.
func (w *historyWorld) fault(harm func()) {
	w.t.Helper()
	listed := w.listed()
	synctest.Wait()
	for _, name := range w.withoutCopy(listed) {
		if !w.excused[name] {
			w.t.Fatalf("LOST: %s had a sound copy after every fault, and has none now", name)
		}
	}
	harm()
	for _, name := range w.withoutCopy(listed) {
		w.excused[name] = true
	}
}

func (w *historyWorld) seal() {
	w.note("seal")
	w.record(70)
	w.awaitSealed()
}

// harmNodes damages or deletes one segment on one to three nodes.
func (w *historyWorld) harmNodes() {
	f := w.anyFile()
	w.fault(func() {
		for range 1 + w.dice.IntN(3) {
			if p := w.anyNode(); w.dice.IntN(2) == 0 {
				w.note("flip a bit of %d on %s", f.From, p.name)
				p.flipBit(f)
			} else {
				w.note("delete %d on %s", f.From, p.name)
				_ = p.fs.Remove(segmentPath(f)) // it may have no copy
				if dir, err := p.fs.OpenDir("/data/state/segments/acme"); err == nil {
					_ = errors.Join(dir.Sync(), dir.Close()) // or a power failure brings the file back
				}
			}
		}
	})
}

func (w *historyWorld) harmArchive() {
	if w.archive == nil {
		w.harmNodes()
		return
	}
	f := w.anyFile()
	w.fault(func() {
		switch w.dice.IntN(4) {
		case 0:
			w.note("delete %d in the archive", f.From)
			w.archive.files.Delete(f.Name())
		case 1:
			w.note("delete the index of %d in the archive", f.From)
			w.archive.files.Delete(f.Index().Name())
		default:
			w.note("flip a bit of %d in the archive", f.From)
			w.archive.flipBit(f)
		}
	})
}

func (w *historyWorld) outage() {
	if w.archive != nil {
		w.note("archive down")
		w.archive.down.Store(true)
		time.Sleep(3 * time.Second)
		w.archive.down.Store(false)
	}
}

func (w *historyWorld) crash() {
	p := w.anyNode()
	w.note("power failure of %s", p.name)
	p.crash()
	p.start()
	w.settle(3)
}

// read has one node read every segment, which fills its cache.
func (w *historyWorld) read() { w.readThrough(w.anyNode()) }

func (w *historyWorld) readThrough(p *machine) {
	w.t.Helper()
	w.note("read through %s", p.name)
	for _, s := range w.listed() {
		err := p.machine.SegmentFiles().Export(w.within(time.Minute), &s.File, io.Discard)
		if err != nil && !w.excused[s.File.Name()] {
			w.t.Fatalf("UNREADABLE through %s: %v", p.name, err)
		}
	}
}

// replaceDisk is an operator's plan, and no fault: if the removal is allowed, the disk is thrown away.
func (w *historyWorld) replaceDisk() {
	p, stopped := w.anyNode(), w.dice.IntN(2) == 0
	if stopped {
		p.close()
	}
	err := w.awaitLeader().node.Remove(w.within(time.Minute), tester, p.name)
	w.note("replace %s, stopped: %t: %v", p.name, stopped, err)
	switch {
	case err == nil:
		w.discard(p)
		w.addNode().start()
	case !errors.Is(err, schema.ErrConflict):
		w.t.Fatal(err)
	case stopped:
		p.start()
	}
	w.settle(3)
}

func (w *historyWorld) loseDisk() {
	p := w.anyNode()
	w.note("the disk of %s is lost", p.name)
	p.crash()
	w.awaitLeader()
	w.fault(func() { delete(w.peers, p.name) })
	w.eventually(time.Minute, "the dead node is removed", func() bool {
		remove := w.awaitLeader().node.Remove
		if len(w.excused) > 0 {
			remove = w.awaitLeader().node.RemoveAcceptingLoss
		}
		return remove(w.within(time.Minute), tester, p.name) == nil
	})
	w.addNode().start()
	w.settle(3)
}

func (w *historyWorld) discard(p *machine) {
	if p.node != nil {
		p.close()
	}
	delete(w.peers, p.name)
}

func (w *historyWorld) addNode() *machine {
	var join []string
	for _, name := range w.names() {
		join = append(join, w.peers[name].addr)
	}
	w.made++
	p := w.add(fmt.Sprint("n", w.made), 0, join)
	tuning := w.config.Tuning
	tuning.OpenStores = p.config.Tuning.OpenStores
	p.config.Sealing, p.config.Tuning = w.config.Sealing, tuning
	return p
}

func (w *historyWorld) useArchive(a *memArchive) { w.archive, w.config.Sealing.Archive = a, a }

// moveArchive follows the manual: copy, restart, and copy what was added meanwhile.
func (w *historyWorld) moveArchive() {
	if w.archive == nil {
		return
	}
	w.note("move the archive")
	w.made++
	old, moved := w.archive, w.archive.copyTo(fmt.Sprint(w.made, "/"))
	w.restartWith(func(s *Sealing) { s.Archive = moved })
	for _, s := range w.listed() {
		if b := old.file(s.File.Name()); sha256.Sum256(b) == s.File.Hash {
			moved.files.Store(s.File.Name(), b)
		}
	}
	w.useArchive(moved)
}

func (w *historyWorld) takeBackup() {
	if len(w.excused) == 0 {
		w.note("back up")
		w.awaitLeader().mustPut("acme", "Acme") // returns once no write waits for a node that has left
		w.backup, w.backupEvents = w.awaitLeader().backup(), w.events
	}
}

func (w *historyWorld) secondCluster(drill bool) {
	if w.takeBackup(); w.archive == nil || len(w.excused) > 0 {
		return
	}
	w.note("a second cluster, as a drill: %t", drill)
	w.eventually(time.Minute, "the archive has a marker", func() bool { return w.archive.file(archiveMarker) != nil })
	w.fault(func() {})
	w.runBeside(w.backup, w.archive, drill)
	w.fault(func() {})
}

// restore destroys every disk. With an archive, the segments of the backup go to a new one, and to no node.
func (w *historyWorld) restore() {
	w.note("restore")
	w.fault(func() {})
	for _, name := range w.names() {
		w.discard(w.peers[name])
	}
	if w.archive != nil {
		w.made++
		w.useArchive(&memArchive{location: fmt.Sprint(w.made, "/")})
	}
	first := w.addNode()
	if _, err := first.restore(w.backup); err != nil {
		w.t.Fatal(err)
	}
	if w.archive != nil && w.dice.IntN(3) > 0 {
		w.note("into the archive")
		w.moveToArchive(first)
	}
	w.events, w.excused = w.backupEvents, map[string]bool{}
	first.start()
	w.addNode().start()
	w.addNode().start()
	w.settle(3)
}

func (w *historyWorld) moveToArchive(p *machine) {
	const folder = "/data/state/segments/acme/"
	names, _ := p.fs.List(folder)
	for _, name := range names {
		in, err := p.fs.Open(folder + name)
		if err != nil {
			w.t.Fatal(err)
		}
		b, err := io.ReadAll(in)
		if err := errors.Join(err, in.Close(), p.fs.Remove(folder+name)); err != nil {
			w.t.Fatal(err)
		}
		w.archive.files.Store("acme/"+name, b)
	}
}

func (w *historyWorld) judge() {
	w.t.Helper()
	w.fault(func() {})
	listed := w.listed()
	// No reader helps: the nodes must find every fault, and repair it, by themselves.
	w.eventually(3*time.Minute, "every segment that has a sound copy is on a majority, or in the archive", func() bool {
		time.Sleep(time.Second)
		return !slices.ContainsFunc(listed, func(s schema.Segment) bool {
			onNodes, inArchive := w.soundCopies(&s.File)
			return onNodes < 2 && !inArchive && !w.excused[s.File.Name()]
		})
	})
	lost := len(w.withoutCopy(listed))
	w.awaitCopies(lost, lost)
	for _, name := range w.names() {
		w.readThrough(w.peers[name])
	}
	if lost == 0 {
		w.wantWhole(w.awaitLeader(), w.events)
	}
}
