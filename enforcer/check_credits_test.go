package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// grant grants credits to the team's budget that never resets.
func (s *sim) grant(terms credit.CreditTerms) {
	s.commit(fsm.GrantCredits{Account: simAccount, Assignment: "asg_team" + string(schema.EveryNever), Terms: terms})
	s.settle()
}

// withLeasedCredits runs f with a grant of which node 2 has a lease. No leader of a sim proposes Ticks.
func withLeasedCredits(t *testing.T, terms func() credit.CreditTerms, f func(t *testing.T, s *sim)) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 71)
		defer s.close()
		num := s.assign("team", 0, schema.EveryNever)
		nextMinute(time.Second)
		s.grant(terms())
		s.node(2).send(schema.Part{Asks: []schema.Ask{{Budget: lease.BudgetKey{Assignment: num}, NeedMin: 100, NeedSum: 100}}})
		s.settle()
		if lease := s.node(2).now().Grantable(lease.BudgetKey{Assignment: num}); lease < 100 {
			t.Fatalf("node 2 has a lease of %d\n%s", lease, s.state(num))
		}
		f(t, s)
	})
}

func trial() credit.CreditTerms {
	return credit.CreditTerms{ID: "trial", Amount: 10_000, ExpiresAt: time.Now().Add(59 * time.Second).UnixMilli()}
}

func allowance() credit.CreditTerms {
	return credit.CreditTerms{ID: "plan", Amount: 10_000, Renews: &schema.Cadence{Every: schema.EveryMinute}}
}

func TestATopUpIsSpendableOnEveryNodeAtOnceAndToTheLastUnit(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 71)
		defer s.close()
		s.assign("team", 0, schema.EveryNever)
		for _, id := range []string{"first", "second"} {
			s.grant(credit.CreditTerms{ID: id, Amount: 7})
			if got := s.takeAll(); got != 7 {
				t.Errorf("%d granted of the %s pack of 7", got, id)
			}
		}
	})
}

func TestExpiredCreditsAreNotSpentFromALease(t *testing.T) {
	withLeasedCredits(t, trial, func(t *testing.T, s *sim) {
		time.Sleep(time.Until(time.UnixMilli(s.budget(1).Credits.Expires)))
		for _, ttl := range []int64{1000, 0} {
			d, err := s.node(2).check(1, ttl)
			if err != nil || d.Code != CodeBudgetExhausted || d.Denied.Credits.Remaining != 0 {
				t.Errorf("in the millisecond of the expiry: %v %+v", err, d)
			}
		}
	})
}

func TestNoCallIsRefusedBecauseARenewalIsLate(t *testing.T) {
	withLeasedCredits(t, allowance, func(t *testing.T, s *sim) {
		mustDo(t, s.node(1).ingest("all", 10_000, ""))
		time.Sleep(time.Second)
		if d, err := s.node(3).check(1, 1000); err != nil || d.Allowed || d.Denied.Credits.Renewing != 10_000 || d.RetryAfter < 50_000 {
			t.Errorf("before the renewal: %v %+v", err, d)
		}
		nextMinute(0)
		if d, err := s.node(3).check(10_000, 1000); err != nil || !d.Allowed {
			t.Errorf("in the millisecond of the renewal: %v %+v", err, d)
		}
	})
}

func TestWithoutALeaderDueCreditsDecideOnlyWhatIsSure(t *testing.T) {
	for name, c := range map[string]struct {
		terms       func() credit.CreditTerms
		amount      int64
		unavailable bool
	}{
		"an expiry":                   {trial, 1, true},
		"a renewal, within the lease": {allowance, 1, false},
		"a renewal, beyond the limit": {allowance, 10_001, true},
	} {
		withLeasedCredits(t, c.terms, func(t *testing.T, s *sim) {
			due := time.UnixMilli(s.budget(1).Credits.Due)
			time.Sleep(time.Until(due) - time.Second)
			s.elect(0)
			time.Sleep(time.Until(due))
			if d, err := s.node(2).check(c.amount, 1000); errors.Is(err, ErrUnavailable) != c.unavailable || err == nil && !d.Allowed {
				t.Errorf("%s: %v %+v", name, err, d)
			}
		})
	}
}

