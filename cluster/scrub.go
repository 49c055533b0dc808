package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/logtail"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A scrub removes the bytes of deleted data from this node's disk (see fsm/store_scrub.go). It is a list of steps, each of
// which rewrites or deletes some files, and is safe to cut off and to repeat. The node reports to the log only after the
// last. So after a crash it begins again, and nothing but the replicated state says what is left to do.
//
// A step may be stuck for days, as behind an event that waits for a lost segment. A newer request then begins the scrub
// again, so the steps before that one serve it too.

const (
	// scrubPoll is how often a node looks for a request, and how long it gathers more of them.
	scrubPoll = time.Second
	// scrubRest times the work of a scrub passes before the next begins, so that scrubs take a tenth of the time at most.
	scrubRest = 9
	// maxScrubRetry is the longest pause before a step is tried again. A step that is stuck for so long is logged.
	maxScrubRetry = time.Minute
	// scrubPatience is how long a step may fail before a newer request begins the scrub again. With none, frequent
	// erasures would keep every scrub from its end.
	scrubPatience = 10 * time.Second
	// scrubReportWait bounds one attempt to report.
	scrubReportWait = 10 * time.Second
)

// ScrubStep rewrites some files of the node, so that they have nothing of what was deleted before the call. It may wait
// until ctx ends. After an error it is called again.
type ScrubStep struct {
	Files string // for the log
	Run   func(ctx context.Context) error
}

// scrub is one pass over the node's files.
type scrub struct {
	node    *Node
	num     lease.NodeNum
	through uint64        // the request that it answers
	work    time.Duration // that its steps have taken

	storeDone bool     // rewriteInTurn has only the log left
	snapshots []string // files that awaitSnapshots waits for
}

// watchScrubs answers requests for a scrub until the node stops.
func (n *Node) watchScrubs() {
	num, err := n.Admitted(n.ctx)
	if err != nil {
		return
	}
	n.scrubs.watching.Store(true)
	for gathered := false; pause.ForTick(n.ctx, scrubPoll); {
		scrubs := n.readScrubs()
		if !gathered { // the pause also lets followers get the request before it leaves the leader's log
			gathered = scrubs.Pending(num)
			n.notePendingScrub(scrubs, num)
			continue
		}
		s := &scrub{node: n, num: num, through: scrubs.Requested}
		if s.run() {
			n.scrubs.pendingSince.Store(0)
		}
		if !pause.For(n.ctx, scrubRest*s.work) {
			return
		}
		gathered = false
	}
}

func (n *Node) readScrubs() (scrubs fsm.Scrubs) {
	n.machine.View(func(v *fsm.View) { scrubs = v.Scrubs() })
	return scrubs
}

// notePendingScrub keeps the time of the oldest request that this node has not answered. The state has only the latest.
func (n *Node) notePendingScrub(scrubs fsm.Scrubs, num lease.NodeNum) {
	if !scrubs.Pending(num) {
		n.scrubs.pendingSince.Store(0)
		return
	}
	n.scrubs.pendingSince.CompareAndSwap(0, max(scrubs.RequestedAt, n.nodes.Load().node(num).AdmittedAt))
}

// scrubPending returns the age of that request, or 0.
func (n *Node) scrubPending() time.Duration {
	since := n.scrubs.pendingSince.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(max(1, n.cfg.Wall(time.Now())-since)) * time.Millisecond
}

// run reports false if the node stops first, or if the scrub must begin again.
func (s *scrub) run() (finished bool) {
	steps := []ScrubStep{
		{"the state and raft's log", s.rewriteInTurn},
		{"the replaced state", s.awaitOldStore},
		{"snapshots in transit", s.awaitSnapshots},
		{"ledger segments", s.deleteSegments},
	}
	steps = append(steps, s.node.cfg.ScrubSteps...)
	for _, step := range append(steps, ScrubStep{"the report to the cluster", s.report}) {
		if !s.complete(step) {
			return false
		}
	}
	s.node.log.Info("deleted data was scrubbed from this node's disk", "through_index", s.through)
	return true
}

// complete repeats a step until it succeeds, or until it is stuck and there is a newer request.
func (s *scrub) complete(step ScrubStep) (finished bool) {
	began := time.Now()
	for wait := scrubPoll / 4; ; wait = min(2*wait, maxScrubRetry) {
		err := step.Run(s.node.ctx)
		if err == nil || s.node.ctx.Err() != nil {
			return err == nil
		}
		overtaken := func() bool {
			return time.Since(began) >= scrubPatience && s.node.readScrubs().Requested > s.through
		}
		if time.Since(began) >= maxScrubRetry || overtaken() {
			s.node.log.Warn("deleted data is still on this node's disk", "in", step.Files, "error", err)
		}
		for left := wait; left > 0; left -= scrubPoll {
			if overtaken() || !pause.For(s.node.ctx, min(left, scrubPoll)) {
				return false
			}
		}
	}
}

