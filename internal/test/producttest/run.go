package producttest

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/memnet"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

const (
	// startTime is when the nodes start: shortly before the first minute ends, since idle time is most of a run's cost.
	startTime = 54 * time.Second
	// patience bounds the wait for anything that a cluster with a majority has to do.
	patience = 40 * time.Second
	// latency is how long a message between nodes takes.
	latency = 200 * time.Microsecond
)

// Result is what a run has shown.
type Result struct {
	Violations []oracle.Violation // the worst first
	Log        string             // each step with its time and outcome, and the product's warnings
	Totals     Totals
}

// Totals show that runs did something.
type Totals struct{ Calls, Refusals, Lines, Faults int }

// run is a cluster with three gateways, a provider and two tenants.
type run struct {
	// otherProviders replace the usual ones at gateways that start from now on.
	otherProviders gateway.Fixed
	sealing        cluster.Sealing

	midnight time.Time
	network  *memnet.Network
	nodes    map[string]*atomic.Pointer[node]
	gateways map[string]*gatewayProcess
	provider *provider
	tenants  map[string]*tenant
	closers  []func()

	faults oracle.Faults
	faulty atomic.Bool          // the last of faults has not ended
	doomed atomic.Pointer[node] // see killing
	lost   *loss
	calls  sync.WaitGroup // through the gateways
	work   sync.WaitGroup // faults, and processes that are closing

	mu         sync.Mutex             // guards what follows, faults, and each tenant's Calls and Refusals
	checks     map[string][]sentCheck // by event id
	outOfReach []map[string]bool      // for each of faults, the nodes that may have failed to grow a reservation in time
	log        bytes.Buffer
	violations []oracle.Violation
}

// Run plays a script and judges it. It has to be called in a testing/synctest bubble of its own.
func Run(script Script) Result {
	r := newRun()
	if r.start() {
		for _, s := range script {
			r.note("%v", s)
			t := r.tenant(s.text("account", "a"))
			verbs[s.verb].do(t, t.withOwner(s))
			time.Sleep(time.Millisecond) // so that the spans of two steps do not touch
		}
		r.finish()
	}
	r.stop()
	r.mu.Lock() // a node logs refused writes from a goroutine that outlives it
	defer r.mu.Unlock()
	result := Result{Violations: r.violations, Log: r.log.String(), Totals: Totals{Faults: len(r.faults)}}
	for _, t := range r.tenants {
		result.Totals.Calls += len(t.Calls)
		result.Totals.Refusals += len(t.Refusals)
		result.Totals.Lines += len(t.Lines)
	}
	oracle.Sort(result.Violations)
	return result
}

func newRun() *run {
	r := &run{midnight: time.Now(), network: memnet.New(), nodes: map[string]*atomic.Pointer[node]{}, gateways: map[string]*gatewayProcess{}, tenants: map[string]*tenant{}}
	r.checks = map[string][]sentCheck{}
	time.Sleep(startTime)
	return r
}

func (r *run) start() bool {
	for _, name := range nodeNames {
		r.nodes[name] = new(atomic.Pointer[node])
		for _, other := range nodeNames {
			r.network.Delay(name, other, latency)
		}
	}
	for _, name := range nodeNames {
		r.startNode(name, newDisk())
	}
	if !r.await("the cluster forms", func() bool { return r.allReady() && r.nodes[adminNode].Load().putRootToken() == nil }) {
		return false
	}
	r.provider = &provider{run: r, orders: map[string]*order{}}
	server := &http.Server{Handler: r.provider}
	go server.Serve(must(r.network.Host("provider").Listen("provider:80")))
	r.closers = append(r.closers, func() { server.Close() })
	scanner := &http.Server{Handler: http.HandlerFunc(scan)}
	go scanner.Serve(must(r.network.Host("scanner").Listen("scanner:80")))
	r.closers = append(r.closers, func() { scanner.Close() })
	for _, name := range gatewayNames {
		r.startGateway(name, nil)
	}
	r.startGateway(ownGateway, nil)
	r.putCatalog()
	return true
}

func (r *run) startNode(name string, d disk) {
	r.nodes[name].Store(startNode(name, d, settings{
		members: nodeNames,
		sealing: r.sealing,
	}, r.network, r.logger(), func(err error) { r.fail(oracle.WrongAnswer, "%s has failed: %v", name, err) }))
}

func (r *run) allReady() bool {
	for name, n := range r.nodes {
		if (r.lost == nil || name != r.lost.node) && !n.Load().ready() {
			return false
		}
	}
	return true
}

// finish ends the faults and the calls, and has the oracle judge each tenant.
func (r *run) finish() {
	r.note("the script has ended")
	r.tenant("a").forfeit(newStep("forfeit"))
	r.await("the fault ends", func() bool { return !r.faulty.Load() })
	for _, t := range r.sortedTenants() {
		t.finishBatches()
		t.finishReservations()
	}
	r.calls.Wait()
	for _, t := range r.sortedTenants() {
		t.awaitLedger()
	}
	time.Sleep(3 * time.Second) // lists follow a default every 2 s, and reserved may be 1 s old in a balance
	for _, t := range r.sortedTenants() {
		t.readBooks()
		for _, v := range t.Judge(r.faults) {
			r.fail(v.Kind, "account %s: %s", t.name, v.Detail)
		}
	}
	r.compareReplicas()
}

// compareReplicas fails the run if two nodes have different checksums at one index.
func (r *run) compareReplicas() {
	for _, name := range nodeNames {
		index, sum := r.nodes[name].Load().machine.Checksum()
		for _, otherName := range nodeNames {
			if other, isKnown := r.nodes[otherName].Load().machine.ChecksumAt(index); isKnown && other != sum {
				r.fail(oracle.WrongAnswer, "at index %d, %s has the checksum %x and %s has %x", index, name, sum, otherName, other)
			}
		}
	}
}

func (r *run) stop() {
	for _, f := range r.closers {
		f()
	}
	r.work.Wait()
	for _, n := range r.nodes {
		r.killNode(n.Load())
	}
	r.work.Wait()
	time.Sleep(10 * time.Minute) // the timers of raft and Pebble run out
}

func (r *run) now() oracle.Time { return time.Since(r.midnight) }

// timed returns the span in which f runs.
func (r *run) timed(f func()) oracle.Span {
	from := r.now()
	f()
	return oracle.Span{From: from, To: r.now()}
}

func pause() { time.Sleep(20 * time.Millisecond) }

// await waits for something that has to happen.
func (r *run) await(what string, done func() bool) bool {
	for deadline := r.now() + patience; !done(); pause() {
		if r.now() > deadline {
			r.fail(oracle.WrongAnswer, "%v have passed, and it is not true that %s", patience, what)
			return false
		}
	}
	return true
}

func (t *tenant) wait(s step) { time.Sleep(duration(s.args[0])) }

func (t *tenant) waitUntil(s step) { time.Sleep(duration(s.args[0]) - t.now()) }

func (r *run) note(format string, args ...any) {
	fmt.Fprintf(r, "%9.3f %s\n", r.now().Seconds(), fmt.Sprintf(format, args...))
}

func (r *run) fail(kind oracle.Kind, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.violations = append(r.violations, oracle.Violation{Kind: kind, Detail: fmt.Sprintf(format, args...)})
}

// Write implements io.Writer for the log.
func (r *run) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(p)
}

func (r *run) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
