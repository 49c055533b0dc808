package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A reservation on leases expires by its origin's clock. A complete row expires only if the log agrees, because any
// node may have extended it (rule N13).

// expire sends the ends of the reservations that have expired by now. It returns those whose usage is to be
// recorded instead.
func (e *Enforcer) expire(now int64) (lapsed []hold.ID) {
	var leased []hold.ID
	wanted := e.waiting.Load() > 0 // a check may wait for the room
	e.table.overdue(now, func(sh *tableShard, r *reservation) {
		sh.expiry.remove(r)
		lapses := len(r.caller.event()) > 0
		if !lapses {
			e.counters.Expired.Add(1)
		}
		switch {
		case r.sent && !r.lapsed:
			if !lapses {
				r.over = &timedOut
			}
			e.agent.end(e.expiryOf(r.id, r.account, r.expires, lapses))
		case lapses:
			r.lapsed = true // nothing extends it any more, whatever r.expires says
			lapsed = append(lapsed, r.id)
		case r.sent:
			e.endSoon(sh, r, &expired)
		default:
			r.over, leased = &expired, append(leased, r.id)
			wanted = wanted || len(r.ties) > 0 // a rate limit would refuse calls for its permit
		}
	})
	switch { // the log knows none of them, so one release of nothing ends them all
	case len(leased) == 0:
	case wanted:
		e.agent.end(&returning{ends: leased})
	default:
		e.agent.endUnhurried(leased)
	}
	return lapsed
}

// expiryOf returns the end of a row that counts unless it expires later. With lapses the row stays for its event.
func (e *Enforcer) expiryOf(id hold.ID, account string, expires int64, lapses bool) *returning {
	end := e.endOf(id, account)
	end.release.Expired, end.release.Lapses = max(1, expires), lapses
	return end
}

// confirmExpiry catches up with the log if a row looks expired, so that no caller is told so wrongly.
// Errors: ErrUnavailable.
func (e *Enforcer) confirmExpiry(ctx context.Context, id hold.ID) error {
	doubtful := false
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		doubtful = r != nil && r.sent && r.expires <= e.now() && !r.lapsed && r.event == "" && (r.over == nil || r.over == &timedOut)
	})
	if !doubtful {
		return nil
	}
	now := time.Now()
	return e.awaitLog(ctx, now, now.Add(endWait))
}

const (
	// abandonedAfter is how long after its expiry a row is left to a node that is not live. Its event may be on that
	// node's disk, and most nodes are back by then. Meanwhile the row is in doubt, and proves no refusal.
	abandonedAfter = 30 * time.Second
	// abandonedEvery is how often a node looks for such rows.
	abandonedEvery = time.Second
)

// expireAbandoned ends the expired rows of nodes that are not live, and records their events on expiry. One node
// does it for the cluster; if two do, each row still ends once.
func (e *Enforcer) expireAbandoned(ctx context.Context, now int64) {
	var rows []*schema.Reservation
	orphans := false
	e.m.View(func(v *fsm.View) { rows, orphans = v.Abandoned(now), v.HasOrphans(now) })
	if live := e.roster.Load().Live; len(live) == 0 || live[0] != e.c.Node || e.Ready() != nil || !e.hasLeaderContact() {
		return
	}
	e.m.View(func(v *fsm.View) {
		rows = slices.DeleteFunc(rows, func(row *schema.Reservation) bool {
			if v.Node(row.Node).Drained { // its outbox was empty, so only clocks matter
				return now < row.Expires+schema.MaxClockSkew.Milliseconds()
			}
			return now < row.Expires+abandonedAfter.Milliseconds()
		})
	})
	var lapsed []hold.ID
	for _, row := range rows[:min(len(rows), maxPartAsks)] {
		if id, _ := hold.ParseID([]byte(row.ID)); row.Lapsed {
			lapsed = append(lapsed, id)
		} else {
			e.agent.end(e.expiryOf(id, row.Account, row.Expires, len(caller(row.Caller).event()) > 0))
		}
	}
	e.lapse(ctx, lapsed)
	if orphans {
		_ = e.Propose(ctx, fsm.Tick{}) // the next look tries again
	}
}

// refusedByExpired reports whether a call would have room but for rows that are past their time. nodeIsDown says that the
// node of such a row is not live. Otherwise the rows are about to end.
func (e *Enforcer) refusedByExpired(targets []target, via route) (byExpired, nodeIsDown bool) {
	now, live := e.now(), e.roster.Load().Live
	isExpired := func(row *schema.Reservation) bool {
		expired := row.Expires <= now && row.Caller != ""
		nodeIsDown = nodeIsDown || expired && !slices.Contains(live, row.Node)
		return expired
	}
	for i := range targets {
		t := &targets[i]
		if v, _ := t.slot.judgeNow(t.amount, via); v < refused {
			continue
		}
		held := e.heldOn(t.slot.key, isExpired)
		v, p := t.slot.judgeNow(t.amount, via) // again, since a row may have ended meanwhile
		if v == tooLarge || v == refused && t.amount > saturate.Add(p.unheld, held) {
			return false, false
		}
	}
	return true, nodeIsDown
}

// The room of a reservation that expires on a lease is free once an entry says so (rule N5). Each entry costs every
// node a sync, so expiries that nobody waits for share one.
//
// The hazard: a call waits for room that only such expiries hold. (It cannot be refused for them: rule N2 counts every
// lease as remaining.)
//
// The invariant: gathered expiries leave in the first step of the agent in which any budget of this node needs
// attention. Rows, permits and events on expiry are never gathered.

// gatherExpiries is how long expiries wait at most, but for one tick.
const gatherExpiries = 500 * time.Millisecond

// endUnhurried has the ends of expired reservations sent with the next part that is needed anyway.
func (a *agent) endUnhurried(ids []hold.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.expired) == 0 {
		a.expiredSince = time.Now()
	}
	a.expired = append(a.expired, ids...)
}

// sendExpiries queues the gathered expiries if they are due. part has what the agent's look at the slots has decided.
func (a *agent) sendExpiries(part *schema.Part, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.expired) == 0 {
		return
	}
	entryAnyway := !part.Empty() || len(a.ends)+len(a.holds) > 0
	roomWanted := len(a.tight) > 0 || a.e.waiting.Load() > 0 || a.stopped
	if entryAnyway || roomWanted || now.Sub(a.expiredSince) >= gatherExpiries {
		a.ends, a.expired = append(a.ends, &returning{ends: a.expired}), nil
	}
}
