package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: every entry waits for the leader's disk, and raft keeps a leader for as long as it sends heartbeats. So one
// slow disk would slow every node. Each node times its durable writes, and tells the result whenever its clock is read.
//
// The invariant: a node gives up leadership, or leaves service, only while a majority's disks are muchFaster. So nothing moves
// while most disks are alike, however slow they are, and no election waits for a slow disk's vote.

const (
	// SlowWrite is from when a disk counts as slow. A sound one takes a few milliseconds.
	SlowWrite = 100 * time.Millisecond
	// unfitWrite is from when callers are better served by another node.
	unfitWrite = 500 * time.Millisecond
	// stalledWrite is how long a leader waits for one append. Raft's handover would have to wait for it, too.
	stalledWrite = 2 * time.Second
	// voteWrites is how many write times an election is given. A vote is several writes, on the candidate and then on the voter.
	voteWrites = 8
	muchFaster = 4 // times
	// diskHandOverRest is the least time between two handovers of one node for its disk.
	diskHandOverRest = 30 * time.Second
	// failedHandOverRest is how many times as long as its tries a leader rests. Raft refuses writes during each.
	failedHandOverRest = 4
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

// timeAppend is called before an append to raft's log, and what it returns afterwards.
func (n *Node) timeAppend() (done func()) {
	began, stalled := time.Now(), AfterAwake(stalledWrite, n.appendStalled)
	return func() {
		stalled.Stop()
		n.writes.add(time.Since(began))
	}
}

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

// fasterMajority returns the other voters whose disks are muchFaster than a write time, the fastest first, if they are a
// majority.
func (n *Node) fasterMajority(than time.Duration) (faster []string) {
	times, voters := map[string]time.Duration{}, n.voters()
	for _, name := range voters {
		if name == n.cfg.Name || n.isDown(name) {
			continue
		}
		if write := n.writeTimeOf(name); write > 0 && write*muchFaster <= than {
			times[name], faster = write, append(faster, name)
		}
	}
	if len(faster) <= len(voters)/2 {
		return nil
	}
	slices.SortFunc(faster, func(a, b string) int { return cmp.Compare(times[a], times[b]) })
	return faster
}

// CheckDisk returns why callers should prefer other nodes, or nil.
func (n *Node) CheckDisk() error {
	own := n.writes.typical()
	if own < unfitWrite || n.fasterMajority(own) == nil {
		return nil
	}
	return fmt.Errorf("the disk of this node is slow: a write takes %v, far longer than on the other nodes", own.Round(time.Millisecond))
}

// CommitTime implements enforcer.Peers.
func (n *Node) CommitTime() time.Duration { return time.Duration(n.commitTime.Load()) }

// followDisks sets CommitTime and raft's election timeout by the voters' write times.
func (n *Node) followDisks() {
	var writes []time.Duration
	for _, name := range n.voters() {
		writes = append(writes, cmp.Or(n.writeTimeOf(name), time.Hour)) // one that is away is of no help
	}
	slices.Sort(writes)
	var majority time.Duration
	if len(writes) > 1 && writes[len(writes)/2] < time.Hour {
		majority = writes[len(writes)/2]
	}
	commit := n.writeTimeOf(n.leader()) + majority // the leader writes an entry first
	if commit < SlowWrite {
		commit = 0
	}
	n.commitTime.Store(int64(min(commit, maxCommitTime)))
	n.setElectionTimeout(max(n.cfg.ElectionTimeout, min(majority, maxCommitTime).Truncate(SlowWrite/2)*voteWrites))
}

// setElectionTimeout leaves it to the next call while raft's settings are in use.
func (n *Node) setElectionTimeout(timeout time.Duration) {
	if !n.trimming.TryLock() {
		return
	}
	defer n.trimming.Unlock()
	if settings := n.raft.ReloadableConfig(); settings.ElectionTimeout != timeout {
		settings.ElectionTimeout = timeout
		_ = n.raft.ReloadConfig(settings) // it refuses only a timeout below the heartbeat's
	}
}

var errAbdicated = errors.New("this leader has fallen silent, because its disk is slow")

func isSilent(term *atomic.Uint64, req *raft.AppendEntriesRequest) bool {
	return req.Term != 0 && req.Term == term.Load()
}

// appendStalled has a leader fall silent for the rest of its term, so that the others elect one without its disk.
func (n *Node) appendStalled() {
	if l := n.lead.Load(); l != nil && n.fasterMajority(stalledWrite) != nil && n.raft.transport.silentIn.Swap(l.term) != l.term {
		n.log.Warn("leadership is given up, because the disk of this node is slow", "write", stalledWrite)
	}
}

// watchOwnDisk hands leadership on while a majority's disks are much faster.
func (l *leadership) watchOwnDisk() {
	for pause.ForTick(l.ctx, leaderTick) {
		own := l.n.writes.typical()
		last := l.n.diskHandOver.Load()
		isResting := last != nil && time.Since(*last) < diskHandOverRest
		hasFallenSilent := l.n.raft.transport.silentIn.Load() == l.term
		if own < SlowWrite || isResting || hasFallenSilent {
			continue
		}
		began := time.Now()
		for _, name := range l.n.fasterMajority(own) {
			if !l.n.isStopping(name) && l.handOverForDisk(name, own) {
				break
			}
		}
		pause.For(l.ctx, min(diskHandOverRest, failedHandOverRest*time.Since(began)))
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
