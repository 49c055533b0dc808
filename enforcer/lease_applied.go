package enforcer

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
)

// batch collects what log entries do to this node. Only the apply goroutine uses it.
type batch struct {
	e       *Enforcer
	changes []slotChange
	ended   []hold.ID
	owed    []*fsm.Budget // have no slot, and wait for this node
	ignored room.Change   // of budgets without a slot
}

type slotChange struct {
	s *slot
	room.Change
}

// at returns the change of a budget, which is valid until the next call. A budget without a slot needs none: a slot
// that is made from here on reads a state that has the batch.
func (b *batch) at(key fsm.BudgetKey) *room.Change {
	if s := b.e.book.find(key); s != nil {
		return b.of(s)
	}
	return &b.ignored
}

func (b *batch) of(s *slot) *room.Change {
	if s.change == 0 {
		b.changes = append(b.changes, slotChange{s: s})
		s.change = int32(len(b.changes))
	}
	return &b.changes[s.change-1].Change
}

// Applied implements fsm.Observer. It is the one place where this node learns what the log has
// done, and the one place where a reservation's room is freed. Everything that a batch does to one slot
// happens in one step.
func (e *Enforcer) Applied(c *fsm.Changes) {
	if c.Full || c.Global || c.Nodes {
		e.readNodes()
	}
	e.forgetCompiled(c)
	e.forgetErased(c)
	e.noteGathered(c)
	b := &batch{e: e, changes: make([]slotChange, 0, len(c.Budgets))}
	b.collect(c)
	b.follow(c.Witness)
	if c.Full || c.Nodes || len(c.Terms)+len(c.Deleted) > 0 {
		e.reread(c, c.Full || c.Nodes)
	}
	e.applied.Store(c.Index)
	if !e.begun.Load() {
		e.beginBoot(b, c.Witness)
	} else if c.Full {
		e.review(b, c.Index)
		b.follow(c.Witness)
		e.payDebts()
	}
	e.ship.complete()
}

// forgetCompiled drops what this node has compiled from things that have changed.
func (e *Enforcer) forgetCompiled(c *fsm.Changes) {
	if c.Full || c.Purged || c.Removed > 0 && e.catalog.Load().gone.Add(int64(c.Removed)) > maxGone {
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
}

// collect notes what entries have done. Rows come first, because no row is made after its end.
func (b *batch) collect(c *fsm.Changes) {
	e := b.e
	for _, m := range c.Made {
		if m.Row.Node == e.c.Node && e.begun.Load() {
			b.made(m.Row)
			for _, a := range m.Amounts {
				b.at(a.Budget).Lost += a.Own
			}
		}
	}
	for _, row := range c.Changed {
		if row.Node == e.c.Node && e.begun.Load() {
			b.changed(row, c.Index)
		}
	}
	beyond := beyondLimits(c)
	for i := range c.Events {
		b.event(&c.Events[i], beyond)
	}
	for _, text := range c.Ended {
		if id, ok := hold.ParseID([]byte(text)); ok {
			b.over(id)
		}
	}
	for _, r := range c.Seen {
		if r.Node != e.c.Node || r.Boot != e.boot.Load() {
			continue
		}
		if given := e.agent.seen(r.Seq); given != nil && len(given.ends) > 0 {
			b.endSeen(given, c.Index)
		} else if given != nil {
			b.at(given.release.Budget).Released += given.release.Amount
		}
	}
	for i := range c.Budgets {
		budget := &c.Budgets[i]
		if s := e.book.find(budget.Key); s != nil {
			b.of(s).Budget = budget
		} else if e.owes(budget) {
			b.owed = append(b.owed, budget)
		}
	}
}

// made notes that a reservation of this node has a row, which takes the place of what it has on the leases.
func (b *batch) made(row *fsm.Reservation) {
	id, ok := hold.ParseID([]byte(row.ID))
	known := false
	b.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if known = r != nil; known {
			r.logged = true
			b.free(r)
		}
	})
	if ok && !known {
		b.e.disown(id, row.Account)
	}
}

// changed makes a reservation of this node what its row is at an index.
func (b *batch) changed(row *fsm.Reservation, index uint64) {
	id, _ := hold.ParseID([]byte(row.ID))
	b.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r == nil || r.expires == journal.Over || r.over != nil && r.over != &timedOut { // not begun yet, or ending in any case
			return
		}
		if row.Expires > r.expires {
			r.over = nil
			b.e.rates.lengthen(r.ties, max(0, row.Expires-b.e.now()))
		}
		r.follow(sh, row, index)
	})
}

