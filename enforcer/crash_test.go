package enforcer

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
)

// The journal has the reservation, and has lost its extension.
func TestAnExtensionThatACrashTookKeepsItsDraw(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 71)
		defer s.close()
		s.consolidate(s.assign("team", 10, fsm.EveryNever), 11)
		holder, origin := s.node(1), s.node(2)
		id, _ := origin.reserveFor(6, 5*time.Second)
		restarted(origin) // makes the journal durable
		if reply, err := origin.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 30_000}); err != nil || reply.Code != "" {
			t.Fatal(reply, err)
		}
		origin.powerCut(0)
		origin.start()
		time.Sleep(10 * time.Second)
		if n := holder.admits(); n != 4 {
			t.Errorf("%d more are admitted, and a caller works under 6 of 10", n)
		}
		time.Sleep(time.Until(time.UnixMilli(origin.e.admitFrom.Load())) + time.Second)
		if n := holder.admits(); n != 6 {
			t.Errorf("%d are admitted once the reservation has surely expired, want 6", n)
		}
	})
}

func TestACallThatWasGivenUpIsNotChargedAfterACrashOfTheMachine(t *testing.T) {
	for name, giveUp := range map[string]func(*Enforcer, hold.ID){
		"released": func(e *Enforcer, id hold.ID) { e.releaseHere(context.Background(), id, "") },
		"undone":   (*Enforcer).Undo,
	} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, 72)
				defer s.close()
				num := s.assign("team", 100, fsm.EveryNever)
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

// After a crash the replica lacked the budget, and no call has touched it since.
func TestAStopKeepsWhatIsHeldOfABudgetThatHasNoSlot(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 73)
		defer s.close()
		nd := s.node(2)
		nd.set(&nd.late, true)
		num := s.assign("team", 1_000, fsm.EveryNever)
		nd.e.restoreHold(s.budget(num).Key, 60)
		nd.set(&nd.late, false)
		s.settle()
		mustDo(t, nd.e.Drain(t.Context()))
		if b := s.budget(num); b.LeaseOf(2) != 60 {
			t.Errorf("a call holds 60, and its node keeps %d", b.LeaseOf(2))
		}
	})
}

// The state shows that a draw is settled, and the slot still shows the lease of before.
func TestAReviewFreesNothingBeforeTheSlotsShowItsEvent(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 74)
		defer s.close()
		num, id := drawn(t, s)
		holder := s.node(1)
		s.elect(3)
		time.Sleep(time.Second)
		holder.set(&holder.slow, true)
		go func() { _ = s.node(2).ingest("evt", 6, id.String()) }()
		time.Sleep(tick)
		holder.e.agent.reviewSoon()
		time.Sleep(tick)
		if d, err := holder.check(5, 60_000); err == nil && d.Allowed {
			t.Errorf("5 are granted, and 6 of 10 are spent\n%s", s.state(num))
		}
		holder.set(&holder.slow, false)
		time.Sleep(2 * time.Second)
	})
}

// An event that could not be stored puts its reservation back, and so does the lapse that made it.
func TestAReservationIsDueOnce(t *testing.T) {
	var due expiryHeap
	r := &reservation{heap: -1}
	due.push(r)
	due.push(r)
	if due.remove(r); len(due) != 0 {
		t.Error("a reservation that was taken out is still due")
	}
}

// This is the bound that docs/guarantees.md states: a node that is behind cannot give room back.
func TestWhatANodeThatIsBehindHoldsIsRoomOnceItHasCaughtUp(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 75)
		defer s.close()
		num := s.assign("team", 10, fsm.EveryNever)
		holder, origin := s.node(1), s.node(2)
		res := origin.mustReserve(6)
		mustDo(t, holder.ingest("first", 4, holder.mustReserve(4)))
		holder.mustRefuseAsHolder(num, 1)
		origin.set(&origin.deaf, true)
		origin.set(&origin.late, true)
		mustDo(t, holder.ingest("second", 1, res))
		time.Sleep(time.Second)
		if n := holder.admits(); n != 0 {
			t.Errorf("%d are admitted, and the origin has given nothing back", n)
		}
		origin.set(&origin.late, false)
		time.Sleep(2 * tick)
		if n := holder.admits(); n != 5 {
			t.Errorf("%d are admitted two ticks after the origin has caught up, want 5", n)
		}
	})
}

// The crash may have taken a growth. The reservation would live on with less than its caller holds.
func TestNothingIsExtendedPastTheWatermarkOfACrash(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 76)
		defer s.close()
		s.assign("team", 10, fsm.EveryNever)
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

