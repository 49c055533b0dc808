package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Callers see an overspend only if they fill a budget while room is out twice. The sum sees it at
// once. Whenever something has reached a node and the world is at rest again, for each hard budget
//
//	spent + live holds + free + what the ready nodes could grant ≤ limit + excused
//
// Spent, free and limit are those of the furthest state that any replica has had; see ledger.go. So an
// event moves from its hold to spent in one step, and a replica that lags has no excuse.
//
// Usage beyond a hold and a limit that falls both take from free, and need no excuse while that
// lasts. Beyond it the budget is overdrawn, and free counts as nothing. Excused is the least of
//
//   - what it is overdrawn by, so that all that is out is always covered by what the log has set aside;
//   - what callers have spent beyond live holds and administrators have cut, so that an event which
//     was in time excuses nothing;
//   - nothing, if a node could grant more although every ready node knows the furthest state.

// sum has the terms for one budget.
type sum struct {
	limit, spent, held, free int64
	grantable                int64
	overdrafts               int64 // spent beyond live holds, and cut off the limit
	informed                 bool  // every ready node has taken over the furthest state
}

// over returns how much more than the limit could be spent.
func (s sum) over() int64 {
	excused := min(max(0, -s.free), s.overdrafts)
	if s.informed && s.grantable > 0 {
		excused = 0
	}
	return s.spent + s.held + max(0, s.free) + s.grantable - s.limit - excused
}

// standing is a hard budget in the furthest state.
type standing struct {
	of    *budget
	fsm   lease.Budget
	end   int64           // of its period, Unix milliseconds
	could [maxHosts]int64 // what each of the auditor's nodes could grant, as of its latest step
}

// maxHosts is the most founders, and one that joins.
const maxHosts = 6

// auditor adds up the sums.
type auditor struct {
	w       *World
	index   uint64   // of the state that budgets are from
	minutes [2]int64 // that the slowest and the fastest clock were in then
	budgets []standing
	nodes   []*process
	again   bool // budgets or nodes have changed, so every node has to be asked
}

// step tells the auditor that something has happened on the host.
func (h *host) step() {
	h.stepped.Store(true)
	select {
	case h.w.stepped <- struct{}{}:
	default:
	}
}

// audit checks the sums after every step, until over. No other goroutine runs while it does.
func (w *World) audit(over <-chan struct{}) {
	a := &auditor{w: w}
	for {
		select {
		case <-over:
			return
		case <-w.stepped:
		}
		synctest.Wait()
		select {
		case <-w.stepped:
		default:
		}
		if broken := a.look(time.Now()); broken != "" {
			w.oracle.count(func(s *Stats) *int64 { return &s.Overspent })
			w.oracle.fail("COULD OVERSPEND: %s\n%s", broken, w.describe())
			return
		}
	}
}

