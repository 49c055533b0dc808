package cluster

import (
	"errors"
	"time"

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
)

// watchFailure ends the node when the state's store fails. A goroutine that uses the store would
// learn of it, too, but may hang in it first, while it holds the state's lock.
func (n *Node) watchFailure() {
	if err := n.machine.AwaitFailure(n.ctx); n.ctx.Err() == nil && !errors.Is(err, store.ErrClosed) {
		n.fail(err)
	}
}

// watchStore commits what was applied to the state's store now and then, and less often flushes the store.
func (n *Node) watchStore() {
	for flushed := time.Now(); pause.ForTick(n.ctx, commitEvery); {
		write := n.machine.Commit
		if time.Since(flushed) > flushEvery-commitEvery/2 { // a tick may come a little early
			flushed = time.Now()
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
