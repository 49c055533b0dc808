package enforcer

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// reservation is an amount that is held from admission until the real cost is known.
//
//	live ──accept──▶ settling ──┐
//	  ├──release, expiry──▶ over ──┼──applied──▶ ended
//	  └──an event elsewhere─────┘
//
// A reservation is either on this node's leases, or a row of the replicated state. It may move from the leases into
// a row, and never back. Only Applied ends a reservation, and only Applied frees what it has on the leases. Any node may
// change a row that includes its caller, and this node's copy then follows the row.
type reservation struct {
	id      hold.ID
	account string
	// expires is when the reservation ends unless it is extended, in Unix milliseconds.
	expires int64
	// holds has what the reservation holds of each budget, and ties what it holds of rate limits.
	holds []holdOf
	ties  []hold.Tie
	// report numbers the rate report that tells the leader of the live reservation's permits. It is 0 if there is none.
	report uint64
	// caller is what the reservation keeps of its check, so that a growth and an event are priced like the check.
	caller caller
	// event is the id of the accepted event that is settling the reservation. It is empty until there is one.
	event string
	// over is set once the reservation is released or has expired, while its end is on its way to the log.
	over *ending
	// ended is closed when the reservation ends. It is nil unless somebody waits for that.
	ended chan struct{}
	// heap is the reservation's index in its shard's expiry heap, or −1 if it is not in the heap.
	heap int
	// movedAt is when the reservation was last sent to the log to become a row, in Unix milliseconds.
	movedAt int64

	// change identifies the latest change of the row (see schema.Hold), and index is the log index at which it was read.
	change uint64
	index  uint64
	// step is the highest number that the caller has given to a growth. A repeated growth is recognized by it.
	step uint32
	// sent is set once a Hold has been sent to the log. From then on the reservation changes only through the log.
	sent bool
	// logged is set once the reservation is known to be a row.
	logged bool
	// spansNodes is set for a reservation of an old release that several nodes hold; see restoreHolders. It never changes.
	spansNodes bool
	// outgrown is set if the row holds more than the journal knew. caller may then be too small a base for a growth.
	outgrown bool
	// closed is set once the log has ended the reservation; see awaitsOwn.
	closed bool
	// lapsed is set if the reservation has expired and its event on expiry is to settle it; see reservation_expiry_event.go.
	lapsed bool
	// waited is set once a growth has waited in vain for the settlements of other calls; see reservation_gathered.go.
	waited bool
	// changing is set while a request changes the reservation's expiry or holds. Only one request may do so at a time.
	changing bool
}

// holdOf is what a reservation holds of one budget.
type holdOf struct {
	hold.Placed
	// leased is the part of the amount that is still set aside of this node's lease.
	leased room.Held
}

// holdIn returns the hold of a budget, and adds an empty one if there is none.
func holdIn(holds *[]holdOf, key lease.BudgetKey) *holdOf {
	i := slices.IndexFunc(*holds, func(h holdOf) bool { return h.Budget == key })
	if i < 0 {
		i = len(*holds)
		*holds = append(*holds, holdOf{Budget: key})
	}
	return &(*holds)[i]
}

// placed returns holds as the journal has them.
func placed(holds []holdOf) []hold.Placed {
	all := make([]hold.Placed, len(holds))
	for i := range holds {
		all[i] = holds[i].Placed
	}
	return all
}

// unleased returns holds of which nothing is on this node's leases.
func unleased(all []hold.Placed) []holdOf {
	holds := make([]holdOf, len(all))
	for i := range all {
		holds[i].Placed = all[i]
	}
	return holds
}

// live reports whether the reservation can still be settled, extended and released.
func (r *reservation) live(now int64) bool {
	return r.event == "" && r.over == nil && !r.lapsed && r.expires > now
}

// awaitsOwn notes that the log has ended the reservation. event is the id of the event that has ended it, or empty.
// It reports whether this node has accepted a different event for the reservation, which the log has not settled yet.
// That event draws on the reservation's holds, so they must stay until it is settled (rule N5).
func (r *reservation) awaitsOwn(event string) bool {
	r.closed = true
	return r.event != "" && r.event != event
}

