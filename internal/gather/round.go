package gather

import "time"

// The windows of a Round. The leader's window is the longer one, so that it includes the parts which nodes send at the
// end of theirs.
const (
	NodeWindow   = 8 * time.Millisecond
	LeaderWindow = 10 * time.Millisecond
)

// Round is the rule by which events are gathered into log entries. An entry costs every node a sync and several
// messages, however few events it has. So a node gathers its callers' events into one part, and the leader gathers the
// nodes' parts into one entry.
//
// The senders wait until as many are back as were there when the last entry was done, and at most for Window after
// that. So a lone sender never waits, and senders that each wait for their answer all share every entry.
//
// Busy gateways all send on the ticks of Every, and are silent in between. So if several senders have met since the last
// such tick, those on the next tick wait for the whole window.
//
// A Round is not safe for concurrent use.
type Round struct {
	Window time.Duration

	crowd    int       // senders that had no answer when the last entry was done, with that entry's own
	peak     int       // the largest crowd since the last tick that has ended a silence
	underWay int       // sendings that are not done
	began    time.Time // of the running window
}

// Wait returns how long the given number of senders are to wait for more. Their events are due if it is not positive.
func (r *Round) Wait(senders int, now time.Time) time.Duration {
	if sinceTick, wasSilent := r.lastTick(now); wasSilent && r.peak > 1 {
		return r.Window - sinceTick
	}
	if senders >= r.crowd {
		return 0
	}
	return r.Window - now.Sub(r.began)
}

// lastTick returns the time since the last tick of Every. wasSilent reports whether nothing was sent since a window
// before that tick.
func (r *Round) lastTick(now time.Time) (sinceTick time.Duration, wasSilent bool) {
	sinceTick = time.Duration(now.UnixNano() % int64(Every))
	return sinceTick, now.Sub(r.began)-sinceTick >= r.Window
}

// Sent notes that events were sent on. Done must follow, also after an error.
func (r *Round) Sent(now time.Time) {
	if _, wasSilent := r.lastTick(now); wasSilent {
		r.peak = 0
	}
	r.underWay++
	r.began = now
}

// Done notes that some sent events have their answer. crowd counts their senders, and all others that have no answer.
func (r *Round) Done(crowd int, now time.Time) {
	r.crowd = crowd
	r.peak = max(r.peak, crowd)
	r.underWay--
	if r.underWay == 0 { // otherwise a series of answers from a far leader would keep the window open
		r.began = now
	}
}
