package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// beforeRows runs f on a cluster at Version3, with a hard budget of 100.
func beforeRows(t *testing.T, f func(t *testing.T, s *sim, num uint64)) {
	t.Helper()
	inSim(t, func(t *testing.T) {
		s := newSimAt(t, 3, 1, fsm.Version3)
		defer s.close()
		f(t, s, s.assign("team", 100, fsm.EveryNever))
	})
}

func TestBeforeTheUpgradeEveryReservationIsOnALease(t *testing.T) {
	beforeRows(t, func(t *testing.T, s *sim, num uint64) {
		nd, key := s.node(2), s.budget(num).Key
		id, _ := nd.reserveFor(30, long)
		nd.mustGrow(id, 1, 10)
		if left := time.Until(nd.mustExtend(id, 2*time.Hour)); left > time.Hour || s.row(id) != nil || nd.e.Reserved(key) != 40 {
			t.Fatalf("want 40 on the lease for an hour, and it lasts %v\n%s", left, s.state(num))
		}
		s.node(3).mustRelease(id)
		if n := nd.e.Reserved(key); n != 0 {
			t.Errorf("%d are held after the release", n)
		}
	})
}

func TestBeforeTheUpgradeTheHolderGivesOutTheRest(t *testing.T) {
	beforeRows(t, func(t *testing.T, s *sim, num uint64) {
		s.node(2).reserveFor(6, long)
		s.tighten(num)
		if d, err := s.node(3).check(1, 60_000); !errors.Is(err, errUpgrading) {
			t.Errorf("%s, %v, want %v", d.Code, err, errUpgrading)
		}
		holder := s.node(s.budget(num).Holder)
		res := holder.mustReserve(94)
		if d, err := holder.check(1, 60_000); err == nil && d.Allowed {
			t.Fatalf("101 of 100 are held\n%s", s.state(num))
		}
		mustDo(t, holder.ingest("e", 94, res))
		s.node(3).mustRefuse(7)
	})
}

func TestReservationsOutliveTheUpgrade(t *testing.T) {
	for _, tight := range []bool{false, true} {
		beforeRows(t, func(t *testing.T, s *sim, num uint64) {
			reported, _ := s.node(1).reserveFor(20, long)
			released, _ := s.node(2).reserveFor(8, long)
			grown, _ := s.node(3).reserveFor(5, long)
			if tight {
				s.tighten(num)
			}
			s.commit(fsm.Upgrade{To: fsm.Version4})
			s.settle()
			s.wantRoom(num, 67)
			mustDo(t, s.node(3).ingest("e", 19, reported.String()))
			s.node(1).mustRelease(released)
			s.node(2).mustGrow(grown, 1, 50)
			s.wantRoom(num, 26)
		})
	}
}

func TestNothingIsOverspentOrLostWhenTheClusterIsUpgraded(t *testing.T) {
	beforeRows(t, func(_ *testing.T, s *sim, num uint64) {
		d := &driver{s: s, limit: 100, num: num}
		time.AfterFunc(300*time.Millisecond, func() { s.commit(fsm.Upgrade{To: fsm.Version4}) })
		d.load(16, 2*time.Second, s.anyUp, s.sizes(3))
		d.exhaust()
	})
}

// Before Version4 a release leaves no marker, so only the journal knows of it.
func TestBeforeTheUpgradeAReleasedCallIsNotChargedAfterACrashOfTheMachine(t *testing.T) {
	beforeRows(t, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		released := nd.abandoned("released", 7)
		nd.abandoned("lost", 2)
		restarted(nd) // makes the journal durable
		nd.mustRelease(released)
		s.cutPower(2)
		time.Sleep(5 * time.Second)
		if used := s.budget(num).Used; used != 2 {
			t.Errorf("used %d, want the 2 of the call that was not released", used)
		}
	})
}

func TestALargeLeaseFromBeforeTheUpgradeGoesBack(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSimAt(t, 3, 1, fsm.Version7)
		defer s.close()
		num := s.assign("team", 1_000_000, fsm.EveryNever)
		s.node(2).mustReserve(1)
		s.commit(fsm.Upgrade{To: fsm.Version8})
		time.Sleep(2 * sweepEvery)
		if b := s.budget(num); b.LeaseOf(2) > 200 {
			t.Errorf("%d on the lease, want two slices at most\n%s", b.LeaseOf(2), s.state(num))
		}
	})
}
