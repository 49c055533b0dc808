package cluster

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/pause"
)

// commitEvery bounds how long applied entries are only in raft's log and in memory. If few events
// come and nobody reads the store, they are written together once in this time. If many come, their
// size decides. Each write has every budget that its events have changed, and a team's calls change the same ones.
const commitEvery = 5 * time.Second

// watchFailure ends the node when the state's store fails. A goroutine that uses the store would
// learn of it, too, but may hang in it first, while it holds the state's lock.
func (n *Node) watchFailure() {
	if err := n.machine.AwaitFailure(n.ctx); n.ctx.Err() == nil && !errors.Is(err, store.ErrClosed) {
		n.fail(err)
	}
}

// watchStore commits what was applied to the state's store, now and then.
func (n *Node) watchStore() {
	for {
		select {
		case <-pause.Tick(commitEvery):
			if err := n.machine.Commit(); err != nil {
				if !errors.Is(err, store.ErrClosed) {
					n.fail(err)
				}
				return
			}
		case <-n.ctx.Done():
			return
		}
	}
}
