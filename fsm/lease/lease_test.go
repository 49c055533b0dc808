package lease

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/replay"
)

// threeLive is a roster of three live nodes led by node 1, with S = 5, before Version4.
var threeLive = Roster{Shares: 5, Leader: 1, Live: []NodeNum{1, 2, 3}}

// leases returns a budget's leases as "node:amount node:amount".
func leases(b Budget) string {
	var all []string
	for _, l := range b.Leases {
		all = append(all, fmt.Sprintf("%d:%d", l.Node, l.Amount))
	}
	return strings.Join(all, " ")
}

func TestAsk(t *testing.T) {
	born := []Lease{{1, 100}, {2, 100}, {3, 100}}
	for _, tc := range []struct {
		name                   string
		b                      Budget
		n                      NodeNum
		needMin, needSum, want int64
		grant                  int64
		short                  bool
		holder                 NodeNum
		leases                 string
	}{
		{"a wish within the reserve", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 0, 0, 40, 40, false, 0, "1:100 2:140 3:100"},
		{"a wish beyond it is cut to free/2S", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 0, 0, 400, 70, false, 0, "1:100 2:170 3:100"},
		{"a wish of nothing still gets left/16S", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 0, 0, 0, 12, false, 0, "1:100 2:112 3:100"},
		{"8 average lines are always worth giving", Budget{Limit: 10_000, Avg: 200}, 2, 0, 0, 5000, 1600, false, 0, "2:1600"},
		{"waiting calls get what they need", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 5, 300, 0, 300, false, 0, "1:100 2:400 3:100"},
		{"all that is free, if that lets one in", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 5, 900, 0, 700, false, 0, "1:100 2:800 3:100"},
		{"short: nothing, and the leader holds", Budget{Limit: 1000, Leases: born, Avg: 1}, 2, 701, 701, 0, 0, true, 1, "1:450 2:100 3:100"},
		{"under the threshold: granted, and the leader holds", Budget{Limit: 1280, Used: 1275, Avg: 1}, 2, 1, 1, 0, 1, false, 1, "1:4 2:1"},
		{"another node holds", Budget{Limit: 1000, Holder: 1, Gen: 1, Avg: 1}, 2, 1, 1, 0, 0, true, 1, ""},
		{"the holder gets half of what is free", Budget{Limit: 1000, Holder: 2, Gen: 1, Avg: 1}, 2, 1, 1, 0, 500, false, 2, "2:500"},
		{"or four average lines", Budget{Limit: 1000, Holder: 2, Gen: 1, Avg: 200}, 2, 0, 0, 0, 800, false, 2, "2:800"},
		{"overcommitted: nothing", Budget{Limit: 100, Leases: born, Avg: 1}, 2, 1, 1, 0, 0, true, 1, "1:100 2:100 3:100"},
		{"limit 0", Budget{Limit: 0}, 2, 1, 1, 0, 0, true, 1, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := tc.b
			b.Leased = true
			grant, short := b.Ask(tc.n, tc.needMin, tc.needSum, tc.want, MaxAmount, threeLive)
			if grant != tc.grant || short != tc.short || b.Holder != tc.holder || leases(b) != tc.leases {
				t.Errorf("granted %d, short %v, holder %d, leases %q; want %d, %v, %d, %q",
					grant, short, b.Holder, leases(b), tc.grant, tc.short, tc.holder, tc.leases)
			}
		})
	}
}

func TestAskFromVersion4On(t *testing.T) {
	roster := threeLive
	roster.Version, roster.Now = uint8(replay.NoRows), 9000
	born := []Lease{{1, 100}, {2, 100}, {3, 100}}
	for name, tc := range map[string]struct {
		b              Budget
		need, want     int64
		grant, tightAt int64
	}{
		"a wish within the reserve":      {Budget{Limit: 1000, Leases: born}, 0, 40, 40, 0},
		"what rows hold is not shared":   {Budget{Limit: 1000, Held: 600}, 0, 0, 5, 0},
		"nor granted":                    {Budget{Limit: 1000, Held: 600, Leases: born}, 101, 0, 0, 9000},
		"all that rows leave":            {Budget{Limit: 1000, Held: 600, Leases: born}, 100, 0, 100, 0},
		"under the threshold":            {Budget{Limit: 1280, Used: 1275}, 1, 0, 1, 9000},
		"tight, and rested":              {Budget{Limit: 1000, TightAt: 9000 - TightRest}, 0, 40, 40, 0},
		"tight, and not rested":          {Budget{Limit: 1000, TightAt: 9001 - TightRest}, 0, 40, 0, 9001 - TightRest},
		"twice the threshold is free":    {Budget{Limit: 1280, Held: 1260, TightAt: 1}, 1, 0, 1, 0},
		"one less":                       {Budget{Limit: 1280, Held: 1261, TightAt: 1}, 1, 0, 0, 1},
		"nothing is free of a small one": {Budget{Limit: 10, Held: 10, TightAt: 1}, 0, 5, 0, 1},
		"a call needs more than is free": {Budget{Limit: 1000, TightAt: 1}, 1001, 0, 0, 1},
	} {
		b := tc.b
		b.Leased = true
		grant, short := b.Ask(2, tc.need, tc.need, tc.want, MaxAmount, roster)
		if grant != tc.grant || short != (grant < tc.need) || b.TightAt != tc.tightAt || b.Holder != 0 || b.LeaseSum() != tc.b.LeaseSum()+grant {
			t.Errorf("%s: granted %d, short %v, %+v; want %d, tight at %d", name, grant, short, b, tc.grant, tc.tightAt)
		}
	}
}

