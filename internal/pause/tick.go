package pause

import (
	"context"
	"time"
)

// Tick returns a channel that receives once, when the clock next shows a multiple of d. Waking an idle
// process costs far more than most periodic work, so loops that wait this way share one wake-up.
func Tick(d time.Duration) <-chan time.Time { return time.After(UntilTick(d)) }

// ForTick waits as for Tick, and reports whether ctx was still alive then.
func ForTick(ctx context.Context, d time.Duration) bool { return For(ctx, UntilTick(d)) }

// UntilTick returns the time until the next multiple of d: more than 0, and at most d.
func UntilTick(d time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(d).Add(d).Sub(now)
}
