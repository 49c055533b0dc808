package gateway

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestAProvidersBudgetReplacesOnlyThatOfItsMetric(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	for _, step := range []struct{ budget, want string }{
		{"usd=5/month", "usd 5000000000 month"},
		{"tokens=900/day", "tokens 900 day, usd 5000000000 month"},
		{"usd=2/week", "tokens 900 day, usd 2000000000 week"},
		{"usd=3/week", "tokens 900 day, usd 3000000000 week"},
		{"none", ""},
	} {
		printed := g.MustBursar(0, "provider", "set", "company", "--keep", "--budget", step.budget, "--budget-account", "acme", "-o", "json")
		var budgets struct{ Items []client.Assignment }
		if err := json.Unmarshal([]byte(printed), &budgets); err != nil {
			t.Fatalf("%v: %s", err, printed)
		}
		var got []string
		for _, b := range budgets.Items {
			got = append(got, fmt.Sprint(b.Capability, " ", *b.Limit, " ", b.Cadence.Period()))
		}
		slices.Sort(got)
		if strings.Join(got, ", ") != step.want {
			t.Errorf("after --budget %s the budgets are %q, want %q", step.budget, got, step.want)
		}
	}
}
