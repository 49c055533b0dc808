package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// rates is the leader's half of the rate limits. It lives in memory for one term; nothing of it is
// in the log.
type rates struct {
	mu     sync.Mutex
	began  time.Time
	leader *rate.Leader

	witness    lease.NodeNum // the node that kept copies last
	turnedAway time.Time     // when a report was last refused, because leadership was being handed over
}

// witnessPatience is how much longer than a round trip a node may take to keep copies, before the leader asks
// the next one too.
const witnessPatience = 50 * time.Millisecond

func newRates(term uint64, began time.Time) *rates {
	return &rates{began: began, leader: rate.NewLeader(term, 0)}
}

// Rates implements enforcer.Peers.
func (n *Node) Rates(ctx context.Context, r *rate.Report) (*rate.Answer, error) {
	if err := n.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", enforcer.ErrNoLeader, err)
	}
	if l := n.lead.Load(); l != nil {
		a, err := l.answerRates(ctx, n.nodes.Load().num(n.cfg.Name), r)
		return a, n.reconcileError(err)
	}
	name := n.leader()
	if name == "" || name == n.cfg.Name {
		return nil, enforcer.ErrNoLeader
	}
	a := new(rate.Answer)
	if err := n.rpc.Call(ctx, n.target(name), methodRates, r, a); err != nil {
		return nil, n.reconcileError(err)
	}
	return a, nil
}

// answerRates answers a node's report. The leader first proves that it still leads, as for a
// heartbeat. Otherwise the node would use tokens of a deposed leader beside those of its successor.
func (l *leadership) answerRates(ctx context.Context, from lease.NodeNum, r *rate.Report) (*rate.Answer, error) {
	if err := l.wait(ctx); err != nil {
		return nil, err
	}
	if from == 0 || r.Node != from {
		return nil, fmt.Errorf("%w: rates of node %d from node %d", peer.ErrUnknownNode, r.Node, from)
	}
	if _, err := l.verifier.within(ctx, l.n.cfg.leaderLease()); err != nil {
		return nil, err
	}
	var live []lease.NodeNum
	for _, m := range l.n.nodes.Load().nodes {
		if m.RemovedAt == 0 && !m.Dead && !m.Drained {
			live = append(live, m.Num)
		}
	}
	stops, err := l.stops(ctx, r)
	if err != nil {
		return nil, err
	}
	l.rates.mu.Lock()
	if l.n.transfers.Load() > 0 {
		l.rates.turnedAway = time.Now()
		l.rates.mu.Unlock()
		return nil, ErrNotLeader // nodes that vote already report to nobody, so its buckets lack what they have handed back
	}
	l.rates.leader.SetStops(stops)
	// After a handover that has failed, the reports that it turned away are still to be repeated.
	l.rates.leader.SetMissesReports(time.Since(l.rates.turnedAway) < l.n.returnWindow())
	l.rates.leader.SetRoundTrip(l.n.RoundTrip().Milliseconds())
	a := l.rates.leader.Answer(time.Since(l.rates.began).Milliseconds(), live, r)
	l.rates.mu.Unlock()
	if from == l.n.nodes.Load().num(l.n.cfg.Name) && len(a.Copies) > 0 {
		return a, l.witness(ctx, from, live, a.Copies)
	}
	return a, nil
}

// witness has another node keep copies of buckets before this node uses what they have granted it.
// Until then only this process knows of the grants, and it may end. Only ctx ends the wait for a node.
func (l *leadership) witness(ctx context.Context, self lease.NodeNum, live []lease.NodeNum, copies []rate.Copy) error {
	l.rates.mu.Lock()
	last := l.rates.witness
	l.rates.mu.Unlock()
	others := slices.DeleteFunc(live, func(num lease.NodeNum) bool { return num == self })
	if i := slices.Index(others, last); i > 0 {
		others[0], others[i] = others[i], others[0]
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		num lease.NodeNum
		err error
	}
	results := make(chan result, len(others))
	var err error
	for asked, failed := 0, 0; failed < len(others); {
		var askNext <-chan time.Time
		if asked < len(others) {
			go func(num lease.NodeNum) {
				results <- result{num, l.n.Call(ctx, num, enforcer.MethodKeepRates, &enforcer.KeepRatesRequest{Copies: copies}, &enforcer.Empty{})}
			}(others[asked])
			asked++
			askNext = time.After(l.n.RoundTrip() + witnessPatience)
		}
		select {
		case <-askNext:
		case r := <-results:
			if err = r.err; err == nil {
				l.rates.mu.Lock()
				l.rates.witness = r.num
				l.rates.mu.Unlock()
				return nil
			}
			failed++
		}
	}
	return err
}
