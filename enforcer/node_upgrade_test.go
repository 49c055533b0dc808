package enforcer

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestANodeServesNothingUntilTheClusterVersionIsRaised(t *testing.T) {
	for version := schema.Version1; version < schema.OldestServingVersion; version++ {
		inSim(t, func(t *testing.T) {
			s := startSimAt(t, 3, 1, version, 0)
			defer s.close()
			num, nd := s.assign("team", 100, schema.EveryNever), s.node(2)
			time.Sleep(time.Minute)
			if _, err := nd.check(1, 60_000); !errors.Is(err, errClusterTooOld) {
				t.Errorf("version %d: a check gets %v, want %v", version, err, errClusterTooOld)
			}
			if _, err := nd.ingestRequests("evt", 7, false); !errors.Is(err, errClusterTooOld) {
				t.Errorf("version %d: an event gets %v, want %v", version, err, errClusterTooOld)
			}
			s.commit(fsm.Upgrade{To: schema.LatestVersion})
			for _, nd := range s.nodes {
				nd.awaitReady()
			}
			mustDo(t, nd.ingest("evt", 7, ""))
			s.wantRoom(num, 93)
		})
	}
}

// atEachOlderVersion runs f on a cluster at each version that a rolling upgrade may begin at, with a hard budget of 100.
func atEachOlderVersion(t *testing.T, f func(t *testing.T, s *sim, num uint64)) {
	t.Helper()
	for version := schema.OldestServingVersion; version < schema.LatestVersion; version++ {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSimAt(t, 3, 1, version)
				defer s.close()
				f(t, s, s.assign("team", 100, schema.EveryNever))
			})
		})
	}
}

func TestReservationsOutliveTheUpgrade(t *testing.T) {
	for _, tight := range []bool{false, true} {
		atEachOlderVersion(t, func(t *testing.T, s *sim, num uint64) {
			reported, _ := s.node(1).reserveFor(20, long)
			released, _ := s.node(2).reserveFor(8, long)
			grown, _ := s.node(3).reserveFor(5, long)
			if tight {
				s.tighten(num)
			}
			s.commit(fsm.Upgrade{To: schema.LatestVersion})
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
	atEachOlderVersion(t, func(_ *testing.T, s *sim, num uint64) {
		d := &driver{s: s, limit: 100, num: num}
		time.AfterFunc(300*time.Millisecond, func() { s.commit(fsm.Upgrade{To: schema.LatestVersion}) })
		d.load(16, 2*time.Second, s.anyUp, s.sizes(3))
		d.exhaust()
	})
}

func TestALargeLeaseFromBeforeTheUpgradeGoesBack(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSimAt(t, 3, 1, schema.Version7)
		defer s.close()
		num := s.assign("team", 1_000_000, schema.EveryNever)
		s.node(2).mustReserve(1)
		s.commit(fsm.Upgrade{To: schema.Version8})
		time.Sleep(2 * sweepEvery)
		if b := s.budget(num); b.LeaseOf(2) > 200 {
			t.Errorf("%d on the lease, want two slices at most\n%s", b.LeaseOf(2), s.state(num))
		}
	})
}
