package cluster

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	// commitEvery bounds how long applied entries keep their budgets in memory. If few events come and nobody reads the
	// store, they are written together once in this time. If many come, their size decides. Each write has every budget
	// that its events have changed, and a team's calls change the same ones.
	commitEvery = 5 * time.Second
	// flushEvery bounds how long applied entries are on disk only in raft's log, and so what a start after a crash
	// applies again.
	flushEvery = 30 * time.Second
	// flushAfterPause is how long no entry must have come for the store to be flushed before flushEvery is over.
	flushAfterPause = time.Second
	// maxSavedFlushes is how many flushes a quiet node saves up for such pauses.
	maxSavedFlushes = 3
)

// flushSchedule decides when the store is flushed. Until then, damage to raft's log can cost a cluster's only node its
// latest entries, so a pause in the entries is used for an early flush. But each flush leaves a file that a compaction
// merges with much of the store. So the schedule earns one flush in each flushEvery, and an early flush must be earned.
type flushSchedule struct {
	// index is the applied index of the last flush.
	index uint64
	// waited is the time since the last flush.
	waited time.Duration
	// spent is the time that has yet to pass until the schedule has earned all of its flushes back.
	spent time.Duration
}

// isDue is called once in each commitEvery, and reports whether to flush now. silence is the age of the latest entry.
func (s *flushSchedule) isDue(applied uint64, silence time.Duration) bool {
	s.waited += commitEvery
	s.spent = max(0, s.spent-commitEvery)
	if applied == s.index {
		return false
	}
	isOverdue := s.waited >= flushEvery
	isEarned := s.spent+flushEvery <= maxSavedFlushes*flushEvery
	mayBeEarly := isEarned && silence >= flushAfterPause
	if !isOverdue && !mayBeEarly {
		return false
	}
	s.index = applied
	s.waited = 0
	s.spent += flushEvery
	return true
}

// watchFailure ends the node when the state's store fails. A goroutine that uses the store would
// learn of it, too, but may hang in it first, while it holds the state's lock.
func (n *Node) watchFailure() {
	if err := n.machine.AwaitFailure(n.ctx); n.ctx.Err() == nil && !errors.Is(err, store.ErrClosed) {
		n.fail(err)
	}
}

// watchStore commits what was applied to the state's store now and then, and less often flushes the store.
func (n *Node) watchStore() {
	var flushes flushSchedule
	for pause.ForTick(n.ctx, commitEvery) {
		write := n.machine.Commit
		if applied, _ := n.machine.Applied(); flushes.isDue(applied, n.sinceLastEntry()) {
			write = n.machine.FlushChanges
		}
		if err := write(); err != nil {
			if !errors.Is(err, store.ErrClosed) {
				n.fail(err)
			}
			return
		}
	}
}

// sinceLastEntry returns the age of the latest applied entry, by the time with which its leader has stamped it.
func (n *Node) sinceLastEntry() time.Duration {
	var stamped int64
	n.machine.View(func(v *fsm.View) { stamped = v.Now() })
	return time.Duration(n.cfg.Wall(time.Now())-stamped) * time.Millisecond
}
