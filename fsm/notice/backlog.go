package notice

import (
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// The hazard: when all customers renew at once, alerts come far faster than any receiver takes them, and nothing may wait
// for a receiver. So a channel's backlog may grow large while its receiver answers. It is cut only when that looks dead.
const (
	MaxBacklog = 1_000_000 // deliveries of a channel; a pending one takes about 1 KB of memory
	// DeadAfter is how long all attempts must fail before a channel keeps no more than MaxDeliveries.
	DeadAfter = time.Hour
)

// Health is what has become of a channel's deliveries. Times are Unix milliseconds.
type Health struct {
	FailingSince int64 `msgpack:"f,omitempty"` // 0: the latest attempt has succeeded
	Dropped      int64 `msgpack:"d,omitempty"` // deliveries that were forgotten before anybody could replay them
	DroppedAt    int64 `msgpack:"t,omitempty"` // the latest of them
}

func healthRow(c *Channel) string { return rowHealth + c.Account + "\x00" + c.ID }

func (l *line) setHealth(t *fsm.Txn, h Health) {
	if h == l.health || t.Old(replay.ChannelsKeepNoHealth) {
		return
	}
	if l.health = h; h == (Health{}) {
		t.Delete(healthRow(l.channel))
	} else {
		t.Put(healthRow(l.channel), &h)
	}
}

// noteAttempt follows each outcome. Only a failure cuts the backlog, so a receiver that has been repaired loses nothing.
func (l *line) noteAttempt(t *fsm.Txn, d *Delivery, succeeded bool) {
	h, bound := l.health, MaxBacklog
	switch {
	case succeeded:
		h.FailingSince = 0
	case h.FailingSince == 0 || h.FailingSince > t.Now():
		h.FailingSince = t.Now()
	case t.Now()-h.FailingSince >= DeadAfter.Milliseconds():
		bound = MaxDeliveries
	}
	l.setHealth(t, h)
	l.trim(t, bound)
	if d.State == Dead && !l.known(d.ID) { // it is older than all finished ones that are kept
		l.countDropped(t, 1)
	}
}

// trim forgets the oldest deliveries beyond a bound, and the oldest finished ones beyond MaxDeliveries.
func (l *line) trim(t *fsm.Txn, bound int) {
	for len(l.ended) > MaxDeliveries {
		l.forget(t, l.ended[0])
	}
	if t.Old(replay.ChannelsKeepNoHealth) {
		bound = MaxDeliveries
	}
	pending := len(l.open)
	l.keepLatest(t, bound)
	l.countDropped(t, pending-len(l.open))
}

func (l *line) countDropped(t *fsm.Txn, n int) {
	if h := l.health; n > 0 {
		h.Dropped, h.DroppedAt = h.Dropped+int64(n), t.Now()
		l.setHealth(t, h)
	}
}

// keepLatest forgets all but so many deliveries. Very many go as a range, because checks wait for an entry.
func (l *line) keepLatest(t *fsm.Txn, n int) {
	if excess := len(l.ids) - n; excess > MaxDeliveries {
		c, last := l.channel, l.ids[excess-1]
		lower, upper := deliveryRow(c.Account, c.ID, l.ids[0]), deliveryRow(c.Account, c.ID, last)+"\x00"
		t.DeleteRange(lower, upper)
		t.DeleteRange(pendingRow(lower), pendingRow(upper))

		kept := newLine(c)
		kept.health = l.health
		for _, id := range l.ids[excess:] {
			kept.file(id, l.open[id])
		}
		*l = *kept
	}
	for len(l.ids) > n {
		l.forget(t, l.ids[0])
	}
}

// withID returns some ascending ids with one more, unless it is there.
func withID(ids []ulid.ULID, id ulid.ULID) []ulid.ULID {
	if at, found := slices.BinarySearchFunc(ids, id, ulid.ULID.Compare); !found {
		return slices.Insert(ids, at, id)
	}
	return ids
}

// without deletes an item from a sorted list, if it is there. It moves the shorter side, because a backlog is taken from its start.
func without[T any](sorted []T, item T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(sorted, item, compare)
	switch {
	case !found:
		return sorted
	case at > len(sorted)/2:
		return slices.Delete(sorted, at, at+1)
	}
	copy(sorted[1:], sorted[:at])
	clear(sorted[:1])
	return sorted[1:]
}

// Health returns a channel's health, and how many of its deliveries are pending.
func (s *State) Health(account, id string) (h Health, pending int) {
	if l := s.line(account, id); l != nil {
		return l.health, len(l.open)
	}
	return h, 0
}

// Dropped calls f for each channel that has dropped deliveries, with their number.
func (s *State) Dropped(f func(c *Channel, dropped int64)) {
	for _, lines := range s.accounts {
		for _, l := range lines {
			if l.health.Dropped > 0 {
				f(l.channel, l.health.Dropped)
			}
		}
	}
}

// Backlog returns how many deliveries are pending, and since when the oldest is; 0: there is none.
func (s *State) Backlog() (pending int, since int64) {
	for _, lines := range s.accounts {
		for _, l := range lines {
			if len(l.open) == 0 {
				continue
			}
			pending += len(l.open)
			oldest := slices.IndexFunc(l.ids, func(id ulid.ULID) bool { return l.open[id] != nil })
			if at := int64(l.ids[oldest].Time()); since == 0 || at < since {
				since = at
			}
		}
	}
	return pending, since
}
