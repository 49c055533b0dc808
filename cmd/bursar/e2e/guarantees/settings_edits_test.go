package guarantees

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Two nodes add customers to a plan by edits, while others sign up for it through the third.
func TestEditsThroughThreeNodesLoseNoBinding(t *testing.T) {
	t.Parallel()
	const path, customersEach = "/v1/accounts/" + e2e.Account, 12
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("shop", 1)
	c.Put(0, path+"/policies/free", client.Policy{})
	customer := func(node, i int) string { return fmt.Sprintf("customer-%d-%02d", node, i) }
	var want []string
	var customers client.Entities
	for n := range len(c.Nodes) * customersEach {
		want = append(want, customer(n/customersEach, n%customersEach))
		customers.Entities = append(customers.Entities, client.Entity{ID: want[n], Type: "team"})
	}
	c.Put(0, path+"/entities", customers)

	join := func(node int, id string) error {
		admin := "http://" + c.Nodes[node].Admin
		if node == 0 {
			return c.Insist(http.MethodPut, admin+path+"/entities/"+id+"/policies", client.EntityPolicies{Policies: []string{"free"}}, nil)
		}
		body := fmt.Appendf(nil, `{"entities":[%q]}`, id)
		return c.Insist(http.MethodPost, admin+"/v1/edit", client.Write{Method: http.MethodPut, Path: path + "/policies/free/bindings", Body: body, Only: []string{"entities"}}, nil)
	}
	var writers sync.WaitGroup
	for node := range c.Nodes {
		writers.Go(func() {
			for i := range customersEach {
				if err := join(node, customer(node, i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	var got client.Bindings
	if err := c.Get(1, path+"/policies/free/bindings", &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(got.Entities))); diff != "" {
		t.Errorf("on the plan (-want +got):\n%s", diff)
	}
}

func TestRaisesAndCreditsFindABudgetByWhoHasIt(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 1, nil)
	c.MakeTeam("shop", 100)
	run := func(command string) (string, int) {
		stdout, stderr, code := c.Bursar(0, strings.Fields(strings.ReplaceAll(command, "ACCOUNT", e2e.Account))...)
		return stdout + stderr, code
	}
	for _, step := range []struct {
		command, shows string
		fails          bool
	}{
		{command: "budget set ACCOUNT shop usd 20 --every day"},
		{command: "raise create ACCOUNT shop 5", shows: `"shop" has 2 budgets. Choose one with --metric, --period or --customer`, fails: true},
		{command: "raise create ACCOUNT shop 5.25 --period day"},
		{command: "raise list ACCOUNT shop --metric usd", shows: "5.25"},
		{command: "credit grant ACCOUNT shop 70 --id pack", shows: "70"}, // only one of them never resets
		{command: "raise create ACCOUNT shop-user 5", shows: "No matching budget was found for shop-user.", fails: true},
		{command: "default set ACCOUNT everybody --subject member --budget usd=20/day"},
		{command: "raise list ACCOUNT ada@acme.test", shows: "No matching budget was found for ada@acme.test.", fails: true},
		{command: "raise create ACCOUNT ada@acme.test 7.50", shows: "warning: ada@acme.test has never made a call"},
		{command: "raise list ACCOUNT ada@acme.test", shows: "7.50"},
	} {
		output, code := run(step.command)
		if failed := code != e2e.ExitDone; failed != step.fails || !strings.Contains(output, step.shows) {
			t.Fatalf("bursar %s: exit code %d, want %q in\n%s", step.command, code, step.shows, output)
		}
	}
}
