package enforcer

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
)

// View reads this node's replica. It may be stale unless the node is Ready.
func (e *Enforcer) View(read func(*fsm.View)) { e.m.View(read) }

// Index is the log index of the state that this node decides on.
func (e *Enforcer) Index() uint64 { return e.applied.Load() }

// Propose commits a command in this node's name. An *fsm.Error says that it was rejected. After any
// other error its outcome is not known.
func (e *Enforcer) Propose(ctx context.Context, body fsm.Body) error {
	propose := e.propose.Load()
	if propose == nil {
		return ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, proposeWait)
	defer cancel()
	return (*propose)(ctx, body)
}
