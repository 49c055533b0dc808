package credit_test

import (
	"fmt"
	"math"
	"time"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// This computes the table in the package's comment.
func Example() {
	const dollar = 1_000_000
	price := func(dollars int64) plan.Price { return plan.Price{Millionths: dollars * dollar, Known: true} }
	first := func(month time.Month) int64 { return time.Date(2027, month, 1, 0, 0, 0, 0, time.UTC).UnixMilli() }

	x := (&credit.Credits{Timezone: "UTC"}).Change(period.Newest(), 0, 0)
	x.Rules, x.Version = credit.EntryRules, math.MaxUint8
	show := func() {
		x.BookRevenue()
		var money credit.Revenue
		for _, month := range append(x.Closed, x.Month) {
			for _, grant := range month.Grants {
				money.Add(grant.Money)
			}
		}
		fmt.Println("monthly", x.Find("monthly").Remaining, "pack", x.Find("pack").Remaining,
			"sold", money.Sold/dollar, "earned", money.Earned/dollar, "lapsed", money.Lapsed/dollar, "deferred", money.Sum()/dollar)
	}

	x.OpenMonth(first(time.January))
	x.Add(credit.CreditTerms{ID: "pack", Amount: 500, Price: price(15)}, first(time.January))
	x.Add(credit.CreditTerms{ID: "monthly", Amount: 1000, Price: price(20), Renews: &period.Cadence{Every: period.EveryMonth}}, first(time.January))
	show()
	x.Used += 1200
	x.Draw()
	show()
	x.CatchUp(first(time.February))
	show()
	x.Used += 400
	x.Draw()
	show()
	x.CatchUp(first(time.March))
	show()

	// Output:
	// monthly 1000 pack 500 sold 35 earned 0 lapsed 0 deferred 35
	// monthly 0 pack 300 sold 35 earned 26 lapsed 0 deferred 9
	// monthly 1000 pack 300 sold 55 earned 26 lapsed 0 deferred 29
	// monthly 600 pack 300 sold 55 earned 34 lapsed 0 deferred 21
	// monthly 1000 pack 300 sold 75 earned 34 lapsed 12 deferred 29
}
