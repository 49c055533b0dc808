package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxCallLimits bounds the rate limits that apply to one call.
const maxCallLimits = journal.MaxTies

// tied adds to ties what an admitted call has taken from its limits and will settle later.
func tied(ties []hold.Tie, claims []rate.Claim) []hold.Tie {
	for i := range claims {
		if c := &claims[i]; c.Amount != 0 && !c.Final {
			ties = append(ties, hold.Tie{Key: c.Pool.Key(), Amount: c.Amount, Permit: c.Pool.Limit().Permits(), Pool: c.Pool})
		}
	}
	return ties
}

// untie settles the ties of a reservation that has ended: it returns permits, and charges the
// difference between estimates and usage. used is what the settling event costs. It is empty if the
// reservation was released or has expired, or if another node has recorded the event and charges
// it. It returns the report that tells the leader, or 0 if no caller has to wait for one.
func (r *rates) untie(ties []hold.Tie, used []rate.Claim) (report uint64) {
	for i := range ties {
		t := &ties[i]
		if t.Permit {
			report = max(report, r.permitBack(t))
		} else {
			report = max(report, r.correctEstimate(t, used))
		}
		if t.Pool != nil {
			t.Pool.Untie()
		}
	}
	for i := range used {
		if u := &used[i]; u.Amount != 0 {
			u.Pool.Charge(u.Amount)
		}
	}
	return report
}

// maySettleLive reports whether an event's reservation is live. Of another node's, only that node may know.
func (e *Enforcer) maySettleLive(ev *schema.Event) (may bool) {
	id, named := namedReservation(ev)
	if r := e.roster.Load(); named && id.Node != e.c.Node {
		return slices.Contains(r.Live, id.Node) || slices.Contains(r.Dead, id.Node) || slices.Contains(r.stopping, id.Node)
	}
	if named {
		e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) { may = r != nil && !r.lapsed })
	}
	return may
}

// correctEstimate charges or refunds the difference between an estimate and its part of used, which it sets to 0.
func (r *rates) correctEstimate(t *hold.Tie, used []rate.Claim) (report uint64) {
	charge, pool := -t.Amount, t.Pool
	for j := range used {
		if u := &used[j]; u.Amount != 0 && u.Pool.Key() == t.Key {
			charge, pool, u.Amount = charge+u.Amount, u.Pool, 0
		}
	}
	if pool == nil {
		return 0
	}
	pool.Charge(charge)
	if charge >= 0 {
		return 0
	}
	return r.handBack(pool)
}

// permitBack returns a permit, once. It has no pool if the node has more buckets in use than it keeps.
func (r *rates) permitBack(t *hold.Tie) (report uint64) {
	if !t.Permit || t.Returned || t.Pool == nil {
		return 0
	}
	t.Returned = true
	rate.Return([]rate.Claim{{Pool: t.Pool, Amount: t.Amount}})
	return r.handBack(t.Pool)
}

// retakePermits gives a reservation its permits again, because the ledger has refused its event.
func (r *rates) retakePermits(ties []hold.Tie) (report uint64) {
	for i := range ties {
		if t := &ties[i]; t.Returned {
			t.Returned = false
			report = r.node.Retake(t.Pool, t.Amount)
			kickOn(r.wake)
		}
	}
	return report
}

// limitedSettlement is an event for a reservation of this node that has taken from rate or concurrency limits.
type limitedSettlement struct {
	reservation hold.ID
	event       string
}

func (e *Enforcer) limitedSettlements(items []*IngestItem) (all []limitedSettlement) {
	for _, it := range items {
		id, own := e.ownReservation(it.Event)
		if !own {
			continue
		}
		e.table.with(id, func(_ *tableShard, r *reservation, past *ending) {
			isTied := r != nil && len(r.ties) > 0
			wasTied := past != nil && past.report != 0
			if isTied || wasTied {
				all = append(all, limitedSettlement{id, it.Event.ID})
			}
		})
	}
	return all
}

// returnPermits returns the permits of calls whose events were accepted, so that they travel beside the events' entry.
func (e *Enforcer) returnPermits(settlements []limitedSettlement) {
	for _, s := range settlements {
		e.table.with(s.reservation, func(_ *tableShard, r *reservation, _ *ending) {
			if r == nil || r.event != s.event {
				return
			}
			for i := range r.ties {
				r.report = max(r.report, e.rates.permitBack(&r.ties[i]))
			}
		})
	}
}

// awaitHandBack waits until the leader has what these settlements have handed back, and for nothing of other calls.
func (e *Enforcer) awaitHandBack(ctx context.Context, settlements []limitedSettlement, quorum bool) {
	var report uint64
	for _, s := range settlements {
		report = max(report, e.reportOf(s.reservation))
	}
	if !quorum { // it must stay quick while a leader that has failed is not yet missed
		e.rates.awaitReportUnless(ctx, report, e.rates.node.LastReportLost)
		return
	}
	e.rates.awaitReport(ctx, report)
}

// reportOf returns the report that has what a reservation has handed back, or 0.
func (e *Enforcer) reportOf(id hold.ID) (report uint64) {
	e.table.with(id, func(_ *tableShard, r *reservation, past *ending) {
		if r != nil {
			report = r.report
		} else if past != nil {
			report = past.report
		}
	})
	return report
}

// lengthen tells the leader that permits are held for longer.
func (r *rates) lengthen(ties []hold.Tie, ttl int64) {
	for i := range ties {
		if t := &ties[i]; t.Permit && t.Pool != nil {
			r.node.Lengthen(t.Pool, ttl)
		}
	}
}

// restoreTies takes the permits of a reservation that was read from the journal.
func (r *rates) restoreTies(ties []hold.Tie, expires int64) {
	for i := range ties {
		if t := &ties[i]; t.Permit {
			if t.Pool = r.node.Restore(t.Key, t.Amount, max(0, expires-r.e.c.Wall(time.Now()))); t.Pool != nil {
				t.Pool.Tie()
			}
		}
	}
}

// restoreEstimates finds the pools for estimates from before a restart, so that a release can refund them.
func (r *rates) restoreEstimates(ties []hold.Tie) {
	for i := range ties {
		t := &ties[i]
		if t.Permit || t.Pool != nil {
			continue
		}
		t.Pool = r.node.PoolOfCopy(t.Key)
		if t.Pool != nil {
			t.Pool.Tie()
		}
	}
}
