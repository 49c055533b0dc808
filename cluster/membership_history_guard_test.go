package cluster

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// fillDisk has p's disk take no segment from its next start on, until the result is set to false.
func (p *machine) fillDisk() *atomic.Bool {
	full := new(atomic.Bool)
	full.Store(true)
	p.wrapFS = func(inner vfs.FS) vfs.FS {
		return errorfs.Wrap(inner, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind == errorfs.OpFileSync && strings.Contains(op.Path, ".incoming") {
				return errors.New("no space left on device")
			}
			return nil
		}))
	}
	return full
}

func segmentPath(f *segment.File) string { return "/data/state/segments/" + f.Name() }

// file returns the content of a segment on p's disk, or nil.
func (p *machine) file(f *segment.File) []byte {
	in, err := p.fs.Open(segmentPath(f))
	if err != nil {
		return nil
	}
	defer in.Close()
	b, _ := io.ReadAll(in)
	return b
}

// flipped returns a copy of b with one bit changed.
func flipped(b []byte) []byte {
	b = append([]byte(nil), b...)
	b[len(b)/2] ^= 1
	return b
}

// flipBit damages p's copy of a segment, if it has one.
func (p *machine) flipBit(f *segment.File) {
	if b := p.file(f); b != nil {
		out, err := p.fs.OpenReadWrite(segmentPath(f), vfs.WriteCategoryUnspecified)
		if err != nil {
			p.r.t.Fatal(err)
		}
		_, err = out.WriteAt(flipped(b), 0)
		if err := errors.Join(err, out.Sync(), out.Close()); err != nil {
			p.r.t.Fatal(err)
		}
	}
}

func (a *memArchive) file(name string) []byte {
	b, _ := a.files.Load(name)
	content, _ := b.([]byte)
	return content
}

func (a *memArchive) flipBit(f *segment.File) {
	if b := a.file(f.Name()); b != nil {
		a.files.Store(f.Name(), flipped(b))
	}
}

// restartWith restarts the running nodes, one after the other, with other settings.
func (r *sealingRig) restartWith(edit func(*Sealing)) {
	for _, name := range r.names() {
		p := r.peers[name]
		p.close()
		edit(&p.config.Sealing)
		p.start()
		r.settle(len(r.peers))
	}
}

// sealArchived records lines, and waits until the archive has them.
func (r *sealingRig) sealArchived(lines int) *segment.File {
	r.t.Helper()
	r.record(lines)
	r.awaitSealed()
	var last schema.Segment
	r.eventually(time.Minute, "the segment is archived", func() bool {
		all := r.leader().segments()
		last = all[len(all)-1]
		return last.Archive != ""
	})
	return &last.File
}

func (r *sealingRig) awaitCopies(short, unavailable int) {
	r.t.Helper()
	for _, p := range r.peers {
		r.eventually(2*time.Minute, fmt.Sprintf("%s sees %d segments short, and %d unavailable", p.name, short, unavailable), func() bool {
			if p.node == nil {
				return true
			}
			c := p.node.Status().Segments.Copies
			return c != nil && c.Segments == len(p.segments()) && c.Short == short && c.Unavailable == unavailable && !c.Checked.IsZero()
		})
	}
}

func TestAStoppedNodeWithTheLastSoundCopyIsRemovedOnlyByAnOverride(t *testing.T) {
	inBubble(t, 3, func(base *rig) {
		r := startSealing(base, func(*machine) {})
		r.record(200)
		r.awaitSealed()
		r.awaitCopies(0, 0)
		leader, other, last := r.leader(), r.followers()[0], r.followers()[1]
		last.close()
		f := &leader.segments()[0].File
		leader.flipBit(f)
		other.flipBit(f)
		err := other.node.Remove(r.within(20*time.Second), tester, last.name)
		if !errors.Is(err, schema.ErrConflict) || !strings.Contains(err.Error(), `lines 1 to 200 of account "acme" (2000-01-01 to 2000-01-01)`) {
			t.Fatalf("the removal of the last sound copy: %v", err)
		}
		r.awaitCopies(1, 1)
		if err := other.node.RemoveAcceptingLoss(r.within(20*time.Second), tester, last.name); err != nil {
			t.Fatal(err)
		}
		entries, _, err := leader.machine.ListAudit(fsm.AuditFilter{Action: "node.remove"}, 0, 1)
		if err != nil || len(entries) != 1 || !strings.Contains(string(entries[0].To), `"segments_lost":1`) {
			t.Errorf("the audit trail has %+v: %v", entries, err)
		}
		r.add("n4", 0, []string{leader.addr}).start()
		r.settle(3) // a lost segment keeps no node from voting
		if _, err := leader.node.Propose(r.within(30*time.Second), tester, fsm.WriteOffSegment{File: *f, Reason: "lost"}); err != nil {
			t.Fatal(err)
		}
		r.eventually(time.Minute, "a written-off segment is not short of copies", func() bool { return other.node.Status().Segments.Copies.Short == 0 })
	})
}

