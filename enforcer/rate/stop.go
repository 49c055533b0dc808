package rate

import "github.com/bursar-dev/bursar/fsm/lease"

// Only the node that has taken a permit gives it back, and a stopped node gives back nothing. But it has left its running calls in
// the log, each with its permits, where any node ends them (R12).

// Stop is a node that has left its permits in the log.
type Stop struct {
	Node lease.NodeNum
	// IsBack: it has just started again. It may have taken new permits, and may not have reported the old ones' end.
	IsBack bool
	// Held returns how many permits of a bucket the calls that it has left still hold.
	Held func(Key) int64
}

// SetStops says which nodes have stopped, for the next Answer.
func (l *Leader) SetStops(stops []Stop) { l.stops = stops }

// SetMissesReports says, for the next Answer, that permits may have been returned in reports that the leader has not taken in.
// Meanwhile a call that finds no permit waits, and is not refused.
func (l *Leader) SetMissesReports(misses bool) { l.misses = misses }

// freedByStops returns the permits of stopped nodes that no call holds any more. inDoubt says that more may be on their way:
// from a node that is back, or in reports that the leader has missed.
func (l *Leader) freedByStops(key Key, b *bucket) (freed int64, inDoubt bool) {
	if !b.limit.Permits() {
		return 0, false
	}
	inDoubt = l.misses
	for _, s := range l.stops {
		a := b.account(s.Node)
		if a == nil || a.out <= 0 {
			continue
		}
		surplus := max(0, a.out-s.Held(key))
		if s.IsBack {
			inDoubt = inDoubt || surplus > 0
		} else {
			freed += surplus
		}
	}
	return freed, inDoubt
}
