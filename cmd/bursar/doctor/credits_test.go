package doctor

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestTwinsOfBudgetsWithCreditsAreFound(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(twin *client.Balance)
		fix  string // empty: it is no twin
	}{
		"another zone":              {func(b *client.Balance) { b.Cadence.Timezone = "Europe/Berlin" }, "time zone of its limit that never resets to UTC"},
		"another zone, of its own":  {func(b *client.Balance) { b.Cadence.Timezone, b.Default = "Europe/Berlin", "" }, "bursar budget delete acme twin"},
		"a default that has moved":  {func(b *client.Balance) { b.Entity = "web" }, "`bursar default set acme users --under acme`"},
		"a cap in a project":        {func(b *client.Balance) { b.Entity, b.Limit = "web", new(int64(50)) }, ""},
		"another end user":          {func(b *client.Balance) { b.Subject = "end_user:u-18" }, ""},
		"a limit for other models":  {func(b *client.Balance) { b.Models = []string{"o*"} }, ""},
		"a twin that refuses never": {func(b *client.Balance) { b.Enforcement = "soft" }, ""},
	} {
		other := client.Balance{Assignment: "twin", Entity: "acme", Subject: "end_user:u-17", Capability: "credits", Enforcement: "hard", Default: "users", Limit: new(int64(0))}
		paid := other
		paid.Assignment, paid.Default, paid.CreditRemaining, paid.Overdraft = "paid", "", new(int64(4999)), new(int64(0))
		c.edit(&other)
		for _, budgets := range [][]*client.Balance{{&paid, &other}, {&other, &paid}} {
			if twins := twinsAmong(budgets); (len(twins) == 1) != (c.fix != "") || len(twins) == 1 && !strings.Contains(twins[0].fix("acme"), c.fix) {
				t.Errorf("%s: %v, want the fix %q", name, twins, c.fix)
			}
		}
	}
}
