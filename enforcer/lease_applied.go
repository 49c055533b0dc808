package enforcer

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// batch collects what log entries do to this node. Only the apply goroutine uses it.
type batch struct {
	e *Enforcer
	// changes has one change for each slot that the entries touch.
	changes []slotChange
	// ended lists the reservations that have ended, for the journal.
	ended []hold.ID
	// owed lists the tight budgets that wait for this node although it has no slot for them; see owes.
	owed []*lease.Budget
	// ignored takes the changes of budgets without a slot. Nothing reads it.
	ignored room.Change
	// takesLeases is true if the entries free this node's leases. Its slots may then hold more than they have, for
	// events that the log lacks. The same entries may also declare the node live again.
	takesLeases bool
}

// slotChange is what a batch does to one slot.
type slotChange struct {
	s *slot
	room.Change
}

// at returns the change that is being collected for a budget. The pointer is valid until the next call of at or of.
// A budget without a slot needs no change, because a slot that is made later reads a state that includes the batch.
func (b *batch) at(key lease.BudgetKey) *room.Change {
	if s := b.e.book.find(key); s != nil {
		return b.of(s)
	}
	return &b.ignored
}

// of is at for a slot. s.change is one more than the index of its change, or 0 if it has none yet.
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
	before := e.roster.Load()
	if c.Full || c.Global || c.Nodes {
		e.readNodes()
	}
	e.forgetCompiled(c)
	e.noteErased(c)
	e.noteGathered(c)
	b := &e.batch
	b.e = e
	b.takesLeases = before != nil && !slices.Equal(before.self.Silences, e.roster.Load().self.Silences)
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
	// A removed entity stays in the catalog, so a new catalog begins once there are too many of them.
	beginAnew := c.Full || c.Purged
	if !beginAnew && c.Removed > 0 {
		gone := e.catalog.Load().gone.Add(int64(c.Removed))
		beginAnew = gone > maxGone
	}
	if beginAnew {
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
	for _, id := range c.Subjects {
		cat.forgetSubject(id, e.now())
	}
}

// collect notes what a batch of entries has done to this node's reservations and budgets. It takes new rows before
// events and ends, because that is their order in the log for any one reservation.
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
		// A release of this node is applied. It either ends reservations, or gives back a part of a lease.
		given := e.agent.seen(r.Seq)
		switch {
		case given == nil:
			// It was seen before.
		case len(given.ends) > 0:
			b.endSeen(given, c.Index)
		default:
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
	for i := range c.Spent {
		b.at(c.Spent[i].Key).Spent = &c.Spent[i]
	}
}

// made notes that a reservation of this node has a row, which takes the place of what it has on the leases.
func (b *batch) made(row *schema.Reservation) {
	id, ok := hold.ParseID([]byte(row.ID))
	known := false
	b.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		known = r != nil
		if known {
			r.logged = true
			b.free(r)
		}
	})
	// No caller was told of a row that the table lacks, so the row is ended (rule N7).
	if ok && !known {
		b.e.disown(id, row.Account)
	}
}

// changed brings a reservation of this node up to date with its row, as the row is at a log index.
func (b *batch) changed(row *schema.Reservation, index uint64) {
	id, _ := hold.ParseID([]byte(row.ID))
	b.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r == nil {
			return
		}
		// A reservation that has only timed out here lives on if another node has extended its row. Any other end is final.
		endIsFinal := r.over != nil && r.over != &timedOut
		if r.expires == journal.Over || endIsFinal {
			return
		}
		if row.Expires > r.expires {
			r.over = nil
			b.e.rates.lengthen(r.ties, max(0, row.Expires-b.e.now()))
		}
		r.follow(sh, row, index)
	})
}

