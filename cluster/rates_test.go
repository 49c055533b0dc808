package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// ask has a node take one token, as an enforcer does, and reports whether the cluster had it.
func (p *machine) ask(half *rate.Node, pool *rate.Pool) bool {
	p.r.t.Helper()
	claims := []rate.Claim{{Pool: pool, Amount: 1}}
	began := half.Asked()
	half.Want(&claims[0])
	defer half.Unwant(&claims[0])
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		now := time.Since(p.started).Milliseconds() + 1
		if half.Take(claims, began, now) < 0 {
			rate.Spend(claims)
			return true
		}
		if _, refused := pool.Refused(&claims[0], began, now); refused {
			return false
		}
		report := half.Report(now, 3, true)
		if report == nil {
			continue
		}
		answer, err := p.node.Rates(p.r.within(time.Second), report)
		if err != nil {
			half.Lost()
			continue
		}
		half.Answered(time.Since(p.started).Milliseconds()+1, answer)
	}
	p.r.t.Fatalf("%s: neither taken nor refused within 10 s", p.name)
	return false
}

// keeper answers what a leader's node asks of another: to keep copies.
type keeper struct{ kept atomic.Int64 }

func (k *keeper) Handle(_ context.Context, _ lease.NodeNum, m enforcer.Method, body []byte) ([]byte, error) {
	var req enforcer.KeepRatesRequest
	if err := msgpack.Unmarshal(body, &req); err != nil || m != enforcer.MethodKeepRates {
		return nil, fmt.Errorf("method %d: %w", m, err)
	}
	k.kept.Add(int64(len(req.Copies)))
	return msgpack.Marshal(enforcer.Empty{})
}

func TestOneBucketForAllNodesAndNothingInTheLog(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		limit := rate.Limit{Amount: 9, Every: 3_600_000, Burst: 9, Version: 1}
		var others keeper
		for _, p := range r.peers {
			p.node.Serve(&others)
		}
		halves, pools := map[string]*rate.Node{}, map[string]*rate.Pool{}
		for name, p := range r.peers {
			halves[name] = rate.NewNode(p.node.Status().Num, 1)
			pools[name] = halves[name].Pool(rate.KeyOf("acme"), limit)
		}
		time.Sleep(time.Second)
		before := r.leader().node.Status().Applied
		admitted := 0
		for range 5 {
			for name, p := range r.peers {
				if p.ask(halves[name], pools[name]) {
					admitted++
				}
			}
		}
		if admitted != 9 {
			t.Errorf("%d admitted by three nodes, the limit is 9", admitted)
		}
		if others.kept.Load() == 0 {
			t.Error("nobody but the leader knows what its node has used")
		}
		if after := r.leader().node.Status().Applied; after != before {
			t.Errorf("the log grew by %d entries", after-before)
		}
		if _, err := r.peers["n1"].node.Rates(r.within(time.Second), &rate.Report{Node: lease.NodeNum(99)}); err == nil {
			t.Error("a report of another node was answered")
		}
	})
}

func TestTheLeadersNodeGetsTokensAtAnyDistance(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		for a, p := range r.peers {
			for b := range r.peers {
				if a != b {
					r.net.Delay(p.name, b, enforcer.MaxRoundTrip/2)
				}
			}
		}
		r.startAll()
		for _, p := range r.peers {
			p.node.Serve(new(keeper))
		}
		time.Sleep(5 * time.Second)
		leader := r.leader()
		if got := leader.node.RoundTrip(); got != enforcer.MaxRoundTrip {
			t.Errorf("it measures %v, want %v", got, enforcer.MaxRoundTrip)
		}
		half := rate.NewNode(leader.node.Status().Num, 1)
		for i := range 4 {
			if i == 2 {
				r.isolate(r.followers()[0])
			}
			if !leader.ask(half, half.Pool(rate.KeyOf(fmt.Sprint(i)), rate.Limit{Amount: 60, Every: 60_000, Burst: 60, Version: 1})) {
				t.Errorf("the first call under limit %d is refused", i)
			}
		}
	})
}
