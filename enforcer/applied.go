package enforcer

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
)

// change is what a batch of log entries does to one slot.
type change struct {
	pending   int64 // charges that were settled, or belong to a duplicate
	overdraft int64
	releasing int64 // releases seen applied
	final     bool  // a final release is among them
	freed     int64 // what ended reservations and draws had held
	ending    int64 // what was known to be free soon
	uncovered int64 // drawn on this node's lease beyond what was pending or held for it
	budget    *fsm.Budget
}

// changes collects a batch's changes by budget. Only the apply goroutine uses it.
type changes map[fsm.BudgetKey]*change

func (cs changes) at(key fsm.BudgetKey) *change {
	c := cs[key]
	if c == nil {
		c = &change{}
		cs[key] = c
	}
	return c
}

// Applied implements fsm.Observer. It is the one place where this node learns what the log has
// done. Everything that a batch does to one slot happens in one step. So nobody sees a lease that
// has shrunk while the charges that shrank it still count as pending.
func (e *Enforcer) Applied(c *fsm.Changes) {
	if c.Full || c.Global || c.Nodes {
		e.readNodes()
	}
	if c.Full || c.Removed > 0 && e.catalog.Load().gone.Add(int64(c.Removed)) > maxGone {
		e.catalog.Store(newCatalog())
	}
	if c.Full || c.Global {
		e.units.derived.Store(nil)
	}
	if c.Full || c.Tokens {
		e.tokens.forget()
	}
	if c.Full || c.Prices {
		e.forgetPrices()
	}
	cat := e.catalog.Load()
	for _, account := range c.Config {
		cat.forget(account)
	}
	for _, id := range c.Tree {
		cat.forgetEntity(id)
	}
	for _, id := range c.Values {
		cat.forgetValue(id)
	}
	cs := make(changes, len(c.Budgets))
	var ended []hold.ID
	for i := range c.Events {
		ended = e.collectEvent(&c.Events[i], cs, ended)
	}
	for _, r := range c.Seen {
		if r.Node == e.c.Node && r.Boot == e.boot.Load() {
			if given, ok := e.agent.seen(r.Seq); ok {
				ch := cs.at(given.Budget)
				ch.releasing += given.Amount
				ch.final = ch.final || given.Final
			}
		}
	}
	for i := range c.Budgets {
		cs.at(c.Budgets[i].Key).budget = &c.Budgets[i]
	}
	for key, ch := range cs {
		e.changeSlot(key, ch, c.Index)
	}
	if c.Full || c.Nodes || len(c.Terms)+len(c.Deleted) > 0 {
		e.reread(c)
	}
	e.applied.Store(c.Index)
	e.beginBoot()
	e.ship.complete()
	e.journalEnded(ended)
	if c.Full {
		e.agent.reviewSoon()
	}
}

// collectEvent notes what an event does: its pending charges are settled, and everything held for
// the reservation that it names is over, whatever its charges say.
func (e *Enforcer) collectEvent(ev *fsm.EventApplied, cs changes, ended []hold.ID) []hold.ID {
	var used []rate.Claim // of rate limits
	if own, ok := e.ship.applied(ev); ok {
		if ev.Outcome == fsm.Settled {
			used = e.limitsUsed(own)
		}
		for i := range own.Charges {
			l := &own.Charges[i]
			ch := cs.at(l.Budget)
			ch.pending += drawnOn(l, e.c.Node)
			ch.overdraft += l.Amount - l.Drawn
			ch.ending += e.countedTwice(own, l)
			if ev.Outcome == fsm.Settled {
				ch.uncovered -= drawnOn(l, e.c.Node)
			}
		}
	}
	if id, ok := hold.ParseID([]byte(ev.Reservation)); ok {
		if e.collectReservation(id, ev, cs, used) {
			ended = append(ended, id)
		}
	}
	e.rates.untie(nil, used) // usage that no reservation had estimated
	if ev.Outcome == fsm.Settled {
		for i := range ev.Charges {
			if l := &ev.Charges[i]; l.On == e.c.Node {
				cs.at(l.Budget).uncovered += l.Drawn
			}
		}
	}
	return ended
}

// collectReservation ends what this node holds for a reservation, as its origin or as a holder. It
// reports whether there was anything to end.
func (e *Enforcer) collectReservation(id hold.ID, ev *fsm.EventApplied, cs changes, used []rate.Claim) (ended bool) {
	if id.Node != e.c.Node {
		d := e.draws.settle(id, e.now(), func(h hold.Hold) bool { return e.owns(ev.Account, h.Budget) })
		if d == nil {
			return false
		}
		for _, h := range d.holds {
			cs.at(h.Budget).free(h.Amount)
		}
		e.firm(d)
		return true
	}
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r == nil || r.account != ev.Account {
			return
		}
		for _, h := range r.holds {
			if h.On == e.c.Node {
				ch := cs.at(h.Budget)
				ch.free(h.Amount)
				if r.event != "" || r.over != nil {
					ch.ending += h.Amount
				}
			} else {
				e.notices.settled(id, h.On)
			}
		}
		e.table.end(sh, r, ending{settled: true}, used...)
		ended = true
	})
	return ended
}

// free notes a hold that is over. It covers what the same batch draws on the budget.
func (ch *change) free(amount int64) {
	ch.freed += amount
	ch.uncovered -= amount
}

// owns reports whether a budget belongs to the account. An event ends only holds of its own
// account.
func (e *Enforcer) owns(account string, key fsm.BudgetKey) bool {
	s := e.book.find(key)
	return s == nil || s.account == account
}

