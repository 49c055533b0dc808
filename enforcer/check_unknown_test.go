package enforcer

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

const withoutUsage = `"explain":false`

// nodeWithBudget has a paid model and a free one, and one hard budget of 1,000 for some models, or for all.
func nodeWithBudget(t *testing.T, capability string, models ...string) *soloNode {
	n := newSoloNode(t)
	n.commit(prices(t, `{"small": {"input_cost_per_token": 1e-09, "output_cost_per_token": 2e-09},
		"free": {"input_cost_per_token": 0, "output_cost_per_token": 0}}`, 0))
	n.assign("team", fsm.CapTokens, 1e12, fsm.EveryMonth, fsm.Hard) // the node's usual budget must refuse nothing
	a := lifetimeTokens(1_000)[0]
	a.ID, a.Entity, a.Capability, a.Models = "asg_unknown", "team", capability, models
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: a}}})
	return n
}

func TestAnUnknownAmountNeedsSomethingLeft(t *testing.T) {
	t.Parallel()
	refusedBy := map[string]string{ // the spent budgets that refuse a check
		withoutUsage:                                              "usd tokens",
		`"reserve_ttl_ms":1000`:                                   "usd tokens",
		`"model":"small"`:                                         "usd tokens listed",
		`"model":"small","usage":{"requests":1}`:                  "usd tokens listed",
		`"model":"small","usage":{"tokens":1}`:                    "usd tokens listed",
		`"model":"free","alternatives":[{"model":"small"}]`:       "usd tokens listed",
		`"model":"free"`:                                          "tokens",
		`"model":"free","usage":{"tokens":1}`:                     "tokens",
		`"usage":{"tokens":1}`:                                    "tokens",
		`"usage":{"requests":1}`:                                  "",
		`"model":"small","usage":{"requests":0}`:                  "",
		`"model":"small","usage":{"requests":1,"usd":0}`:          "",
		`"model":"small","usage":{"requests":1,"input_tokens":0}`: "",
	}
	for budget, n := range map[string]*soloNode{
		"usd":    nodeWithBudget(t, fsm.CapUSD),
		"tokens": nodeWithBudget(t, fsm.CapTokens),
		"listed": nodeWithBudget(t, fsm.CapUSD, "small"),
	} {
		n.record("most", `"model":"small","usage":{"usd":999,"tokens":999}`)
		for check := range refusedBy {
			if a := n.checkOf(check); a.json["allowed"] != true {
				t.Errorf("with 1 left of %s, %s: %s", budget, check, a.text)
			}
		}
		for check, by := range map[string]string{
			`"model":"small","usage":{"output_images":1}`: "usd listed",
			`"model":"new","usage":{"input_tokens":1}`:    "usd",
		} {
			if a := n.checkOf(check); (a.code() == "model_unpriced") != strings.Contains(by, budget) {
				t.Errorf("without a price, under %s, %s: %s", budget, check, a.text)
			}
		}
		n.record("rest", `"model":"small","usage":{"usd":1,"tokens":1}`)
		for check, by := range refusedBy {
			if a := n.checkOf(check); (a.code() == "budget_exhausted") != strings.Contains(by, budget) {
				t.Errorf("with nothing left of %s, %s: %s", budget, check, a.text)
			}
		}
	}
}

func TestAPolicyKeepsUnpricedModelsOutsideASpentBudget(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, fsm.CapUSD)
	n.record("all", `"usage":{"usd":1000}`)
	n.policies(map[string][]string{"lenient": {"acme"}}, access.Policy{ID: "lenient", AllowUnpriced: true})
	for check, want := range map[string]bool{`"model":"new"`: true, `"model":"small"`: false, withoutUsage: false} {
		if a := n.checkOf(check); a.json["allowed"] != want {
			t.Errorf("%s: %s", check, a.text)
		}
	}
}

func TestTokensWithoutACostGetAWarning(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, fsm.CapUSD)
	for check, want := range map[string]bool{
		tenAndOne:              true,
		`"usage":{"tokens":9}`: true,
		`"model":"small","usage":{"tokens":100000000}`: true,
		`"model":"free","usage":{"tokens":9}`:          false,
		`"usage":{"tokens":9,"usd":0}`:                 false,
		`"model":"small",` + tenAndOne:                 false,
		withoutUsage:                                   false,
	} {
		a := n.checkOf(check)
		if strings.Contains(a.text, `"code":"cost_unknown"`) != want {
			t.Errorf("%s: %s, want a warning: %v", check, a.text, want)
		}
		if want && a.json["priced"] == true {
			t.Errorf("%s counts as priced", check)
		}
	}
}

func TestACheckOfUnknownCostIsLocalAndAllocatesNothing(t *testing.T) {
	n := nodeWithBudget(t, fsm.CapUSD)
	n.record("most", `"usage":{"usd":999}`)
	total := []Usage{{Capability: []byte(fsm.CapTokens), Amount: 9}}
	for _, call := range []*Call{{}, {Model: []byte("small")}, {Model: []byte("small"), Usage: total}, {Usage: total}} {
		call.Account, call.Entities = []byte("acme"), [][]byte{[]byte("alice")}
		call.DefaultUsage()
		d := new(Decision)
		if allocs := testing.AllocsPerRun(200, func() { n.decides(t, call, d) }); allocs != 0 && !raceEnabled {
			t.Errorf("%+v: %v allocations", call, allocs)
		}
		if call.needed != neededNobody {
			t.Errorf("%+v has needed another node", call)
		}
	}
}

func TestARefusedGrowthCountsItsOwnAmountAsUsed(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, fsm.CapTokens)
	n.checkOf(`"usage":{"tokens":300},"reserve_ttl_ms":600000`)
	id := n.checkOf(`"usage":{"tokens":600},"reserve_ttl_ms":600000`).json["reservation"].(string)
	a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":600000,"add":{"tokens":200},"step":1}`)
	const want = "600 tokens of 1,000 tokens used, and 300 tokens reserved. This request needs 200 tokens."
	if message, _ := a.json["message"].(string); !strings.HasSuffix(message, want) {
		t.Errorf("%s, want %s", a.text, want)
	}
}

func TestATotalBeyondItsInputAndOutputHasAnUnknownCost(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, fsm.CapUSD)
	warns := map[string]bool{
		`"model":"small","usage":{"tokens":9000,"input_tokens":0}`:                true,
		`"model":"small","usage":{"tokens":9000,"cached_tokens":0}`:               true,
		`"model":"small","usage":{"tokens":9000,"input_tokens":1}`:                true,
		`"model":"small","usage":{"tokens":9,"input_tokens":8,"output_tokens":1}`: false,
	}
	for check, want := range warns {
		if a := n.checkOf(check); strings.Contains(a.text, `"code":"cost_unknown"`) != want {
			t.Errorf("%s: %s, want a warning: %v", check, a.text, want)
		}
	}
	n.record("all", `"usage":{"usd":1000}`)
	for check := range warns {
		if a := n.checkOf(check); a.code() != "budget_exhausted" {
			t.Errorf("with nothing left, %s: %s", check, a.text)
		}
	}
}
