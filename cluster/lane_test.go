package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// stuckIngest answers everything but ingests, which wait until it is released.
type stuckIngest struct{ release chan struct{} }

func (s stuckIngest) Handle(ctx context.Context, _ lease.NodeNum, m enforcer.Method, _ []byte) ([]byte, error) {
	if m == enforcer.MethodIngest {
		select {
		case <-s.release:
		case <-ctx.Done():
		}
	}
	return []byte{0x80}, nil // an empty map
}

func TestForwardedCallsThatWaitHoldUpNoHeartbeatAndNoRateReport(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, follower := r.leader(), r.followers()[0]
		stuck := stuckIngest{make(chan struct{})}
		leader.node.Serve(stuck)
		to := leader.node.Status().Num
		ctx, cancel := context.WithCancel(r.t.Context())
		var waiting sync.WaitGroup
		for range 2048 { // twice what one connection takes
			waiting.Go(func() {
				follower.node.Call(ctx, to, enforcer.MethodIngest, enforcer.IngestRequest{}, &enforcer.IngestReply{})
			})
		}
		synctest.Wait()
		for range 50 { // 5 s: five times what makes a silent node dead
			time.Sleep(100 * time.Millisecond)
			if quiet := time.Since(follower.node.HeardLeader()); quiet > 500*time.Millisecond {
				t.Errorf("the boot was not answered for %v", quiet)
				break
			}
			if err := follower.node.Call(r.within(50*time.Millisecond), to, enforcer.MethodKeepRates, enforcer.KeepRatesRequest{}, &enforcer.Empty{}); err != nil {
				t.Errorf("a copy of rate limits: %v", err)
				break
			}
		}
		if _, err := follower.node.ProposeQuick(r.within(time.Second), tester, fsm.PutAccount{ID: "acme", Name: "x"}); err != nil {
			t.Errorf("a node's own entry: %v", err)
		}
		close(stuck.release)
		cancel()
		waiting.Wait()
	})
}

// A heartbeat in the lane of forwarded requests would wait behind them.
func TestWhatANodeLivesByAndWhatChecksWaitForHaveLanesOfTheirOwn(t *testing.T) {
	for m, want := range map[peer.Method]peer.Purpose{
		methodReconcile: peer.ForBoots, methodProposeQuick: peer.ForBoots, methodJoin: peer.ForBoots,
		methodRates: peer.ForLeases, methodEnforcer + peer.Method(enforcer.MethodKeepRates): peer.ForLeases,
		methodPropose: peer.ForRPC, methodReadIndex: peer.ForRPC, methodEnforcer + peer.Method(enforcer.MethodIngest): peer.ForRPC,
	} {
		if got := laneOf(m); got != want {
			t.Errorf("method %d is in lane %c, want %c", m, got, want)
		}
	}
}
