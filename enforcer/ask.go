package enforcer

import (
	"context"
	"time"
)

// Ask decides a call that nobody makes, for a person who wants to know whether it would pass. It answers as
// Check does, with the whole chain. A rate limit counts nothing, and a refusal is not listed.
func (e *Enforcer) Ask(ctx context.Context, c *Call) (*Decision, error) {
	c.asked, c.Explain, c.ReserveTTL = true, true, 0
	d := new(Decision)
	return d, e.CheckAt(ctx, c, d, time.Now())
}
