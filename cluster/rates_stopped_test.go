package cluster

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestANodeThatIsBackHasLongerToReportFromAfar(t *testing.T) {
	for _, c := range []struct {
		roundTrip, backFor time.Duration
		mayStillReport     bool
	}{
		{0, 0, true},
		{0, 600 * time.Millisecond, false},
		{120 * time.Millisecond, 900 * time.Millisecond, true},
		{120 * time.Millisecond, time.Second, false},
	} {
		n := &Node{cfg: Config{Wall: func(time.Time) int64 { return c.backFor.Milliseconds() }}}
		n.farthest.Store(int64(c.roundTrip))
		if got := (&leadership{n: n}).isAway(schema.Node{PermitsInRows: true}); got != c.mayStillReport {
			t.Errorf("back for %v at a round trip of %v: %v", c.backFor, c.roundTrip, got)
		}
	}
}

func TestAPermitReturnedDuringAFailedHandoverIsNotRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		halves, pools := map[*machine]*rate.Node{}, map[*machine]*rate.Pool{}
		for _, p := range r.peers {
			p.node.Serve(new(keeper))
			halves[p] = rate.NewNode(p.node.Status().Num, 1)
			pools[p] = halves[p].Pool(rate.KeyOf("acme"), rate.Limit{Burst: 1, Version: 1})
		}
		began := time.Now()
		now := func() int64 { return time.Since(began).Milliseconds() + 1 }
		report := func(nodes ...*machine) {
			for _, p := range nodes {
				sent := halves[p].Report(now(), 3, true)
				if sent == nil {
					continue
				}
				if answer, err := p.node.Rates(r.within(time.Second), sent); err != nil {
					halves[p].Lost()
				} else {
					halves[p].Answered(now(), answer)
				}
			}
		}
		// decide has a node take the permit, while the given nodes report.
		decide := func(p *machine, wait time.Duration, reporting ...*machine) ([]rate.Claim, rate.Verdict) {
			claims, asked := []rate.Claim{{Pool: pools[p], Amount: 1, Life: 60_000}}, halves[p].Asked()
			defer halves[p].Withdraw(claims)
			for end := time.Now().Add(wait); ; time.Sleep(10 * time.Millisecond) {
				verdict, _, _ := halves[p].Decide(claims, asked, now())
				if verdict != rate.Undecided || time.Now().After(end) {
					return claims, verdict
				}
				report(reporting...)
			}
		}
		leader, first, second := r.leader(), r.followers()[0], r.followers()[1]
		permit, verdict := decide(first, 10*time.Second, leader, first, second)
		if verdict != rate.Taken {
			t.Fatalf("the first call: %v", verdict)
		}

		leader.node.transfers.Add(1)
		rate.Return(permit)
		halves[first].HandBack(pools[first])
		report(first)
		leader.node.transfers.Add(-1)

		if _, verdict = decide(second, 100*time.Millisecond, second); verdict != rate.Undecided {
			t.Errorf("before the report is repeated: %v, want the call to wait", verdict)
		}
		if _, verdict = decide(second, time.Second, first, second); verdict != rate.Taken {
			t.Errorf("after it: %v, want the call to have the permit", verdict)
		}
		if _, verdict = decide(first, time.Second, leader, first, second); verdict != rate.Refused {
			t.Errorf("a call beyond the limit: %v, want a refusal", verdict)
		}
	})
}
