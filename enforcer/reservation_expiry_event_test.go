package enforcer

import (
	"context"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// abandoned has a node reserve for a call that nobody will report, and returns the reservation.
func (nd *simNode) abandoned(event string, amount int64) hold.ID {
	nd.s.t.Helper()
	return nd.abandonedFor(event, amount, 2*time.Second)
}

func (nd *simNode) abandonedFor(event string, amount int64, ttl time.Duration) hold.ID {
	nd.s.t.Helper()
	d := new(Decision)
	c := &Call{
		Account: []byte(simAccount), Entities: [][]byte{[]byte("alice")}, ReserveTTL: ttl.Milliseconds(), OnExpiry: []byte(event),
		Usage: []Usage{{Capability: []byte(schema.CapRequests), Amount: amount}},
	}
	if err := nd.e.Check(context.Background(), c, d); err != nil || !d.Allowed {
		nd.s.t.Fatalf("%+v, %v", d, err)
	}
	id, _ := hold.ParseID(d.Reservation[:d.ReservationN])
	return id
}

// What a call held is charged once when its caller never comes back: through a crash of the node that holds it, too.
func TestWhatWasHeldIsRecordedWhenNobodyReports(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 11)
		defer s.close()
		num := s.assign("team", 100, schema.EveryNever)
		lost, told, other := s.node(2).abandoned("lost", 5), s.node(2).abandoned("told", 7), s.node(2).abandoned("other", 11)
		if reply := s.node(3).grow(lost, 1, 2); reply.ExpiresAt == 0 {
			t.Fatalf("%+v", reply)
		}
		if err := s.node(1).ingest("told", 3, told.String()); err != nil { // in time
			t.Fatal(err)
		}
		if err := s.node(1).ingest("other", 4, ""); err != nil { // in time, and it does not say that it settles the reservation
			t.Fatal(err)
		}
		s.node(2).kill()
		time.Sleep(2 * time.Minute)
		s.node(2).start()
		s.node(2).awaitReady()
		time.Sleep(10 * time.Second)
		s.settle()
		if b := s.budget(num); b.Used != 5+2+3+4 {
			t.Errorf("used %d, want 14\n%s", b.Used, s.state(num))
		}
		for _, nd := range s.nodes {
			if r := nd.e.Reserved(s.budget(num).Key); r != 0 {
				t.Errorf("node %d still has %d set aside\n%s", nd.num, r, s.state(num))
			}
		}
		if err := s.node(3).ingest("lost", 6, lost.String()); err == nil {
			t.Error("the caller's event was recorded beside the node's")
		}
		_ = other
		lines, _, err := s.node(1).m.ListLedger(context.Background(), simAccount, ledger.Filter{Basis: "held"}, 0, 10)
		if err != nil || len(lines) != 1 || lines[0].Event.ID != "lost" || lines[0].Event.Reservation != lost.String() {
			t.Errorf("held are %+v, %v", lines, err)
		}
	})
}
