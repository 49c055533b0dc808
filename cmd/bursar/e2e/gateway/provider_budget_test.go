package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestAProvidersBudgetChangesOnlyThatOfItsMetricAndPeriod(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	for _, step := range []struct{ budget, want string }{
		{"usd=5/month", "usd 5000000000 month"},
		{"tokens=900/day", "tokens 900 day, usd 5000000000 month"},
		{"usd=2/week", "tokens 900 day, usd 2000000000 week, usd 5000000000 month"},
		{"usd=3/week", "tokens 900 day, usd 3000000000 week, usd 5000000000 month"},
		{"none", ""},
	} {
		printed := g.MustBursar(0, "provider", "set", "company", "--budget", step.budget, "--budget-account", "acme", "-o", "json")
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

func TestASpentBudgetOfAProviderStaysUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	set := func(budget string, flags ...string) (stderr string, code int) {
		_, stderr, code = g.Bursar(0, append([]string{"provider", "set", "company", "--budget", budget, "--budget-account", "acme"}, flags...)...)
		return stderr, code
	}
	set("requests=1/month")
	g.post("acme", g.addr+"/v1/chat/completions", `{"model":"gpt-4o","messages":[{"role":"user","content":"Hello"}]}`, http.StatusOK)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		var balances client.List[client.Balance]
		err := g.Get(0, "/v1/accounts/acme/balances?entity=acme&subject=bursar_provider:company", &balances)
		if err == nil && (len(balances.Items) != 1 || balances.Items[0].Used != 1) {
			err = fmt.Errorf("the budget is not used up: %+v", balances.Items)
		}
		return err
	})
	const call = `{"model":"gpt-4o","messages":[{"role":"user","content":"Hello"}]}`
	set("requests=9/day")
	g.post("acme", g.addr+"/v1/chat/completions", call, http.StatusTooManyRequests)
	said, code := set("requests=5/week", "--remove", "budget=requests/month")
	if code != e2e.ExitDone || strings.Contains(said, "still refused") {
		t.Errorf("the budget that is used up is replaced, and the command exits with %d and says: %s", code, said)
	}
	g.post("acme", g.addr+"/v1/chat/completions", call, http.StatusOK)
}
