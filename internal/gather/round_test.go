package gather

import (
	"testing"
	"time"
)

func TestARoundWaitsForThoseWhoWereThere(t *testing.T) {
	const ms = time.Millisecond
	tick := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		name           string
		sent, done     []time.Duration // after a tick
		crowd, senders int
		at, want       time.Duration
	}{
		{name: "the first sender", senders: 1},
		{"a lone sender", []time.Duration{0}, []time.Duration{3 * ms}, 1, 1, 3 * ms, 0},
		{"some are missing", []time.Duration{0}, []time.Duration{3 * ms}, 5, 4, 4 * ms, 7 * ms},
		{"all are back", []time.Duration{0}, []time.Duration{3 * ms}, 5, 5, 4 * ms, 0},
		{"the window is over", []time.Duration{0}, []time.Duration{3 * ms}, 5, 1, 50 * ms, 0},
		{"behind an entry", []time.Duration{0, 20 * ms}, []time.Duration{3 * ms}, 5, 1, 21 * ms, 7 * ms},
		{"a far leader answers an earlier entry", []time.Duration{0, 8 * ms}, []time.Duration{15 * ms}, 5, 1, 15 * ms, ms},
		{"gateways send on the next tick", []time.Duration{0}, []time.Duration{3 * ms}, 2, 2, Every + ms, 7 * ms},
		{"a lone sender on a tick", []time.Duration{0}, []time.Duration{3 * ms}, 1, 1, Every, 0},
		{"a tick does not prolong a window", []time.Duration{Every - 5*ms}, []time.Duration{Every - 2*ms}, 5, 1, Every + ms, 5 * ms},
	} {
		r := Round{Window: 8 * ms}
		for _, at := range c.sent[:min(1, len(c.sent))] {
			r.Sent(tick.Add(at))
		}
		for _, done := range c.done {
			isOverlapped := len(c.sent) > 1 && c.sent[1] < done
			if isOverlapped {
				r.Sent(tick.Add(c.sent[1]))
			}
			r.Done(c.crowd, tick.Add(done))
			if len(c.sent) > 1 && !isOverlapped {
				r.Sent(tick.Add(c.sent[1]))
			}
		}
		if got := max(0, r.Wait(c.senders, tick.Add(c.at))); got != c.want {
			t.Errorf("%s: they wait %v, want %v", c.name, got, c.want)
		}
	}
}
