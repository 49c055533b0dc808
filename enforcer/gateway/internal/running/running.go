package running

import (
	"context"
	"sync/atomic"
	"time"
)

const poll = 10 * time.Millisecond

// Calls counts calls. The zero value is ready, and it is safe for concurrent use.
//
// Invariant: a call that has begun before Await counts until its last End. One that begins later never counts, so steady
// traffic cannot prolong the wait.
type Calls struct {
	count   atomic.Int64
	awaited atomic.Bool
}

// Call is one call. The zero value does not count.
type Call struct{ of *Calls }

// Begin notes a call. End must follow, once.
func (c *Calls) Begin() Call {
	if c.awaited.Load() {
		return Call{}
	}
	return Call{c}.Continue()
}

// Continue returns the same call for another goroutine, which must end it too.
func (c Call) Continue() Call {
	if c.of != nil {
		c.of.count.Add(1)
	}
	return c
}

// End notes the end of a call.
func (c Call) End() {
	if c.of != nil {
		c.of.count.Add(-1)
	}
}

// Await waits until the calls from before the first Await have ended, or ctx has.
func (c *Calls) Await(ctx context.Context) {
	c.awaited.Store(true)
	for c.count.Load() > 0 && ctx.Err() == nil {
		time.Sleep(poll)
	}
}
