package enforcer

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What restarts, crashes of machines, snapshots and removals do to reservations.

// away stops nodes until a time. With cut, their machines lose all that was not synced.
func (s *sim) away(until time.Time, cut bool, nums ...lease.NodeNum) {
	for _, n := range nums {
		if cut {
			s.node(n).powerCut(0)
		} else {
			s.node(n).kill()
		}
	}
	time.Sleep(time.Until(until))
	s.elect(1)
	for _, n := range nums {
		s.node(n).start()
	}
	time.Sleep(time.Second)
}

// cutPower crashes the machines of nodes, and waits until they are ready again.
func (s *sim) cutPower(nums ...lease.NodeNum) {
	s.away(time.Now(), true, nums...)
	for _, n := range nums {
		s.node(n).awaitReadyFor(75 * time.Second)
	}
}

// skipTo passes the time with all nodes stopped, which is cheap to simulate.
func (s *sim) skipTo(at time.Time) { s.away(at, false, 1, 2, 3) }

func TestANodeLearnsWhatHappenedWhileItWasAway(t *testing.T) {
	for _, ttl := range []time.Duration{time.Minute, long} {
		for _, how := range []string{"restart", "snapshot", "restart and snapshot"} {
			t.Run(fmt.Sprintf("%s, %v", how, ttl), func(t *testing.T) {
				onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
					nd := s.node(2)
					settled, _ := nd.reserveFor(4, ttl)
					released, _ := nd.reserveFor(3, ttl)
					live, _ := nd.reserveFor(2, ttl)
					s.settle()
					nd.set(&nd.late, true)
					nd.set(&nd.deaf, true)
					if _, err := nd.e.Release(t.Context(), released, ""); !errors.Is(err, errNotEnded) {
						t.Fatal(err)
					}
					mustDo(t, s.node(3).ingest("e", 1, settled.String()))
					if how != "snapshot" {
						restarted(nd)
					}
					if how == "restart" {
						nd.set(&nd.late, false)
						time.Sleep(time.Second)
					} else {
						nd.catchUpBySnapshot(s.node(1))
					}
					if n := nd.e.table.count.Load(); n != 1 {
						t.Errorf("the node has %d reservations, want 1\n%s", n, s.state(num))
					}
					s.wantRoom(num, 97)
					nd.mustRelease(live)
					s.wantRoom(num, 99)
				})
			})
		}
	}
}

func TestAMoveThatTheNodeHasNotSeenCountsOnce(t *testing.T) {
	for name, comeBack := range map[string]func(*simNode){
		"snapshot": func(nd *simNode) { nd.catchUpBySnapshot(nd.s.node(1)) },
		"restart":  func(nd *simNode) { restarted(nd); nd.set(&nd.late, false); nd.awaitReady() },
	} {
		t.Run(name, func(t *testing.T) {
			onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
				nd := s.node(2)
				id, _ := nd.reserveFor(5, time.Minute)
				land := nd.delayHolds(anyHold)
				s.tighten(num)
				nd.set(&nd.late, true)
				time.Sleep(tick)
				land()
				comeBack(nd)
				if n := nd.e.Reserved(s.budget(num).Key); n != 0 {
					t.Errorf("%d are on the lease, and in a row\n%s", n, s.state(num))
				}
				s.wantRoom(num, 95)
				nd.mustRelease(id)
				s.wantRoom(num, 100)
			})
		})
	}
}

func TestARowWhoseRecordACrashTookStaysUntilItExpires(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		_, expires := nd.reserveFor(60, time.Hour)
		released, _ := nd.reserveFor(10, time.Hour)
		s.cutPower(2)
		s.wantRoom(num, 30)
		nd.mustRelease(released)
		s.skipTo(expires.Add(-5 * time.Second)) // a boot that has forgotten nothing
		s.wantRoom(num, 40)
		time.Sleep(5 * time.Second)
		s.wantRoom(num, 100)
	})
}