// lapsesTo reports whether the reservation has lapsed, and waits for this event to settle it.
func (r *reservation) lapsesTo(event string) bool {
	return r.lapsed && r.event == "" && r.over == nil && string(r.caller.event()) == event
}

// ending says how a reservation ended. It is remembered for a while, so that a repeated request
// gets the same answer.
type ending struct {
	account string
	// code is CodeReservationExpired, or empty if the reservation was released or settled.
	code string
	// settled is set if an event has settled the reservation. A release then finds nothing left.
	settled bool
	// released has the amounts that a release has freed.
	released []schema.Quantity
	// chain is that of a reservation that has expired. Its event may still come, and keeps its customer.
	chain chain
	// report numbers the rate report that returns the permits and refunds to the leader. It is 0 if there is none.
	report uint64
}

const (
	// tableShards is the number of locks over the table. It is a power of two.
	tableShards = 64
	// maxReservations bounds the live reservations that one node has made.
	maxReservations = 1 << 20
	// maxEndings bounds the endings that one node remembers.
	maxEndings = 1 << 16
	// maxReusable bounds the reservations kept for reuse, per shard.
	maxReusable = 1 << 10
)

// table holds the reservations that this node has made.
type table struct {
	// boot, node and seq make up new ids. seq is the latest sequence number that was used.
	boot atomic.Uint32
	node lease.NodeNum
	seq  atomic.Uint64
	// count is the number of reservations in all shards.
	count  atomic.Int64
	shards [tableShards]tableShard
	// untie frees what an ended reservation holds of rate limits. It is called under a shard's lock.
	untie func(ties []hold.Tie, used []rate.Claim) (report uint64)
}

// tableShard is the part of the table that one lock guards.
type tableShard struct {
	mu     sync.Mutex
	byID   map[hold.ID]*reservation
	expiry expiryHeap
	// endings says how the latest reservations have ended.
	endings map[hold.ID]ending
	// order is a ring of the keys of endings, and oldest is the index of the key that is dropped next.
	order  []hold.ID
	oldest int
	// reusable has the memory of ended reservations, so that a new one allocates nothing.
	reusable []*reservation
}

func newTable(node lease.NodeNum, untie func([]hold.Tie, []rate.Claim) uint64) *table {
	t := &table{node: node, untie: untie}
	for i := range t.shards {
		t.shards[i].byID = make(map[hold.ID]*reservation)
		t.shards[i].endings = make(map[hold.ID]ending)
	}
	return t
}

func (t *table) shard(id hold.ID) *tableShard { return &t.shards[id.Seq%tableShards] }

// newID returns an id that was never used before.
func (t *table) newID(rnd uint32) hold.ID {
	return hold.ID{Node: t.node, Boot: t.boot.Load(), Seq: t.seq.Add(1), Rnd: rnd}
}

// add files a new reservation, which fill sets up under its lock. It fails if the node has too many.
func (t *table) add(id hold.ID, account string, fill func(*tableShard, *reservation)) bool {
	if t.count.Load() >= maxReservations {
		return false
	}
	t.adopt(id, account, fill)
	return true
}

// adopt is add for a reservation that exists already. It does nothing if the table has it.
func (t *table) adopt(id hold.ID, account string, fill func(*tableShard, *reservation)) {
	sh := t.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.byID[id] == nil {
		r := sh.fresh()
		r.id = id
		r.account = account
		sh.byID[id] = r
		t.count.Add(1)
		fill(sh, r)
	}
}

// begin makes a reservation live.
func (sh *tableShard) begin(r *reservation, rec *journal.Reservation) {
	r.expires = rec.Expires
	r.step = rec.Step
	for i := range rec.Holds {
		r.holds = append(r.holds, holdOf{Placed: rec.Holds[i]})
	}
	r.ties = append(r.ties, rec.Ties...)
	r.caller = append(r.caller, rec.Caller...)
	sh.expiry.push(r)
}

// forget removes a reservation that has not begun.
func (t *table) forget(id hold.ID) {
	t.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if r != nil {
			delete(sh.byID, id)
			sh.expiry.remove(r)
			sh.recycle(r)
			t.count.Add(-1)
		}
	})
}

