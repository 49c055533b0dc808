package meter

import (
	"math/rand/v2"
	"testing"
)

func TestADescentFindsTheHighestLimitThatIsPaidFor(t *testing.T) {
	const least, mostTries = 16, 3
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		input, price := random.Int64N(1e9), 1+random.Int64N(100_000)
		unspent := random.Int64N(input + price*fairLimit)
		want := (unspent - input) / price
		if want < least {
			want = 0
		}
		limit, d := int64(fairLimit), Descent{Least: least}
		for try := 0; limit > 0 && input+price*limit > unspent; try++ {
			if try == mostTries {
				t.Fatalf("seed %d: the limit is still %d", seed, limit)
			}
			limit = d.Below(limit, Refusal{Limit: 2 * unspent, Used: unspent, Requested: input + price*limit})
		}
		if limit != want {
			t.Fatalf("seed %d: the limit is %d, and %d are paid for", seed, limit, want)
		}
	}
}

func TestNoLimitHelpsAtABudgetOfRequests(t *testing.T) {
	d, spent := Descent{Least: 16}, Refusal{Limit: 5, Used: 5, Requested: 1}
	if first := d.Below(fairLimit, spent); first != 16 || d.Below(first, spent) != 0 {
		t.Errorf("it tries %d, and then goes on", first)
	}
}

func TestAFairPartLeavesRoomForOthers(t *testing.T) {
	const price, cent, asked = 25_000, 10_000_000, 200_000
	for _, c := range []struct{ free, reserved, more int64 }{{300, 50, 100_000}, {100, 400, 20_000}, {0, 400, 0}} {
		r := Refusal{Limit: (c.free + c.reserved) * cent, Reserved: c.reserved * cent, Requested: (asked - fairLimit) * price}
		if got := FairPart(fairLimit, asked, r) - fairLimit; got != c.more {
			t.Errorf("%+v: %d more", c, got)
		}
	}
}
