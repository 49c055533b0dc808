package room

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Change is what a batch of log entries does to one room.
type Change struct {
	Budget   *lease.Budget // as it is now; nil: as before. The room takes over its Leases
	Spent    *lease.Spent  // in place of Budget, if only spends have changed it
	Lost     int64         // what charges and rows have taken off this node's lease
	Released int64         // releases seen applied

	freed   int64
	pending Pending
}

// Free notes that a reservation no longer holds on the lease: it has ended, or has become a row.
func (c *Change) Free(h *Held) {
	c.freed += h.amount
	h.amount = 0
}

// Settle notes that an event was applied.
func (c *Change) Settle(p *Pending) {
	c.pending.drawn += p.drawn
	c.pending.overdraft += p.overdraft
	*p = Pending{}
}

// Follow makes a change in one step. So nobody sees a hold freed while the lease still has what its event has
// spent. drained says that this node's DrainNode is applied.
func (r *Room) Follow(w fsm.Witness, c *Change, roster *lease.Roster, drained bool) {
	r.pending -= c.pending.drawn
	r.overdraft -= c.pending.overdraft
	r.releasing -= c.Released
	r.debt += max(0, c.Lost-c.freed-c.pending.drawn)
	if drained {
		r.releasing -= r.drained
		r.drained = 0
	}
	wasLeased := r.b.Leased
	hasChanged := c.Budget != nil || c.Spent != nil
	if index := w.Index(); hasChanged && index >= r.index {
		if c.Budget != nil {
			r.b = *c.Budget
		} else {
			r.b.Follow(c.Spent)
		}
		r.index = index
		r.credits = slices.DeleteFunc(r.credits, func(c credit) bool { return c.index <= index })
	}
	r.setRoster(roster)
	r.rebase(c.freed)
	if r.b.Leased && !wasLeased {
		r.Excuse() // what is held already was held without a lease
	}
}

func (r *Room) setRoster(roster *lease.Roster) {
	r.doubt = r.b.InDoubt(roster.Live, r.me)
	r.tight = IsTight(&r.b)
	r.awaits = r.b.AwaitsHolds(roster.Live)
}

// IsTight reports whether a node has to give its lease of a budget back.
func IsTight(b *lease.Budget) bool { return b.Leased && b.Tight() }