// The reservation began on its node's own lease, so its growth is the first that the holder hears of it.
func TestADrawForAGrowthLivesAsLongAsItsReservation(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 77)
		defer s.close()
		num := s.assign("team", 10, fsm.EveryNever)
		holder, origin := s.node(1), s.node(2)
		id, _ := origin.reserveFor(1, 10*time.Minute)
		s.consolidate(num, 11)
		reply, err := origin.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 2_000, Add: []fsm.Quantity{{Capability: fsm.CapRequests, Amount: 2}}})
		if _, drawn := holder.e.draws.record(id); err != nil || reply.ExpiresAt == 0 || !drawn {
			t.Fatalf("no draw: %+v, %v\n%s", reply, err, s.state(num))
		}
		if until := holder.e.journal.Watermark(); until < reply.ExpiresAt {
			t.Errorf("after a crash the holder waits until %d, and the reservation lives until %d", until, reply.ExpiresAt)
		}
	})
}

// The origin has applied the event of a draw, and its holder has not. No word of the origin frees the draw.
func TestAHolderThatIsBehindKeepsASettledDraw(t *testing.T) {
	for name, speak := range map[string]func(origin *Enforcer, r *journal.Reservation, before uint64){
		"its boot lists what it has drawn while it applies the event": func(origin *Enforcer, _ *journal.Reservation, before uint64) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			origin.applied.Store(before) // as it is until the end of Applied
			origin.syncDraws(ctx)
		},
		"a snapshot hid the event, and the reservation expires": func(origin *Enforcer, r *journal.Reservation, _ uint64) {
			origin.table.add(r)
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, 78)
				defer s.close()
				num, id := drawn(t, s)
				holder, origin := s.node(1), s.node(2)
				restarted(origin)
				s.elect(3)
				time.Sleep(time.Second)
				holder.set(&holder.late, true)
				before := holder.e.applied.Load()
				mustDo(t, origin.ingest("evt", 6, id.String()))
				speak(origin.e, &journal.Reservation{
					ID: id, Account: simAccount, Expires: origin.e.now(), Holds: []hold.Placed{{Budget: s.budget(num).Key, Amount: 6, On: 1}},
				}, before)
				if _, held := holder.e.draws.record(id); !held {
					t.Errorf("the holder takes 6 for free that are spent\n%s", s.state(num))
				}
			})
		})
	}
}

// Its event waits for a leader. A crash may have taken a growth, so it must not live on meanwhile.
func TestAReservationThatWaitsToLapseIsNotExtended(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 79)
		defer s.close()
		s.assign("team", 100, fsm.EveryNever)
		nd := s.node(2)
		id := nd.abandoned("evt", 7)
		nd.kill()
		s.elect(0)
		time.Sleep(2 * time.Minute)
		nd.start()
		time.Sleep(3 * expireEvery / 2)
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000}); err != nil || reply.Code != CodeReservationExpired {
			t.Errorf("%+v, %v, want %s", reply, err, CodeReservationExpired)
		}
		if reply := nd.e.releaseHere(t.Context(), id, ""); reply.Code != CodeReservationExpired {
			t.Errorf("released: %+v, want %s", reply, CodeReservationExpired)
		}
		nd.early("evt", 7, id.String())
		nd.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
			if r.event != "evt" {
				t.Error("its caller's own event does not settle it")
			}
		})
	})
}

// The holder's process ends while it waits out a crash of its machine. If the origin is removed, until ends the draw.
func TestADrawThatWasExtendedAfterACrashIsRestoredForAllItsLife(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 80)
		defer s.close()
		_, id := drawn(t, s)
		holder := s.node(1)
		restarted(holder) // makes the journal durable
		holder.powerCut(0)
		holder.start()
		reply, err := s.node(2).e.Extend(t.Context(), id, &ExtendRequest{TTLMS: fsm.MaxReserveTTL.Milliseconds()})
		if err != nil || reply.Code != "" {
			t.Fatal(reply, err)
		}
		holder.kill()
		holder.start()
		if until := holder.e.draws.find(id).until; until < reply.ExpiresAt {
			t.Errorf("the draw ends %d ms before its reservation", reply.ExpiresAt-until)
		}
	})
}

// Without a leader the node applies nothing after its start, and the event leaves the outbox.
func TestAStartListsAnEventWhoseIDIsTakenAsRejected(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 81)
		defer s.close()
		s.assign("team", 100, fsm.EveryNever)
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
