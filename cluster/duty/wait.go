package duty

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Horizon is how far a duty must look ahead before it calls AwaitEntry.
const Horizon = 2 * time.Second

// AwaitEntry waits until m has applied an entry after index, until ctx ends, or for at most half of
// Horizon. A duty with nothing due within Horizon calls it instead of polling. Read index before the state.
func AwaitEntry(ctx context.Context, m *fsm.Machine, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, pause.UntilTick(Horizon/2))
	defer cancel()
	_ = m.WaitApplied(ctx, index+1) // the duty looks again, whatever has ended the wait
}