// follow gives a reservation its row's expiry, and all else if the row is complete.
func (r *reservation) follow(sh *tableShard, row *fsm.Reservation, index uint64) {
	waits := r.heap < 0 && row.Expires <= r.expires && !row.Lapsed // for the log's word on its expiry
	r.logged, r.sent, r.lapsed, r.expires = true, true, r.lapsed || row.Lapsed, max(r.expires, row.Expires)
	if row.Caller != "" && index >= r.index {
		rec := recordOf(r.id, row)
		r.change, r.index, r.outgrown = row.Change, index, false
		r.become(sh, &rec)
	}
	if r.event == "" && r.over == nil && !waits {
		sh.expiry.push(r)
	} else {
		sh.expiry.remove(r)
	}
}

// endSeen notes that an end which this node has sent is applied.
func (b *batch) endSeen(end *returning, index uint64) {
	if end.seen != nil {
		close(end.seen)
	}
	if end.release.Expired == 0 {
		for _, id := range end.ends {
			b.over(id)
		}
		return
	}
	id := end.ends[0]
	row := b.e.row(id)
	if row != nil {
		b.changed(row, index)
	} else if !end.release.Lapses {
		b.over(id)
		return
	}
	b.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r != nil && r.event == "" && r.over == nil && r.expires <= end.release.Expired {
			r.lapsed = r.lapsed || row == nil // a row that was made after the end is asked for again
			sh.expiry.push(r)
		}
	})
}

// event notes what an event does: its pending charges are settled, and the reservation that it has ended is
// over, whatever its charges say.
func (b *batch) event(ev *fsm.EventApplied, beyond map[*fsm.Charge]int64) {
	e := b.e
	var used []rate.Claim // of rate limits
	if own := e.ship.applied(ev); own != nil {
		if ev.Outcome == fsm.Settled {
			used = e.limitsUsed(own.ev)
		}
		if beyond != nil {
			e.overspend.add(own.ev, ev.Charges, beyond)
		}
		for i := range own.pending {
			b.of(own.pending[i].s).Settle(&own.pending[i].Pending)
		}
		if !ev.Ends {
			e.unclaimReservation(ev.Account, ev.ID, ev.Reservation)
		}
	}
	if id, ok := hold.ParseID([]byte(ev.Reservation)); ok && ev.Ends {
		e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
			if r != nil && r.account == ev.Account && !r.awaitsOwn(ev.ID) {
				b.end(sh, r, ending{settled: true}, used...)
			}
		})
	}
	e.rates.untie(nil, used) // usage that no reservation had estimated
	for i := range ev.Charges {
		if l := &ev.Charges[i]; l.On == e.c.Node {
			b.at(l.Budget).Lost += l.Drawn
		}
	}
}

// over notes that a reservation has ended without an event.
func (b *batch) over(id hold.ID) {
	b.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		switch {
		case r == nil || r.awaitsOwn(""):
		case r.expires == journal.Over || r.expires > b.e.now(): // an earlier boot has released it, or an operator
			b.end(sh, r, ending{})
		default:
			b.end(sh, r, expired)
		}
	})
}

// end removes a reservation. One that was over keeps its own ending, unless this is an event's.
func (b *batch) end(sh *tableShard, r *reservation, how ending, used ...rate.Claim) {
	if r.over != nil && !how.settled {
		how = *r.over
	}
	b.free(r)
	b.ended = append(b.ended, r.id)
	b.e.table.end(sh, r, how, used...)
}

func (b *batch) free(r *reservation) {
	for i := range r.holds {
		if h := &r.holds[i]; h.leased.Amount() > 0 {
			b.at(h.Budget).Free(&h.leased)
		}
	}
}

// follow makes the changes that were collected. The journal comes first, or a restart could restore both a
// reservation and the next one in its room.
func (b *batch) follow(w fsm.Witness) {
	e := b.e
	if err := e.journal.End(b.ended...); err != nil {
		e.log.Warn("the end of reservations could not be journaled", "reservations", len(b.ended), "first", b.ended[0], "error", err)
	}
	for _, budget := range b.owed {
		if s := e.slot(budget.Key); s != nil {
			b.of(s).Budget = budget
		}
	}
	r, now := e.roster.Load(), time.Now()
	for i := range b.changes {
		s := b.changes[i].s
		s.change = 0
		s.mu.Lock()
		if !s.gone {
			s.Follow(w, &b.changes[i].Change, &r.Roster, r.self.Drained || r.self.Leaving)
			e.changedAt(s, now)
		}
		s.mu.Unlock()
	}
	b.changes, b.ended, b.owed = nil, nil, nil
}