func TestARowKeepsTheExtensionThatACrashTook(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(6, 5*time.Second)
		restarted(nd) // makes the journal durable
		expires := nd.mustExtend(id, time.Hour)
		s.cutPower(2)
		s.skipTo(expires.Add(-5 * time.Second))
		s.wantRoom(num, 94)
		time.Sleep(5 * time.Second)
		s.wantRoom(num, 100)
	})
}

func TestARowKeepsTheGrowthThatACrashTook(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(6, long)
		restarted(nd) // makes the journal durable
		nd.mustGrow(id, 1, 50)
		s.cutPower(2)
		s.wantRoom(num, 44)
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000, Add: []schema.Quantity{reqs(5)}, Step: 2}); err == nil &&
			s.budget(num).Held < 61 {
			t.Errorf("its caller believes in 61: %+v\n%s", reply, s.state(num))
		}
		mustDo(t, nd.ingest("e", 55, id.String()))
		s.wantRoom(num, 45)
	})
}

// The journal has the reservation, and has lost its extension or all of it.
func TestWhatACrashTookFromALeaseStaysUntilTheWatermark(t *testing.T) {
	for _, durable := range []bool{true, false} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id, _ := nd.reserveFor(6, 5*time.Second)
			if durable {
				restarted(nd)
			}
			expires := nd.mustExtend(id, 30*time.Second)
			s.away(time.Now(), true, 2)
			s.tighten(num)
			time.Sleep(time.Until(expires) - 2*time.Second)
			if d, err := s.node(3).check(95, 60_000); err == nil && d.Allowed || nd.e.Ready() == nil {
				t.Errorf("a caller works under 6 of 100: %s, ready %v\n%s", d.Code, nd.e.Ready(), s.state(num))
			}
			if durable && nd.e.table.count.Load() != 1 {
				t.Error("the reservation has ended before the time that its caller was told")
			}
			nd.awaitReadyFor(journal.MarkAhead + 3*time.Second)
			s.wantRoom(num, 100)
		})
	}
}

func TestAnEventInTheOutboxKeepsItsRowThroughACrash(t *testing.T) {
	for _, cut := range []bool{false, true} {
		onSim(t, 10, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id, expires := nd.reserveFor(6, 5*time.Second)
			nd.set(&nd.shut, true)
			mustDo(t, nd.ingest("e", 5, id.String()))
			s.away(expires.Add(abandonedAfter/2), cut, 2)
			if d, err := s.node(1).check(5, 60_000); err == nil && d.Allowed {
				t.Errorf("the room of an event in an outbox is given out\n%s", s.state(num))
			}
			nd.set(&nd.shut, false)
			nd.awaitReadyFor(75 * time.Second)
			time.Sleep(2 * time.Second)
			s.wantRoom(num, 5)
		})
	}
}

func TestCallsPassSoonAfterAllMachinesLostPower(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		for _, nd := range s.nodes {
			id, _ := nd.reserveFor(1, time.Hour)
			nd.mustRelease(id)
			nd.mustReserve(1)
		}
		lost := time.Now()
		s.away(lost, true, 1, 2, 3)
		err := s.node(2).e.Ready()
		until, bad := time.Parse(time.RFC3339, regexp.MustCompile(`\S+Z`).FindString(fmt.Sprint(err)))
		if !errors.Is(err, errWaiting) || bad != nil || until.Sub(lost) < time.Minute || until.Sub(lost) > 75*time.Second {
			t.Fatalf("%v; want a time 60 to 75 s after %v", err, lost)
		}
		time.Sleep(time.Until(until) + 3*tick)
		for _, nd := range s.nodes {
			mustDo(t, nd.e.Ready())
		}
		s.wantRoom(num, 1_000)
	})
}

