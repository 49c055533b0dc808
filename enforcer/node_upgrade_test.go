package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

func TestANodeServesNothingUntilTheClusterVersionIsRaised(t *testing.T) {
	for version := fsm.Version1; version < OldestServingVersion; version++ {
		inSim(t, func(t *testing.T) {
			s := startSimAt(t, 3, 1, version)
			defer s.close()
			num, nd := s.assign("team", 100, fsm.EveryNever), s.node(2)
			time.Sleep(time.Minute)
			if _, err := nd.check(1, 60_000); !errors.Is(err, errClusterTooOld) {
				t.Errorf("version %d: a check gets %v, want %v", version, err, errClusterTooOld)
			}
			if _, err := nd.ingestRequests("evt", 7, false); !errors.Is(err, errClusterTooOld) {
				t.Errorf("version %d: an event gets %v, want %v", version, err, errClusterTooOld)
			}
			s.commit(fsm.Upgrade{To: fsm.LatestVersion})
			for _, nd := range s.nodes {
				nd.awaitReady()
			}
			mustDo(t, nd.ingest("evt", 7, ""))
			s.wantRoom(num, 93)
		})
	}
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
