package enforcer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	expireEvery  = 50 * time.Millisecond
	proposeAgain = 200 * time.Millisecond // between attempts to propose a command of this node
	proposeWait  = 5 * time.Second        // for one attempt
	recoverCheck = 100 * time.Millisecond
	drainPoll    = 10 * time.Millisecond
	// settleWait is how long a node that comes back waits for its outbox before it reports that it
	// is back. Until then, what it had accepted is in doubt.
	settleWait = 5 * time.Second
)

// restore reads the journal and the outbox, and takes up the reservations and events of the
// last boot. Nothing is admitted yet.
func (e *Enforcer) restore() error {
	if err := durable.MakeDir(e.c.FS, e.c.DataDir); err != nil {
		return err
	}
	if err := checkOutboxExists(e.c.FS, e.c.DataDir); err != nil {
		return err
	}
	if err := durable.MakeDir(e.c.FS, e.c.FS.PathJoin(e.c.DataDir, outboxDir)); err != nil {
		return err
	}
	last, err := readBoot(e.c.FS, e.c.DataDir)
	if err != nil {
		return err
	}
	if err := e.setBoot(max(last, e.roster.Load().self.Boot) + 1); err != nil {
		return err
	}
	journal, restored, err := journal.Open(e.c.FS, e.c.FS.PathJoin(e.c.DataDir, journalDir), e.log, e.c.KernelBoot, e.now)
	if err != nil {
		return err
	}
	e.journal = journal
	if e.ship, err = e.openShipper(); err != nil {
		return err
	}
	e.ship.complete() // tells of events whose id another event has taken
	if restored.Rebooted {
		e.admitFrom.Store(restored.Watermark)
		e.log.Warn("the machine stopped without warning; no calls are admitted until all earlier reservations have expired",
			"until", time.UnixMilli(restored.Watermark))
	}
	index, _ := e.m.Applied()
	e.applied.Store(index)
	e.restoreTable(restored)
	return nil
}

// setBoot makes a boot number durable. New reservation ids carry it from then on.
func (e *Enforcer) setBoot(boot uint64) error {
	if boot > 1<<32-1 {
		return fmt.Errorf("boot %d does not fit into a reservation's id", boot)
	}
	if err := writeBoot(e.c.FS, e.c.DataDir, boot); err != nil {
		return fmt.Errorf("store the boot: %w", err)
	}
	e.boot.Store(boot)
	if e.table == nil {
		e.table = newTable(e.c.Node, e.rates.untie)
	}
	e.table.boot.Store(uint32(boot))
	return nil
}

// Run starts a new boot and runs the lease protocol until ctx ends. propose commits a command
// through the leader. It begins the boot, settles the outbox, and reports that the node is back.
func (e *Enforcer) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	p := proposer(propose)
	e.propose.Store(&p)
	running.Go(func() { e.agent.run(ctx) })
	running.Go(func() { e.rates.run(ctx) })
	running.Go(func() { e.refusals.Run(ctx) })
	running.Go(func() { e.ship.run(ctx) }) // it sends nothing before the boot has begun
	if err := e.startBoot(ctx, p); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	e.ship.kick()
	kickOn(e.ship.wakeEarly)
	running.Go(func() { e.keepHouse(ctx) })
	running.Go(func() { e.resumeGiving(ctx) })
	running.Go(func() { e.correctLapses(ctx) })
	running.Go(func() { e.reportFirstRefusals(ctx) })
	running.Go(func() { e.reportOldSecrets(ctx) })
	wait, cancel := context.WithTimeout(ctx, settleWait)
	_ = e.ship.drained(wait) // best effort: to report earlier is safe
	cancel()
	e.keepRecovered(ctx, p)
	return nil
}

// chooseBoot takes a number that no earlier process of this node has had. A disk that was set back knows only some of them.
func (e *Enforcer) chooseBoot(ctx context.Context) error {
	if err := e.awaitServingVersion(ctx); err != nil {
		return err
	}
	for began := time.Now(); !e.catchUpTo(ctx, began); {
		if !pause.For(ctx, drainPoll) {
			return ctx.Err()
		}
	}
	if latest := e.roster.Load().self.Boot; latest >= e.boot.Load() {
		if err := e.setBoot(latest + 1); err != nil {
			return err
		}
	}
	e.bootChosen.Store(true)
	return nil
}

// startBoot proposes the boot until it sees it applied.
func (e *Enforcer) startBoot(ctx context.Context, propose proposer) error {
	if err := e.chooseBoot(ctx); err != nil {
		return err
	}
	for {
		if self := e.roster.Load().self; self.Boot > e.boot.Load() {
			// The cluster knows a later boot of this node than the boot file does.
			if err := e.setBoot(self.Boot + 1); err != nil {
				return err
			}
		}
		try, cancel := context.WithTimeout(ctx, proposeWait)
		err := propose(try, fsm.BootNode{Node: e.c.Node, Boot: e.boot.Load()})
		cancel()
		if err != nil && ctx.Err() == nil {
			e.log.Info("the boot could not be started yet", "boot", e.boot.Load(), "error", err)
		}
		select {
		case <-e.begin:
			e.log.Info("boot started", "boot", e.boot.Load())
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(proposeAgain):
		}
	}
}

