package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const withoutUsage = `"explain":false`

// nodeWithBudget has a paid model and a free one, and one hard budget of 1,000 for some models, or for all.
func nodeWithBudget(t *testing.T, capability string, models ...string) *soloNode {
	n := newSoloNode(t)
	n.commit(prices(t, `{"small": {"input_cost_per_token": 1e-09, "output_cost_per_token": 2e-09},
		"free": {"input_cost_per_token": 0, "output_cost_per_token": 0}}`, 0))
	n.assign("team", schema.CapTokens, 1e12, schema.EveryMonth, schema.Hard) // the node's usual budget must refuse nothing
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
		`"usage":{"tokens":1}`:                                    "usd tokens",
		`"usage":{"output_tokens":1}`:                             "usd tokens",
		`"usage":{"tokens":1,"usd":0}`:                            "tokens",
		`"usage":{"requests":1}`:                                  "",
		`"model":"small","usage":{"requests":0}`:                  "",
		`"model":"small","usage":{"requests":1,"usd":0}`:          "",
		`"model":"small","usage":{"requests":1,"input_tokens":0}`: "",
	}
	for budget, n := range map[string]*soloNode{
		"usd":    nodeWithBudget(t, schema.CapUSD),
		"tokens": nodeWithBudget(t, schema.CapTokens),
		"listed": nodeWithBudget(t, schema.CapUSD, "small"),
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
	n := nodeWithBudget(t, schema.CapUSD)
	n.record("all", `"usage":{"usd":1000}`)
	n.policies(map[string][]string{"lenient": {"acme"}}, access.Policy{ID: "lenient", AllowUnpriced: true})
	for check, want := range map[string]bool{`"model":"new"`: true, `"model":"small"`: false, withoutUsage: false} {
		if a := n.checkOf(check); a.json["allowed"] != want {
			t.Errorf("%s: %s", check, a.text)
		}
	}
}

func TestTokensWithoutAModelAreUncertainUnderAMoneyBudget(t *testing.T) {
	t.Parallel()
	for budget, n := range map[string]*soloNode{
		"usd":    nodeWithBudget(t, schema.CapUSD),
		"tokens": nodeWithBudget(t, schema.CapTokens),
		"listed": nodeWithBudget(t, schema.CapUSD, "small"),
	} {
		for i, c := range []struct{ event, uncertainUnder string }{
			{`"usage":{"tokens":9}`, "usd"},
			{tenAndOne, "usd"},
			{`"usage":{"tokens":9,"usd":0}`, ""},
			{`"usage":{"requests":1}`, ""},
			{`"model":"small",` + tenAndOne, ""},
		} {
			if l := n.record(fmt.Sprint("e", i), c.event); l.Event.Uncertain() != (c.uncertainUnder == budget) {
				t.Errorf("under %s, %s has %+v", budget, c.event, l.Event.Billing)
			}
		}
		n.verified()
	}
}

func TestACallThatOmitsItsRequestsNeedsOneLeft(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, schema.CapRequests)
	n.assign("team", schema.CapRequests, 1e12, schema.EveryDay, schema.Hard) // the node's usual budget must refuse nothing
	isCall := map[string]bool{
		`"usage":{"tokens":5}`:                                       false,
		`"model":"small","usage":{"input_tokens":5}`:                 true,
		`"model":"small","usage":{"usd":5}`:                          true,
		`"model":"small","usage":{"tokens":5},"reserve_ttl_ms":1000`: true,
		`"model":"small","usage":{"tokens":5,"requests":0}`:          false,
		`"usage":{"usd":5}`:                                          false,
	}
	n.record("most", `"usage":{"requests":999}`)
	for check := range isCall {
		if a := n.checkOf(check); a.json["allowed"] != true {
			t.Errorf("with 1 request left, %s: %s", check, a.text)
		}
	}
	call := &Call{Account: []byte("acme"), Entities: [][]byte{[]byte("alice")}, Usage: []Usage{{Capability: []byte(schema.CapTokens), Amount: 9}}}
	call.Model = []byte("small")
	d := new(Decision)
	if n.decides(t, call, d); call.needed != neededNobody {
		t.Error("with 1 request left, a check has needed another node")
	}
	n.record("rest", `"usage":{"requests":1}`)
	for check, refused := range isCall {
		if a := n.checkOf(check); (a.code() == "budget_exhausted") != refused {
			t.Errorf("with no request left, %s: %s", check, a.text)
		}
	}
}

func TestACheckOfUnknownCostIsLocalAndAllocatesNothing(t *testing.T) {
	n := nodeWithBudget(t, schema.CapUSD)
	n.record("most", `"usage":{"usd":999}`)
	total := []Usage{{Capability: []byte(schema.CapTokens), Amount: 9}}
	for _, call := range []*Call{{}, {Model: []byte("small")}, {Usage: total}} {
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
	n := nodeWithBudget(t, schema.CapTokens)
	n.checkOf(`"usage":{"tokens":300},"reserve_ttl_ms":600000`)
	id := n.checkOf(`"usage":{"tokens":600},"reserve_ttl_ms":600000`).json["reservation"].(string)
	a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":600000,"add":{"tokens":200},"step":1}`)
	const want = "600 tokens of 1,000 tokens used, and 300 tokens reserved. This request needs 200 tokens."
	if message, _ := a.json["message"].(string); !strings.HasSuffix(message, want) {
		t.Errorf("%s, want %s", a.text, want)
	}
}

func TestATotalIsPricedAsInput(t *testing.T) {
	t.Parallel()
	n := nodeWithBudget(t, schema.CapUSD)
	for i, c := range []struct {
		call      string
		usd       int64
		uncertain bool
	}{
		{`"model":"small","usage":{"tokens":90}`, 90, true},
		{`"model":"small","usage":{"tokens":90,"input_tokens":0}`, 90, true},
		{`"model":"small","usage":{"tokens":90,"input_tokens":1}`, 90, true},
		{`"model":"small","usage":{"tokens":90,"output_tokens":10}`, 100, true},
		{`"model":"small","usage":{"tokens":90,"reasoning_tokens":10}`, 100, true},
		{`"model":"small","usage":{"tokens":9,"input_tokens":8,"output_tokens":1}`, 10, false},
		{`"model":"small","usage":{"tokens":1,"input_tokens":8}`, 8, false},
		{`"model":"small","usage":{"tokens":5},"parts":[{"usage":{"tokens":7}}]`, 12, true},
		{`"model":"free","usage":{"tokens":90}`, 0, false},
	} {
		heldBefore := n.heldUSD()
		id, _ := n.checkOf(c.call + `,"reserve_ttl_ms":10000`).json["reservation"].(string)
		if held := n.heldUSD() - heldBefore; held != c.usd {
			t.Errorf("%s reserves %d, want %d", c.call, held, c.usd)
		}
		before := n.used(schema.CapUSD)
		l := n.record(fmt.Sprint("e", i), fmt.Sprintf(`%s,"reservation":%q`, c.call, id))
		if usd := n.used(schema.CapUSD) - before; usd != c.usd || l.Event.Uncertain() != c.uncertain {
			t.Errorf("%s costs %d with %+v, want %d", c.call, usd, l.Event.Billing, c.usd)
		}
	}
	if a := n.checkOf(`"model":"small","usage":{"tokens":1001}`); a.json["allowed"] != false {
		t.Errorf("a total beyond the limit: %s", a.text)
	}
	n.verified()
}