// follow gives a reservation its row's expiry. If the row includes its caller, the reservation also gets the row's
// holds and caller. Only rows of old releases lack the caller.
func (r *reservation) follow(sh *tableShard, row *schema.Reservation, index uint64) {
	// A reservation that has left the heap, and was not extended, is waiting for the log to confirm its expiry.
	waits := r.heap < 0 && row.Expires <= r.expires && !row.Lapsed
	r.logged = true
	r.sent = true
	r.lapsed = r.lapsed || row.Lapsed
	r.expires = max(r.expires, row.Expires)
	if row.Caller != "" && index >= r.index {
		rec := recordOf(r.id, row)
		r.change = row.Change
		r.index = index
		r.outgrown = false
		r.become(sh, &rec)
	}
	if r.event == "" && r.over == nil && !waits {
		sh.expiry.push(r)
	} else {
		sh.expiry.remove(r)
	}
}

// endSeen notes that the log has applied the end of reservations that this node has sent. A plain end always takes
// effect. An expiry does not if another node has extended the row meanwhile, so the row says what has happened.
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
			// Without a row, the event on expiry is due. If a row was made after the end, its expiry is sent again.
			r.lapsed = r.lapsed || row == nil
			sh.expiry.push(r)
		}
	})
}

// event notes what an applied event does to this node. If this node has accepted the event, its charges are no longer
// pending. If the event ends a reservation of this node, all holds of that are freed, whatever the event charges.
// beyond has the part of each charge that exceeds a limit.
func (b *batch) event(ev *fsm.EventApplied, beyond map[*lease.Charge]int64) {
	e := b.e
	// used is what the event costs of rate limits. Only the node that has accepted the event counts that.
	var used []rate.Claim
	own := e.ship.applied(ev)
	if own != nil {
		if ev.Outcome == schema.Settled {
			used = e.limitsUsed(own.ev)
		}
		if beyond != nil {
			wasSilent := e.roster.Load().self.WasSilentAbout(own.ev, schema.Forever)
			e.overspend.add(OverspendCause(own.ev, wasSilent), ev.Charges, beyond)
		}
		for i := range own.pending {
			b.of(own.pending[i].s).Settle(&own.pending[i].Pending)
		}
		if !ev.Ends {
			e.unclaimReservation(ev.Account, ev.ID, ev.Reservation)
		}
	}
	// The table has only this node's reservations.
	if id, ok := hold.ParseID([]byte(ev.Reservation)); ok && ev.Ends && id.Node == e.c.Node {
		e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
			if r == nil || r.account != ev.Account {
				return
			}
			stillNeeded := r.awaitsOwn(ev.ID)
			if !stillNeeded {
				b.end(sh, r, ending{settled: true}, used...)
			}
		})
	}
	// The rate limits also count the usage that no reservation had estimated.
	e.rates.untie(nil, used)
	// The log has taken what the event drew off this node's leases.
	for i := range ev.Charges {
		if l := &ev.Charges[i]; l.On == e.c.Node {
			b.at(l.Budget).Lost += l.Drawn
		}
	}
}

// over notes that a reservation has ended without an event.
func (b *batch) over(id hold.ID) {
	b.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r == nil {
			return
		}
		stillNeeded := r.awaitsOwn("")
		switch {
		case stillNeeded:
			// It ends when this node's event is applied.
		case r.expires == journal.Over || r.expires > b.e.now():
			// It has not expired, so it was released: by its caller, perhaps in an earlier boot, or by an operator.
			b.end(sh, r, ending{})
		default:
			b.end(sh, r, expired)
		}
	})
}

// end frees a reservation and removes it from the table. If it was released or had expired before, that is remembered
// as its ending, unless an event has settled it after all.
func (b *batch) end(sh *tableShard, r *reservation, how ending, used ...rate.Claim) {
	if r.over != nil && !how.settled {
		how = *r.over
	}
	b.free(r)
	b.ended = append(b.ended, r.id)
	b.e.table.end(sh, r, how, used...)
}

// free notes that a reservation no longer holds anything on this node's leases.
func (b *batch) free(r *reservation) {
	for i := range r.holds {
		if h := &r.holds[i]; h.leased.Amount() > 0 {
			b.at(h.Budget).Free(&h.leased)
		}
	}
}

