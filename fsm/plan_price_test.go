package fsm

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// money returns the movements of the present month, over all grants.
func (s subscriber) money() (sum credit.Revenue) {
	for _, g := range s.books(s.now) {
		sum.Add(g.Money)
	}
	return sum
}

func TestAPeriodEarnsWhatIsUsedAtOnePriceAndDefersTheRest(t *testing.T) {
	for seed := range uint64(suite.Size(20, 500)) {
		dice := rand.New(rand.NewPCG(seed, 0))
		s := newSubscriber(t)
		s.catalog["pro"].Price, s.catalog["max"].Price = priceOf(1+dice.Int64N(1e8)), priceOf(1e8+dice.Int64N(1e9))
		wish, statesTotals := onPlan("pro"), seed%2 == 0
		s.put(wish)
		var used, debited int64
		var refunds []func()
		for step := range 12 {
			granted := s.catalog[wish.Request.Choice.Plan].Amount * wish.Request.Choice.Quantity
			left := granted - used - debited
			switch kind := dice.IntN(7); {
			case kind <= 1 && left > 0 && !wish.Request.Paused:
				amount := 1 + dice.Int64N(left)
				line := s.pay(amount)
				used, refunds = used+amount, append(refunds, func() { s.refund(line); used -= amount })
			case kind == 2 && len(refunds) > 0:
				refunds[0]()
				refunds = refunds[1:]
			case kind == 3 && !wish.Request.Paused:
				wish.Request.Choice.Plan = []string{wish.Request.Choice.Plan, "max"}[dice.IntN(2)]
				wish.Request.Choice.Quantity += dice.Int64N(2)
				s.put(wish)
			case kind == 4:
				wish.Request.Paused = !wish.Request.Paused
				s.put(wish)
			case kind == 5 && statesTotals:
				s.state(s.now, dice.Int64N(2e9))
			case kind == 5 && left > 1 && !wish.Request.Paused:
				amount := 1 + dice.Int64N(left-1)
				s.must(DebitCredits{Account: "acme", Assignment: s.a.ID, Terms: credit.DebitTerms{ID: string(rune('a' + step)), Amount: amount}})
				debited += amount
			}
			m, credits := s.money(), s.catalog[wish.Request.Choice.Plan].Amount*wish.Request.Choice.Quantity-debited
			want := float64(m.Sold-m.TakenBack) * float64(used) / float64(credits)
			if off := float64(m.Earned) - want; max(off, -off) > 20 || m.Lapsed != 0 {
				t.Fatalf("seed %d, step %d: %d of %d credits are used, and the books have %+v; want %.0f earned", seed, step, used, credits, m, want)
			}
		}
	}
}

// The judge keeps the two kinds of credits apart, and spends those of the first period first.
func TestCreditsThatRollOverKeepTheirPrice(t *testing.T) {
	for seed := range uint64(suite.Size(20, 500)) {
		dice := rand.New(rand.NewPCG(seed, 1))
		s := newSubscriber(t)
		s.catalog["pro"].Price, s.catalog["max"].Price = priceOf(1+dice.Int64N(1e8)), priceOf(1e8+dice.Int64N(1e9))
		wish := onPlan("pro")
		s.put(wish)
		first, firstUsed, firstTotal := s.now, 1+dice.Int64N(999), s.catalog["pro"].Price.Millionths
		s.pay(firstUsed)
		s.renew()
		s.serve(2 * credit.CloseWait)
		rolled := min(400, 1000-firstUsed)
		var used int64
		var refunds []func()
		for step := range 12 {
			own := s.catalog[wish.Request.Choice.Plan].Amount
			switch kind := dice.IntN(8); {
			case kind <= 2 && used < rolled+own && !wish.Request.Paused:
				amount := 1 + dice.Int64N(min(500, rolled+own-used))
				line := s.pay(amount)
				used, refunds = used+amount, append(refunds, func() { s.refund(line); used -= amount })
			case kind == 3 && len(refunds) > 0:
				refunds[0]()
				refunds = refunds[1:]
			case kind == 4 && !wish.Request.Paused:
				wish.Request.Choice.Plan, own = "max", s.catalog["max"].Amount
				s.put(wish)
			case kind == 5:
				wish.Request.Paused = !wish.Request.Paused
				s.put(wish)
			case kind == 6:
				s.state(s.now, dice.Int64N(2e9))
			case kind == 7:
				firstTotal = dice.Int64N(2e9)
				s.state(first, firstTotal)
			}
			m := s.money()
			for _, g := range s.books(first) {
				m.Add(g.Money)
			}
			firstPrice, ownPrice := float64(firstTotal)/1000, float64(m.Sold-firstTotal)/float64(own)
			earned := firstPrice*float64(firstUsed+min(used, rolled)) + ownPrice*float64(max(0, used-rolled))
			lapsed := firstPrice * float64(1000-firstUsed-rolled)
			if math.Abs(float64(m.Earned)-earned) > 20 || math.Abs(float64(m.Lapsed)-lapsed) > 20 {
				t.Fatalf("seed %d, step %d: %d rolled over and %d are used, and the books have %+v; want %.0f earned and %.0f lapsed", seed, step, rolled, used, m, earned, lapsed)
			}
		}
		s.renew()
		sound(t, s.m)
	}
}

func TestAnUpgradeBeforeVersion11IsBookedAsItWas(t *testing.T) {
	s := payingSubscriber(t, schema.Version10)
	s.state(s.now, 4000)
	s.pay(s.catalog["pro"].Amount)
	s.put(onPlan("max"))
	s.state(s.now, 9000)
	if m := s.money(); m.Earned != 9000 {
		t.Errorf("the books have %+v", m)
	}
}
