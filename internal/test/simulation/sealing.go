package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// In some seeds lines are sealed and their IDs forgotten within a second, with or without an archive that fails. Callers
// make too few lines for that, so a second account gets them in bulk: new events, old ones again, and new ones with old times.

const (
	sealingFrom = 5_000_000_000 // the first seed that may seal
	bulkAccount = "bulk"
	bulkEvents  = 40 // in a request

	archiveDown fault = "archive down"
)

func (c *Scenario) seals(d *dice) {
	if !d.chance(60) || c.Crowd || c.Duration == longRun {
		return
	}
	c.SealAfter = pick(d, 200*time.Millisecond, 600*time.Millisecond)
	if c.Archive = d.chance(60); c.Archive {
		c.Faults = append(c.Faults, archiveDown)
	}
}

func (w *World) sealing() (s cluster.Sealing) {
	s.After, s.IDWindow = w.c.SealAfter, w.c.SealAfter
	if w.c.SealAfter != 0 {
		s.RowWindow, s.LeastRows = 2*time.Second, 4
	}
	if w.c.Archive {
		s.Archive, s.CacheBytes = &w.bucket, 1
	}
	return s
}

// archive implements cluster.Archive.
type archive struct {
	files sync.Map
	down  atomic.Int64 // outages under way
}

var errArchive = errors.New("the archive is down, or lacks the file")

// Put implements cluster.Archive, as the methods below do.
func (a *archive) Put(_ context.Context, name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil || a.down.Load() > 0 {
		return errors.Join(err, errArchive)
	}
	a.files.Store(name, b.Bytes())
	return nil
}

func (a *archive) Get(_ context.Context, name string) (io.ReadCloser, error) {
	b, ok := a.files.Load(name)
	if a.down.Load() > 0 {
		return nil, errArchive
	} else if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(b.([]byte))), nil
}

func (a *archive) Delete(_ context.Context, name string) error { a.files.Delete(name); return nil }
func (a *archive) Location(name string) string                 { return "mem://" + name }

func (a *archive) Files(_ context.Context, prefix string, found func(string, int64)) error {
	if a.down.Load() > 0 {
		return errArchive
	}
	for name, b := range a.files.Range {
		if strings.HasPrefix(name.(string), prefix) {
			found(name.(string), int64(len(b.([]byte))))
		}
	}
	return nil
}

// bulkBatch is one request's events.
type bulkBatch struct {
	body      string
	committed bool // a majority has acknowledged it
	keptBy    []keeper
}

// keeper is a disk that alone has acknowledged a batch.
type keeper struct {
	h          *host
	lostBefore int32 // disks of the host
}

// mustSurvive reports whether a disk that has acknowledged the batch is left.
func (b *bulkBatch) mustSurvive() bool {
	return b.committed || slices.ContainsFunc(b.keptBy, func(k keeper) bool { return k.h.disksLost.Load() == k.lostBefore })
}

// sendBulk sends batches until the chaos is over. Only it writes w.bulk.
func (w *World) sendBulk() {
	d := newDice(w.seed, streamBulk)
	for w.pause(d.wait(20*time.Millisecond, 200*time.Millisecond)) {
		n := len(w.bulk)
		if n > 0 && d.chance(40) {
			n = int(d.upTo(int64(n - 1)))
		} else {
			w.bulk = append(w.bulk, bulkBatch{body: bulkBody(n, d)})
		}
		if p := w.anyone(d); p != nil {
			disk := keeper{p.h, p.h.disksLost.Load()}
			a, r := p.post("/v1/ingest", rootToken, w.bulk[n].body), recorded{}
			_ = a.into(&r) // a request that has failed acknowledges nothing
			w.history.note(p.h.name, "bulk %d -> %d %+v %s", n, a.status, r, a.problem())
			if b := &w.bulk[n]; r.Accepted+r.Duplicates == bulkEvents {
				b.committed = b.committed || r.Durability == "quorum"
				b.keptBy = append(b.keptBy, disk)
			}
			if len(r.Rejected) > 0 {
				w.oracle.fail("%s rejects an event of batch %d: %s", p.h.name, n, a.body)
			}
		}
	}
}

func bulkID(batch, i int) string { return fmt.Sprintf("bulk-%d-%d", batch, i) }

func bulkBody(batch int, d *dice) string {
	at := fmt.Sprintf(`,"at":%q`, time.Now().Add(-pick(d, 0, 0, 0, time.Minute)).Format(time.RFC3339Nano))
	events := make([]string, bulkEvents)
	for i := range events {
		events[i] = fmt.Sprintf(`{"id":%q,"account":%[2]q,"entities":[%[2]q]%s}`, bulkID(batch, i), bulkAccount, pick(d, at, at, at, ""))
	}
	return `{"events":[` + strings.Join(events, ",") + `]}`
}

// judgeBulk checks that a replica has each acknowledged event of the second account, once, and that everything derived
// from sealed lines and rows is right.
func (w *World) judgeBulk(p *process) {
	if w.c.SealAfter == 0 {
		return
	}
	var lines []schema.Line
	count := map[string]int{}
	w.within(returnWait, "LOST: every acknowledged event of the second account is on "+p.h.name, func() (whole bool) {
		lines, whole = w.linesOf(p, bulkAccount)
		clear(count)
		for i := range lines {
			count[lines[i].Event.ID]++
		}
		for n, b := range w.bulk {
			for i := 0; b.mustSurvive() && i < bulkEvents; i++ {
				whole = whole && count[bulkID(n, i)] > 0
			}
		}
		return whole
	})
	if len(count) != len(lines) {
		w.oracle.fail("DOUBLED: %s has %d events of the second account in %d lines", p.h.name, len(count), len(lines))
	}
	found, err := report.Verify(context.Background(), p.machine, bulkAccount, nil)
	if err != nil || !found.Sound() {
		w.oracle.fail("%s verifies the second account: %+v, %v", p.h.name, found, err)
		return
	}
	if _, brokenAt, err := p.machine.VerifyAudit(); err != nil || brokenAt != 0 {
		w.oracle.fail("the audit trail of %s breaks at %d: %v", p.h.name, brokenAt, err)
	}
	w.oracle.mu.Lock()
	defer w.oracle.mu.Unlock()
	w.oracle.stats.Forgotten = max(w.oracle.stats.Forgotten, int64(found.Lines-found.Events))
}

// linesOf reads a ledger. It may fetch segments, which takes time, so the caller must hold no lock.
func (w *World) linesOf(p *process, account string) (all []schema.Line, ok bool) {
	for after := uint64(0); ; {
		lines, next, err := p.machine.ListLedger(context.Background(), account, ledger.Filter{OldestFirst: true}, after, ledger.MaxPage)
		if err != nil {
			w.oracle.fail("%s cannot read its ledger: %v", p.h.name, err)
			return nil, false
		}
		if all, after = append(all, lines...), next; next == 0 {
			return all, true
		}
	}
}
