package enforcer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The traps that the simulation of the protocol found, by their numbers.

func TestTrap2TightLevelsDoNotDeadlock(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 2)
		defer s.close()
		d := &driver{s: s, limit: 200, num: s.assign("team", 200, schema.EveryNever)}
		s.assign("alice", 200, schema.EveryNever)
		s.assign(simAccount, 200, schema.EveryNever)
		d.load(48, 3*time.Second, s.anyUp, s.sizes(3))
		d.exhaust()
		d.report(t)
	})
}

func TestTrap3ANewPeriodIsNoStampede(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 3)
		defer s.close()
		s.assign("team", 100_000, schema.EveryMinute)
		for _, nd := range s.nodes {
			nd.mustReserve(1)
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)) + time.Millisecond)
		before := len(s.log)
		var all sync.WaitGroup
		for i := range 300 {
			all.Go(func() { s.nodes[i%3].mustReserve(1) })
		}
		all.Wait()
		if grown := len(s.log) - before; grown > 6 {
			t.Errorf("the first 300 calls of a period made %d log entries", grown)
		}
	})
}

func TestTrap4AReleaseOfTheBootBeforeIsVoid(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 4)
		defer s.close()
		num := s.assign("team", 1_000, schema.EveryNever)
		nd := s.node(2)
		nd.mustReserve(1)
		boot := nd.e.boot.Load()
		nd.kill()
		nd.start()
		nd.awaitReady()
		res := nd.mustReserve(90)
		// The message that the crash left behind arrives only now.
		s.commit(fsm.Reconcile{Parts: []schema.Part{{Node: 2, Boot: boot, ReleaseFloor: 1, Releases: []schema.Release{
			{Seq: 1, Budget: s.budget(num).Key, Amount: 99},
		}}}})
		s.settle()
		if lease := s.budget(num); lease.LeaseOf(2) < 91 {
			t.Errorf("the old release took the new boot's lease: %v", lease.Leases)
		}
		if err := nd.ingest("evt", 90, res); err != nil {
			t.Error(err)
		}
	})
}

func TestTrap6WhatARowDidNotUseIsRoomOnceThatIsAnswered(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 6)
		defer s.close()
		num := s.assign("team", 10, schema.EveryNever)
		if err := s.node(1).ingest("warm", 1, ""); err != nil { // lines of 1 put the threshold above what is left
			t.Fatal(err)
		}
		s.tighten(num)
		s.node(1).mustReserve(1)
		res := s.node(2).mustReserve(8)
		if s.node(2).e.Stats().Drawn.Load() == 0 {
			t.Fatal("the reservation is no row")
		}
		if d, err := s.node(1).check(1, 60_000); err != nil || d.Allowed {
			t.Fatalf("more than all is there: %+v, %v", d, err)
		}
		began := time.Now()
		if err := s.node(2).ingest("evt", 2, res); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took >= tick {
			t.Errorf("it took %v, as if it had waited for a tick", took)
		}
		if d, err := s.node(1).check(6, 60_000); err != nil || !d.Allowed {
			t.Errorf("what was not used is no room yet: %+v, %v\n%s", d.Denied, err, s.state(num))
		}
	})
}

func TestTrap7RoomThatReturnsIsSeenByEveryNodeAtOnce(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 7)
		defer s.close()
		num := s.assign("team", 10, schema.EveryNever)
		s.tighten(num)
		res := s.node(1).mustReserve(10)
		for _, nd := range s.nodes {
			d, err := nd.check(1, 60_000)
			if err != nil || d.Code != CodeBudgetExhausted {
				t.Fatalf("node %d: %s, %v", nd.num, d.Code, err)
			}
			if row := d.Denied; row.Used+row.Reserved+d.Requested <= 10 {
				t.Errorf("node %d: used %d + reserved %d + requested %d proves nothing", nd.num, row.Used, row.Reserved, d.Requested)
			}
		}
		id, _ := hold.ParseID([]byte(res))
		if reply, err := s.node(2).e.Release(t.Context(), id, simAccount); err != nil || reply.Code != "" || len(reply.Released) != 1 || reply.Released[0].Amount != 10 {
			t.Fatalf("release: %+v, %v", reply, err)
		}
		for _, nd := range s.nodes {
			if d, err := nd.check(3, 60_000); err != nil || !d.Allowed {
				t.Errorf("node %d still refuses: %+v, %v\n%s", nd.num, d.Denied, err, s.state(num))
			}
		}
	})
}

