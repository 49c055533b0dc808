package room

import (
	"fmt"
	"math"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Room is one node's account of one budget. For a hard budget, which nodes lease,
//
//	avail  = lease[me] + credit − pending − held − releasing − excess
//	excess = max(0, overdraft − free)
//	INV2     lease[me] + credit − pending − held − releasing + debt ≥ 0
//
// and for a soft or unlimited budget, which is not leased and refuses nothing,
//
//	avail  = limit − used − rows − overdraft − pending − held
//
// Here held is what this node's reservations and running checks have set aside, and free is the part of the budget
// that is on no lease. The fields below define the other terms.
//
// avail is one atomic number. Admitting a call lowers it by a compare-and-swap, and undoing that is an addition.
// A change of the other terms changes avail by the difference, in one addition. held is not stored, but follows from
//
//	floor  = avail + held           (the sum of all terms but held)
//
// Methods that say so need no lock. The owner serializes all others.
type Room struct {
	// A check reads and changes only the first five fields, so they lie together.

	// avail is what this node may give out now.
	avail atomic.Int64
	// beyond is what the cluster has left besides avail: the free pool, and the leases of other live nodes.
	beyond atomic.Int64
	// taken sums what calls have asked of the lease since the room was made. The node's rate of demand follows from it.
	taken atomic.Int64
	// kind holds the budget's Kind.
	kind atomic.Uint32
	// dated is set for a hard budget with credits. Only then does expires count.
	dated atomic.Bool

	// me is this node's number.
	me lease.NodeNum

	// limit, raised and used are copies of the budget's numbers for readers that take no lock. They may be a moment apart.
	limit, raised, used atomic.Int64
	// expires is when the budget's next credits expire, in Unix milliseconds.
	expires atomic.Int64

	// b is the budget as the replica last showed it, and index is the log index at which it did.
	b     lease.Budget
	index uint64
	// doubt is the sum of the leases of nodes that are not live. Nobody knows how much of them is spent.
	doubt int64
	// tight is set if so little is left that all leases go back, and the log decides each call.
	tight bool
	// awaits is set while some node has not reported the reservations that it holds outside rows. Nothing counts
	// as free until then (rule N14).
	awaits bool
	// credits lists the grants of lease that the leader has reported and the replica does not show yet.
	credits []credit
	// pending is what accepted events have drawn on the lease beyond their reservations, until the log settles them.
	pending int64
	// overdraft is what accepted events charge that neither a reservation nor the lease covers.
	overdraft int64
	// releasing is what this node has given back of its lease, until it sees that applied.
	releasing int64
	// drained is the part of releasing that a DrainNode gives back.
	drained int64
	// debt is what the log has taken off the lease beyond what this node had set aside for it.
	debt int64
	// floor is avail + held.
	floor int64
}

// credit is an addition to this node's lease that the leader has reported and the replica does not show yet.
// It has nothing to do with the prepaid credits of fsm/credit.
type credit struct {
	amount int64
	// index is the log index of the entry that has granted the amount.
	index uint64
}

// Kind says how a budget decides.
type Kind uint32

// The kinds of budget.
const (
	// Leased is a hard budget whose calls take from the lease.
	Leased Kind = iota + 1
	// Tight is a hard budget that is nearly spent. The lease goes back, and the log decides each call.
	Tight
	// Soft has a limit, but refuses nothing.
	Soft
	// Unlimited only counts.
	Unlimited
)

const (
	// closed is the avail of a room that was closed. No sum of amounts brings it near zero.
	closed = math.MinInt64 / 2
	// unlimited is the limit of an unlimited budget. Sums with it do not overflow.
	unlimited = math.MaxInt64 / 4
)

// Open begins the account of a budget as a replica has it at an index. r must be the zero Room. The room takes over
// the budget's Leases.
func (r *Room) Open(me lease.NodeNum, b lease.Budget, index uint64, roster *lease.Roster) {
	r.me = me
	r.b = b
	r.index = index
	r.setRoster(roster)
	r.rebase(0)
}

// Close ends an idle room for good, so that nobody takes from it. It fails if anything is set aside.
func (r *Room) Close() bool {
	idle := r.pending == 0 && r.overdraft == 0 && r.releasing == 0 && len(r.credits) == 0
	if !idle {
		return false
	}
	// avail equals floor only while nothing is held.
	return r.avail.CompareAndSwap(r.floor, closed)
}

// Closed reports whether Close has succeeded. It needs no lock.
func (r *Room) Closed() bool { return r.avail.Load() <= closed/2 }

// Kind returns how the budget decides. It needs no lock.
func (r *Room) Kind() Kind { return Kind(r.kind.Load()) }

// Avail returns what this node may give out now. It needs no lock.
func (r *Room) Avail() int64 { return r.avail.Load() }

// Remaining returns what the whole cluster may still give out, as far as this node knows. It needs no lock.
func (r *Room) Remaining() int64 { return r.avail.Load() + r.beyond.Load() }

// Demand returns what calls have wanted of the lease so far. It needs no lock.
func (r *Room) Demand() int64 { return r.taken.Load() }

// Shown returns the budget's numbers for an answer. It needs no lock.
func (r *Room) Shown() (limit, raised, used int64) {
	return r.limit.Load(), r.raised.Load(), r.used.Load()
}

// CreditsExpired reports whether the limit still includes credits that have expired by now. It needs no lock.
func (r *Room) CreditsExpired(now int64) bool { return r.dated.Load() && now >= r.expires.Load() }

// Budget returns the budget as last seen. Do not change it. Follow changes its Leases in place, also those of a copy.
func (r *Room) Budget() *lease.Budget { return &r.b }

// Index returns the log index at which the budget was last seen.
func (r *Room) Index() uint64 { return r.index }

// Most returns the most that the live nodes together can still give out. It counts their leases as unspent.
func (r *Room) Most() int64 { return max(0, max(0, r.b.Unheld())-r.doubt) }

// FreePool returns the part of the budget that is in no row and on no lease.
func (r *Room) FreePool() int64 {
	if r.awaits {
		return 0
	}
	return max(0, max(0, r.b.Free())-r.overdraft)
}

// Excess returns what this node holds back because the budget is overcommitted.
func (r *Room) Excess() int64 {
	if !r.b.Leased {
		return 0
	}
	return max(0, r.overdraft-r.b.Free())
}

// Held returns what reservations on the lease, and checks under way, have set aside.
func (r *Room) Held() int64 { return r.floor - r.avail.Load() }

// Reserved returns what this node has set aside or accepted, and the log does not know yet.
func (r *Room) Reserved() int64 { return max(0, r.Held()+r.pending+r.overdraft) }

// Credits returns how many grants the replica does not show yet.
func (r *Room) Credits() int { return len(r.credits) }

// String describes the terms.
func (r *Room) String() string {
	return fmt.Sprintf("avail %d lease %d credit %d pending %d overdraft %d held %d releasing %d debt %d excess %d",
		r.Avail(), r.b.LeaseOf(r.me), r.creditSum(), r.pending, r.overdraft, r.Held(), r.releasing, r.debt, r.Excess())
}

func (r *Room) creditSum() (sum int64) {
	for _, c := range r.credits {
		sum += c.amount
	}
	return sum
}

// terms returns the sum of avail and held.
func (r *Room) terms() int64 {
	if r.b.Leased {
		return r.b.LeaseOf(r.me) + r.creditSum() - r.pending - r.releasing - r.Excess()
	}
	return r.shownLimit() - r.b.Used - min(r.b.Held, schema.MaxAmount) - r.overdraft - r.pending
}

func (r *Room) shownLimit() int64 {
	if r.b.Unlimited {
		return unlimited
	}
	return r.b.Limit
}

// rebase brings avail and the copies for readers up to date after a change of the terms. It is the only way by which
// a term changes avail. freed is an amount that was held until now: a reservation has ended, or the caller has moved
// the amount into another term.
func (r *Room) rebase(freed int64) {
	next := r.terms()
	change := next - r.floor + freed
	if change != 0 {
		r.avail.Add(change)
	}
	r.floor = next
	publish(&r.limit, r.shownLimit())
	publish(&r.raised, r.b.Raised)
	publish(&r.used, r.b.Used)
	kind := Soft
	var beyond int64
	switch {
	case r.b.Leased:
		beyond = r.b.Unheld() - r.doubt - r.overdraft - r.floor - r.pending
		kind = Leased
		if r.tight {
			kind = Tight
		}
	case r.b.Unlimited:
		kind = Unlimited
	}
	publish(&r.beyond, beyond)
	if r.Kind() != kind {
		r.kind.Store(uint32(kind))
	}
	r.noteExpiry()
}

// publish stores a number for readers that take no lock. Most numbers stay as they are, and a load costs far less than
// an atomic store.
func publish(to *atomic.Int64, value int64) {
	if to.Load() != value {
		to.Store(value)
	}
}

// noteExpiry publishes when credits expire next. It must run after avail has changed: a check that no longer sees
// the old expiry then also sees the lease without the expired credits.
func (r *Room) noteExpiry() {
	c := r.b.Credits
	if c != nil {
		publish(&r.expires, c.Expires)
	}
	if dated := c != nil && r.b.Leased; r.dated.Load() != dated {
		r.dated.Store(dated)
	}
}

// shortfall returns how much is missing for INV2 to hold without debt.
func (r *Room) shortfall() int64 {
	if !r.b.Leased {
		return 0
	}
	return max(0, -(r.avail.Load() + r.Excess()))
}

// Excuse records as debt whatever is missing for INV2 now. The caller knows a harmless reason for the shortfall,
// such as a restart. Excuse frees nothing.
func (r *Room) Excuse() { r.debt = max(r.debt, r.shortfall()) }

// Sound reports whether INV2 holds, and lowers debt to the shortfall that is left.
func (r *Room) Sound() bool {
	short := r.shortfall()
	if short > r.debt {
		return false
	}
	r.debt = short
	return true
}
