package cluster

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: a scrub copies the whole state, and nodes that all did so at once would all be slow at once. So they take
// turns, by their numbers and the leader last.
//
// The invariant: of two nodes that reach each other, at most one copies. Each says that it copies before it asks the other
// for the last time, so at least one of them hears of the other. A node that is down, does not answer, or is of a release
// without turns holds up no other.

const (
	scrubTurnPoll = 250 * time.Millisecond
	scrubTurnWait = 2 * time.Second // for one node's answer
)

// scrubState is what a node knows of its own scrubs.
type scrubState struct {
	watching     atomic.Bool   // it answers requests
	copying      atomic.Bool   // it has the turn, or is about to find out
	hadTurn      atomic.Uint64 // the latest request for which it has had a turn, whatever came of it
	pendingSince atomic.Int64  // see notePendingScrub
}

// scrubTurn is a node's answer to one that wants to scrub for a request.
type scrubTurn struct {
	Copying bool `msgpack:"c,omitempty"`
	Waiting bool `msgpack:"w,omitempty"` // it has yet to have its turn for that request
}

func (n *Node) scrubTurn(request uint64) scrubTurn {
	scrubs := n.readScrubs()
	served := max(n.scrubs.hadTurn.Load(), scrubs.Of(n.number()).Through)
	return scrubTurn{
		Copying: n.scrubs.copying.Load(),
		Waiting: n.scrubs.watching.Load() && served < request && request <= scrubs.Requested,
	}
}

// takeTurn returns nil once this node may copy. Call endTurn then.
func (s *scrub) takeTurn(ctx context.Context) error {
	for {
		if s.isNext(ctx) {
			s.node.scrubs.copying.Store(true)
			if s.isNext(ctx) {
				return nil
			}
			s.node.scrubs.copying.Store(false)
		}
		if !pause.For(ctx, scrubTurnPoll+rand.N(scrubTurnPoll)) { // at random, so that two do not meet again
			return ctx.Err()
		}
	}
}

func (s *scrub) endTurn() {
	s.node.scrubs.hadTurn.Store(s.through)
	s.node.scrubs.copying.Store(false)
}

// isNext reports whether no other node copies, or waits ahead of this one.
func (s *scrub) isNext(ctx context.Context) bool {
	for _, name := range s.node.members() {
		if name == s.node.cfg.Name || s.node.isDown(name) {
			continue
		}
		var other scrubTurn
		asking, cancel := context.WithTimeout(ctx, scrubTurnWait)
		err := s.node.rpc.Call(asking, s.node.target(name), methodScrubTurn, indexRequest{s.through}, &other)
		if cancel(); err != nil {
			continue
		}
		if other.Copying || other.Waiting && s.comesAfter(name, s.node.nodes.Load().num(name)) {
			return false
		}
	}
	return ctx.Err() == nil
}

func (s *scrub) comesAfter(name string, num lease.NodeNum) bool {
	switch s.node.leader() {
	case s.node.cfg.Name:
		return true
	case name:
		return false
	}
	return s.num > num
}
