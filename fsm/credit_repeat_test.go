package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/plan"
)

// randomSale returns a pack or a change of plans, with its time. After a pack, a change begins a period: the calls come
// after all sales, so an upgrade would also pay what the pack had paid before it.
func randomSale(rnd *rand.Rand, s subscriber, earlier []Body) Body {
	choices := 4
	if slices.ContainsFunc(earlier, func(b Body) bool { return b.kind() == kindGrantCredits }) {
		choices = 2
	}
	put := withOverage([]string{"free", "pro", "max"}[rnd.IntN(3)])
	put.AsOf = s.now
	switch hasPlan := s.at(s.now).Credits.plan() != nil; rnd.IntN(choices) {
	case 0:
		if hasPlan {
			pack := CreditTerms{ID: fmt.Sprint("pack", s.now), Amount: 700, Priority: DefaultCreditPriority, Price: priceOf(900)}
			return GrantCredits{Account: "acme", Assignment: s.a.ID, Terms: pack, AsOf: s.now}
		}
	case 1:
		put.Request.Anchor = new(s.now)
		put.AsOf = 0
	case 2:
		put.Request.Then = &plan.Change{At: s.now + 9*dayMS, Choice: plan.Choice{Plan: "free", Quantity: 1}}
	}
	return PutPlans{Account: "acme", Items: []PlanPut{put}}
}

func TestSalesThatAreRepeatedAfterARestoreCountFromTheirTime(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 16))
			lost, restored := newSubscriber(t), newSubscriber(t)
			var backedUp string
			used := 1 + rnd.Int64N(1400)
			for _, s := range []subscriber{lost, restored} {
				s.grant(CreditTerms{ID: "welcome", Amount: 5})
				if seed%4 != 0 {
					s.put(withOverage("pro"))
					backedUp = s.payAt(s.now, used)
				}
			}
			var sales []Body
			var calls [][2]int64
			for range 1 + rnd.IntN(4) {
				lost.now += minute + rnd.Int64N(25*dayMS)
				sales = append(sales, randomSale(rnd, lost, sales))
				lost.must(sales[len(sales)-1])
				lost.now += minute
				amount := 1 + rnd.Int64N(1500)
				calls = append(calls, [2]int64{lost.now, amount})
				lost.payAt(lost.now, amount)
			}
			lost.now += minute + rnd.Int64N(35*dayMS)
			lost.must(Tick{})

			restored.now = lost.now
			restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
			restored.reopen()
			for _, sale := range sales {
				restored.must(sale)
				restored.must(sale)
			}
			for _, call := range calls {
				restored.payAt(call[0], call[1])
			}
			restored.must(ResumePeriods{})

			outcome := func(s subscriber) string {
				s.serve(2 * closeWait)
				remaining, overdraft := new(s.at(s.now)).CreditBalance()
				return fmt.Sprintf("%d %+v", remaining-overdraft, s.rows())
			}
			if diff := cmp.Diff(outcome(lost), outcome(restored)); diff != "" {
				t.Errorf("the balance and the rows differ:\n%s", diff)
			}
			if backedUp != "" {
				restored.refund(backedUp)
			}
			sound(t, restored.m)
		})
	}
}

func TestATotalStandsWhateverIsDebited(t *testing.T) {
	for _, order := range []string{"dt", "td", "drt", "tdrt"} {
		s := payingSubscriber(t, LatestVersion)
		began := s.now
		s.pay(700)
		want := int64(1500)
		for _, step := range order {
			switch step {
			case 'd':
				s.must(DebitCredits{Account: "acme", Assignment: s.a.ID, Terms: DebitTerms{ID: "refund", Amount: 300, Grant: "plan~1"}})
			case 't':
				s.state(began, 1500)
			case 'r':
				s.renew()
				want += 4000
			}
		}
		books := s.books(began)
		if s.now > began+dayMS {
			books = append(books, s.books(s.now)...)
		}
		var kept int64
		for _, g := range books {
			kept += g.Money.Sold - g.Money.TakenBack
		}
		if kept != want {
			t.Errorf("%s: sold less taken back is %d, want %d", order, kept, want)
		}
		sound(t, s.m)
	}
}