// pacer returns a function that rests for as long as the caller has worked since the last rest.
func (s *scrub) pacer(ctx context.Context) func() error {
	began := time.Now()
	return func() error {
		worked := time.Since(began)
		s.work += worked
		pause.For(ctx, worked)
		began = time.Now()
		return ctx.Err()
	}
}

// rewriteInTurn does the two steps that copy much. A node that fails at them gives up its turn until it tries again.
func (s *scrub) rewriteInTurn(ctx context.Context) (err error) {
	if err := s.takeTurn(ctx); err != nil {
		return err
	}
	defer s.endTurn()
	if !s.storeDone {
		err = s.node.machine.RewriteStore(s.pacer(ctx))
		s.storeDone = err == nil
	}
	return errors.Join(err, s.rewriteLog(ctx))
}

func (s *scrub) awaitOldStore(context.Context) error {
	old, err := s.node.machine.HasOldStore()
	if old {
		return errors.New("a backup or a long query still reads it")
	}
	return err
}

// rewriteLog drops the entries up to the request, and then the free pages that still have them.
func (s *scrub) rewriteLog(ctx context.Context) error {
	if err := s.truncateLog(); err != nil {
		return err
	}
	tail, isOnDisk := innermost(s.node.raft.stores).(*logtail.Store)
	if !isOnDisk {
		return nil
	}
	if err := tail.Scrub(); err != nil {
		return err
	}
	return tail.Stores.(*boltStores).rewrite(s.pacer(ctx))
}

// truncateLog takes a snapshot behind which no entry up to the request stays. Later ones stay for followers that lag.
func (s *scrub) truncateLog() error {
	if gone, err := s.logBeginsAfterRequest(); gone || err != nil {
		return err
	}
	s.node.trimming.Lock()
	defer s.node.trimming.Unlock()
	usual := s.node.raft.ReloadableConfig()
	short := usual
	short.TrailingLogs = min(usual.TrailingLogs, max(s.node.raft.LastIndex(), s.through)-s.through)
	if err := s.node.raft.ReloadConfig(short); err != nil {
		return err
	}
	if err := errors.Join(s.node.raft.Snapshot().Error(), s.node.raft.ReloadConfig(usual)); err != nil {
		return err
	}
	gone, err := s.logBeginsAfterRequest()
	if err == nil && !gone {
		err = errors.New("its entries are kept for a follower that catches up")
	}
	return err
}

func (s *scrub) logBeginsAfterRequest() (bool, error) {
	first, err := s.node.raft.stores.FirstIndex()
	return first == 0 || first > s.through, err
}

// innermost returns the stores that Tuning.OpenStores has opened.
func innermost(stores raft.LogStore) raft.LogStore {
	switch s := stores.(type) {
	case *watchdog:
		return innermost(s.RaftStores)
	case *voteStore:
		return innermost(s.RaftStores)
	case sealed:
		return innermost(s.RaftStores)
	}
	return stores
}

// awaitSnapshots waits for the copies of the state that were being sent or received at its first call. Later ones are of
// the rewritten state.
func (s *scrub) awaitSnapshots(context.Context) error {
	names, err := s.node.cfg.FS.List(s.node.raft.snapshots.dir)
	if err != nil {
		return err
	}
	s.snapshots = slices.DeleteFunc(names, func(name string) bool {
		hasState := strings.HasPrefix(name, outgoingPrefix) || strings.HasPrefix(name, receivedStateFile)
		return !hasState || len(s.snapshots) > 0 && !slices.Contains(s.snapshots, name)
	})
	if len(s.snapshots) > 0 {
		return fmt.Errorf("%s is in use", s.snapshots[0])
	}
	return nil
}

func (s *scrub) deleteSegments(context.Context) error {
	if _, err := s.node.listSegments(); err != nil {
		return err
	}
	if s.node.machine.SegmentFiles().Held() {
		return errors.New("a backup or a verification keeps them")
	}
	return nil
}

func (s *scrub) report(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, scrubReportWait)
	defer cancel()
	_, err := s.node.ProposeQuick(ctx, s.node.actor(), fsm.NodeScrub{Node: s.num, Through: s.through})
	return err
}
