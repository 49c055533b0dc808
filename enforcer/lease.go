package enforcer

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// book holds this node's slots by budget.
//
// Lock order: a shard of the table, an fsm view, a shard of the book, a slot's mu, that of its predecessor, the agent's mu.
type book struct {
	shards [bookShards]bookShard
	// recent has slots that were looked up, by assignment number, and spares the next look-up a lock and a map. An
	// entry counts only if it has the key and is not closed. A slot is closed before it leaves its shard.
	recent [recentSlots]atomic.Pointer[slot]
}

// Powers of two.
const (
	bookShards  = 64
	recentSlots = 1 << 14
)

type bookShard struct {
	mu    sync.Mutex
	slots map[uint64]*slot // the latest slot of each assignment; those of other periods are linked behind it by slot.next
}

// meter leads from an assignment to the slot of its present period. A check follows it without a
// lock.
type meter struct {
	num uint64
	now atomic.Pointer[slot]
	mu  sync.Mutex // serializes the turn to a new period
}

func newBook() *book {
	b := &book{}
	for i := range b.shards {
		b.shards[i].slots = make(map[uint64]*slot)
	}
	return b
}

func (b *book) shard(key lease.BudgetKey) *bookShard { return &b.shards[key.Assignment%bookShards] }

// find returns the slot of a budget if this node has one.
func (b *book) find(key lease.BudgetKey) *slot {
	recent := &b.recent[key.Assignment%recentSlots]
	if s := recent.Load(); s != nil && s.key == key && !s.Closed() {
		return s
	}
	sh := b.shard(key)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s := sh.find(key)
	if s != nil {
		recent.Store(s)
	}
	return s
}

// find returns the slot of a budget, or nil. sh.mu is held, as in all methods below.
func (sh *bookShard) find(key lease.BudgetKey) *slot {
	s := sh.slots[key.Assignment]
	for s != nil && s.start != key.Start {
		s = s.next
	}
	return s
}

func (sh *bookShard) add(s *slot) {
	s.next = sh.slots[s.key.Assignment]
	sh.slots[s.key.Assignment] = s
}

func (sh *bookShard) remove(s *slot) {
	first := sh.slots[s.key.Assignment]
	at := &first
	for *at != s {
		at = &(*at).next
	}
	if *at = s.next; first == nil {
		delete(sh.slots, s.key.Assignment)
		return
	}
	sh.slots[s.key.Assignment] = first
}

// all yields every slot. The caller may remove a slot that it was given.
func (sh *bookShard) all(yield func(*slot) bool) {
	for _, s := range sh.slots {
		for s != nil {
			next := s.next
			if !yield(s) {
				return
			}
			s = next
		}
	}
}

// of calls f for every slot of an assignment.
func (b *book) of(num uint64, f func(*slot)) {
	var few [4]*slot
	slots := few[:0]
	sh := b.shard(lease.BudgetKey{Assignment: num})
	sh.mu.Lock()
	for s := sh.slots[num]; s != nil; s = s.next {
		slots = append(slots, s)
	}
	sh.mu.Unlock()
	for _, s := range slots {
		f(s)
	}
}

// each calls f for every slot. f must not add or remove slots.
func (b *book) each(f func(*slot)) {
	var slots []*slot
	for i := range b.shards {
		sh := &b.shards[i]
		sh.mu.Lock()
		slots = slots[:0]
		for s := range sh.all {
			slots = append(slots, s)
		}
		sh.mu.Unlock()
		for _, s := range slots {
			f(s)
		}
	}
}

// states counts the slots by how their budgets are handed out. The names are values of a metric's label.
func (b *book) states() map[string]int {
	n := map[string]int{"leased": 0, "held": 0, "held_elsewhere": 0, "not_leased": 0}
	b.each(func(s *slot) {
		switch s.Kind() {
		case room.Leased:
			n["leased"]++
		case room.Tight:
			n["held_elsewhere"]++
		default:
			n["not_leased"]++
		}
	})
	return n
}

// sweep drops the slots that f picks, if they are idle. f is called with the slot locked.
func (b *book) sweep(f func(*slot) bool) (dropped int) {
	for i := range b.shards {
		sh := &b.shards[i]
		sh.mu.Lock()
		for s := range sh.all {
			s.mu.Lock()
			if f(s) && s.drop() {
				sh.remove(s)
				dropped++
			}
			s.mu.Unlock()
		}
		sh.mu.Unlock()
	}
	return dropped
}

// slotAt returns the slot of an assignment for the period that contains now. Usually that is two
// loads and two comparisons.
func (e *Enforcer) slotAt(m *meter, t *fsm.Terms, now int64) *slot {
	if s := m.now.Load(); s != nil && s.start <= now && now < s.end && !s.Closed() {
		return s
	}
	return e.turn(m, t, now)
}

// turn finds or makes the slot for the period that contains now. The view derives the slice that
// the node is born with, without a message. So a new period costs this call and nothing else.
func (e *Enforcer) turn(m *meter, t *fsm.Terms, now int64) *slot {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.now.Load(); s != nil && s.start <= now && now < s.end && !s.Closed() {
		return s
	}
	start, _ := e.m.ZoneRules().Period(t.Cadence, now)
	s := e.slot(lease.BudgetKey{Assignment: m.num, Start: start})
	if s == nil {
		return nil
	}
	// If the clock steps back, checks must not flap between the slots of two periods.
	if old := m.now.Load(); old == nil || old.start <= s.start || old.Closed() {
		m.now.Store(s)
	}
	return s
}

