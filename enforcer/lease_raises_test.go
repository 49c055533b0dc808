package enforcer

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// raise raises the limit of an assignment of the simulation until some time from now.
func (s *sim) raise(entity string, every schema.Every, amount int64, lasts time.Duration) {
	s.commit(fsm.RaiseLimit{Account: simAccount, Assignment: "asg_" + entity + string(every), Raise: schema.Raise{
		ID: "rse_1", Amount: amount, Until: time.Now().Add(lasts).UnixMilli(),
	}})
}

// A budget that is used up is tight, and every node refuses by proof. The raise turns that
// around at once, on every node, for exactly its amount.
func TestARaiseIsSpendableOnEveryNodeAtOnceAndToTheLastUnit(t *testing.T) {
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 51)
		defer s.close()
		d := &driver{s: s, limit: 30, num: s.assign("team", 30, schema.EveryNever)}
		d.exhaust()
		lasts := suite.Size(5*time.Minute, time.Hour)
		s.raise("team", schema.EveryNever, 12, lasts)
		s.settle()
		granted := s.takeAll()
		if granted != 12 {
			t.Errorf("%d granted of a raise of 12\n%s", granted, s.state(d.num))
		}
		time.Sleep(lasts)
		s.commit(fsm.Tick{})
		s.settle()
		if dec, err := s.node(2).check(1, 1000); err != nil || dec.Allowed || dec.Denied.Limit != 30 || dec.Denied.Raised != 0 {
			t.Errorf("after its end: %v %+v", err, dec)
		}
	})
}

// takeAll reserves 1 on one node after the other until all refuse, and returns how often it could.
func (s *sim) takeAll() (granted int) {
	s.t.Helper()
	for refusals, i := 0, 0; refusals < 6; i++ {
		dec, err := s.nodes[i%3].check(1, 600_000)
		switch {
		case err != nil:
			s.t.Fatal(err)
		case dec.Allowed:
			granted, refusals = granted+1, 0
		default:
			refusals++
		}
	}
	return granted
}

// Every node begins the next period with its birth slice and without a message, and yet all of them
// together give out exactly what the log carries over.
func TestWhatIsCarriedOverIsSpentToTheLastUnit(t *testing.T) {
	for _, c := range []struct {
		name        string
		most        int64
		debt        bool
		first, next int
	}{
		{"left", 1000, false, 12, 48},
		{"a part of what is left", 5, false, 12, 35},
		{"left, where a debt is possible", 1000, true, 12, 48},
		{"a debt", 0, true, 47, 13},
	} {
		inSim(t, func(t *testing.T) {
			s := newSim(t, 3, 61)
			defer s.close()
			nextMinute(time.Second)
			s.commit(fsm.PutAssignments{Account: simAccount, Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
				ID: "asg_team", Entity: "team", Capability: schema.CapRequests, Limit: 30, Cadence: schema.Cadence{Every: schema.EveryMinute, Timezone: "UTC"},
				Enforcement: schema.Hard, Mode: schema.Cap, CarryMax: c.most, CarryDebt: c.debt,
			}}}})
			s.settle()
			if err := s.node(2).ingest("first", int64(c.first), ""); err != nil {
				t.Fatal(err)
			}
			nextMinute(time.Millisecond)
			if got := s.takeAll(); got != c.next {
				t.Errorf("%s: %d granted in the next period, want %d", c.name, got, c.next)
			}
		})
	}
}
