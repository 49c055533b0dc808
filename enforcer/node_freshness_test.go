package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The origin of a reservation is cut off, another node accepts the event that settles it,
// and the cluster has it before the reservation expires. The origin must not give the same
// room out again: not while it is alone, and not when it hears the leader again and has yet to apply what it missed.
func TestWhatExpiresIsRoomOnlyOnceTheLogUpToThenIsSeen(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 61)
		defer s.close()
		num, origin, _ := cutOff(t, s, 4*time.Second)
		time.Sleep(5 * time.Second)
		origin.refusesUntilItIsBack(num)
	})
}

// cutOff has node 2 reserve its whole lease, which another node settles for as much while node 2 is cut off. All is
// spent or held then.
func cutOff(t *testing.T, s *sim, ttl time.Duration) (num uint64, origin *simNode, id hold.ID) {
	t.Helper()
	num = s.assign("team", 100, schema.EveryNever)
	origin, other := s.node(2), s.node(3)
	origin.set(&origin.cut, true)
	origin.set(&origin.late, true)
	id, expires := origin.reserveFor(10, ttl)
	other.reserveFor(90, long)
	mustDo(t, other.ingest("second", 10, id.String()))
	if used := s.budget(num).Used; used != 10 || !time.Now().Before(expires) {
		t.Fatalf("%d are settled %v before the reservation expires, want 10", used, time.Until(expires))
	}
	return num, origin, id
}

// refusesUntilItIsBack checks that a node that is cut off, and then back and behind, gives nothing out.
func (nd *simNode) refusesUntilItIsBack(num uint64) {
	t := nd.s.t
	refuses := func(when string) {
		t.Helper()
		if d, err := nd.check(1, 2_000); err == nil && d.Allowed {
			t.Errorf("%s the origin admits one more, and 10 of 10 are spent or held\n%s", when, nd.s.state(num))
		}
	}
	refuses("cut off")
	time.Sleep(time.Second)
	refuses("cut off for long")
	nd.set(&nd.cut, false)
	time.Sleep(time.Second)
	refuses("back, and behind,")
	nd.set(&nd.late, false)
	time.Sleep(time.Second)
	refuses("up to date")
}

// A caller that always releases what it has reserved, also after it has reported what it used.
func TestWhatIsReleasedIsRoomOnlyOnceTheLogUpToThenIsSeen(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 65)
		defer s.close()
		num, origin, id := cutOff(t, s, time.Minute)
		if reply, err := origin.e.Release(t.Context(), id, ""); !errors.Is(err, ErrUnavailable) {
			t.Errorf("release: %+v, %v, want %v", reply, err, ErrUnavailable)
		}
		origin.refusesUntilItIsBack(num)
	})
}

// A caller that reports twice under one reservation: for all of it, and then for some more.
func TestWhatAnEventDoesNotUseIsRoomOnlyOnceTheLogUpToThenIsSeen(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 66)
		defer s.close()
		num, origin, id := cutOff(t, s, time.Minute)
		if err := origin.ingest("third", 1, id.String()); err != nil {
			t.Fatal(err)
		}
		origin.refusesUntilItIsBack(num)
	})
}

// The same, where a crash of the machine has made the origin forget the reservation: then it waits
// for its watermark, which may pass while it is cut off for less than the staleness bound.
func TestWhatWasForgottenIsRoomOnlyOnceTheLogUpToTheWatermarkIsSeen(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		origin := s.node(2)
		origin.reserveFor(10, 5*time.Second)
		origin.powerCut(0)
		origin.start()
		time.Sleep(time.Until(time.UnixMilli(origin.e.admitFrom.Load())) - time.Second)
		origin.set(&origin.cut, true)
		time.Sleep(3 * time.Second)
		if d, err := origin.check(1, 2_000); !errors.Is(err, errWaiting) {
			t.Errorf("%s, %v, want %v", d.Code, err, errWaiting)
		}
		origin.set(&origin.cut, false)
		origin.awaitReady()
		s.wantRoom(num, 100)
	})
}

// Without such an event the room comes back.
func TestWhatExpiredWhileCutOffIsRoomAfterwards(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 62)
		defer s.close()
		num := s.assign("team", 10, schema.EveryNever)
		origin := s.node(2)
		_, expires := origin.reserveFor(10, 2*time.Second)
		origin.set(&origin.cut, true)
		time.Sleep(time.Until(expires) + time.Second)
		origin.set(&origin.cut, false)
		time.Sleep(time.Second)
		if d, err := origin.check(10, 2_000); err != nil || !d.Allowed {
			t.Errorf("10 of 10, nothing used: %+v, %v\n%s", d, err, s.state(num))
		}
	})
}

// A restart must not bring a released reservation back to life: it would hold its room, and then be charged.
func TestAReleaseOutlivesARestart(t *testing.T) {
	for _, ttl := range []time.Duration{time.Minute, time.Hour} {
		for _, leader := range []lease.NodeNum{1, 0} {
			onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
				nd := s.node(2)
				id := nd.abandonedFor("evt", 7, ttl)
				s.elect(leader)
				if reply, err := nd.e.Release(t.Context(), id, ""); (err == nil) != (leader != 0) {
					t.Fatalf("leader %d: %+v, %v", leader, reply, err)
				}
				restarted(nd)
				s.elect(1)
				time.Sleep(2 * time.Second)
				s.wantRoom(num, 100)
			})
		}
	}
}

// A leader that was confirmed some time ago may be deposed by now, and know nothing of later entries.
func TestAnAnswerIsAsOldAsItsLeadersProof(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 68)
		defer s.close()
		nd := s.node(2)
		nd.set(&nd.oldProof, true)
		time.Sleep(3 * oldProofAge)
		if age := time.Since(nd.e.fresh.moment()); age < oldProofAge || age > oldProofAge+2*tick {
			t.Errorf("the node believes that it has seen all until %v ago, and its leader knows until %v ago", age, oldProofAge)
		}
	})
}
