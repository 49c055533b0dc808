package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: every entry waits for the leader's disk, and raft keeps a leader for as long as it sends heartbeats. So one
// slow disk would slow every node. Each node times its durable writes, and tells the result whenever its clock is read.
//
// The invariant: leadership moves only to a disk that is muchFaster, and a node leaves service only while a majority's
// disks are. So nothing moves while all disks are alike, however slow they are.

const (
	// SlowWrite is from when a disk counts as slow. A sound one takes a few milliseconds.
	SlowWrite = 100 * time.Millisecond
	// unfitWrite is from when callers are better served by another node.
	unfitWrite = 500 * time.Millisecond
	muchFaster = 4 // times
	// diskHandOverRest is the least time between two handovers of one node for its disk.
	diskHandOverRest = 30 * time.Second
	// maxCommitTime bounds CommitTime, and so the timeouts that follow from it.
	maxCommitTime = 2500 * time.Millisecond

	// The write time is the median of the latest writes: those that have taken writeSpan together, but at least leastWrites
	// and at most keptWrites. So a single stall does not count, and the slower a disk is, the fewer writes show it.
	writeSpan   = 2 * time.Second
	leastWrites = 3
	keptWrites  = 31
)

// writeTimes has the durations of a node's latest durable writes.
type writeTimes struct {
	mu     sync.Mutex
	latest [keptWrites]time.Duration // the newest first
	count  int
}

func (w *writeTimes) add(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	copy(w.latest[1:], w.latest[:])
	w.latest[0] = max(took, time.Microsecond) // 0 would mean that it is unknown
	w.count = min(w.count+1, keptWrites)
}

// typical returns the write time, or 0 if there have been too few writes.
func (w *writeTimes) typical() time.Duration {
	w.mu.Lock()
	latest, count := w.latest, w.count
	w.mu.Unlock()
	if count < leastWrites {
		return 0
	}
	var sum time.Duration
	taken := 0
	for taken < count {
		if taken >= leastWrites && sum >= writeSpan {
			break
		}
		sum += latest[taken]
		taken++
	}
	slices.Sort(latest[:taken])
	return latest[(taken-1)/2]
}

// NoteWrite counts a durable write to the data directory that this package has not made. It keeps the write time of an
// idle node current.
func (n *Node) NoteWrite(took time.Duration) { n.writes.add(took) }

// writeTimeOf returns how long a node's durable writes take, or 0 if it has not said so lately.
func (n *Node) writeTimeOf(name string) time.Duration {
	if name == n.cfg.Name {
		return n.writes.typical()
	}
	r, _ := n.clocks.of(name)
	if time.Since(r.at) > silentAfter {
		return 0
	}
	return r.write
}

// fasterVoters returns the voters whose disks are muchFaster than a write time, the fastest first.
func (n *Node) fasterVoters(than time.Duration) []string {
	times := map[string]time.Duration{}
	var faster []string
	for _, name := range n.voters() {
		if write := n.writeTimeOf(name); write > 0 && write*muchFaster <= than {
			times[name], faster = write, append(faster, name)
		}
	}
	slices.SortFunc(faster, func(a, b string) int { return int(times[a] - times[b]) })
	return faster
}

// CheckDisk returns why callers should prefer other nodes, or nil.
func (n *Node) CheckDisk() error {
	own := n.writes.typical()
	if own < unfitWrite || len(n.fasterVoters(own)) <= len(n.voters())/2 {
		return nil
	}
	return fmt.Errorf("the disk of this node is slow: a write takes %v, far longer than on the other nodes", own.Round(time.Millisecond))
}

// CommitTime implements enforcer.Peers.
func (n *Node) CommitTime() time.Duration { return time.Duration(n.commitTime.Load()) }

// estimateCommitTime updates CommitTime. The leader writes an entry first, and then a majority does.
func (n *Node) estimateCommitTime() {
	var writes []time.Duration
	for _, name := range n.voters() {
		writes = append(writes, n.writeTimeOf(name))
	}
	slices.Sort(writes)
	commit := n.writeTimeOf(n.leader())
	if len(writes) > 1 {
		commit += writes[len(writes)/2]
	}
	if commit < SlowWrite {
		commit = 0
	}
	n.commitTime.Store(int64(min(commit, maxCommitTime)))
}

// watchOwnDisk hands leadership on while another voter's disk is much faster.
func (l *leadership) watchOwnDisk() {
	for pause.ForTick(l.ctx, leaderTick) {
		own := l.n.writes.typical()
		last := l.n.diskHandOver.Load()
		isResting := last != nil && time.Since(*last) < diskHandOverRest
		if own < SlowWrite || isResting {
			continue
		}
		for _, name := range l.n.fasterVoters(own) {
			if !l.n.isStopping(name) && l.handOverForDisk(name, own) {
				break
			}
		}
	}
}

func (l *leadership) handOverForDisk(to string, own time.Duration) bool {
	err := l.handOver(l.ctx, to)
	if err != nil && l.ctx.Err() == nil { // the end of the term may come before raft's answer
		return false
	}
	l.n.diskHandOver.Store(new(time.Now()))
	l.n.log.Warn("leadership is handed over, because the disk of this node is slow", "write", own.Round(time.Millisecond), "to", to)
	return true
}
