package enforcer

import (
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
)

// book holds this node's slots by budget.
//
// Lock order: a shard of the table, an fsm view, a shard of the book, a slot's mu, the agent's mu.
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

func (b *book) shard(key fsm.BudgetKey) *bookShard { return &b.shards[key.Assignment%bookShards] }

// find returns the slot of a budget if this node has one.
func (b *book) find(key fsm.BudgetKey) *slot {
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
func (sh *bookShard) find(key fsm.BudgetKey) *slot {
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
	sh := b.shard(fsm.BudgetKey{Assignment: num})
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
	start, _ := t.Cadence.Period(now)
	s := e.slot(fsm.BudgetKey{Assignment: m.num, Start: start})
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
func (e *Enforcer) slot(key fsm.BudgetKey) *slot {
	if s := e.book.find(key); s != nil {
		return s
	}
	var s *slot
	e.m.View(func(v *fsm.View) {
		a := v.AssignmentByNum(key.Assignment)
		if a == nil {
			return
		}
		_, end := a.Cadence.Period(key.Start)
		fresh := newSlot(key, end, a.Account)
		fresh.Open(e.c.Node, v.Budget(a, key.Start), v.Index(), &e.roster.Load().Roster)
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
func (e *Enforcer) lockSlot(key fsm.BudgetKey) *slot {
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