// changeSlot makes all of a batch's changes to one slot in one step.
func (e *Enforcer) changeSlot(key fsm.BudgetKey, ch *change, index uint64) {
	if e.book.find(key) == nil && ch.budget != nil && e.owes(ch.budget) {
		e.slot(key)
	}
	s := e.book.findOr(key, claim{held: ch.freed, pending: ch.pending, overdraft: ch.overdraft, ending: ch.ending})
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return
	}
	s.pending -= ch.pending
	s.overdraft -= ch.overdraft
	s.releasing -= ch.releasing
	s.ending = max(0, s.ending-ch.ending)
	s.returned += ch.releasing
	s.debt += max(0, ch.uncovered)
	s.settleDrain(e.roster.Load())
	if ch.budget != nil {
		s.setBudget(*ch.budget, index, e.roster.Load())
	}
	if ch.final && !s.b.Acked(s.me) {
		s.finalSent = false // the final word was acknowledged and forgotten within one batch
	}
	s.rebase(ch.freed)
	e.changed(s)
}

// owes reports whether another node is the holder of a budget of which this node still has a lease.
// This node must give back what it does not hold of that lease. It may be a birth slice that the
// node has never looked at. After the final word it may be what a reservation held that the node
// has forgotten in a crash of its machine.
func (e *Enforcer) owes(b *fsm.Budget) bool {
	return b.Holder != 0 && b.Holder != e.c.Node && b.LeaseOf(e.c.Node) > 0
}

// changed follows every change of a slot's terms. It checks the invariant, wakes waiting checks and
// tells the agent. s.mu is held.
func (e *Enforcer) changed(s *slot) {
	if now := e.now(); !e.mayGive(now) || e.seen(now) < e.opened || s.end <= now {
		// After a crash of the machine, the journal may lack the ends of reservations, while the
		// log that is applied again has the releases that came after them.
		//
		// After any restart the state is older than the journal. Until the log has been applied again,
		// a lease may lack what was granted, and lose what was given back later.
		//
		// What a node derives of a period that no entry has touched follows the present limit. After
		// a cut, that may be less than what calls of a period that is over still hold.
		s.debt = max(s.debt, s.shortfall())
	}
	if !s.checkInvariant() {
		e.alarm(s)
	}
	s.wakeReady()
	if e.agent.hasWork(s, time.Now()) {
		e.agent.attend(s)
	}
}

// reread reads slots again that a change of an assignment or of membership may touch although no
// entry touches their budget: birth slices that are only derived, and which nodes are dead.
func (e *Enforcer) reread(c *fsm.Changes) {
	r := e.roster.Load()
	e.m.View(func(v *fsm.View) {
		again := func(s *slot) {
			a := v.AssignmentByNum(s.key.Assignment)
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.gone {
				return
			}
			if a != nil {
				s.setBudget(v.Budget(a, s.key.Start), v.Index(), r)
			} else { // deleted: like a budget that has become soft it has no leases, so the slot goes idle
				b := s.b
				b.Leased, b.Leases, b.Holder, b.Acks = false, nil, 0, nil
				s.setBudget(b, v.Index(), r)
			}
			s.setRoster(r)
			s.settleDrain(r)
			s.rebase(0)
			if c.Full {
				// A snapshot does not tell which charges and releases it has swallowed. They still
				// count here until they are sent again.
				s.debt = max(s.debt, s.shortfall())
			}
			e.changed(s)
		}
		if c.Full || c.Nodes {
			e.book.each(again)
			return
		}
		for _, num := range slices.Concat(c.Terms, c.Deleted) {
			e.book.of(num, again)
		}
	})
}

// journalEnded journals the end of settled reservations and draws. It reorders ids.
func (e *Enforcer) journalEnded(ids []hold.ID) {
	own := 0 // ids[:own] are of this node
	for i, id := range ids {
		if id.Node == e.c.Node {
			ids[own], ids[i] = id, ids[own]
			own++
		}
	}
	e.journalEnd(ids[:own]...)
	e.journalEndDraw(ids[own:]...)
}

// readNodes copies membership and settings from the replica.
func (e *Enforcer) readNodes() {
	r := &roster{me: e.c.Node, boots: make(map[fsm.NodeNum]uint64), gone: make(map[fsm.NodeNum]struct{})}
	staleness := fsm.DefaultMaxStaleness
	e.m.View(func(v *fsm.View) {
		if set, ok := v.Settings(); ok {
			staleness = time.Duration(set.MaxStalenessMS) * time.Millisecond
		}
		r.Roster = v.Roster()
		for _, n := range v.Nodes() {
			r.boots[n.Num] = n.Boot
			if n.RemovedAt != 0 {
				r.gone[n.Num] = struct{}{}
			}
			if n.Num == e.c.Node {
				r.self = *n
			}
		}
	})
	r.Shares = max(1, r.Shares)
	e.staleness.Store(int64(staleness))
	e.roster.Store(r)
	e.removed.Store(r.self.RemovedAt != 0)
}

// beginBoot opens the node for calls once its boot is seen applied. From that entry on, everything
// that earlier boots sent is void. It runs after the slots have taken over all changes up to that
// entry; before that, a slot may show a lease that an old release or an old charge has shrunk
// since.
func (e *Enforcer) beginBoot() {
	if boot := e.boot.Load(); boot == 0 || e.roster.Load().self.Boot != boot {
		return
	}
	e.beginOnce.Do(func() {
		e.begun.Store(true)
		close(e.begin)
	})
}
