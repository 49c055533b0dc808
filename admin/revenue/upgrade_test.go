package revenue

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/credit"
)

func TestAnUpgradeLeavesNoPlanNegative(t *testing.T) {
	type money = credit.Revenue
	month := func(plan string, granted, used int64, m money) Grant {
		g := Grant{Capability: "credits", Assignment: "asg_1"}
		g.GrantAccount = credit.GrantAccount{Grant: "plan~1", Plan: plan, Pricing: credit.GrantPaid}
		g.Credits = credit.CreditMovements{Granted: granted, Used: used}
		g.Money = m
		return g
	}
	upgrade := month("max", 10_000, 0, money{Sold: 40, Earned: -10})
	for name, c := range map[string]struct {
		grants []Grant
		want   map[string]money
	}{
		"used in this month": {
			[]Grant{month("pro", 2000, 2000, money{Sold: 20, Earned: 20}), upgrade},
			map[string]money{"pro": {Sold: 10, Earned: 10}, "max": {Sold: 50}},
		},
		"used in the month before": {
			[]Grant{upgrade},
			map[string]money{Revalued: {Sold: -10, Earned: -10}, "max": {Sold: 50}},
		},
		"used in both months": {
			[]Grant{month("pro", 0, 400, money{Earned: 4}), upgrade},
			map[string]money{"pro": {Sold: -4}, Revalued: {Sold: -6, Earned: -6}, "max": {Sold: 50}},
		},
		"a refund": {
			[]Grant{month("pro", 2000, -100, money{Sold: 20, Earned: -1})},
			map[string]money{"pro": {Sold: 20, Earned: -1}},
		},
	} {
		customers := []*Customer{{ID: "globex", Grants: c.grants, Cost: 3}}
		rows, total := Group(customers, ByPlan)
		got := map[string]money{}
		for _, row := range rows {
			got[row.ID] = row.Money
		}
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s (-want +got)\n%s", name, d)
		}
		if _, whole := Group(customers, ByCustomer); total.Money != whole.Money || total.Cost != whole.Cost {
			t.Errorf("%s: the plans have %+v, and the customers %+v", name, total, whole)
		}
	}
}
