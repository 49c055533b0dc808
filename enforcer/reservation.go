package enforcer

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
)

// reservation is an amount that is held from admission until the real cost is known.
//
//	live ──accept──▶ settling ──┐
//	  ├──release, expiry──▶ over ──┼──applied──▶ ended
//	  └──an event elsewhere─────┘
//
// It is on this node's leases or a row, and may move from the first to the second. Only Applied ends it, and
// only Applied frees what it has on the leases. A complete row may be changed by any node, and the table follows.
type reservation struct {
	id      hold.ID
	account string
	expires int64 // Unix milliseconds
	holds   []holdOf
	ties    []hold.Tie
	report  uint64 // that tells the leader of its permits, while it lives; 0: none
	caller  caller
	event   string        // id of the event that is settling it; empty: none is
	over    *ending       // it was released or has expired, and its end is on its way; nil: neither
	ended   chan struct{} // closed at its end; nil: nobody waits for that
	heap    int           // index in the shard's heap; −1: not in it
	movedAt int64         // when it was last sent to become a row, Unix milliseconds

	change     uint64 // of its row; see fsm.Hold
	index      uint64 // of the log, at which the row had that change
	step       uint32 // the highest number that the caller has given to a growth
	sent       bool   // a Hold has gone out, so it changes only through the log
	logged     bool   // it is known to be a row
	spansNodes bool   // it is from before Version4, and held by another node than made it. It never changes
	outgrown   bool   // its row has more than the journal knew, so caller may be too small a base for a growth
	closed     bool   // the log has ended it; see awaitsOwn
	lapsed     bool   // its time has come, and its event (on_expiry) is to settle it; see reservation_expiry_event.go
	waited     bool   // a growth has waited in vain for the settlements of others; see reservation_gathered.go
	changing   bool   // a request is changing the reservation's end or holds; there is one at a time
}

// holdOf is what a reservation holds of one budget.
type holdOf struct {
	hold.Placed
	leased room.Held // the part that is still set aside of this node's lease
}

// holdIn returns the hold of a budget, and adds an empty one if there is none.
func holdIn(holds *[]holdOf, key fsm.BudgetKey) *holdOf {
	i := slices.IndexFunc(*holds, func(h holdOf) bool { return h.Budget == key })
	if i < 0 {
		i, *holds = len(*holds), append(*holds, holdOf{Placed: hold.Placed{Budget: key}})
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

// awaitsOwn notes that the log has ended the reservation, by an event or (with an empty id) without. It reports
// whether another event of this node is still on its way, which draws on what is held. That stays held until then.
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
	account  string
	code     string         // CodeReservationExpired, or empty: released or settled
	settled  bool           // an event settled it, so a release finds nothing left
	released []fsm.Quantity // what a release has freed
	report   uint64         // that hands its permits and refunds to the leader; 0: none
}

const (
	tableShards = 64 // a power of two
	// maxReservations bounds the live reservations that one node has made.
	maxReservations = 1 << 20
	// maxEndings bounds the endings that one node remembers.
	maxEndings = 1 << 16
	// maxSpare bounds the reservations kept for reuse, per shard.
	maxSpare = 1 << 10
)

// table holds the reservations that this node has made.
type table struct {
	boot   atomic.Uint32 // the boot that new ids belong to
	node   fsm.NodeNum
	seq    atomic.Uint64
	count  atomic.Int64
	shards [tableShards]tableShard
	untie  func(ties []hold.Tie, used []rate.Claim) (report uint64) // called under a shard's lock
}

type tableShard struct {
	mu      sync.Mutex
	byID    map[hold.ID]*reservation
	expiry  expiryHeap
	endings map[hold.ID]ending
	order   []hold.ID // of endings, a ring of maxEndings/tableShards
	oldest  int
	spare   []*reservation
}

func newTable(node fsm.NodeNum, untie func([]hold.Tie, []rate.Claim) uint64) *table {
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
		r.id, r.account, sh.byID[id] = id, account, r
		t.count.Add(1)
		fill(sh, r)
	}
}

// begin makes a reservation live.
func (sh *tableShard) begin(r *reservation, rec *journal.Reservation) {
	r.expires, r.step = rec.Expires, rec.Step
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

func (sh *tableShard) fresh() *reservation {
	n := len(sh.spare)
	if n == 0 {
		return &reservation{heap: -1}
	}
	r := sh.spare[n-1]
	sh.spare = sh.spare[:n-1]
	return r
}

func (sh *tableShard) recycle(r *reservation) {
	if len(sh.spare) < maxSpare {
		*r = reservation{holds: r.holds[:0], ties: r.ties[:0], caller: r.caller[:0], heap: -1}
		sh.spare = append(sh.spare, r)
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
	h[i].heap, h[j].heap = i, j
}