// keepHouse ends overdue reservations and drops what is no longer needed, until ctx ends.
func (e *Enforcer) keepHouse(ctx context.Context) {
	swept, looked := time.Now(), time.Now()
	var looking atomic.Bool
	var lapses sync.WaitGroup
	defer lapses.Wait()
	for {
		every := expireEvery
		if e.table.empty() {
			every = schema.MinReserveTTL / 2 // no new one expires sooner
		}
		select {
		case <-ctx.Done():
			return
		case now := <-pause.Tick(every):
			wall := e.c.Wall(now)
			if ids := e.expire(wall); len(ids) > 0 {
				lapses.Go(func() { e.lapseOwn(ctx, ids) })
			}
			if now.Sub(swept) >= sweepEvery {
				swept = now
				e.sweep(now)
			}
			if now.Sub(looked) >= abandonedEvery && looking.CompareAndSwap(false, true) {
				looked = now
				lapses.Go(func() {
					defer looking.Store(false)
					e.expireAbandoned(ctx, wall)
				})
			}
		}
	}
}

// sweep drops idle slots, and has those looked at that hold more than is needed without demand.
func (e *Enforcer) sweep(now time.Time) {
	at := e.c.Wall(now)
	e.book.sweep(func(s *slot) bool {
		if s.slice > 0 && s.Avail()/2 > s.slice && e.agent.hasWork(s, now) {
			e.agent.attend(s)
			return false
		}
		ended := s.end < at-keepEnded.Milliseconds()
		return !s.active.Load() && (ended || s.lastMoved < now.UnixMilli()-keepIdle.Milliseconds())
	})
	e.gathered.sweep(at)
	e.catalog.Load().agePools(at)
}

// resumeGiving waits until the node may give leases back again after a crash of its machine, and
// then looks at every slot. What the node owed meanwhile is paid then. Nothing else might touch
// those budgets, and until they are paid nobody can grant or refuse their rest.
func (e *Enforcer) resumeGiving(ctx context.Context) {
	if e.mayGive(e.now()) {
		return
	}
	for !e.mayGive(e.now()) {
		if !pause.For(ctx, recoverCheck) {
			return
		}
	}
	e.book.each(e.agent.attend)
}

// keepRecovered reports that the node is back whenever its replica calls it dead although it hears
// a leader. That happens after a restart, and after a partition that the process has lived through.
func (e *Enforcer) keepRecovered(ctx context.Context, propose proposer) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-pause.Tick(recoverCheck):
		}
		if !e.roster.Load().self.Dead || e.draining.Load() || !e.hasLeaderContact() {
			continue
		}
		try, cancel := context.WithTimeout(ctx, proposeWait)
		err := propose(try, fsm.RecoverNode{Node: e.c.Node, Boot: e.boot.Load()})
		cancel()
		if err != nil && ctx.Err() == nil {
			e.log.Info("the node could not be declared back yet", "error", err)
		}
	}
}

// Close closes the node's files. Call it after Run has returned.
func (e *Enforcer) Close() error {
	err := e.refusals.Close()
	if e.ship != nil {
		err = errors.Join(err, e.ship.close())
	}
	if e.journal != nil {
		err = errors.Join(err, e.journal.Close())
	}
	return err
}

// The boot file holds the number of this node's latest boot, which is how often it has started: 8
// bytes and their CRC-32C, little endian. It is durable before the boot is proposed.
const (
	bootName  = "boot"
	bootBytes = 12

	legacyBootName = "session" // in the first release
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errBootDamaged says that the boot file is not what was written.
var errBootDamaged = errors.New("the boot file is damaged")

// readBoot returns the latest boot, 0 if there was none.
func readBoot(fs vfs.FS, dir string) (uint64, error) {
	path := fs.PathJoin(dir, bootName)
	f, err := fs.Open(path)
	if errors.Is(err, iofs.ErrNotExist) {
		path = fs.PathJoin(dir, legacyBootName)
		f, err = fs.Open(path)
	}
	if errors.Is(err, iofs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, bootBytes+1))
	if err != nil {
		return 0, err
	}
	if len(data) != bootBytes || binary.LittleEndian.Uint32(data[8:]) != crc32.Checksum(data[:8], castagnoli) {
		return 0, fmt.Errorf("%w: %s", errBootDamaged, path)
	}
	return binary.LittleEndian.Uint64(data), nil
}

// writeBoot makes a boot durable.
func writeBoot(fs vfs.FS, dir string, boot uint64) error {
	var data [bootBytes]byte
	binary.LittleEndian.PutUint64(data[:], boot)
	binary.LittleEndian.PutUint32(data[8:], crc32.Checksum(data[:8], castagnoli))
	return durable.WriteFile(fs, fs.PathJoin(dir, bootName), data[:])
}

// Directories below Config.DataDir.
const (
	journalDir  = "journal"
	outboxDir   = "outbox"
	refusalsDir = "refusals"
)

// CheckDir reads the reservations and the outbox in the data directory of a stopped node, without
// changing it. Its error wraps schema.ErrFormat. Other trouble is left to Open, which can say more.
func CheckDir(fs vfs.FS, dataDir string, log *slog.Logger) error {
	for _, err := range []error{
		journal.CheckDir(fs, fs.PathJoin(dataDir, journalDir)),
		checkOutbox(fs, fs.PathJoin(dataDir, outboxDir), log),
	} {
		if errors.Is(err, schema.ErrFormat) {
			return err
		}
	}
	return nil
}

func checkOutbox(fs vfs.FS, dir string, log *slog.Logger) error {
	db, err := readOutboxStore(fs, pebbleLog{log, dir})
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := (&outbox{db: db}).load(); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	return nil
}
