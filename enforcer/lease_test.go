package enforcer

import (
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestTheIndexOfSlotsAgreesWithAMap(t *testing.T) {
	b, want, rng := newBook(), map[fsm.BudgetKey]*slot{}, rand.New(rand.NewPCG(1, 1))
	for step := range 2000 {
		key := fsm.BudgetKey{Assignment: 1 + rng.Uint64N(2)*recentSlots, Start: rng.Int64N(2)} // all in one place of the index
		if got := b.find(key); got != want[key] {
			t.Fatalf("step %d: found %p for %v, want %p", step, got, key, want[key])
		}
		switch s := want[key]; {
		case s == nil:
			s = newSlot(key, fsm.Forever, "acme")
			s.Open(1, fsm.Budget{Key: key}, 1, &fsm.Roster{})
			b.shard(key).add(s)
			want[key] = s
		case rng.IntN(3) == 0:
			b.sweep(func(other *slot) bool { return other == s })
			delete(want, key)
		}
	}
}

func TestASlotThatTheTickPassesOverWouldAskForNothing(t *testing.T) {
	rng, r, passed := rand.New(rand.NewPCG(2, 2)), &roster{Shares: fsm.DefaultShares, Live: []fsm.NodeNum{1}, Version: uint8(fsm.Version4)}, 0
	for range 2000 {
		s, lease := newSlot(fsm.BudgetKey{}, fsm.Forever, "acme"), rng.Int64N(1<<rng.IntN(20))
		s.Open(1, fsm.Budget{Limit: 1 << 30, Avg: rng.Int64N(1 << rng.IntN(20)), Leased: true, Leases: []fsm.Lease{{Node: 1, Amount: lease}}}, 1, &r.Roster)
		s.slice = fsm.MaxAmount
		if s.rate = rng.Int64N(1 << rng.IntN(20)); !s.wellStocked() {
			continue
		}
		passed++
		n := s.numbers(r, s.askOverdue, 0, false)
		if _, _, want, asks := n.ask(); asks {
			t.Fatalf("a lease of %d is ample at %d a second, but rule N11 asks for %d", lease, s.rate, want)
		}
	}
	if passed == 0 {
		t.Error("no slot was ample")
	}
}
