package enforcer

import (
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestTheIndexOfSlotsAgreesWithAMap(t *testing.T) {
	b, want, rng := newBook(), map[lease.BudgetKey]*slot{}, rand.New(rand.NewPCG(1, 1))
	for step := range 2000 {
		key := lease.BudgetKey{Assignment: 1 + rng.Uint64N(2)*recentSlots, Start: rng.Int64N(2)} // all in one place of the index
		if got := b.find(key); got != want[key] {
			t.Fatalf("step %d: found %p for %v, want %p", step, got, key, want[key])
		}
		switch s := want[key]; {
		case s == nil:
			s = newSlot(key, schema.Forever, "acme")
			s.Open(1, lease.Budget{Key: key}, 1, &lease.Roster{})
			b.shard(key).add(s)
			want[key] = s
		case rng.IntN(3) == 0:
			b.sweep(func(other *slot) bool { return other == s })
			delete(want, key)
		}
	}
}

func TestASlotThatTheTickPassesOverWouldAskForNothing(t *testing.T) {
	rng, r, passed := rand.New(rand.NewPCG(2, 2)), &roster{Shares: schema.DefaultShares, Live: []lease.NodeNum{1}, Version: uint8(schema.Version4)}, 0
	for range 2000 {
		s, leased := newSlot(lease.BudgetKey{}, schema.Forever, "acme"), rng.Int64N(1<<rng.IntN(20))
		s.Open(1, lease.Budget{
			Limit: leased + rng.Int64N(1<<rng.IntN(30)), Avg: rng.Int64N(1 << rng.IntN(20)), TightAt: rng.Int64N(5) / 4,
			Key: lease.BudgetKey{Start: rng.Int64N(2)}, Leased: true, Leases: []lease.Lease{{Node: 1, Amount: leased}},
		}, 1, &r.Roster)
		s.slice = schema.MaxAmount
		if s.rate = rng.Int64N(1 << rng.IntN(20)); !s.isCalm(r) {
			continue
		}
		passed++
		n := s.numbers(r, s.askOverdue, 0, false)
		if _, _, want, asks := n.ask(); asks {
			t.Fatalf("a lease of %d is ample at %d a second, but rule N11 asks for %d", leased, s.rate, want)
		}
		if back := n.release(); back > 0 {
			t.Fatalf("a lease of %d of %d is calm, but the node has to give %d back", leased, s.Budget().Limit, back)
		}
	}
	if passed == 0 {
		t.Error("no slot was ample")
	}
}
