package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A caller that has been told that its reservation is released, or settled for less than it held,
// may tell others to go on. So the answer waits until the freed room has reached the node that
// proves refusals, which is the holder of the budget's rest. Otherwise the holder would refuse a
// call, with allAck and nothing free, while the room is on its way.
//
// Room that was freed on this node travels in a release. Room that another node had set aside is
// freed by a cancel, or when the event settles. If there is no holder, nothing has to wait: a call
// that finds no room then asks for some, and is not refused.

const (
	// transitWait bounds the wait. Without a leader nothing arrives, but then the holder does not
	// refuse either (see heardLately). The wait includes calls that are undecided in the same slot,
	// because any of them may have taken the freed room.
	transitWait = 500 * time.Millisecond
	transitPoll = 500 * time.Microsecond
)

// departure is room in a slot whose budget has a holder elsewhere. It has arrived once s.returned
// has reached target: what had been given up when the room was freed, and what was free or
// undecided then.
type departure struct {
	s      *slot
	target int64 // of s.returned
}

// departs returns the room that has to travel after some was given back to a slot.
func (s *slot) departs() (d departure, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return departure{s, s.given + max(0, s.unspent())}, s.elsewhere() && !s.gone
}

// arrived reports whether the room is no longer on its way: it was applied, other calls have taken
// it for good, or it stays here. holder is the node that has it now, and index the log index at
// which it does.
func (d departure) arrived() (done bool, holder fsm.NodeNum, index uint64) {
	d.s.mu.Lock()
	defer d.s.mu.Unlock()
	switch {
	case d.s.gone || !d.s.elsewhere():
		return true, 0, 0
	case d.s.returned >= d.target, d.s.unspent() <= 0 && d.s.releasing == 0:
		return true, d.s.b.Holder, d.s.index
	}
	return false, 0, 0
}

// arrive waits until the nodes that prove refusals have the room that these holds have left, or ctx
// ends.
func (e *Enforcer) arrive(ctx context.Context, freed []hold.Placed) {
	index := e.applied.Load()
	var holders []fsm.NodeNum // they have to apply what this node has applied
	for _, h := range freed {
		if h.On != e.c.Node {
			holders = append(holders, h.On)
			continue
		}
		s := e.book.find(h.Budget)
		if s == nil {
			continue
		}
		if d, ok := s.departs(); ok {
			poll(ctx, func() bool {
				done, holder, at := d.arrived()
				index = max(index, at)
				if done && holder != 0 {
					holders = append(holders, holder)
				}
				return done
			})
		}
	}
	slices.Sort(holders)
	for _, node := range slices.Compact(holders) {
		// On an error the holder is cut off or gone, and refuses no call.
		_ = e.peers.Call(ctx, node, MethodHolds, &HoldsRequest{Index: index}, &HoldsReply{})
	}
}

// delivered waits until every notice about a reservation has been answered, or ctx ends.
func (n *notices) delivered(ctx context.Context, id hold.ID, held []hold.Placed) {
	for _, h := range held {
		if h.On != n.e.c.Node {
			poll(ctx, func() bool { return !n.isOpen(noticeKey{id, h.On}) })
		}
	}
}

func (n *notices) isOpen(key noticeKey) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.open[key] != nil
}

// poll calls f until it returns true or ctx ends.
func poll(ctx context.Context, f func() bool) {
	for !f() && pause.For(ctx, transitPoll) {
	}
}

// heardLately reports whether a leader has answered lately. If not, a holder
// that has given everything out does not know what is on its way back, and does not refuse.
func (e *Enforcer) heardLately() bool { return time.Since(e.peers.HeardLeader()) <= leaderSilence }