// look returns which sum is broken, if any.
func (a *auditor) look(now time.Time) string {
	o := a.w.oracle
	if up := a.w.appendUp(make([]*process, 0, maxHosts)); !slices.Equal(up, a.nodes) {
		a.nodes, a.again = append(a.nodes[:0], up...), true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !a.read(now) {
		return ""
	}
	o.stats.Sums++
	for n, p := range a.nodes {
		if p.h.stepped.Swap(false) || a.again {
			for i := range a.budgets {
				a.budgets[i].could[n] = a.budgets[i].grantable(p, now)
			}
		}
	}
	a.again = false
	for i := range a.budgets {
		st := &a.budgets[i]
		b := st.of
		s := sum{limit: st.fsm.Limit, spent: st.fsm.Used + b.uncharged, held: o.liveHolds(b, now), free: st.fsm.Free()}
		for n := range a.nodes {
			s.grantable += st.could[n]
		}
		if s.over() <= 0 {
			continue
		}
		s.grantable = 0 // time alone changes it, too
		for _, p := range a.nodes {
			s.grantable += st.grantable(p, now)
		}
		s.overdrafts = b.overdrafts + max(0, o.highest(b.id.entity)-s.limit)
		s.informed = !slices.ContainsFunc(a.nodes, func(p *process) bool {
			return p.informed.Load() < o.furthest && p.enforcer.Load().Ready() == nil
		})
		if s.over() > 0 {
			return a.describe(st, s, now)
		}
	}
	return ""
}

// highest returns the highest limit that anybody has tried to give an entity. Raises add up if the end of
// one is not known to have come before the next.
func (o *oracle) highest(entity string) (most int64) {
	var lingering int64
	for _, w := range *o.limits[entity] {
		most = max(most, w.value+lingering)
		if w.acked.IsZero() {
			lingering += w.ends
		}
	}
	if entity == "blue" {
		most += o.w.c.CarryMax
	}
	return most
}

// grantable returns what a node could grant of the budget. That is nothing outside its period.
func (st *standing) grantable(p *process, now time.Time) int64 {
	if at := p.h.wall(now); at < st.fsm.Key.Start || at >= st.end {
		return 0
	}
	return p.enforcer.Load().Grantable(st.fsm.Key)
}

// read takes the budgets from the furthest state, in the periods that some clock may be in. It
// fails if that state has ended with its process before it was read.
func (a *auditor) read(now time.Time) bool {
	o, off := a.w.oracle, a.w.c.ClockError
	times := [2]time.Time{now.Add(-off), now.Add(off)}
	minutes := [2]int64{times[0].Unix() / 60, times[1].Unix() / 60}
	for _, p := range a.nodes {
		if a.index >= o.furthest && a.minutes == minutes {
			break
		}
		p.machine.View(func(v *fsm.View) {
			if v.Index() < o.furthest {
				return
			}
			a.index, a.minutes, a.budgets, a.again = v.Index(), minutes, a.budgets[:0], true
			for _, entity := range limited {
				for _, asg := range assignmentsOf(v, entity) {
					a.add(v, entity, asg, times)
				}
			}
		})
	}
	return a.index >= o.furthest
}

func (a *auditor) add(v *fsm.View, entity string, asg *schema.Assignment, times [2]time.Time) {
	if v.AssignmentByNum(asg.Num) == nil {
		return // a default that no call has made a budget of
	}
	for _, at := range times {
		start, end := period.Newest().Period(asg.Cadence, at.UnixMilli())
		a.budgets = append(a.budgets, standing{of: a.w.oracle.budget(a.w.budgetAt(entity, at)), fsm: v.Budget(asg, start), end: end})
		if times[1].UnixMilli() < end {
			return
		}
	}
}

func (a *auditor) describe(st *standing, s sum, now time.Time) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s by %d at index %d: %+v", st.of.id, s.over(), a.index, s)
	for _, p := range a.nodes {
		fmt.Fprintf(&text, "\n  %s knows index %d and could grant %d", p.h.name, p.informed.Load(), st.grantable(p, now))
	}
	for _, h := range st.of.holds {
		if a.w.oracle.live(h, now) {
			fmt.Fprintf(&text, "\n  %s of %s holds %d until %.4f", h.id, h.from, h.amount, h.expires.Sub(a.w.began).Seconds())
		}
	}
	return text.String()
}

// live reports whether the room of a reservation must still be set aside: until an event that names it
// is applied, its caller tries to release it, or it expires with nothing to charge.
func (o *oracle) live(h *hold, now time.Time) bool {
	return !h.released && !o.ended[h.id] && (now.Before(h.expires) || o.mustLapse(h))
}

// liveHolds adds up the live reservations of a budget, and forgets those that cannot be live again.
// The answer to an extension may still revive one that its caller has not given up.
func (o *oracle) liveHolds(b *budget, now time.Time) (held int64) {
	b.holds = slices.DeleteFunc(b.holds, func(h *hold) bool {
		if o.live(h, now) {
			held += h.amount
			return false
		}
		return h.over
	})
	return held
}