// with runs f on a reservation, under its lock. If there is no such reservation, r is nil, and past
// is its ending if that is remembered. f may end the reservation with t.end.
func (t *table) with(id hold.ID, f func(sh *tableShard, r *reservation, past *ending)) {
	sh := t.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if r := sh.byID[id]; r != nil {
		f(sh, r, nil)
		return
	}
	if past, ok := sh.endings[id]; ok {
		f(sh, nil, &past)
		return
	}
	f(sh, nil, nil)
}

// end removes a reservation and remembers how it ended. The caller must have freed its holds.
// used is what the settling event costs of each rate limit, if this node has recorded that event.
func (t *table) end(sh *tableShard, r *reservation, how ending, used ...rate.Claim) {
	how.report = max(r.report, t.untie(r.ties, used))
	how.account = r.account
	if how.code == CodeReservationExpired {
		how.chain = r.caller.chain()
	}
	if r.ended != nil {
		close(r.ended)
	}
	delete(sh.byID, r.id)
	sh.expiry.remove(r)
	sh.remember(r.id, how)
	t.count.Add(-1)
	sh.recycle(r)
}

// remember keeps an ending until maxEndings later ones have followed.
func (sh *tableShard) remember(id hold.ID, how ending) {
	if len(sh.order) < maxEndings/tableShards {
		sh.order = append(sh.order, id)
	} else {
		delete(sh.endings, sh.order[sh.oldest])
		sh.order[sh.oldest] = id
		sh.oldest = (sh.oldest + 1) % len(sh.order)
	}
	sh.endings[id] = how
}

// fresh returns an empty reservation, in reused memory if there is some.
func (sh *tableShard) fresh() *reservation {
	n := len(sh.reusable)
	if n == 0 {
		return &reservation{heap: -1}
	}
	r := sh.reusable[n-1]
	sh.reusable = sh.reusable[:n-1]
	return r
}

// recycle keeps the memory of a reservation that has left the table.
func (sh *tableShard) recycle(r *reservation) {
	if len(sh.reusable) < maxReusable {
		*r = reservation{holds: r.holds[:0], ties: r.ties[:0], caller: r.caller[:0], heap: -1}
		sh.reusable = append(sh.reusable, r)
	}
}

// overdue calls f, under the lock, for each live reservation that has expired. f must end it.
func (t *table) overdue(now int64, f func(sh *tableShard, r *reservation)) {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		for len(sh.expiry) > 0 && sh.expiry[0].expires <= now {
			f(sh, sh.expiry[0])
		}
		sh.mu.Unlock()
	}
}

// empty reports whether the table has no reservation.
func (t *table) empty() bool {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		held := len(sh.byID)
		sh.mu.Unlock()
		if held > 0 {
			return false
		}
	}
	return true
}

// each calls f for every reservation, under its lock.
func (t *table) each(f func(sh *tableShard, r *reservation)) {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		for _, r := range sh.byID {
			f(sh, r)
		}
		sh.mu.Unlock()
	}
}

// expiryHeap is a binary heap by expiry. Each element knows its index.
type expiryHeap []*reservation

// push adds a reservation, or moves one that is there already.
func (h *expiryHeap) push(r *reservation) {
	h.remove(r)
	r.heap = len(*h)
	*h = append(*h, r)
	h.up(r.heap)
}

func (h *expiryHeap) remove(r *reservation) {
	i := r.heap
	if i < 0 {
		return
	}
	last := len(*h) - 1
	h.swap(i, last)
	(*h)[last] = nil
	*h = (*h)[:last]
	r.heap = -1
	if i < last {
		h.fix(i)
	}
}

// fix restores the order after the expiry at i has changed.
func (h *expiryHeap) fix(i int) {
	h.down(i)
	h.up(i)
}

func (h expiryHeap) up(i int) {
	for i > 0 && h[i].expires < h[(i-1)/2].expires {
		h.swap(i, (i-1)/2)
		i = (i - 1) / 2
	}
}

func (h expiryHeap) down(i int) {
	for {
		least := i
		for _, child := range [2]int{2*i + 1, 2*i + 2} {
			if child < len(h) && h[child].expires < h[least].expires {
				least = child
			}
		}
		if least == i {
			return
		}
		h.swap(i, least)
		i = least
	}
}

func (h expiryHeap) swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heap = i
	h[j].heap = j
}
