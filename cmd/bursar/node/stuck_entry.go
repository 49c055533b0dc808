package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/pprof"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A log entry that never ends holds the state's lock, and nearly everything in a node waits for that. Nothing in this
// file does. It only reports: a replica that skipped the entry would differ from one that finished it.

const (
	// StuckAfter is how long an entry is applied before it is named.
	StuckAfter = 10 * time.Second

	// panicShownFor is how long a process outlives an entry's panic, so that probes and scrapes see it. Then it exits,
	// because a restart cures a fault that only this node has.
	panicShownFor = 2 * time.Minute

	scrapePatience = time.Second // with one entry; then a scrape does without the state's metrics
)

var errEntryStuck = errors.New("the node cannot serve requests, because it cannot finish processing an entry in the Raft log")

// EntryTimer measures how long a machine has been applying one entry, from the first time that it has seen it.
type EntryTimer struct {
	mu    sync.Mutex
	index uint64
	since time.Time
}

// Look returns the entry that is being applied, and for how long.
func (t *EntryTimer) Look(m *fsm.Machine) (fsm.Entry, time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := m.Applying()
	if e.Index != t.index || e.Index == 0 {
		t.index, t.since = e.Index, time.Now()
		return e, 0
	}
	return e, time.Since(t.since)
}

func (n *Node) entryTime() time.Duration {
	_, took := n.entryTimer.Look(n.Machine)
	return took
}

// watchEntries takes the node out of service while an entry is stuck.
func (n *Node) watchEntries(ctx context.Context) {
	var stuck uint64 // its index; 0: none is
	for pause.ForTick(ctx, time.Second) {
		e, took := n.entryTimer.Look(n.Machine)
		switch {
		case stuck != 0 && e.Index != stuck:
			n.log.Info("the log entry has been applied after all", "index", stuck)
			n.gate.set(causeStuckEntry, nil)
			stuck = 0
		case took >= StuckAfter && n.heldUp() == nil:
			stuck = e.Index
			n.reportEntry(causeStuckEntry, n.Machine.Describe(e), fmt.Sprint("is stuck for over ", StuckAfter), "stack", applyStack())
		}
	}
}

// yieldWhileHeldUp keeps a fault of this node alone from stopping the cluster. Only a node that has applied the entry takes over.
func (n *Node) yieldWhileHeldUp(ctx context.Context) error {
	for pause.ForTick(ctx, time.Second) {
		if n.heldUp() != nil {
			_ = n.cluster.GiveUpLeadership(ctx) // it fails while all nodes are held up
		}
	}
	return nil
}

// showPanic is fsm.Options.OnPanic.
func (n *Node) showPanic(p *fsm.EntryPanic) {
	n.reportEntry(causePanic, p.Entry, "has panicked", "panic", p.Value, "stack", string(p.Stack))
	time.Sleep(panicShownFor)
}

// reportEntry names an entry. /readyz needs no token, so only the log says whose it is.
func (n *Node) reportEntry(c cause, e fsm.EntryInfo, what string, details ...any) {
	why := fmt.Errorf("%w: entry %d (%s) %s; see BursarEntryStuck in the runbook", errEntryStuck, e.Index, e.Kind, what)
	n.log.Error(why.Error(), append([]any{"index", e.Index, "kind", e.Kind, "targets", e.Targets, "actor", e.Actor.ID}, details...)...)
	n.gate.set(c, &obstacle{why, refuseAll})
}

// heldUp returns the error that names a stuck or panicking entry, or nil.
func (n *Node) heldUp() error {
	if why := n.gate.reason(); errors.Is(why, errEntryStuck) {
		return why
	}
	return nil
}

// applyStack returns the stack of the goroutine that applies entries.
func applyStack() string {
	var all strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&all, 1) // a Builder does not fail
	for stack := range strings.SplitSeq(all.String(), "\n\n") {
		if strings.Contains(stack, "fsm.(*Machine).Apply+") {
			return stack
		}
	}
	return ""
}

// unlessHeldUp wraps the control plane, also that of a node that is still starting.
func (n *Node) unlessHeldUp(next http.Handler) http.Handler {
	metrics := promhttp.HandlerFor(n.processMetrics, promhttp.HandlerOpts{})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch why, path := n.heldUp(), r.URL.EscapedPath(); {
		case why == nil, path == pathHealth:
			next.ServeHTTP(w, r)
		case path == "/metrics":
			metrics.ServeHTTP(w, r)
		default:
			writeUnavailable(w, r, why)
		}
	})
}

// gather returns all metrics, or those of the process alone while an entry keeps the others waiting.
func (n *Node) gather() ([]*dto.MetricFamily, error) {
	var all []*dto.MetricFamily
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		all, err = prometheus.Gatherers{n.processMetrics, n.registry}.Gather()
	}()
	for n.entryTime() < scrapePatience {
		select {
		case <-done:
			return all, err
		case <-time.After(scrapePatience / 4):
		}
	}
	return n.processMetrics.Gather()
}
