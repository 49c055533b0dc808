package cluster

import (
	"errors"
	"math"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/pause"
)

// boots is what a leader knows, in its term, of which nodes are alive. No other node has it. A new
// leader begins without it, and counts each node's silence from its own election.
type boots struct {
	since time.Time // the election, or a little later

	mu sync.Mutex
	m  map[lease.NodeNum]*boot
}

type boot struct {
	heard   time.Time // when the latest reconcile arrived; zero: never in this term
	joined  time.Time // zero: before this term
	applied uint64    // as the node said last
	run     string    // the node's process; empty: unknown

	// isFenced is true while an entry that frees the node's leases is on its way. The node gets no answer meanwhile.
	isFenced bool
}

func newBoots(since time.Time) *boots {
	return &boots{since: since, m: make(map[lease.NodeNum]*boot)}
}

func (s *boots) get(num lease.NodeNum) *boot {
	x := s.m[num]
	if x == nil {
		x = &boot{}
		s.m[num] = x
	}
	return x
}

// accepts reports whether a caller is the process that this leader has accepted for a node. A new leader takes over the
// one at the recorded address. Any other has to join.
func (l *leadership) accepts(num lease.NodeNum, from peer.Caller) bool {
	m := l.n.nodes.Load().node(num)
	s := l.boots
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.get(num)
	if x.run == "" && m != nil && m.Addr == from.Addr {
		x.run = from.Run
	}
	return x.run == from.Run
}

// touch notes that a node was heard. It notes nothing and returns false if the node is fenced.
func (s *boots) touch(num lease.NodeNum, applied uint64, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.get(num)
	if x.isFenced {
		return false
	}
	x.heard, x.applied = now, max(x.applied, applied)
	return true
}

// fence fences a node unless it was heard after a time, and reports whether it did.
func (s *boots) fence(num lease.NodeNum, silentSince time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.get(num)
	x.isFenced = !x.heard.After(silentSince)
	return x.isFenced
}

// unfence lets a node be heard again.
func (s *boots) unfence(num lease.NodeNum) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.get(num).isFenced = false
}

// expect notes that a new node is about to get a number. Its silence counts from now.
func (s *boots) expect(num lease.NodeNum, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.get(num).joined = now
}

// begin makes run the process of a node.
func (s *boots) begin(num lease.NodeNum, run string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.get(num); x.run != run {
		x.run, x.applied = run, 0
	}
}

// silence returns how long this leader has not heard the node.
func (s *boots) silence(num lease.NodeNum, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.m[num]
	switch {
	case x != nil && x.heard.After(s.since):
		return now.Sub(x.heard)
	case x != nil && !x.joined.IsZero():
		return now.Sub(x.joined)
	}
	return now.Sub(s.since)
}

// applied returns the index that the node is known to have applied.
func (s *boots) applied(num lease.NodeNum) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.m[num]; x != nil {
		return x.applied
	}
	return 0
}

// reached notes the applied index that the node has answered with.
func (s *boots) reached(num lease.NodeNum, applied uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.get(num)
	x.applied = max(x.applied, applied)
}

// end notes that the node will decide nothing any more, so no write waits for it.
func (s *boots) end(num lease.NodeNum) { s.reached(num, math.MaxUint64) }

// nodeContact is the leader's latest contact with one node, as the leader reports it to the other nodes.
type nodeContact struct {
	Node      lease.NodeNum `msgpack:"n"`
	Applied   uint64        `msgpack:"a"`
	SilenceMS int64         `msgpack:"s"` // -1: it was never heard
	at        time.Time     // when the receiver got it
}

func (s *boots) all(now time.Time) []nodeContact {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []nodeContact
	for num, x := range s.m {
		h := nodeContact{Node: num, Applied: x.applied, SilenceMS: -1}
		if !x.heard.IsZero() {
			h.SilenceMS = now.Sub(x.heard).Milliseconds()
		}
		all = append(all, h)
	}
	return all
}

// watchBoots declares nodes dead that have been silent for DeadAfter. The leader itself counts as
// alive without a boot.
func (l *leadership) watchBoots() {
	for {
		select {
		case <-pause.Tick(leaderTick):
		case <-l.ctx.Done():
			return
		}
		t := l.n.nodes.Load()
		for _, m := range t.nodes {
			if m.RemovedAt != 0 || m.Dead || m.Name == l.n.cfg.Name {
				continue
			}
			silence := l.boots.silence(m.Num, time.Now())
			if silence < l.n.cfg.DeadAfter {
				continue
			}
			_, err := l.commit(l.ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: l.deathOf(m.Num)})
			if l.ctx.Err() != nil {
				return
			}
			if errors.Is(err, ErrClockWrong) {
				break
			}
			l.n.log.Warn("a node is not responding: declared dead", "peer", m.Name, "silence", silence, "error", err)
		}
	}
}

// deathOf returns the command that declares a node dead. After an outage of the whole cluster, that is long after its last call.
func (l *leadership) deathOf(num lease.NodeNum) fsm.DeadNode {
	death := fsm.DeadNode{Node: num}
	now := time.Now()
	if heard := now.Add(-l.boots.silence(num, now)); heard.After(l.boots.since) {
		death.HeardAt = l.n.cfg.Wall(heard)
	} else { // the last leader had not declared it dead
		death.HeardAt = max(0, l.ledUntil-l.n.cfg.DeadAfter.Milliseconds())
	}
	return death
}

// lastLed returns the latest time at which this node knows the cluster to have had a leader, in Unix milliseconds.
func (n *Node) lastLed() (at int64) {
	n.machine.View(func(v *fsm.View) { at = v.Now() })
	if heard := n.HeardLeader(); !heard.IsZero() {
		return max(at, n.cfg.Wall(heard))
	}
	return at
}
