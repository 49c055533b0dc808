package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const freeingWait = 75 * time.Second

// wantFreedIn checks that a node's leases are freed after a time, give or take three seconds.
func (r *rig) wantFreedIn(wait time.Duration, num lease.NodeNum) {
	r.t.Helper()
	freed := func() bool { return r.leader().node.nodes.Load().node(num).Freed }
	time.Sleep(wait - 3*time.Second)
	if freed() {
		r.t.Fatal("the leases were freed while a reservation may be live")
	}
	r.eventually(6*time.Second, "the leases are freed", freed)
}

func TestEachLeaderWatchesASilenceForTheWholeWait(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		silent := r.followers()[0]
		num := silent.node.number()
		silent.crash()
		time.Sleep(freeingWait - 10*time.Second)
		if err := r.leader().node.TransferLeadership(r.within(5*time.Second), ""); err != nil {
			t.Fatal(err)
		}
		r.wantFreedIn(freeingWait, num)
		silent.start()
		r.settle(3)
		if removals := r.removals(); len(removals) > 0 {
			t.Errorf("the node was removed: %+v", removals)
		}
	})
}

func TestAnAnswerToADeadNodeBeginsItsWaitAnew(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		silent := r.followers()[0]
		num := silent.node.number()
		heartbeat := func() error {
			_, err := silent.node.Reconcile(r.within(time.Second), &schema.Part{Node: num, Boot: 1})
			return err
		}
		silent.stopHeart()
		time.Sleep(freeingWait - 10*time.Second)

		boots := r.leader().node.lead.Load().boots
		boots.fence(num, time.Now())
		if err := heartbeat(); !errors.Is(err, enforcer.ErrNoLeader) {
			t.Errorf("a fenced node got the answer %v", err)
		}
		boots.unfence(num)
		if err := heartbeat(); err != nil {
			t.Fatal(err)
		}
		r.wantFreedIn(freeingWait, num)
		r.eventually(time.Second, "the node is answered again", func() bool { return heartbeat() == nil })
	})
}

func TestAPauseOfTheLeaderBeginsItsWatchAnew(t *testing.T) {
	var watch silenceWatch
	now := time.Now()
	for i, look := range []struct{ after, want time.Duration }{
		{0, 0},
		{maxWatchGap, maxWatchGap},
		{leaderTick, maxWatchGap + leaderTick},
		{maxWatchGap + 1, 0},
		{leaderTick, leaderTick},
	} {
		now = now.Add(look.after)
		if got := watch.look(now); got != look.want {
			t.Errorf("look %d has watched for %v, want %v", i, got, look.want)
		}
	}
}