func TestNodesKeepTheirCopiesOfWhatIsDamagedInTheArchive(t *testing.T) {
	for _, locked := range []bool{false, true} {
		inBubble(t, 3, func(base *rig) {
			shared := &memArchive{}
			r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
			f := r.sealArchived(200)
			r.restartWith(func(s *Sealing) { s.After = time.Hour }) // so that only an eviction reads the archive
			shared.locked.Store(locked)
			shared.flipBit(f)
			for _, p := range r.peers { // all at once, so that none is warned by another
				p.close()
				p.config.Sealing.CacheBytes = 1
			}
			r.startAll()
			time.Sleep(time.Minute)
			r.awaitCopies(0, 0)
			for _, p := range r.peers {
				if s := p.node.Status().Segments; locked != (p.copies() == 1) || locked != (s.Unarchived == 1) || s.ArchiveError != nil {
					t.Errorf("locked: %t: %s has %d copies, and says %+v", locked, p.name, p.copies(), s)
				}
			}
			r.wantWhole(r.leader(), r.events)
		})
	}
}

func TestTheMarkerIsWrittenOnce(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		shared := &memArchive{}
		shared.locked.Store(true)
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
		r.sealArchived(100)
		r.restartWith(func(*Sealing) {})
		r.sealArchived(100)
		if n := shared.refusals.Load(); n != 0 {
			t.Errorf("%d writes went to a name that was taken", n)
		}
	})
}

func TestTheArchiveIsComparedWithTheListEveryDay(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		shared := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = shared })
		kept, lost := r.sealArchived(100), r.sealArchived(100)
		r.restartWith(func(s *Sealing) { s.After = time.Hour })
		r.awaitCopies(0, 0)
		p := r.leader()
		if age := time.Since(p.node.Status().Segments.Copies.Checked); age > time.Minute {
			t.Errorf("after a start, all were checked %v ago", age)
		}
		shared.files.Store(kept.Name(), shared.file(kept.Name())[:10])
		shared.files.Delete(lost.Name())
		if err := p.fs.Remove(segmentPath(lost)); err != nil {
			t.Fatal(err)
		}
		holdings := p.node.segments.holdings
		holdings.mu.Lock()
		holdings.compared -= maxCheckEvery.Milliseconds()
		holdings.mu.Unlock()
		r.awaitCopies(1, 1)
		r.eventually(time.Minute, "the cut file is uploaded again", func() bool { return int64(len(shared.file(kept.Name()))) == kept.Bytes })
	})
}

func TestAMovedArchiveIsVerifiedWithoutFillingADisk(t *testing.T) {
	inBubble(t, 3, func(base *rig) {
		old := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive, p.config.Sealing.CacheBytes = old, 1 })
		for range 3 {
			r.sealArchived(70)
		}
		time.Sleep(3 * time.Second)
		var fetches atomic.Int64
		for _, p := range r.peers {
			p.wrapFS = func(inner vfs.FS) vfs.FS {
				return errorfs.Wrap(inner, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if op.Kind == errorfs.OpCreate && strings.Contains(op.Path, ".incoming") {
						fetches.Add(1)
					}
					return nil
				}))
			}
		}
		moved := old.copyTo("moved/")
		r.restartWith(func(s *Sealing) { s.Archive = moved })
		r.awaitCopies(0, 0)
		if s := r.leader().node.Status().Segments; fetches.Load() != 0 || s.Unarchived != 0 {
			t.Errorf("the nodes have fetched %d files: %+v", fetches.Load(), s)
		}
	})
}

func (a *memArchive) copyTo(location string) *memArchive {
	to := &memArchive{location: location}
	for name, b := range a.files.Range {
		to.files.Store(name, b)
	}
	return to
}