// follow applies the collected changes to the slots. It journals the ends first. Otherwise a new reservation could take
// the room of an ended one, and a restart would restore both.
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
	r := e.roster.Load()
	now := time.Now()
	for i := range b.changes {
		s, change := b.changes[i].s, &b.changes[i].Change
		s.change = 0
		s.mu.Lock()
		if !s.gone {
			s.Follow(w, change, &r.Roster, r.self.Drained || r.self.Leaving)
			if b.takesLeases {
				s.Excuse()
			}
			// Spends leave the kind of a budget as it is, so a calm slot has nobody to wake and nothing to send.
			isUneventful := change.Spent != nil && s.isCalm(r) && s.Sound()
			if !isUneventful {
				e.changedAt(s, now)
			}
		}
		s.mu.Unlock()
	}
	b.reset()
}

// maxKeptChanges bounds the memory that a batch keeps for the next, because one entry may change a million slots.
const maxKeptChanges = 1 << 14

// reset empties the batch.
func (b *batch) reset() {
	clear(b.changes)
	b.changes = b.changes[:0]
	if cap(b.changes) > maxKeptChanges {
		b.changes = nil
	}
	b.ended = nil
	b.owed = nil
	b.ignored = room.Change{}
}

// owes reports whether a tight budget waits for this node's lease or for its report. The node may never have
// looked at the budget.
func (e *Enforcer) owes(b *lease.Budget) bool {
	if !e.begun.Load() || !room.IsTight(b) {
		return false
	}
	return b.LeaseOf(e.c.Node) > 0 || slices.Contains(b.Awaited, e.c.Node)
}

// payDebts has the agent attend to every budget that waits for this node. It runs after a boot and after a snapshot,
// when budgets may have become tight without an entry that this node has seen.
func (e *Enforcer) payDebts() {
	var owed []lease.BudgetKey
	e.m.View(func(v *fsm.View) {
		v.Tight(func(b *lease.Budget) {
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

// changedAt is changed for a caller that has read the clock already.
func (e *Enforcer) changedAt(s *slot, at time.Time) {
	if now := e.c.Wall(at); !e.mayGive(now) || s.end <= now {
		// After a crash of the machine, the journal may lack the ends of reservations.
		//
		// What a node derives of a period that no entry has touched follows the present limit. After
		// a cut, that may be less than what calls of a period that is over still hold.
		s.Excuse()
	}
	if e.roster.Load().self.Dead {
		// A node that was declared dead gets no slice of the periods to come. An event that was dated ahead may
		// have drawn on such a slice already.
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

// reread reads the budgets of slots from the replica again: with all, every slot's, and otherwise those of the changed
// assignments. A change of an assignment or of the membership can change a slot although no entry touches its budget,
// because a new period's first slices are derived from both, and what is in doubt depends on which nodes are live.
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
				// An upgrade or a new limit changes the size of the slice.
				s.slice = v.SliceCap(&b, s.end)
			} else {
				// The assignment is deleted. Like a budget that has become soft it has no leases, so the slot goes idle.
				b.Leased = false
				b.Leases = nil
			}
			s.Follow(c.Witness, &room.Change{Budget: &b}, &r.Roster, r.self.Drained || r.self.Leaving)
			if e.batch.takesLeases {
				s.Excuse()
			}
			if c.Full {
				// A snapshot does not say which of this node's charges and releases it includes. Those count twice
				// here until they are sent again and seen applied.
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
	staleness := schema.DefaultMaxStaleness
	e.m.View(func(v *fsm.View) {
		if set, ok := v.Settings(); ok {
			staleness = time.Duration(set.MaxStalenessMS) * time.Millisecond
		}
		r.Roster = v.Roster()
		if settings, isInitialized := v.Settings(); isInitialized {
			r.version = settings.ClusterVersion()
		}
		for _, n := range v.Nodes() {
			if n.RemovedAt == 0 {
				r.members++
			}
			if n.Num == e.c.Node {
				r.self = *n
			}
			isLeavingPeer := n.Leaving && n.Num != e.c.Node
			isAway := n.Drained || isLeavingPeer
			if isAway && n.RemovedAt == 0 {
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
	e.ship.resume(func(ev *schema.Event) []pendingCharge { return e.pend(ev, true) }, &e.begun)
	close(e.begin)
	e.payDebts()
}
