package lease

import (
	"math"
	"testing"

	"github.com/bursar-dev/bursar/fsm/replay"
)

func TestBirth(t *testing.T) {
	for _, tc := range []struct{ limit, shares, want int64 }{
		{1000, 5, 100}, {9, 5, 0}, {10, 5, 1}, {19, 5, 1}, {0, 5, 0}, {-5, 5, 0}, {1000, 0, 0}, {MaxAmount, 5, MaxAmount / 10},
	} {
		if got := Birth(tc.limit, tc.shares); got != tc.want {
			t.Errorf("Birth(%d, %d) = %d, want %d", tc.limit, tc.shares, got, tc.want)
		}
	}
}

func TestOnlyABudgetThatResetsKeepsItsSlices(t *testing.T) {
	for name, c := range map[string]struct {
		start, used int64
		older       bool
		leaving     []NodeNum
		want        string
	}{
		"half spent":         {start: 1, used: 1_000, want: "1:200 2:200 3:200"},
		"nearly spent":       {start: 1, used: 1_600, want: "1:100 2:100 3:100"},
		"a node that leaves": {start: 1, used: 1_600, leaving: []NodeNum{3}, want: "1:100 2:100"},
		"it never resets":    {used: 1_600, want: "1:10"},
		"an older cluster":   {start: 1, used: 1_600, older: true, want: "1:10"},
	} {
		r := Roster{Shares: 5, Live: []NodeNum{1, 2, 3}, Version: math.MaxUint8, Now: 1 + TightRest, Leaving: c.leaving}
		if c.older {
			r.Version = uint8(replay.SlicesShrinkWithEveryBudget) - 1
		}
		b := Budget{Key: BudgetKey{Start: c.start}, Limit: 2_000, Used: c.used, Leased: true, TightAt: 1}
		if b.Ask(1, 0, 0, 10, MaxAmount, r); leases(b) != c.want {
			t.Errorf("%s: once it is no longer tight, the leases are %q, want %q", name, leases(b), c.want)
		}
	}
}

func TestATopUpGivesOnlyWhatIsFree(t *testing.T) {
	b := Budget{Limit: 1_000, Leased: true, Leases: []Lease{{1, 850}}}
	if b.TopUp(Roster{Shares: 5, Live: []NodeNum{1, 2, 3}, Version: math.MaxUint8}, MaxAmount); leases(b) != "1:850 2:100 3:50" {
		t.Errorf("with 150 free: leases %q", leases(b))
	}
}
