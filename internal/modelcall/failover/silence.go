package failover

import (
	"context"
	"sync/atomic"
	"time"
)

// Silence measures how long a provider has sent no output. An opening or a ping before the first output does not end it.
// It is safe for concurrent use, and nil measures nothing.
type Silence struct {
	sent   time.Time
	output atomic.Int64 // the time from sent to the latest output
}

type silenceKey struct{}

// MeasureSilence marks a request that goes out now.
func MeasureSilence(ctx context.Context, now time.Time) (context.Context, *Silence) {
	s := &Silence{sent: now}
	return context.WithValue(ctx, silenceKey{}, s), s
}

// SilenceOf returns the Silence of a marked request, or nil.
func SilenceOf(ctx context.Context) *Silence {
	s, _ := ctx.Value(silenceKey{}).(*Silence)
	return s
}

// End notes output.
func (s *Silence) End(now time.Time) {
	if s != nil {
		s.output.Store(int64(now.Sub(s.sent)))
	}
}

// Length returns the time since the latest output, or since the request.
func (s *Silence) Length(now time.Time) time.Duration {
	return now.Sub(s.sent) - time.Duration(s.output.Load())
}
