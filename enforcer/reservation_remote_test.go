package enforcer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// down kills a node, and has the log know.
func (nd *simNode) down() {
	nd.kill()
	nd.s.commit(fsm.DeadNode{Node: nd.num})
	nd.s.settle()
}

// With a limit of 9 there are no leases, so every reservation is a row.
func TestAnyNodeExtendsGrowsAndReleasesARow(t *testing.T) {
	onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
		grown, _ := s.node(2).reserveFor(2, 5*time.Second)
		released, _ := s.node(2).reserveFor(3, 5*time.Second)
		s.node(2).down()
		s.node(1).mustGrow(grown, 1, 2)
		s.node(3).mustGrow(grown, 1, 2) // the same step again
		s.wantRoom(num, 2)
		if reply := s.node(3).grow(grown, 2, 3); reply.Refusal == nil {
			t.Errorf("3 more were granted of 2: %+v", reply)
		}
		if reply, err := s.node(3).e.Release(t.Context(), released, "other"); err != nil || reply.Code != CodeReservationUnknown {
			t.Errorf("another account's release: %+v, %v", reply, err)
		}
		s.node(3).mustRelease(released)
		s.wantRoom(num, 5)
		time.Sleep(20 * time.Second) // beyond the expiry that the origin knows
		s.node(2).start()
		s.node(2).awaitReady()
		s.node(2).mustGrow(grown, 2, 1)
		s.wantRoom(num, 4)
		mustDo(t, s.node(2).ingest("e", 4, grown.String()))
		s.wantRoom(num, 5)
	})
}

func TestAnOriginThatIsCutOffDoesNotEndARowThatWasExtendedElsewhere(t *testing.T) {
	for _, event := range []string{"", "on-expiry"} {
		onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id := nd.abandonedFor(event, 5, 3*time.Second)
			s.settle()
			nd.set(&nd.cut, true)
			nd.set(&nd.late, true)
			s.commit(fsm.DeadNode{Node: 2})
			s.settle()
			expires := s.node(1).mustExtend(id, time.Minute)
			time.Sleep(5 * time.Second)
			if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 1000}); !errors.Is(err, ErrUnavailable) {
				t.Errorf("the origin cannot know, and answers %+v, %v", reply, err)
			}
			nd.set(&nd.cut, false)
			time.Sleep(2 * time.Second) // its end arrives before it learns of the extension
			nd.set(&nd.late, false)
			time.Sleep(2 * time.Second)
			if b := s.budget(num); b.Held != 5 || b.Used != 0 {
				t.Fatalf("held %d, used %d; want 5 and 0\n%s", b.Held, b.Used, s.state(num))
			}
			time.Sleep(time.Until(expires) + time.Second)
			if b, used := s.budget(num), int64(min(5, 5*len(event))); b.Held != 0 || b.Used != used || nd.e.table.count.Load() != 0 {
				t.Errorf("after the expiry: held %d, used %d; want 0 and %d\n%s", b.Held, b.Used, used, s.state(num))
			}
		})
	}
}

func TestGrowthsOfOneRowOnTwoNodesAreAllHeld(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		id, _ := s.node(2).reserveFor(1, long)
		s.node(2).down()
		var growers sync.WaitGroup
		for _, n := range []lease.NodeNum{1, 3} {
			growers.Go(func() {
				for range 10 {
					s.node(n).mustGrow(id, 0, 2)
				}
			})
		}
		growers.Wait()
		if b := s.budget(num); b.Held != 41 {
			t.Errorf("rows hold %d, want 41", b.Held)
		}
	})
}

func TestACompleteRowKeepsTheGrowthThatACrashTook(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(6, long)
		restarted(nd) // makes the journal durable
		nd.mustGrow(id, 1, 50)
		s.cutPower(2)
		nd.mustGrow(id, 1, 50)
		nd.mustGrow(id, 2, 5)
		s.wantRoom(num, 39)
	})
}

func TestAGrowthThatFailedForItsCallerIsTakenBack(t *testing.T) {
	onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(2, long)
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond) // its Hold is on its way by then
		defer cancel()
		if reply, err := nd.e.Extend(ctx, id, &ExtendRequest{TTLMS: 1000, Add: []schema.Quantity{reqs(5)}, Step: 1}); err == nil {
			t.Fatalf("%+v, want an error", reply)
		}
		time.Sleep(10 * time.Millisecond)
		if b := s.budget(num); b.Held != 7 {
			t.Fatalf("rows hold %d: the growth has not reached the log, so the test shows nothing", b.Held)
		}
		time.Sleep(2 * time.Second)
		s.wantRoom(num, 7)
		nd.mustGrow(id, 1, 5)
		s.wantRoom(num, 2)
	})
}

func TestRowsExpireWithoutTheirNode(t *testing.T) {
	onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
		s.node(2).reserveFor(3, 2*time.Second)
		s.node(2).abandoned("lost", 5)
		s.node(2).down()
		time.Sleep(4 * time.Second)
		s.wantDoubt(2)
		s.node(1).mustRefuse(10)
		time.Sleep(abandonedAfter + 2*time.Second)
		if b := s.budget(num); b.Used != 5 || b.Held != 0 {
			t.Errorf("used %d, held %d; want the 5 of on_expiry and nothing", b.Used, b.Held)
		}
		s.wantRoom(num, 4)
	})
}

