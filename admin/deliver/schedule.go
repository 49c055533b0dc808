package deliver

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
)

// Schedule is when a delivery is tried, counted from when it was made or replayed.
var Schedule = []time.Duration{
	0, 5 * time.Second, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour,
}

// maxWait bounds what a receiver can ask for with Retry-After.
const maxWait = 24 * time.Hour

// jitter is how much later than planned a delivery may be tried, as a part of the wait. Without it all
// that has failed together would come again together.
const jitter = 0.1

// next returns when a delivery is tried again after an attempt that has failed now; ok is false if that
// was the last one.
func next(schedule []time.Duration, d *notice.Delivery, now int64, retryAfter time.Duration) (at int64, ok bool) {
	if d.Failed+1 >= len(schedule) {
		return 0, false
	}
	gap := schedule[d.Failed+1] - schedule[d.Failed]
	at = d.Since + schedule[d.Failed+1].Milliseconds()
	if at <= now { // there was no leader for a while
		at = now + min(gap, schedule[1]).Milliseconds()
	}
	at += int64(rand.Float64() * jitter * float64(gap.Milliseconds()))
	return max(at, now+min(retryAfter, maxWait).Milliseconds()), true
}

// Bounds of a channel's pause. A receiver can ask for up to maxWait.
const (
	shortestPause       = time.Second
	longestUnaskedPause = 5 * time.Minute
)

// channelPause is the wait that a receiver's 429 has asked for. A change of the channel ends it, because that may be the fix.
type channelPause struct {
	channel *notice.Channel
	until   time.Time
}

// pauseChannel follows a 429, and returns when the delivery is tried again. Without Retry-After, the pause is as long as the
// channel has been failing, so it doubles. again is false once the receiver has taken nothing for the delivery's whole schedule.
func (r *run) pauseChannel(c *notice.Channel, d *notice.Delivery, retryAfter time.Duration) (at int64, again bool) {
	now := time.Now()
	var health notice.Health
	r.Machine.View(func(v *fsm.View) { health, _ = notice.Of(v).Health(c.Account, c.ID) })
	failingSince := cmp.Or(health.FailingSince, now.UnixMilli())
	wait := cmp.Or(retryAfter, min(now.Sub(time.UnixMilli(failingSince)), longestUnaskedPause))
	until := now.Add(min(max(wait, shortestPause), maxWait))

	r.mu.Lock()
	defer r.mu.Unlock()
	where := place{c.Account, c.ID}
	if running := r.paused[where]; running.channel != c || running.until.Before(until) {
		r.paused[where] = channelPause{c, until}
	}
	refusedFor := now.Sub(time.UnixMilli(max(d.Since, failingSince)))
	return until.UnixMilli(), refusedFor < r.Schedule[len(r.Schedule)-1]
}
