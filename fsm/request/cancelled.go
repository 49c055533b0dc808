package request

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a client cancels a waiting tool call by another message, which a load balancer may send to another
// gateway. So cancellations go through the log, where each comes before any later approval.
//
// They matter for less than a minute, and no entry's effect depends on them. So they are in no row, and a node that
// loads a snapshot begins without them.

const (
	// cancellationLife is longer than a tool call can wait.
	cancellationLife = time.Minute
	// maxCancellations bounds what one key and its children write to the log in a cancellationLife.
	maxCancellations = 64
)

// Cancellation says that a client has given up on a tool call.
type Cancellation struct {
	Account string   `msgpack:"a"`
	Top     string   `msgpack:"k"` // the call's key, or the top key of a child key
	Call    [16]byte `msgpack:"c"` // a digest of all that names the call

	at int64 // of its entry
}

func (c *Cancellation) family() schema.EntityID {
	return schema.EntityID{Account: c.Account, ID: c.Top}
}

// cancellations has the recent ones, oldest first.
type cancellations struct {
	all      []*Cancellation
	byFamily map[schema.EntityID][]*Cancellation
}

// MayCancel reports whether a cancellation's key has room for it.
func (s *State) MayCancel(c *Cancellation, now int64) bool {
	recent := s.cancelled.byFamily[c.family()]
	return len(recent) < maxCancellations || recent[len(recent)-maxCancellations].at <= now-cancellationLife.Milliseconds()
}

// CancelledSince reports whether a call was cancelled at a time or later. An earlier cancellation was of another call
// with the same name.
func (s *State) CancelledSince(c *Cancellation, since int64) bool {
	for _, x := range s.cancelled.byFamily[c.family()] {
		if x.Call == c.Call && x.at >= since {
			return true
		}
	}
	return false
}

func (s *State) cancel(v fsm.ModuleView, c *Cancellation) fsm.Plan {
	c.at = v.Now()
	return fsm.Plan{Do: func(*fsm.Txn) {
		l := &s.cancelled
		for len(l.all) > 0 && l.all[0].at <= c.at-cancellationLife.Milliseconds() {
			of := l.all[0].family()
			if l.all, l.byFamily[of] = l.all[1:], l.byFamily[of][1:]; len(l.byFamily[of]) == 0 {
				delete(l.byFamily, of)
			}
		}
		if l.byFamily == nil {
			l.byFamily = map[schema.EntityID][]*Cancellation{}
		}
		l.all, l.byFamily[c.family()] = append(l.all, c), append(l.byFamily[c.family()], c)
	}}
}