func TestAnAcknowledgedEventCorrectsTheEventOnExpiry(t *testing.T) {
	onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id := nd.abandonedFor("call", 7, 5*time.Second)
		nd.set(&nd.shut, true)
		mustDo(t, nd.ingest("call", 2, id.String()))
		nd.down()
		time.Sleep(time.Minute)
		if b := s.budget(num); b.Used != 7 {
			t.Fatalf("used %d, want the 7 that were held", b.Used)
		}
		nd.set(&nd.shut, false)
		for range 2 {
			nd.start()
			nd.awaitReady()
			time.Sleep(2 * time.Second)
			if b := s.budget(num); b.Used != 2 {
				t.Errorf("used %d, want the 2 that were reported", b.Used)
			}
			nd.kill()
		}
		nd.start()
	})
}

func TestADeadNodesLeaseProvesNoRefusal(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, _ uint64) {
		s.node(2).down()
		s.node(1).reserveFor(90, long)
		s.wantDoubt(10)
		s.node(1).mustRefuse(11)
	})
}

func TestAForfeitCountsNoCallTwice(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		mustDo(t, s.node(1).ingest("first", 1, ""))
		row, _ := s.node(2).reserveFor(40, long)
		before, _ := s.node(2).reserveFor(5, time.Minute)
		after, _ := s.node(2).reserveFor(7, time.Minute)
		lease := s.budget(num)
		s.node(2).kill()
		s.commit(fsm.RemoveNode{Name: "n2"})
		s.settle()
		mustDo(t, s.node(1).ingest("before", 5, before.String()))
		s.commit(fsm.Forfeit{Name: "n2", Charge: true})
		mustDo(t, s.node(3).ingest("after", 7, after.String()), s.node(3).ingest("row", 40, row.String()))
		if b, want := s.budget(num), 1+40+lease.LeaseOf(2); b.Used != want || b.Forfeited != lease.LeaseOf(2)-5-7 {
			t.Errorf("used %d with %d forfeited, want %d: the row, and the lease of %d with its two calls", b.Used, b.Forfeited, want, lease.LeaseOf(2))
		}
	})
}

func TestAForfeitTakesNothingOfABudgetWithoutCalls(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		s.node(2).down()
		s.commit(fsm.Forfeit{Name: "n2", Charge: true})
		s.settle()
		s.wantRoom(num, 1_000)
	})
}

func TestAnEventWithATakenIDLeavesItsReservation(t *testing.T) {
	for _, life := range []time.Duration{time.Minute, long} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id, _ := nd.reserveFor(5, life)
			nd.set(&nd.late, true) // so that it does not know the id
			mustDo(t, s.node(1).ingest("taken", 1, ""))
			_ = nd.ingest("taken", 4, id.String())
			nd.set(&nd.late, false)
			time.Sleep(time.Second)
			s.wantRoom(num, 94)
			mustDo(t, nd.ingest("new", 4, id.String()))
			s.wantRoom(num, 95)
		})
	}
}

// A leader is lost while a reservation on a lease grows. Its end and the undo that makes its row travel together.
func TestAnEventOnExpiryIsRecordedIfItsRowComesAfterItsEnd(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id := nd.abandonedFor("lost", 5, 2*time.Second)
		var mu sync.Mutex
		var delayed []schema.Hold // the growth and its undoing reach the log just behind the reservation's end
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			ends := slices.ContainsFunc(part.Releases, func(r schema.Release) bool { return r.Expired != 0 })
			switch {
			case ends:
				nd.sendThrough(nil)
				both := *part
				mu.Lock()
				both.Holds = slices.Clone(delayed)
				mu.Unlock()
				_, err := nd.deliver(ctx, &both)
				return nil, cmp.Or(err, ErrUnknownOutcome)
			case len(part.Holds) > 0:
				mu.Lock()
				defer mu.Unlock()
				delayed = append(delayed, part.Holds...)
				return nil, ErrUnknownOutcome
			}
			return nd.deliver(ctx, part)
		})
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 1, Add: []schema.Quantity{reqs(50)}, Step: 1}); err == nil {
			t.Fatalf("%+v without an answer of the log", reply)
		}
		time.Sleep(9 * time.Second)
		if b := s.budget(num); b.Used != 5 || b.Held != 0 {
			t.Errorf("used %d, held %d; want 5 and 0\n%s", b.Used, b.Held, s.state(num))
		}
	})
}

// A growth reaches the log, but its node hears nothing of that. The caller repeats it, and is told yes before the undo comes.
func TestARepeatedGrowthIsNotTakenBack(t *testing.T) {
	for _, again := range []lease.NodeNum{2, 3} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id, _ := nd.reserveFor(5, long)
			nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
				sent := *part
				sent.Holds = slices.DeleteFunc(slices.Clone(part.Holds), func(h schema.Hold) bool { return h.Undoes != 0 })
				_, _ = nd.deliver(ctx, &sent)
				return nil, ErrUnknownOutcome
			})
			grow := ExtendRequest{TTLMS: 1, Add: []schema.Quantity{reqs(50)}, Step: 1}
			if reply, err := nd.e.Extend(t.Context(), id, new(grow)); err == nil {
				t.Fatalf("%+v without an answer of the log", reply)
			}
			nd.set(&nd.cut, again != 2)
			reply, err := s.node(again).e.Extend(t.Context(), id, new(grow))
			if again != 2 && err != nil {
				t.Fatal(err)
			}
			nd.set(&nd.cut, false)
			nd.sendThrough(nil)
			time.Sleep(5 * time.Second)
			if b := s.budget(num); reply.ExpiresAt != 0 && b.Held != 55 {
				t.Errorf("node %d has granted 55, and %d are held", again, b.Held)
			}
		})
	}
}