func TestCreditsThatAreAboutToExpireAreNotAmple(t *testing.T) {
	for lasts, want := range map[time.Duration]bool{time.Hour: true, 59 * time.Second: false} {
		g := newPrepaid(t, 1)
		g.grantAll(credit.CreditTerms{ID: "pack", Amount: 1 << 40, ExpiresAt: time.Now().Add(lasts).UnixMilli()})
		c, d := g.call(1000, g.callers[0]), new(Decision)
		c.OnExpiry = []byte("event")
		if g.mustAllow(t, c, d); d.Ample != want {
			t.Errorf("%v before the expiry: ample is %v", lasts, d.Ample)
		}
	}
}

func TestACallIsPaidByTheCreditsThatAdmittedIt(t *testing.T) {
	onEachHome(t, func(t *testing.T, s *sim, life time.Duration, beforeEvent func()) {
		num := s.assign("team", 0, schema.EveryNever)
		nextMinute(30 * time.Second)
		s.grant(allowance())
		id, _ := s.node(2).reserveFor(800, life)
		nextMinute(time.Second)
		if life == long {
			s.wantRoom(num, 10_000) // while the call runs
		}
		beforeEvent()
		mustDo(t, s.node(3).ingest("e", 800, id.String()))
		s.settle()
		if b := CreditBalanceOf(s.budget(num), period.Newest(), time.Now().UnixMilli()); b.Remaining != 10_000 {
			t.Errorf("the new period has %+v", *b)
		}
	})
}

// The log has no row of this reservation, so only its node knows when it was made.
func TestACallOnALeaseIsPaidByTheCreditsThatAdmittedIt(t *testing.T) {
	withLeasedCredits(t, allowance, func(t *testing.T, s *sim) {
		time.Sleep(30 * time.Second)
		reservation := s.node(2).mustReserve(100)
		nextMinute(time.Second)
		mustDo(t, s.node(2).ingest("e", 100, reservation))
		s.settle()
		if b := CreditBalanceOf(s.budget(1), period.Newest(), time.Now().UnixMilli()); b.Remaining != 10_000 {
			t.Errorf("the new period has %d credits, want all 10,000", b.Remaining)
		}
	})
}

func TestAReservationOnALeaseIsNotInTheWayOfRenewedCredits(t *testing.T) {
	withLeasedCredits(t, allowance, func(_ *testing.T, s *sim) {
		time.Sleep(30 * time.Second)
		s.node(2).mustReserve(100)
		nextMinute(time.Second)
		s.wantRoom(1, 10_000)
	})
}

func TestASenderCannotChooseWhenItsCallWasAdmitted(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 71)
		defer s.close()
		s.commit(fsm.PutEntities{Account: simAccount, Items: []schema.Entity{{ID: "other", Type: "team"}}})
		s.assign("team", 100, schema.EveryNever)
		num := s.assign("other", 0, schema.EveryNever)
		nextMinute(30 * time.Second)
		s.commit(fsm.GrantCredits{Account: simAccount, Assignment: "asg_othernever", Terms: allowance()})
		s.settle()
		reservation, before := s.node(2).mustReserve(1), time.Now().UnixMilli()
		nextMinute(time.Second)
		for id, named := range map[string]string{"backdated": "", "unknown": "none", "added": reservation} {
			ev := &schema.Event{
				Account: simAccount, ID: id, Entities: []string{"alice", "other"}, Reservation: named, At: before, ReceivedAt: time.Now().UnixMilli(),
				Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}}, Charges: []lease.Charge{{
					Budget: lease.BudgetKey{Assignment: num}, Amount: 1, Admitted: before,
				}},
			}
			mustDo(t, s.node(2).now().Ingest(t.Context(), []IngestItem{{Event: ev, Timed: true}}, true))
		}
		s.settle()
		if b := CreditBalanceOf(s.budget(num), period.Newest(), time.Now().UnixMilli()); b.Remaining != 10_000-3 {
			t.Errorf("after three events without a reservation of this budget, the new period has %+v", *b)
		}
	})
}
