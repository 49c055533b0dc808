package enforcer

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What tests do to a sim as callers.

// long is a life that makes a reservation a row.
const long = 10 * time.Minute

// mustDecide checks, and repeats that while the node cannot know.
func (nd *simNode) mustDecide(amount int64, ttl time.Duration) *Decision {
	nd.s.t.Helper()
	for try := 0; ; try++ {
		d, err := nd.check(amount, ttl.Milliseconds())
		if err == nil {
			return d
		}
		if try == 100 {
			nd.s.t.Fatalf("node %d cannot decide %d: %v", nd.num, amount, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// reserveFor reserves on a node for so long.
func (nd *simNode) reserveFor(amount int64, ttl time.Duration) (id hold.ID, expires time.Time) {
	nd.s.t.Helper()
	d := nd.mustDecide(amount, ttl)
	if !d.Allowed {
		nd.s.t.Fatalf("node %d refuses %d: %s %+v", nd.num, amount, d.Code, d.Denied)
	}
	id, _ = hold.ParseID(d.Reservation[:d.ReservationN])
	return id, time.UnixMilli(d.ExpiresAt)
}

// mustReserve reserves for a minute, so on the node's lease if that has the room.
func (nd *simNode) mustReserve(amount int64) string {
	nd.s.t.Helper()
	id, _ := nd.reserveFor(amount, time.Minute)
	return id.String()
}

func (nd *simNode) mustRefuse(amount int64) {
	nd.s.t.Helper()
	if nd.mustDecide(amount, time.Minute).Allowed {
		nd.s.t.Fatalf("node %d grants %d", nd.num, amount)
	}
}

func (nd *simNode) mustRelease(id hold.ID) {
	nd.s.t.Helper()
	if reply, err := nd.e.Release(nd.s.t.Context(), id, ""); err != nil || reply.Code != "" {
		nd.s.t.Fatalf("release: %+v, %v", reply, err)
	}
}

func (nd *simNode) mustExtend(id hold.ID, ttl time.Duration) (expires time.Time) {
	nd.s.t.Helper()
	reply, err := nd.e.Extend(nd.s.t.Context(), id, &ExtendRequest{TTLMS: ttl.Milliseconds()})
	if err != nil || reply.Code != "" {
		nd.s.t.Fatalf("extend: %+v, %v", reply, err)
	}
	return time.UnixMilli(reply.ExpiresAt)
}

// wantRoom checks that callers can have exactly so much of a budget: every node that is ready refuses one more,
// and the last grants it all.
func (s *sim) wantRoom(num uint64, want int64) {
	s.t.Helper()
	var last *simNode
	for _, nd := range s.all() {
		if !nd.is(&nd.up) || nd.e.Ready() != nil {
			continue
		}
		if last = nd; nd.mustDecide(want+1, time.Minute).Allowed {
			s.t.Fatalf("node %d grants %d, and only %d are left\n%s", nd.num, want+1, want, s.state(num))
		}
	}
	if d := last.mustDecide(want, time.Minute); d.Allowed {
		id, _ := hold.ParseID(d.Reservation[:d.ReservationN])
		last.mustRelease(id)
	} else {
		s.t.Fatalf("node %d refuses the %d that are left\n%s", last.num, want, s.state(num))
	}
}

// wantDoubt checks that the first node neither grants nor refuses an amount, because a node that is down may have it.
func (s *sim) wantDoubt(amount int64) {
	s.t.Helper()
	if d, err := s.node(1).check(amount, 60_000); !errors.Is(err, errInDoubt) {
		s.t.Fatalf("%d: %s, %v; want %v", amount, d.Code, err, errInDoubt)
	}
}

// send commits a part as if a node had sent it.
func (nd *simNode) send(part schema.Part) {
	part.Node, part.Boot = nd.num, nd.e.boot.Load()
	nd.s.commit(fsm.Reconcile{Parts: []schema.Part{part}})
}

// tighten makes a budget tight by asking for more than its limit, and gives the nodes time to give their leases back.
func (s *sim) tighten(num uint64) {
	b := s.budget(num)
	s.node(1).send(schema.Part{Asks: []schema.Ask{{Budget: b.Key, NeedMin: b.Limit + 1}}})
	time.Sleep(tick / 2)
}

// row returns the row of a reservation as node 1 has it, or nil.
func (s *sim) row(id hold.ID) (row *schema.Reservation) {
	s.settle()
	s.node(1).m.View(func(v *fsm.View) { row = v.Reservation(id.String()) })
	return row
}

// catchUpBySnapshot gives a late node the state of another in place of the entries that it has missed.
func (nd *simNode) catchUpBySnapshot(of *simNode) {
	nd.s.settle()
	var snap bytes.Buffer
	_, err := of.m.WriteSnapshot(&snap)
	mustDo(nd.s.t, err)
	nd.s.mu.Lock()
	nd.snap, nd.late = snap.Bytes(), false
	nd.s.mu.Unlock()
	time.Sleep(time.Second)
}

// onSim runs f on three nodes, with a hard budget of the team. Each node is born with a tenth of it.
func onSim(t *testing.T, limit int64, f func(t *testing.T, s *sim, num uint64)) {
	t.Helper()
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		f(t, s, s.assign("team", limit, schema.EveryNever))
	})
}

// admits counts how many calls of 1 a node admits until it refuses.
func (nd *simNode) admits() (n int64) {
	for nd.mustDecide(1, time.Minute).Allowed {
		n++
	}
	return n
}