// slot returns the slot of a budget, and makes it from the replica if there is none. It returns nil
// if the assignment is gone. The slot may be dropped before the caller locks it; lockSlot avoids
// that.
func (e *Enforcer) slot(key lease.BudgetKey) *slot {
	if s := e.book.find(key); s != nil {
		return s
	}
	var s *slot
	e.m.View(func(v *fsm.View) {
		a := v.AssignmentByNum(key.Assignment)
		if a == nil {
			return
		}
		_, end := e.m.ZoneRules().Period(a.Cadence, key.Start)
		fresh := newSlot(key, end, a.Account)
		fresh.isRestOfBalance = a.RestOf != 0 && a.SharesCredits
		budget := v.Budget(a, key.Start)
		fresh.slice = v.SliceCap(&budget, end)
		fresh.Open(e.c.Node, budget, v.Index(), &e.roster.Load().Roster)
		fresh.replaced = e.book.findAll(v.Predecessors(a.Num))
		fresh.watch()
		// Inserted under the view, so every later change finds it.
		sh := e.book.shard(key)
		sh.mu.Lock()
		defer sh.mu.Unlock()
		if s = sh.find(key); s == nil {
			sh.add(fresh)
			s = fresh
		}
	})
	return s
}

// lockSlot returns the slot of a budget with its mu held, or nil if the assignment is gone.
func (e *Enforcer) lockSlot(key lease.BudgetKey) *slot {
	for {
		s := e.slot(key)
		if s == nil {
			return nil
		}
		s.mu.Lock()
		if !s.gone {
			return s
		}
		s.mu.Unlock()
	}
}

// stir wakes the checks that a slot now has room for, and the agent.
func (e *Enforcer) stir(s *slot) {
	s.mu.Lock()
	s.wakeReady()
	s.mu.Unlock()
	e.agent.attend(s)
}

// slot is what this node has of one budget: its room, the checks that wait for it, and what the agent
// knows of it.
//
// A slot caches the replica, and may be dropped when it holds nothing of its own. Its room is then
// closed for good, so a caller that still has a pointer to it looks the budget up again.
type slot struct {
	// A check that fits touches only the first 64 bytes, which are one cache line.
	start, end int64        // of the period
	low        atomic.Int64 // with less available than this, the node asks for more at once
	active     atomic.Bool  // the agent looks at the slot on each tick
	watched    atomic.Bool  // room that comes back must be announced: checks wait for it, or it must be given back
	room.Room               // under mu, but for the methods that need no lock

	urgent  atomic.Bool // the agent will look at the slot at once
	change  int32       // its place among the changes of the batch, from 1 on; 0: none. Only the apply goroutine uses it
	key     lease.BudgetKey
	account string
	next    *slot // slot of another period of the assignment; guarded by the shard of the book

	// isRestOfBalance is set if the limit follows the credits of another budget.
	isRestOfBalance bool

	replaced []*slot // of its predecessors; see lease_successor.go

	mu           sync.Mutex
	gone         bool
	queue        waitQueue
	needed       int64 // what waiting checks need of this budget, in whichever queue they stand
	asking       bool
	askOverdue   time.Time // when the latest ask may be repeated
	askedBy      uint64    // index of the budget by which the latest ask was made
	unmet        bool      // that ask was for a waiting check, and was granted nothing
	emptyGrantAt uint64    // log index of the latest ask that was granted nothing
	reported     uint32    // the budget's Round for which this node has reported its holds
	moving       bool      // its reservations have been told to move since it became tight
	slice        int64     // what the node keeps of the budget without demand; 0: any amount
	rate         int64     // admitted per second, smoothed
	lastTaken    int64     // the demand at the last tick
	lastMoved    int64     // last tick at which anything moved, Unix milliseconds
	measuredAt   int       // the agent's count of ticks, as the next
	restsUntil   int       // see lookAtLive
}

// maxCredits bounds the grants of one budget that the replica does not show yet.
const maxCredits = 8

func newSlot(key lease.BudgetKey, end int64, account string) *slot {
	s := &slot{key: key, start: key.Start, end: end, account: account, lastMoved: time.Now().UnixMilli()}
	s.low.Store(math.MinInt64)
	return s
}

// drop closes an idle slot for good. It fails if something has been taken meanwhile. mu is held.
func (s *slot) drop() bool {
	s.gone = s.queue.len() == 0 && s.needed == 0 && s.Close()
	return s.gone
}

// watch says whether room that comes back must be announced. mu is held.
func (s *slot) watch() { s.watched.Store(s.queue.len() > 0 || s.Kind() == room.Tight) }

// mustReport reports whether a budget that has become hard waits for this node, which holds nothing of it outside
// rows any more. mu is held.
func (s *slot) mustReport(me lease.NodeNum) bool {
	b := s.Budget()
	return len(b.Awaited) > 0 && s.reported != b.Round && !s.holdsOutsideRows() && slices.Contains(b.Awaited, me)
}
