package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
)

func TestExpiriesThatNobodyWaitsForShareAnEntry(t *testing.T) {
	onSim(t, 1_000_000, func(t *testing.T, s *sim, _ uint64) {
		nd, before := s.node(2), s.entries()
		for range 2 * time.Second / expireEvery {
			nd.reserveFor(1, time.Second)
			time.Sleep(expireEvery)
		}
		time.Sleep(time.Second + gatherExpiries + tick)
		if entries, left := s.entries()-before, nd.e.table.count.Load(); entries > 4 || left != 0 {
			t.Errorf("%d entries for the expiries of two seconds, and %d reservations are left; want at most 4, and none", entries, left)
		}
	})
}

// The whole budget is on one node's lease, in a reservation that has just expired.
func TestNoCallWaitsForGatheredExpiries(t *testing.T) {
	for name, c := range map[string]struct {
		node lease.NodeNum
		ttl  int64
	}{"a check on that node": {2, 0}, "a reservation on that node": {2, 60_000}, "a reservation on another": {3, 60_000}} {
		t.Run(name, func(t *testing.T) {
			onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
				_, expires := s.node(2).reserveFor(100, time.Second)
				time.Sleep(time.Until(expires) + expireEvery)
				amount := int64(1_000)
				if c.ttl == 0 {
					amount = 800 // a check counts the free pool and its own node's lease
				}
				began := time.Now()
				if d, err := s.node(c.node).check(amount, c.ttl); err != nil || !d.Allowed || time.Since(began) >= tick/2 {
					t.Errorf("%q, %v after %v", d.Code, err, time.Since(began))
				}
			})
		})
	}
}

func TestAnExpiredPermitIsNotGathered(t *testing.T) {
	onSim(t, 1_000_000, func(t *testing.T, s *sim, _ uint64) {
		nd, one := s.node(2), rate.Limit{Burst: 1, Version: 1}
		for call := range 2 {
			d, err := nd.limited(1_000, one)
			if err != nil || !d.Allowed {
				t.Fatalf("call %d: %q, %v", call, d.Code, err)
			}
			time.Sleep(time.Until(time.UnixMilli(d.ExpiresAt)) + 2*expireEvery)
		}
	})
}

func TestTheRoomOfAnExpiredReservationIsFreeWhenItsReleaseIsAnswered(t *testing.T) {
	const ttl = 70_000 // of a row
	for _, late := range []time.Duration{0, 10 * time.Millisecond, 90 * time.Millisecond, 150 * time.Millisecond} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			first, err := s.node(2).check(90, ttl)
			mustDo(t, err)
			time.Sleep(time.Until(time.UnixMilli(first.ExpiresAt)) + late)
			if reply, err := s.node(3).now().Release(t.Context(), mustResID(t, first.reservation()), ""); err != nil || reply.Code != CodeReservationExpired {
				t.Fatalf("%v late: %+v, %v", late, reply, err)
			}
			if held := s.budget(num).Held; held != 0 {
				t.Errorf("%v late, %d are still held", late, held)
			}
			if next, err := s.node(1).check(90, ttl); err != nil || !next.Allowed {
				t.Errorf("%v late, the next call: %v, %v", late, next.Code, err)
			}
		})
	}
}

func TestThePermitOfAnExpiredReservationIsFreeWhenItsReleaseIsAnswered(t *testing.T) {
	underPolicies(t, func(t *testing.T, s *sim) {
		first := s.node(2).reserveUsage(reqs(1))
		time.Sleep(time.Until(time.UnixMilli(first.ExpiresAt)))
		if reply, err := s.node(2).now().Release(t.Context(), mustResID(t, first.reservation()), ""); err != nil || reply.Code != CodeReservationExpired {
			t.Fatalf("%+v, %v", reply, err)
		}
		if next := s.node(3).reserveUsage(reqs(1)); !next.Allowed {
			t.Errorf("the next call: %s", next.Detail)
		}
	}, access.Policy{Concurrent: 1})
}

func TestAnExpiredRowOfASilentNodeProvesNoRefusalAndCanBeReleased(t *testing.T) {
	for _, isKnownDead := range []bool{false, true} {
		for _, late := range []time.Duration{0, 300 * time.Millisecond, 3 * time.Second} {
			onSim(t, 9, func(t *testing.T, s *sim, _ uint64) {
				id, expires := s.node(2).reserveFor(8, 5*time.Second)
				s.node(2).kill()
				if isKnownDead {
					s.commit(fsm.DeadNode{Node: 2})
				}
				time.Sleep(time.Until(expires) + late)
				if d, err := s.node(1).check(8, 1000); !errors.Is(err, ErrUnavailable) {
					t.Errorf("%v late, before the release: %v, %v", late, d.Code, err)
				}
				if d, err := s.node(1).check(10, 1000); err != nil || d.Allowed {
					t.Errorf("%v late, more than the limit: %v, %v", late, d.Code, err)
				}
				for range 2 {
					if reply, err := s.node(3).now().Release(t.Context(), id, ""); err != nil || reply.Code != CodeReservationExpired {
						t.Fatalf("%v late: %+v, %v", late, reply, err)
					}
				}
				if d, err := s.node(1).check(8, 1000); err != nil || !d.Allowed {
					t.Errorf("%v late, after the release: %v, %v", late, d.Code, err)
				}
			})
		}
	}
}

func TestACheckWaitsForTheEndOfARowThatHasJustExpired(t *testing.T) {
	for _, ttl := range []time.Duration{5010 * time.Millisecond, 5040 * time.Millisecond, 5070 * time.Millisecond} {
		onSim(t, 9, func(t *testing.T, s *sim, _ uint64) {
			_, expires := s.node(2).reserveFor(8, ttl)
			time.Sleep(time.Until(expires))
			if d, err := s.node(1).check(8, 1000); err != nil || !d.Allowed {
				t.Errorf("after %v: %v, %v", ttl, d.Code, err)
			}
		})
	}
}