// The leader and the node that made the reservations lose all that they had not synced.
func TestTwoMachinesThatCrashAtOnceForgetNoRoom(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		moved, _ := s.node(2).reserveFor(5, time.Minute)
		s.tighten(num)
		s.node(2).mustExtend(moved, long)
		row, _ := s.node(2).reserveFor(60, long)
		s.node(1).reserveFor(30, long)
		s.cutPower(1, 2)
		s.wantRoom(num, 5)
		mustDo(t, s.node(3).ingest("e", 50, row.String()))
		s.wantRoom(num, 15)
	})
}

func TestAReservationLastsTwoDays(t *testing.T) {
	const life = 48 * time.Hour
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		_, expires := nd.reserveFor(10, life)
		reported, _ := nd.reserveFor(20, life)
		nd.abandonedFor("lost", 30, life)
		extended, _ := nd.reserveFor(5, time.Minute)
		if left := time.Until(nd.mustExtend(extended, 2*life)); left > life || left < life-time.Second || time.Until(expires) < life-time.Second {
			t.Fatalf("they last %v and %v, want %v", left, time.Until(expires), life)
		}
		s.skipTo(expires.Add(-5 * time.Second))
		s.wantRoom(num, 35)
		mustDo(t, s.node(3).ingest("told", 17, reported.String()))
		time.Sleep(6 * time.Second)
		if used := s.budget(num).Used; used != 17+30 {
			t.Errorf("used %d, want the 17 that were reported and the 30 of on_expiry", used)
		}
		s.wantRoom(num, 53)
	})
}

// Its callers may work under a reservation until that ends, and their events may be on their way.
func TestTheRowsOfARemovedNodeEndAfterTheirExpiry(t *testing.T) {
	onSim(t, 9, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(5, 5*time.Second)
		expires := nd.mustExtend(id, time.Minute)
		reported, _ := nd.reserveFor(3, time.Minute)
		nd.kill()
		s.commit(fsm.RemoveNode{Name: "n2"})
		mustDo(t, s.node(3).ingest("e", 2, reported.String()))
		time.Sleep(time.Until(expires) + 29*time.Second)
		s.wantDoubt(3)
		time.Sleep(3 * time.Second)
		s.wantRoom(num, 7)
	})
}

// What the journal has of the call is smaller than what its caller was told. A growth that is priced on that holds too little.
func TestAnIncompleteRowWhoseGrowthACrashTookNeverGrowsAgain(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		s.incompleteRows = true
		defer s.close()
		num, nd := s.assign("team", 100, schema.EveryNever), s.node(2)
		id, _ := nd.reserveFor(6, long)
		restarted(nd) // makes the journal durable
		nd.mustGrow(id, 1, 50)
		s.cutPower(2)
		nd.mustExtend(id, 2*long)
		restarted(nd)
		nd.awaitReady()
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000, Add: []schema.Quantity{reqs(5)}, Step: 2}); !errors.Is(err, errFixed) {
			t.Errorf("%+v, %v; want %v", reply, err, errFixed)
		}
		s.wantRoom(num, 44)
		mustDo(t, nd.ingest("e", 55, id.String()))
		s.wantRoom(num, 45)
	})
}

func TestAReleaseCanBeRepeatedAfterARestart(t *testing.T) {
	for _, committed := range []bool{true, false} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id := nd.abandonedFor("never", 10, long)
			s.settle()
			fault := map[bool]*bool{true: &nd.late, false: &nd.cut}[committed]
			nd.set(fault, true)
			if _, err := nd.e.Release(t.Context(), id, ""); !errors.Is(err, errNotEnded) {
				t.Fatalf("%v, want %v", err, errNotEnded)
			}
			nd.kill()
			nd.set(fault, false)
			nd.start()
			nd.awaitReady()
			if reply, err := nd.e.Release(t.Context(), id, ""); err != nil || reply.Code != "" {
				t.Errorf("committed %v: %+v, %v, want it released", committed, reply, err)
			}
			s.wantRoom(num, 100)
		})
	}
}