// owes reports whether a tight budget waits for this node's lease or for its report. The node may never have
// looked at the budget.
func (e *Enforcer) owes(b *fsm.Budget) bool {
	return e.begun.Load() && room.IsTight(b) && (b.LeaseOf(e.c.Node) > 0 || slices.Contains(b.Awaited, e.c.Node))
}

// payDebts has the agent give back every such lease. It covers what follow has not seen become tight.
func (e *Enforcer) payDebts() {
	var owed []fsm.BudgetKey
	e.m.View(func(v *fsm.View) {
		v.Tight(func(b *fsm.Budget) {
			if e.owes(b) {
				owed = append(owed, b.Key)
			}
		})
	})
	for _, key := range owed {
		if s := e.slot(key); s != nil {
			e.agent.attend(s)
		}
	}
}

// changed follows every change of a slot's terms. It checks the invariant, wakes waiting checks and
// tells the agent. s.mu is held.
func (e *Enforcer) changed(s *slot) { e.changedAt(s, time.Now()) }

func (e *Enforcer) changedAt(s *slot, at time.Time) {
	if now := e.c.Wall(at); !e.mayGive(now) || s.end <= now {
		// After a crash of the machine, the journal may lack the ends of reservations.
		//
		// What a node derives of a period that no entry has touched follows the present limit. After
		// a cut, that may be less than what calls of a period that is over still hold.
		s.Excuse()
	}
	if e.roster.Load().self.Dead { // an event that was dated ahead may have drawn on a birth slice that it has lost
		s.Excuse()
	}
	if !s.Sound() {
		e.alarm(s)
	}
	s.watch()
	s.wakeReady()
	if e.agent.hasWork(s, at) {
		e.agent.attend(s)
	}
}

// reread reads slots again that a change of an assignment or of membership may touch although no
// entry touches their budget: birth slices that are only derived, and which nodes are live.
func (e *Enforcer) reread(c *fsm.Changes, all bool) {
	r := e.roster.Load()
	e.m.View(func(v *fsm.View) {
		again := func(s *slot) {
			a := v.AssignmentByNum(s.key.Assignment)
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.gone {
				return
			}
			b := *s.Budget()
			if a != nil {
				b = v.Budget(a, s.key.Start)
				s.slice = v.SliceCap(&b, s.end) // an upgrade or a new limit changes it
			} else { // deleted: like a budget that has become soft it has no leases, so the slot goes idle
				b.Leased, b.Leases = false, nil
			}
			s.Follow(c.Witness, &room.Change{Budget: &b}, &r.Roster, r.self.Drained || r.self.Leaving)
			if c.Full {
				// A snapshot does not tell which charges and releases it has swallowed. They still
				// count here until they are sent again.
				s.Excuse()
			}
			e.changed(s)
		}
		if all {
			e.book.each(again)
			return
		}
		for _, num := range slices.Concat(c.Terms, c.Deleted) {
			e.book.of(num, again)
		}
	})
}

// readNodes copies membership and settings from the replica.
func (e *Enforcer) readNodes() {
	r := &roster{}
	staleness := fsm.DefaultMaxStaleness
	e.m.View(func(v *fsm.View) {
		if set, ok := v.Settings(); ok {
			staleness = time.Duration(set.MaxStalenessMS) * time.Millisecond
		}
		r.Roster = v.Roster()
		r.features = featuresOf(v)
		for _, n := range v.Nodes() {
			if n.RemovedAt == 0 {
				r.members++
			}
			if n.Num == e.c.Node {
				r.self = *n
			}
			isLeavingPeer := n.Leaving && n.Num != e.c.Node
			isAway := n.Drained || isLeavingPeer
			if isAway && n.RemovedAt == 0 && r.listsStopping {
				r.stopping = append(r.stopping, n.Num)
			}
		}
	})
	r.Shares = max(1, r.Shares)
	e.staleness.Store(int64(staleness))
	e.roster.Store(r)
	e.removed.Store(r.self.RemovedAt != 0)
}

// beginBoot opens the node for calls once its boot is applied. From that entry on, everything that earlier
// boots sent is void.
func (e *Enforcer) beginBoot(b *batch, w fsm.Witness) {
	if !e.bootChosen.Load() || e.roster.Load().self.Boot != e.boot.Load() {
		return
	}
	e.resume(b)
	e.listGathered()
	b.follow(w)
	e.ship.resume(func(ev *fsm.Event) []pendingCharge { return e.pend(ev, true) }, &e.begun)
	close(e.begin)
	e.payDebts()
}