func TestTrap8IdleSlicesStayWhereTheyAre(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 8)
		defer s.close()
		num := s.assign("team", 10_000, schema.EveryNever)
		nd := s.node(3)
		for range 300 {
			nd.mustReserve(1)
			time.Sleep(5 * time.Millisecond)
		}
		lease, local := s.budget(num), nd.e.Stats().Local.Load()
		time.Sleep(10 * time.Second)
		if after := s.budget(num); after.LeaseOf(3) < lease.LeaseOf(3) {
			t.Errorf("the lease went from %d to %d while idle", lease.LeaseOf(3), after.LeaseOf(3))
		}
		for range 100 {
			nd.mustReserve(1)
		}
		if n := nd.e.Stats().Local.Load() - local; n < 98 {
			t.Errorf("%d of 100 calls after a rest were answered locally", n)
		}
	})
}

func TestTrap10WithoutALeaderNothingIsRefusedWithoutProof(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, seed)
				defer s.close()
				num := s.assign("team", 400, schema.EveryNever)
				d := &driver{s: s, limit: 400, num: num}
				go func() {
					time.Sleep(300 * time.Millisecond)
					s.elect(0)
					time.Sleep(2 * time.Second)
					s.elect(1)
				}()
				d.load(48, 3*time.Second, s.anyUp, func() int64 { return 1 })
				d.exhaust()
				d.report(t)
			})
		})
	}
}

func TestANodeThatLostTheClusterDecidesUntilTheBoundAndComesBack(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 11)
		defer s.close()
		s.assign("team", 10_000, schema.EveryNever)
		nd := s.node(2)
		nd.mustReserve(1)
		s.mu.Lock()
		nd.cut = true
		s.mu.Unlock()
		time.Sleep(8 * time.Second)
		if d, err := nd.check(1, 60_000); err != nil || !d.Allowed {
			t.Errorf("within the bound: %+v, %v", d, err)
		}
		time.Sleep(3 * time.Second)
		if _, err := nd.check(1, 60_000); !errors.Is(err, ErrUnavailable) {
			t.Errorf("after the bound: %v", err)
		}
		s.mu.Lock()
		nd.cut = false
		s.mu.Unlock()
		time.Sleep(2 * time.Second)
		if d, err := nd.check(1, 60_000); err != nil || !d.Allowed {
			t.Errorf("healed: %+v, %v", d, err)
		}
		var dead bool
		s.node(1).m.View(func(v *fsm.View) { dead = v.Node(2).Dead })
		if dead {
			t.Error("the node is still declared dead")
		}
	})
}

func TestDrainGivesEverythingBackButWhatIsReserved(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 12)
		defer s.close()
		num := s.assign("team", 1_000, schema.EveryNever)
		nd := s.node(2)
		res := nd.mustReserve(7)
		if err := nd.ingest("evt-1", 5, nd.mustReserve(5)); err != nil {
			t.Fatal(err)
		}
		if err := nd.e.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.settle()
		if b := s.budget(num); b.LeaseOf(2) != 0 || b.Held != 7 || b.Used != 5 {
			t.Errorf("lease %d held %d used %d, want 0, 7 and 5", b.LeaseOf(2), b.Held, b.Used)
		}
		if _, err := nd.check(1, 0); !errors.Is(err, ErrUnavailable) {
			t.Errorf("a drained node answers: %v", err)
		}
		nd.kill()
		nd.start()
		nd.awaitReady()
		if err := nd.ingest("evt-2", 7, res); err != nil {
			t.Fatal(err)
		}
		s.settle()
		if b := s.budget(num); b.Used != 12 {
			t.Errorf("used %d, want 12", b.Used)
		}
		if n := nd.e.Reserved(s.budget(num).Key); n != 0 {
			t.Errorf("%d still set aside", n)
		}
	})
}

