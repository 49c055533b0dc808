package enforcer

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestACallThatWasGivenUpIsNotChargedAfterACrashOfTheMachine(t *testing.T) {
	for name, giveUp := range map[string]func(*Enforcer, hold.ID){
		"released": func(e *Enforcer, id hold.ID) { _, _ = e.releaseHere(context.Background(), id, "") },
		"undone":   (*Enforcer).Undo,
	} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, 72)
				defer s.close()
				num := s.assign("team", 100, schema.EveryNever)
				nd := s.node(2)
				id := nd.abandoned("evt", 7)
				restarted(nd) // makes the journal durable
				giveUp(nd.e, id)
				nd.powerCut(0)
				nd.start()
				time.Sleep(time.Until(time.UnixMilli(nd.e.admitFrom.Load())) + 5*time.Second)
				if used := s.budget(num).Used; used != 0 {
					t.Errorf("%d are charged for a call that was not made", used)
				}
			})
		})
	}
}

// After a restart no call has touched the budget.
func TestAStopKeepsWhatAnEarlierBootHasReserved(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		nd.mustReserve(60)
		restarted(nd)
		mustDo(t, nd.e.Drain(t.Context()))
		if b := s.budget(num); b.Held != 60 || b.LeaseOf(2) != 0 {
			t.Errorf("a call holds 60; rows hold %d, and its node keeps %d", b.Held, b.LeaseOf(2))
		}
	})
}

// A node that is behind cannot give room back. Until it has, that room is neither granted nor refused.
func TestWhatANodeThatIsBehindHoldsIsRoomOnceItHasCaughtUp(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		other, origin := s.node(1), s.node(2)
		res := origin.mustReserve(6)
		origin.set(&origin.deaf, true)
		origin.set(&origin.late, true)
		mustDo(t, other.ingest("evt", 1, res))
		if d, err := other.check(99, 60_000); !errors.Is(err, ErrUnavailable) {
			t.Errorf("%s, %v, and the origin has given nothing back", d.Code, err)
		}
		origin.set(&origin.late, false)
		time.Sleep(2 * tick)
		s.wantRoom(num, 99)
	})
}

// The crash may have taken a growth. The reservation would live on with less than its caller holds.
func TestNothingIsExtendedPastTheWatermarkOfACrash(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 76)
		defer s.close()
		s.assign("team", 100, schema.EveryNever)
		nd := s.node(2)
		id, _ := nd.reserveFor(6, time.Minute)
		restarted(nd) // makes the journal durable
		nd.powerCut(0)
		nd.start()
		time.Sleep(time.Second)
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 600_000}); !errors.Is(err, ErrUnavailable) {
			t.Errorf("%+v, %v, want %v", reply, err, ErrUnavailable)
		}
	})
}

// Its event waits for a leader. A crash may have taken a growth, so it must not live on meanwhile.
func TestAReservationThatWaitsToLapseIsNotExtended(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		id := nd.abandoned("evt", 7)
		if ids := nd.e.expire(nd.e.now() + 2_000); len(ids) != 1 { // and nobody records its event yet
			t.Fatalf("lapsed: %v", ids)
		}
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000}); err != nil || reply.Code != CodeReservationExpired {
			t.Errorf("%+v, %v, want %s", reply, err, CodeReservationExpired)
		}
		if reply, err := nd.e.Release(t.Context(), id, ""); err != nil || reply.Code != CodeReservationExpired {
			t.Errorf("released: %+v, %v, want %s", reply, err, CodeReservationExpired)
		}
		s.elect(0)
		nd.early("evt", 7, id.String())
		nd.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
			if r == nil || r.event != "evt" {
				t.Error("its caller's own event does not settle it")
			}
		})
	})
}

// Without a leader the node applies nothing after its start, and the event leaves the outbox.
func TestAStartListsAnEventWhoseIDIsTakenAsRejected(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 81)
		defer s.close()
		s.assign("team", 100, schema.EveryNever)
		nd := s.node(2)
		nd.set(&nd.shut, true)
		mustDo(t, nd.ingest("evt", 6, ""))
		mustDo(t, s.node(1).ingest("evt", 7, ""))
		s.settle()
		s.elect(0)
		nd.kill()
		nd.set(&nd.late, true)
		nd.start()
		if got := nd.e.rejections.of(simAccount).Events; len(got) != 1 || got[0].Code != RejectConflict {
			t.Errorf("rejected: %+v, want one %s", got, RejectConflict)
		}
	})
}

func TestAfterACrashOfTheMachineEventsDrawOnNothing(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 24)
		defer s.close()
		num := s.assign("team", 1_000, schema.EveryNever)
		s.node(1).reserveFor(50, time.Minute)
		s.node(1).powerCut(0)
		s.elect(3)
		time.Sleep(200 * time.Millisecond)
		s.node(1).start()
		time.Sleep(2 * time.Second)
		if err := s.node(1).e.Ready(); !errors.Is(err, errWaiting) {
			t.Fatalf("%v, want %v", err, errWaiting)
		}
		lease := s.budget(num)
		if err := s.node(1).ingest("evt", 60, ""); err != nil {
			t.Fatal(err)
		}
		s.settle()
		if b := s.budget(num); b.LeaseOf(1) != lease.LeaseOf(1) || b.Used != 60 {
			t.Errorf("the lease went from %d to %d: what was reserved on it is forgotten, not free", lease.LeaseOf(1), b.LeaseOf(1))
		}
	})
}

// After a crash of its machine a node does not know what it has given out, so a stop returns nothing.
func TestANodeThatHasForgottenItsHoldsKeepsItsLeasesAtAStop(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 45)
		defer s.close()
		num := s.assign("team", 100, schema.EveryNever)
		nd := s.node(2)
		nd.mustReserve(5)
		nd.powerCut(0)
		nd.start()
		time.Sleep(time.Second)
		mustDo(t, nd.e.Drain(t.Context()))
		s.settle()
		if b := s.budget(num); b.LeaseOf(2) < 5 {
			t.Errorf("a caller still holds 5\n%s", s.state(num))
		}
	})
}

// The call has passed the gate before the stop began, and reaches the lease after the node has said what it keeps.
func TestACallThatIsSlowerThanAStopTakesNoLeaseThatWasGivenBack(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		nd.set(&nd.late, true)
		mustDo(t, nd.e.Drain(t.Context()))
		c := &Call{
			Account: []byte(simAccount), Entities: [][]byte{[]byte("alice")}, ReserveTTL: 60_000,
			Usage: []Usage{{Capability: []byte(schema.CapRequests), Amount: 10}},
		}
		d, sc := new(Decision), getScratch()
		defer putScratch(sc)
		if err := nd.e.answerCall(t.Context(), c, d, sc, time.Now()); !errors.Is(err, errDraining) {
			t.Errorf("allowed %v, %v; want %v", d.Allowed, err, errDraining)
		}
		s.wantRoom(num, 100)
	})
}
