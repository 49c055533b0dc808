package revenue

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/credit"
)

func randomCustomers(r *rand.Rand) (all []*Customer, earned, cost int64) {
	some := func() int64 { return r.Int64N(2) * (r.Int64N(1e12) - 1e11) }
	for i := range r.IntN(8) {
		c := &Customer{ID: fmt.Sprint("c", i), Cost: some(), Features: map[string]Use{}}
		for j := range r.IntN(4) {
			g := Grant{Capability: "credits",
				GrantAccount: credit.GrantAccount{Grant: fmt.Sprint("g", j), Plan: fmt.Sprint(r.IntN(3)), Pricing: credit.GrantPricing(r.IntN(3))}}
			if g.Credits.Used = some(); g.Pricing == credit.GrantPaid {
				g.OpenOverage = some()
				g.OpeningMoney, g.Money = some(), credit.Revenue{Sold: some(), Earned: some(), Lapsed: some(), TakenBack: some()}
			}
			c.Grants, earned = append(c.Grants, g), earned+g.Money.Earned
			c.Features[fmt.Sprint(r.IntN(3))] = Use{some(), some()}
		}
		all, cost = append(all, c), cost+c.Cost
	}
	return all, earned, cost
}

// In the spreadsheet of every grouping, each row adds up across and each column down.
func TestEveryGroupingAddsUp(t *testing.T) {
	for seed := range uint64(300) {
		customers, earned, cost := randomCustomers(rand.New(rand.NewPCG(seed, 1)))
		for _, by := range []string{ByCustomer, ByPlan, ByGrant, "feature"} {
			rows, total := Group(customers, by)
			cell := func(r *Row, title string) int64 {
				cells := Cells(&client.CreditRevenue{By: by}, new(r.Wire(by, true)), func(string) int { return 6 })
				x, ok := new(big.Rat).SetString(cells[slices.Index(Header(by), title)])
				if !ok {
					return 0
				}
				return x.Mul(x, big.NewRat(1e6, 1)).Num().Int64()
			}
			for _, title := range []string{"opening", "sold", "earned", "lapsed", "taken_back", "deferred", "cost", "credits_used", "open_overage"} {
				left := cell(total, title)
				for _, r := range rows {
					left -= cell(r, title)
				}
				if left != 0 {
					t.Fatalf("seed %d, by %s: the rows lack %d of %s", seed, by, left, title)
				}
			}
			for i, r := range rows {
				left := cell(r, "opening") + cell(r, "sold") - cell(r, "earned") - cell(r, "lapsed") - cell(r, "taken_back")
				if OfGrants(by) && left != cell(r, "deferred") {
					t.Fatalf("seed %d, by %s: %+v", seed, by, r.Wire(by, true))
				}
				rank := "margin"
				if OfGrants(by) {
					rank = "total_margin"
				}
				if cell(r, rank) != cell(r, "margin")+cell(r, "lapsed")+cell(r, "open_overage") {
					t.Fatalf("seed %d, by %s: %+v", seed, by, r.Wire(by, true))
				}
				if OfGrants(by) && !r.isUnknown() && r.revenue()-r.Cost != r.totalMargin() {
					t.Fatalf("seed %d, by %s: the revenue less the cost is not the total margin: %+v", seed, by, r.Wire(by, true))
				}
				if i > 0 && cell(r, rank) < cell(rows[i-1], rank) {
					t.Fatalf("seed %d, by %s: row %d loses more than the one before", seed, by, i)
				}
			}
			if cell(total, "earned") != earned || cell(total, "cost") != cost {
				t.Fatalf("seed %d, by %s: %+v, want %d earned and a cost of %d", seed, by, total, earned, cost)
			}
		}
	}
}

func TestADebitBeyondAllGrantsLacksNoPrice(t *testing.T) {
	var overdraft Grant
	overdraft.Credits.Debited = 50
	if rowOf(&overdraft).hasUnpriced {
		t.Error("a debit alone makes prices unknown")
	}
	overdraft.Credits.Used = 1
	if !rowOf(&overdraft).hasUnpriced {
		t.Error("usage that no grant pays has a price")
	}
}
