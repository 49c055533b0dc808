package simulation

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/duty"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// host is one machine: a name on the network, a disk, a run of its kernel, and at
// most one process.
type host struct {
	w          *World
	name       string // of its node
	machine    string // its name on the network
	address    atomic.Pointer[string]
	kernel     uint64
	disk       *disk
	ahead      atomic.Int64 // of true time its clock is, in nanoseconds; less than nothing: behind
	busy       atomic.Bool  // its processors are; see busy.go
	disksLost  atomic.Int32 // see replace.go
	handedOver atomic.Bool  // its node was removed, and has given its events to another
	stepped    atomic.Bool  // since the sums were checked

	// Of a machine with a copy of another's disk; see neighbours.go.
	isCopy    bool
	advertise string   // empty: its own address
	join      []string // nil: the founders

	mu   sync.Mutex
	proc *process // nil: none runs
}

// process is one run of a node on a host. Its parts are opened in the order that
// cmd/bursar's node describes.
type process struct {
	h    *host
	disk *disk
	dead atomic.Bool

	observer cluster.LateObserver
	informed atomic.Uint64 // the latest index that its observer has taken over
	peers    cluster.LatePeers
	machine  *fsm.Machine
	cluster  *cluster.Node
	enforcer atomic.Pointer[enforcer.Enforcer]
	serve    atomic.Pointer[fasthttp.RequestHandler]

	cancel  context.CancelFunc
	work    sync.WaitGroup
	calls   sync.WaitGroup // of the data plane, being answered
	parting sync.WaitGroup // its handover, after a removal
	door    sync.Mutex     // no call begins once gone is closed: close waits for the calls, and then closes what they use

	opened  chan struct{} // closed when open has returned: what it sets may be read
	end     sync.Once
	gone    chan struct{} // closed when its answers reach nobody any more
	failing atomic.Bool
	closing atomic.Bool
	closed  chan struct{} // closed when nothing is left of it
}

// leave breaks the connections of the process's callers.
func (p *process) leave() {
	p.door.Lock()
	defer p.door.Unlock()
	p.end.Do(func() { close(p.gone) })
}

// accept begins a call, unless the process has left.
func (p *process) accept(call func()) {
	p.door.Lock()
	defer p.door.Unlock()
	select {
	case <-p.gone:
	default:
		p.calls.Go(call)
	}
}

func (w *World) newHost(name string) *host {
	h := &host{w: w, name: name, machine: name, kernel: 1, disk: newDisk()}
	h.setAddr(name + ":7000")
	h.setClock(newDice(w.seed, streamClocks+uint64(len(w.hosts))<<32))
	return h
}

// setClock sets the host's clock anew, as far from true time as the scenario allows.
func (h *host) setClock(d *dice) {
	h.ahead.Store(int64(d.wait(-h.w.c.ClockError, h.w.c.ClockError)))
	h.w.history.note(h.name, "its clock is %v ahead", time.Duration(h.ahead.Load()))
}

// wall is the host's clock.
func (h *host) wall(t time.Time) int64 { return t.Add(time.Duration(h.ahead.Load())).UnixMilli() }

func (h *host) addr() string { return *h.address.Load() }

func (h *host) setAddr(addr string) { h.address.Store(&addr) }

// running returns the process, or nil.
func (h *host) running() *process {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.proc
}

// start begins a process on the machine, unless one runs.
func (h *host) start() error {
	h.mu.Lock()
	if h.proc != nil {
		h.mu.Unlock()
		return nil
	}
	p := &process{h: h, disk: h.disk, opened: make(chan struct{}), gone: make(chan struct{}), closed: make(chan struct{})}
	h.proc = p
	h.mu.Unlock()
	h.w.history.note(h.machine, "start at %s", h.addr())
	err := p.open()
	close(p.opened)
	if err == nil {
		return nil
	}
	h.mu.Lock()
	crashed := h.proc != p
	if !crashed {
		h.proc = nil
	}
	h.mu.Unlock()
	p.dead.Store(true)
	p.leave()
	p.close()
	if crashed {
		return nil // while it was being opened: what came of that tells nothing
	}
	return fmt.Errorf("start %s: %w", h.name, err)
}

// longPathNode treats no charge as a spend, so equal checksums show that both paths write the same.
const longPathNode = "n2"

func (p *process) open() (err error) {
	w, fs := p.h.w, p.disk.fs()
	log := w.history.logger(p)
	p.machine, err = fsm.Open("/data/state", fsm.Options{
		FS: fs, Logger: log, Observer: turnObserver{&p.observer, p}, Modules: modules.All(), LongPath: p.h.name == longPathNode,
	})
	if err != nil {
		return err
	}
	num, err := cluster.NumberOnDisk(fs, "/data", p.h.name, p.machine)
	if err != nil {
		return err
	}
	if num != 0 {
		if err := p.openEnforcer(num); err != nil {
			return err
		}
	}
	join := p.h.join
	if join == nil {
		for _, o := range w.all()[:len(w.founders)] {
			join = append(join, o.addr())
		}
	}
	p.cluster, err = cluster.Open(context.Background(), cluster.Config{
		Name: p.h.name, DataDir: "/data", PeerAddr: p.h.addr(), AdvertiseAddr: p.h.advertise, Join: join, BootstrapExpect: len(w.founders),
		Network: turnNet{&processNet{w.links.net.Host(p.h.machine), &p.dead}, p.h}, FS: fs, Logger: log, Wall: p.h.wall, Sealing: w.sealing(),
		ReplaceAfter: w.replaceAfter(),
		Duties: []cluster.Duty{
			duty.Raises{Machine: p.machine, Wall: p.h.wall, Log: log}.Run,
			duty.Defaults{Machine: p.machine, Wall: p.h.wall, Log: log}.Run,
			duty.Leases{Machine: p.machine, Wall: p.h.wall, Log: log}.Run,
		},
		Tuning: cluster.Tuning{
			OpenStores:        func(string) (cluster.RaftStores, error) { return p.disk.log, nil },
			SnapshotThreshold: w.c.SnapshotThreshold, SnapshotInterval: w.c.SnapshotInterval, TrailingLogs: w.c.TrailingLogs,
			ChecksumEvery: w.c.ChecksumEvery, DiskStall: w.c.DiskStall, CommitTimeout: w.c.CommitTimeout,
		},
	}, p.machine)
	if err != nil {
		return err
	}
	p.peers.Bind(p.cluster)
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	p.work.Go(func() { p.failWith(ctx, p.join(ctx)) })
	p.work.Go(func() {
		select {
		case <-ctx.Done():
		case <-p.cluster.RemovalAsked():
			w.burials.Go(func() { p.h.stop(p, 5*time.Second) })
		case <-p.cluster.Failed():
			p.failWith(ctx, p.cluster.Err())
		}
	})
	return nil
}

