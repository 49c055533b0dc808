package enforcer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/gather"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A busy gateway lets the settlement of a call with headroom wait, so that many share an entry.
//
// The hazard: a limit is lowered, or a large call arrives, and is refused because of calls that have ended.
//
// Invariants (rule N19):
//   - A reservation whose latest grant has told of headroom is marked, in its caller. So its row is marked, too, and
//     a refusal rests only on rows (rule N2).
//   - A call that would fit without the marked rows is refused only by a log that is newer than the call by as long as a
//     settlement waits. So it counts every settlement that it would have counted if none waited.
//
// A reservation that grows waits in vain only once. Its provider generates on meanwhile, and the first refusal comes early.

const (
	gatherSlack = 100 * time.Millisecond // for a gateway to send what is due
	gatherPoll  = 5 * time.Millisecond
)

// gatheredRows finds the marked rows of a budget, without a look at all rows.
type gatheredRows struct {
	mu    sync.Mutex
	until map[lease.BudgetKey]map[string]int64 // by the row's id: when its call is too old for its settlement to wait
}

func isMarked(row *schema.Reservation) bool {
	return row != nil && hasFlag(row.Caller, callerGathers)
}

// add notes a row that was made or has changed.
func (g *gatheredRows) add(row *schema.Reservation) {
	if !isMarked(row) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.until == nil {
		g.until = map[lease.BudgetKey]map[string]int64{}
	}
	for _, h := range row.Holds {
		if g.until[h.Budget] == nil {
			g.until[h.Budget] = map[string]int64{}
		}
		g.until[h.Budget][row.ID] = row.Admitted + (gather.MaxAge + schema.MaxClockSkew).Milliseconds()
	}
}

// sweep forgets the rows that are too old. So the rows of a minute bound the list.
func (g *gatheredRows) sweep(now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for budget, rows := range g.until {
		maps.DeleteFunc(rows, func(_ string, until int64) bool { return until < now })
		if len(rows) == 0 {
			delete(g.until, budget)
		}
	}
}

// leaveRoom reports whether a budget would have an amount without its marked rows, other than the asking call's own.
func (g *gatheredRows) leaveRoom(v *fsm.View, budget lease.BudgetKey, amount int64, own string, now int64) bool {
	a := v.AssignmentByNum(budget.Assignment)
	if a == nil {
		return false
	}
	b := v.Budget(a, budget.Start) // not the slot's, which may still count a row that has just ended
	room := b.Unheld() - b.CarriedOut
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, until := range g.until[budget] {
		if room >= amount {
			break
		}
		if id == own {
			continue
		}
		if row := v.Reservation(id); isMarked(row) && now <= until {
			room = saturate.Add(room, row.Of(budget))
		} else {
			delete(g.until[budget], id)
		}
	}
	return room >= amount
}

// noteGathered lists the marked rows that entries have made.
func (e *Enforcer) noteGathered(c *fsm.Changes) {
	for _, m := range c.Made {
		e.gathered.add(m.Row)
	}
	for _, row := range c.Changed {
		e.gathered.add(row)
	}
	if c.Full {
		e.listGathered()
	}
}

// listGathered lists all marked rows of the replica.
func (e *Enforcer) listGathered() {
	e.m.View(func(v *fsm.View) {
		for row := range v.Reservations() {
			e.gathered.add(row)
		}
	})
}

// mayLackSettlements reports whether a call that was refused would have room but for the marked rows.
func (e *Enforcer) mayLackSettlements(c *Call, targets []target, via route) bool {
	var own string
	if c.growth != nil {
		own = c.growth.was.ID.String()
	}
	return !slices.ContainsFunc(targets, func(t target) (refusesAnyway bool) {
		says, _ := t.slot.judgeNow(t.amount, via)
		if says != refused {
			return says == tooLarge
		}
		e.m.View(func(v *fsm.View) { refusesAnyway = !e.gathered.leaveRoom(v, t.slot.key, t.amount, own, e.now()) })
		return refusesAnyway
	})
}

// holdBack returns how long a refusal is held back, of a call that may wait so long. Far nodes and slow disks get more time for
// the settlements' entry, but not the time that the answer needs: a caller who fails open would take a timeout for a yes.
func (e *Enforcer) holdBack(mayWait time.Duration) time.Duration {
	const untilSent = gather.Every + gatherSlack
	untilApplied := forEntry(e.peers, untilSent)
	spare := mayWait - forEntry(e.peers, leastTrip)
	return max(untilSent, min(untilApplied, spare))
}

// awaitSettlements waits until a refused call is no longer refused, or until the settlements that were waiting at its
// arrival are applied. It reports whether they are. Errors: those of awaitLog.
func (e *Enforcer) awaitSettlements(ctx context.Context, sc *scratch, via route, arrived, until time.Time) (bool, error) {
	defer e.waiting.Add(-1)
	if e.waiting.Add(1) > maxWaitersPerBudget {
		return false, errCrowded
	}
	due := arrived.Add(e.holdBack(until.Sub(arrived)))
	for time.Now().Before(due) {
		if err := e.giveUp(until); err != nil {
			return false, err
		}
		if !pause.For(ctx, gatherPoll) {
			return false, ctx.Err()
		}
		if says, _, _ := sc.worst(via); says != refused {
			return false, e.unlessStale()
		}
	}
	return true, e.awaitLog(ctx, due, until)
}
