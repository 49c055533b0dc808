package enforcer

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/seeded"
)

// This model has real enforcers. Random callers use a budget of ten while node 2 is cut off, then
// back and behind, then up to date. The model knows only what the callers were told.

const callersLimit = 10

// plannedCall is one reservation of node 2, and what its caller does while that node is cut off.
type plannedCall struct {
	Amount    int64
	Expires   bool // meanwhile
	SettledAt lease.NodeNum
	Released  bool // also if it was settled
}

var plannedCalls = rapid.Custom(func(t *rapid.T) plannedCall {
	return plannedCall{
		Amount:    rapid.Int64Range(1, 3).Draw(t, "amount"),
		Expires:   rapid.Bool().Draw(t, "expires"),
		SettledAt: rapid.SampledFrom([]lease.NodeNum{0, 1, 3}).Draw(t, "settled at"),
		Released:  rapid.Bool().Draw(t, "released"),
	}
})

// cutOffPlan is one history. Each of the takers in turn reserves all that it can get. Those before
// the cut also settle it.
type cutOffPlan struct {
	Leads                                      bool // node 2 leads until it is cut off
	Calls                                      []plannedCall
	TakersBefore, TakersCutOff, TakersWhenBack []lease.NodeNum
}

func TestCallersOfACutOffOriginGetExactlyTheLimit(t *testing.T) {
	notShort(t)
	takers := rapid.SliceOfN(rapid.SampledFrom([]lease.NodeNum{2, 1, 3}), 1, 3)
	seeded.Small(t)
	rapid.Check(t, func(rt *rapid.T) {
		plan := cutOffPlan{
			Leads:          rapid.Bool().Draw(rt, "leads"),
			Calls:          rapid.SliceOfN(plannedCalls, 1, 3).Draw(rt, "calls"),
			TakersBefore:   takers.Draw(rt, "takers before"),
			TakersCutOff:   takers.Draw(rt, "takers while cut off"),
			TakersWhenBack: takers.Draw(rt, "takers when back"),
		}
		var got int64
		inSim(t, func(t *testing.T) { got = plan.play(t) })
		if got != callersLimit {
			rt.Fatalf("callers have spent or hold %d of %d, and every node refuses more", got, callersLimit)
		}
	})
}

// play returns what callers have spent or hold at the end.
func (p cutOffPlan) play(t *testing.T) (got int64) {
	const short = 5 * time.Second
	s := newSim(t, 3, 67)
	defer s.close()
	s.assign("team", callersLimit, schema.EveryNever)
	origin := s.node(2)
	take := func(takers []lease.NodeNum, settle bool) {
		for _, n := range takers {
			for got <= callersLimit {
				d, err := s.node(n).check(1, maxLocalTTL)
				if err != nil || !d.Allowed {
					break
				}
				if got++; settle {
					mustDo(t, s.node(n).ingest(fmt.Sprint("taken-", got), 1, string(d.Reservation[:d.ReservationN])))
				}
			}
		}
	}

	if p.Leads {
		s.elect(2)
	}
	ids := make([]hold.ID, len(p.Calls))
	for i, c := range p.Calls {
		ttl := time.Minute
		if c.Expires {
			ttl = short
		}
		ids[i], _ = origin.reserveFor(c.Amount, ttl)
	}
	take(p.TakersBefore, true)
	origin.set(&origin.cut, true)
	origin.set(&origin.late, true)
	s.elect(1)
	for i, c := range p.Calls {
		if c.SettledAt != 0 {
			if err := s.node(c.SettledAt).ingest(fmt.Sprint("event-", i), c.Amount, ids[i].String()); err != nil {
				t.Fatal(err)
			}
		}
		if c.SettledAt != 0 || !c.Expires && !c.Released {
			got += c.Amount
		}
	}
	for i, c := range p.Calls {
		if c.Released {
			if _, err := origin.e.Release(t.Context(), ids[i], ""); !errors.Is(err, ErrUnavailable) {
				t.Fatal(err)
			}
		}
	}
	time.Sleep(short)
	take(p.TakersCutOff, false)
	origin.set(&origin.cut, false)
	time.Sleep(3 * tick)
	take(p.TakersWhenBack, false)
	origin.set(&origin.late, false)
	time.Sleep(time.Second)
	for _, nd := range s.all() {
		got += nd.admits()
	}
	return got
}