// failWith ends the process for an error, as cmd/bursar does.
func (p *process) failWith(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil || p.failing.Swap(true) {
		return
	}
	p.h.w.nodeFailed(p, err)
	p.parting.Go(func() {
		if errors.Is(err, cluster.ErrRemoved) {
			p.handOver()
		}
		go p.h.crash(p, false, "it has failed: "+err.Error())
	})
}

func (p *process) openEnforcer(num lease.NodeNum) error {
	var kernel [16]byte
	binary.LittleEndian.PutUint64(kernel[:], p.h.kernel)
	e, err := enforcer.Open(enforcer.Config{
		Name: p.h.name, Node: num, DataDir: "/data", FS: p.disk.fs(), Logger: p.h.w.history.logger(p), KernelBoot: kernel, Wall: p.h.wall,
	}, p.machine, &p.peers)
	if err != nil {
		return err
	}
	p.observer.Attach(e, p.machine)
	p.enforcer.Store(e)
	return nil
}

// join enters the cluster and runs the enforcer's boot.
func (p *process) join(ctx context.Context) error {
	num, err := p.cluster.Admitted(ctx)
	if err != nil {
		return err
	}
	if p.enforcer.Load() == nil {
		if err := p.openEnforcer(num); err != nil {
			return err
		}
	}
	e := p.enforcer.Load()
	p.cluster.Serve(e)
	handler := server.New(e, p.h.w.history.logger(p), nil).Handler
	p.serve.Store(&handler)
	return e.Run(ctx, func(ctx context.Context, body fsm.Body) error {
		_, err := p.cluster.ProposeQuick(ctx, schema.Actor{Type: "node", ID: p.h.name, Name: p.h.name}, body)
		return err
	})
}

// crash ends a process without a word. What it had not handed to the kernel is
// lost; with reboot the machine goes down as well, and what was not synced is, too.
func (h *host) crash(p *process, reboot bool, why string) {
	h.mu.Lock()
	if h.proc != p || p == nil {
		h.mu.Unlock()
		return
	}
	// First nobody hears of anything any more, then the disk is as it is.
	p.leave()
	p.dead.Store(true)
	h.w.links.net.Crash(h.machine)
	if reboot {
		h.kernel++
	}
	h.disk = p.disk.crash(reboot, int(h.w.dice.upTo(2))*50, uint64(h.w.dice.upTo(1<<40)))
	h.proc = nil
	h.mu.Unlock()
	h.w.crashed(h, reboot, why)
	h.w.burials.Go(p.close)
}

// stop ends a process as SIGTERM does: it gives leadership and leases back, serves on for a moment, drains and closes.
func (h *host) stop(p *process, within time.Duration) {
	h.w.history.note(h.name, "stop")
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if e := p.enforcer.Load(); e != nil {
		early, cancel := context.WithTimeout(ctx, within/3)
		h.w.history.note(h.name, "steps back: %v, %v", p.cluster.GiveUpLeadership(early), e.Leave(early))
		cancel()
		time.Sleep(h.w.dice.wait(0, within/5))
		if err := e.Drain(ctx); err != nil {
			h.w.history.note(h.name, "drain: %v", err)
		}
	}
	if err := p.cluster.Err(); errors.Is(err, cluster.ErrRemoved) {
		p.accept(func() { p.failWith(context.Background(), err) })
		return
	}
	h.mu.Lock()
	mine := h.proc == p
	h.mu.Unlock()
	if !mine {
		return // it has crashed meanwhile
	}
	p.leave()
	p.close()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.proc == p {
		p.dead.Store(true)
		h.proc = nil
	}
}

// closeWait is more than any part of a process takes to end once nothing holds it.
const closeWait = time.Minute

// close ends what a process consists of and waits for it.
func (p *process) close() {
	if !p.closing.CompareAndSwap(false, true) {
		<-p.closed // not a sync.Once: the bubble's clock would stand still
		return
	}
	defer close(p.closed)
	p.disk.lift()
	<-p.opened
	if p.cancel != nil {
		p.cancel()
	}
	p.work.Wait()
	p.calls.Wait()
	p.parting.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	var err error
	if p.cluster != nil {
		err = p.cluster.Close(ctx)
	}
	if e := p.enforcer.Load(); e != nil {
		err = errors.Join(err, e.Close())
	}
	if p.machine != nil {
		err = errors.Join(err, p.machine.Close())
	}
	if err != nil {
		p.h.w.history.note(p.h.name, "close: %v", err)
	}
}
