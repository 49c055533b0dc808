package cluster

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

func TestReadersDoNotGrowTheCacheBeyondItsSize(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive = &memArchive{} })
		var largest int64
		for range 8 {
			f := r.sealArchived(64)
			largest = max(largest, f.Bytes+f.IndexBytes)
		}
		for _, limit := range []int64{1, 2 * largest, 4 * largest} {
			r.restartWith(func(s *Sealing) { s.CacheBytes = limit })
			time.Sleep(3 * time.Second)
			p := r.leader()
			files, bound := p.machine.SegmentFiles(), max(limit, largest)
			// No time passes while these are read, so no round can help.
			for _, s := range p.segments() {
				if _, err := files.Hashes(r.within(time.Minute), &s.File); err != nil {
					t.Fatal(err)
				}
				if got := int64(files.Bytes("")); got > bound {
					t.Fatalf("a cache of %d bytes holds %d, want at most %d", limit, got, bound)
				}
			}
			var readers sync.WaitGroup
			ctx := r.within(time.Minute)
			for range 4 { // each evicts what the others need
				readers.Go(func() {
					if out, err := report.Verify(ctx, p.machine, "acme", nil); err != nil || !out.Sound() {
						t.Errorf("with a cache of %d bytes: %+v, %v", limit, out, err)
					}
				})
			}
			readers.Wait()
		}
	})
}

func TestNoSegmentIsWrittenOffWhileTheArchiveIsNotMounted(t *testing.T) {
	inBubble(t, 1, func(base *rig) {
		shared := &memArchive{}
		r := startSealing(base, func(p *machine) { p.config.Sealing.Archive, p.config.Sealing.CacheBytes = shared, 1 })
		f := r.sealArchived(64)
		time.Sleep(3 * time.Second)
		m, marker := r.leader().machine, shared.file(archiveMarker)
		shared.files.Clear()
		if err := m.ConfirmLost(r.within(time.Minute), f); !errors.Is(err, schema.ErrConflict) ||
			!strings.Contains(err.Error(), segment.ErrArchiveAbsent.Error()) {
			t.Errorf("with an empty mount point: %v", err)
		}
		shared.files.Store(archiveMarker, marker)
		if err := m.ConfirmLost(r.within(time.Minute), f); err != nil {
			t.Errorf("with an archive that lacks the file: %v", err)
		}
	})
}
