package enforcer

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// testSlot is node 1's slot of a leased budget with the other live nodes 2 and 3, and 4 dead.
func testSlot(b lease.Budget) *slot {
	b.Leased = true
	s := newSlot(lease.BudgetKey{Assignment: 1}, schema.Forever, "acme")
	s.Open(1, b, 1, &lease.Roster{Shares: 5, Live: []lease.NodeNum{1, 2, 3}, Dead: []lease.NodeNum{4}, Version: uint8(schema.Version4)})
	return s
}

func TestARefusalNeedsAProof(t *testing.T) {
	leases := func(a ...int64) (ls []lease.Lease) {
		for i, x := range a {
			if x > 0 {
				ls = append(ls, lease.Lease{Node: lease.NodeNum(i + 1), Amount: x})
			}
		}
		return ls
	}
	for _, c := range []struct {
		name              string
		b                 lease.Budget
		overdraft, amount int64
		log, check        verdict
		recent            bool // a refusal needs the log first
	}{
		{"room here", lease.Budget{Limit: 100, Leases: leases(10)}, 0, 10, fits, fits, false},
		{"room in the pool", lease.Budget{Limit: 100, Leases: leases(10)}, 0, 11, fits, fits, false},
		{"room here and in the pool count together", lease.Budget{Limit: 100, Used: 50, Leases: leases(10, 30)}, 0, 20, fits, fits, false},
		{"room that others have may come", lease.Budget{Limit: 100, Used: 50, Leases: leases(10, 30)}, 0, 21, fits, short, false},
		{"what is used is gone", lease.Budget{Limit: 100, Used: 80, Leases: leases(10, 5)}, 0, 21, refused, refused, false},
		{"what rows hold is gone", lease.Budget{Limit: 100, Held: 80, Leases: leases(10, 5)}, 0, 21, refused, refused, true},
		{"what is in doubt cannot be given, and proves nothing", lease.Budget{Limit: 100, Leases: leases(10, 0, 0, 70)}, 0, 31, inDoubt, inDoubt, true},
		{"what was carried over is gone for a row", lease.Budget{Limit: 100, CarriedOut: 80, TightAt: 1}, 0, 21, refused, fits, true},
		{
			"made hard: nothing is free before the nodes have reported", lease.Budget{Limit: 100, TightAt: 1, Awaited: []lease.NodeNum{2}}, 0, 1, short,
			short, false,
		},
		{"tight: what is free is worth an entry", lease.Budget{Limit: 100, Used: 50, Leases: leases(0, 40), TightAt: 1}, 0, 10, fits, fits, false},
		{"tight: a live node's lease is on its way", lease.Budget{Limit: 100, Used: 50, Leases: leases(0, 40), TightAt: 1}, 0, 50, short, short, false},
		{"tight: this node's lease is, too", lease.Budget{Limit: 100, Used: 90, Leases: leases(10), TightAt: 1}, 0, 5, short, fits, false},
		{"a limit that was cut: what is here is what there is", lease.Budget{Limit: 50, Used: 40, Leases: leases(30)}, 0, 10, fits, fits, false},
		{"and no more", lease.Budget{Limit: 50, Used: 40, Leases: leases(30)}, 0, 11, refused, refused, false},
		{"what is accepted and unsettled is no room, and no proof", lease.Budget{Limit: 100, TightAt: 1}, 70, 31, short, short, false},
		{"an open budget proves nothing", lease.Budget{Limit: 100, Open: true}, 0, 101, fits, short, false},
		{"never", lease.Budget{Limit: 100, Leases: leases(10)}, 0, 101, tooLarge, tooLarge, false},
		{"nothing always fits", lease.Budget{Limit: 100, Used: 200}, 0, 0, fits, fits, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := testSlot(c.b)
			s.Pend(0, c.overdraft)
			for via, want := range map[route]verdict{viaLog: c.log, viaNothing: c.check} {
				v, p := s.judge(c.amount, via)
				if v != want {
					t.Errorf("judge(%d, route %d) = %d, want %d; proof %+v", c.amount, via, v, want, p)
				}
				if v == refused && (p.room >= c.amount || p.needsCatchUp != c.recent) {
					t.Errorf("refused %d with the proof %+v", c.amount, p)
				}
			}
		})
	}
}

func TestATightBudgetGrantsNothingOnItsLease(t *testing.T) {
	for tightAt, want := range []bool{true, false} {
		s := testSlot(lease.Budget{Limit: 100, Leases: []lease.Lease{{Node: 1, Amount: 10}}, TightAt: int64(tightAt)})
		sc := &scratch{targets: []target{{slot: s, amount: 1}}}
		if got := sc.fit(nil, false); got != want {
			t.Errorf("tight %v: fits %v", tightAt > 0, got)
		}
	}
}