func TestOverdraftConsolidatesAndHoldsBackTheExcess(t *testing.T) {
	b := Budget{Limit: 300, Leased: true, Leases: []Lease{{1, 100}, {2, 100}, {3, 100}}}
	b.Settle(Charge{Amount: 50, Drawn: 20, On: 2})
	b.TightenIfOver(threeLive)
	if b.Used != 50 || leases(b) != "1:100 2:80 3:100" || -b.Free() != 30 || b.Holder != 1 {
		t.Errorf("used %d, leases %s, excess %d, holder %d", b.Used, leases(b), -b.Free(), b.Holder)
	}
}

func TestLeasesOfOthersThatAreNotLiveAreInDoubt(t *testing.T) {
	b := Budget{Leases: []Lease{{1, 1}, {2, 10}, {3, 100}, {4, 1000}}}
	if got := b.InDoubt([]NodeNum{1}, 2); got != 1100 {
		t.Errorf("%d in doubt, want 1100", got)
	}
}

func TestMeanLineIsNeverZeroOnceSet(t *testing.T) {
	var b Budget
	for _, a := range []int64{0, 1, 1, 0, 160, 1, 1} {
		b.updateMeanCharge(a)
	}
	if b.Avg != 10 { // 1, then 1 + 159/16 = 10; −9/16 rounds to 0
		t.Errorf("mean %d, want 10", b.Avg)
	}
	for range 100 {
		b.updateMeanCharge(1)
	}
	if b.Avg < 1 {
		t.Errorf("mean %d, want at least 1", b.Avg)
	}
}

func TestBudgetHandedOutKeepsItsSlices(t *testing.T) {
	b := Budget{Limit: 1000, Leased: true, Leases: []Lease{{1, 100}, {2, 100}}, Holder: 1, Gen: 1, Acks: []NodeNum{1}}
	seen := b
	b.Release(2, 50, true, 1)
	b.AddLease(1, 5)
	b.AddLease(2, -50)
	if leases(seen) != "1:100 2:100" || len(seen.Acks) != 1 {
		t.Errorf("a copy changed with the original: %s, acks %v", leases(seen), seen.Acks)
	}
}

func TestWhichChargesAreSpends(t *testing.T) {
	leases := []Lease{{Node: 1, Amount: 10}}
	hard := Budget{Limit: 100, Leased: true, Leases: leases}
	paid := Charge{Amount: 10, Drawn: 10, On: 1}
	for name, c := range map[string]struct {
		budget Budget
		charge Charge
		want   bool
	}{
		"the whole lease":      {hard, paid, true},
		"more than the lease":  {hard, Charge{Amount: 11, Drawn: 11, On: 1}, false},
		"partly drawn":         {hard, Charge{Amount: 10, Drawn: 9, On: 1}, false},
		"a node without lease": {hard, Charge{Amount: 10, Drawn: 10, On: 2}, false},
		"nothing":              {hard, Charge{On: 1}, false},
		"tight":                {Budget{Limit: 100, Leased: true, Leases: leases, TightAt: 1}, paid, false},
		"overcommitted":        {Budget{Limit: 9, Leased: true, Leases: leases}, paid, false},
		"open":                 {Budget{Limit: 100, Leased: true, Leases: leases, Open: true}, paid, false},
		"soft and exceeded":    {Budget{Limit: 5}, Charge{Amount: 10}, true},
		"soft and overdrawn":   {Budget{Limit: 5}, Charge{Amount: 10, Drawn: 11}, false},
		"soft and forfeited":   {Budget{Limit: 50, Used: 10, Forfeited: 10}, paid, false},
	} {
		if got := c.budget.IsSpend(&c.charge); got != c.want {
			t.Errorf("%s: IsSpend is %t, want %t", name, got, c.want)
		}
	}
}
