package plan

import (
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm/period"
)

func TestPeriodAtFindsThePeriodThatEveryRenewalLeadsTo(t *testing.T) {
	const day, start = 86_400_000, 1_800_000_000_000
	var zones period.Rules
	random := rand.New(rand.NewPCG(1, 2))
	lengths := []period.Every{period.EveryWeek, period.EveryMonth, period.EveryYear}
	choice := func() Choice {
		cadence := period.Cadence{Every: lengths[random.IntN(len(lengths))], Timezone: "UTC"}
		return Choice{Plan: "p", Quantity: 1, Terms: Allowance{Amount: 1 + random.Int64N(3), Cadence: cadence}}
	}
	for range 2000 {
		var s Subscription
		for _, now := range []int64{start, start + random.Int64N(6*day)} {
			r := Request{Choice: choice()}
			if random.IntN(2) == 0 {
				r.Then = &Change{At: now + 1 + random.Int64N(500*day), Choice: choice()}
			}
			s.Set(r, zones, now)
			s.Take()
		}
		at := s.At + random.Int64N(900*day)
		got := s.PeriodAt(zones, at)
		before := s
		for s.Due() <= at {
			s.Advance(zones, s.Due())
			s.Take()
		}
		if got.Start != s.Period.Start || got.End != s.Period.End {
			t.Fatalf("%+v, then %+v, at %d: %+v, want %+v", before, before.Then, at, got, s.Period)
		}
	}
}