func TestRepeatsOfReleaseAndExtendAreAnsweredAlike(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 2, 13)
		defer s.close()
		s.assign("team", 1_000, schema.EveryNever)
		a, b := s.node(1), s.node(2)
		id, _ := hold.ParseID([]byte(a.mustReserve(7)))
		for _, nd := range []*simNode{a, b, a} {
			if x, err := nd.e.Extend(t.Context(), id, &ExtendRequest{Account: simAccount, TTLMS: 900_000}); err != nil || x.Code != "" || x.ExpiresAt < time.Now().Add(800*time.Second).UnixMilli() {
				t.Errorf("extend: %+v, %v", x, err)
			}
		}
		if x, _ := b.e.Release(t.Context(), id, "other"); x.Code != CodeReservationUnknown {
			t.Errorf("released for another account: %+v", x)
		}
		for _, nd := range []*simNode{b, a, b} {
			if x, err := nd.e.Release(t.Context(), id, ""); err != nil || x.Code != "" || len(x.Released) != 1 || x.Released[0].Amount != 7 {
				t.Errorf("release: %+v, %v", x, err)
			}
		}
		if x, _ := b.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000}); x.Code != CodeReservationExpired {
			t.Errorf("extended what is released: %+v", x)
		}
		d, err := a.check(1, 1_000)
		if err != nil {
			t.Fatal(err)
		}
		id, _ = hold.ParseID(d.Reservation[:d.ReservationN])
		time.Sleep(1_200 * time.Millisecond)
		for range 2 {
			if x, _ := b.e.Release(t.Context(), id, ""); x.Code != CodeReservationExpired {
				t.Errorf("released what has expired: %+v", x)
			}
		}
		id.Rnd++
		if x, _ := b.e.Release(t.Context(), id, ""); x.Code != CodeReservationUnknown {
			t.Errorf("released what never was: %+v", x)
		}
	})
}

func TestTheLastUnitIsReachedFromOneNode(t *testing.T) {
	for _, limit := range []int64{3, 10, 100} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, 14)
				defer s.close()
				num := s.assign("team", limit, schema.EveryNever)
				admitted := int64(0)
				for range 20 * limit {
					d, err := s.node(3).check(1, 600_000)
					if err == nil && !d.Allowed {
						break
					}
					if err == nil {
						admitted++
					}
				}
				if admitted != limit {
					t.Errorf("admitted %d of %d\n%s", admitted, limit, s.state(num))
				}
			})
		})
	}
}

// The log grants nothing, as it does of a pool that is too small to share.
func TestAnAskThatBringsNothingIsNotRepeated(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			reply, err := nd.deliver(ctx, &schema.Part{})
			if err == nil && len(part.Asks) > 0 {
				reply.Index, reply.Grants = reply.Commit, []fsm.Grant{{Budget: part.Asks[0].Budget}}
			}
			return reply, err
		})
		nd.mustReserve(90)
		time.Sleep(10 * tick)
		if asks := nd.e.counters.Asks.Load(); asks != 1 {
			t.Errorf("%d asks in ten ticks, and nothing has changed; want 1", asks)
		}
	})
}

func TestANodeThatIsBehindDoesNotFloodTheLog(t *testing.T) {
	onSim(t, 8, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		nd.set(&nd.late, true)
		s.node(1).mustReserve(8)
		s.node(1).mustRefuse(1)
		before := s.commit(fsm.Tick{})
		if d, err := nd.check(1, 60_000); err == nil {
			t.Fatalf("decided while it is behind: %+v", d)
		}
		time.AfterFunc(3*tick, func() { nd.set(&nd.late, false) })
		if d, err := nd.check(1, 60_000); err != nil || d.Allowed {
			t.Errorf("want a refusal once it has caught up: %+v, %v", d, err)
		}
		if n := s.commit(fsm.Tick{}) - before; n > 8 {
			t.Errorf("two calls made %d entries", n)
		}
	})
}
