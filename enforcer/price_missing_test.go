package enforcer

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func warnsOfUnpriced(a response) bool {
	return a.json["allowed"] == true && strings.Contains(a.text, `"warnings":[{"code":"model_unpriced","entity":"team","capability":"usd","limit":10000,`)
}

func TestAnUnpricedModelIsWarnedOfOrRefusedUnderAHardDollarBudget(t *testing.T) {
	t.Parallel()
	unpriced := map[string]bool{
		`"model":"gpt4o",` + tenAndOne:                                          true,
		`"model":"gpt4o"`:                                                       true,
		`"model":"gpt4o","reserve_ttl_ms":1000,` + tenAndOne:                    true,
		`"model":"small","speed":"fast",` + tenAndOne:                           true,
		`"model":"small","usage":{"output_images":1}`:                           true,
		`"model":"small","alternatives":[{"model":"new"}],` + tenAndOne:         true,
		`"parts":[{"model":"new",` + tenAndOne + `}]`:                           true,
		`"model":"small",` + tenAndOne:                                          false,
		`"model":"small","usage":{"tokens":10}`:                                 false,
		`"model":"own","price_as":["cloud/own"],` + tenAndOne:                   false,
		`"model":"gpt4o","usage":{"usd":5,"input_tokens":10}`:                   false,
		`"model":"gpt4o","usage":{"requests":0}`:                                false,
		`"model":"small","parts":[{"usage":{"search_queries":1}}],` + tenAndOne: false,
		tenAndOne: false,
	}
	n := pricedNode(t, schema.LatestVersion)
	for more, want := range unpriced {
		a := n.checkOf(more)
		namesRemedy := a.code() == "model_unpriced" && strings.Contains(a.text, "An owner can allow unpriced models in a policy.")
		if namesRemedy != want || a.json["allowed"] == want {
			t.Errorf("%s without a policy: %s, want a refusal: %v", more, a.text, want)
		}
		if want && !strings.Contains(a.text, `"message":"The model `) {
			t.Errorf("%s: the message does not begin as a sentence: %s", more, a.text)
		}
	}
	n.policies(map[string][]string{"strict": {"acme"}}, access.Policy{ID: "strict", RefuseUnpriced: true})
	for more, want := range unpriced {
		if a := n.checkOf(more); (a.code() == "model_unpriced" && a.json["policy"] == "strict") != want || a.json["allowed"] == want {
			t.Errorf("%s: %s, want a refusal: %v", more, a.text, want)
		}
	}
	n.policies(map[string][]string{"lenient": {"alice"}}, access.Policy{ID: "lenient", AllowUnpriced: true})
	for more, want := range unpriced {
		if a := n.checkOf(more); a.json["allowed"] != true || warnsOfUnpriced(a) != want {
			t.Errorf("%s with a policy that allows it: %s, want a warning: %v", more, a.text, want)
		}
	}
}

func TestAnUnpricedModelPassesWhereNoHardBudgetCountsItsCost(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.assign("team", schema.CapTokens, 1_000, schema.EveryMonth, schema.Hard)
	n.assign("team", schema.CapUSD, 10_000, schema.EveryMonth, schema.Soft)
	n.policies(map[string][]string{"strict": {"acme"}}, access.Policy{ID: "strict", RefuseUnpriced: true})
	if a := n.checkOf(`"model":"gpt4o",` + tenAndOne); a.code() != "ok" || strings.Contains(a.text, "model_unpriced") {
		t.Error(a.text)
	}
}

func TestAPolicyThatOnlyObservesAllowsNoUnpricedCall(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.policies(map[string][]string{"trial": {"acme"}}, access.Policy{ID: "trial", Observe: true, AllowUnpriced: true})
	if a := n.checkOf(`"model":"gpt4o"`); a.code() != "model_unpriced" {
		t.Error(a.text)
	}
}

func TestARateLimitDoesNotHideTheBudgetsOfTheCallThatHasUsedItUp(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.policies(map[string][]string{"slow": {"acme"}}, access.Policy{
		ID: "slow", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 1, Every: "day"}},
	})
	for _, want := range []string{"ok", "rate_limited"} {
		if a := n.checkOf(`"model":"small",` + tenAndOne); a.code() != want {
			t.Fatalf("%s, want %s", a.text, want)
		}
	}
	if a := n.checkOf(`"model":"new","explain":true,"usage":{"requests":0,"usd":0}`); !strings.Contains(a.text, `"chain":[{`) {
		t.Error(a.text)
	}
	for usage, want := range map[string]bool{`{"requests":0}`: true, `{"requests":1}`: false, `{"tokens":0}`: false} {
		if a := n.checkOf(`"model":"small","explain":true,"usage":` + usage); (a.json["allowed"] == true) != want {
			t.Errorf("%s: %s", usage, a.text)
		}
	}
}

func TestAStandInLendsItsPriceAndNothingElse(t *testing.T) {
	const call = `"model":"new","price_as":["~>cloud/own"],` + tenAndOne
	for want, policies := range map[string][]access.Policy{
		"ok":             {{RefuseUnpriced: true}, {Models: access.Lists{Block: []string{"own"}}}},
		"model_blocked":  {{Models: access.Lists{Allow: []string{"cloud/own", "*own"}}}},
		"model_unpriced": {{Strict: true}},
	} {
		for _, p := range policies {
			n := pricedNode(t, schema.LatestVersion)
			p.ID = "p"
			n.policies(map[string][]string{"p": {"acme"}}, p)
			if a := n.checkOf(call); a.code() != want || warnsOfUnpriced(a) || p.Strict != strings.Contains(a.text, "does not use the provider's fallback prices.\"") {
				t.Errorf("under %+v: %s, want %s", p, a.text, want)
			}
		}
	}
	if (schema.Models{"own"}).Lists("new", &schema.Conditions{PriceAs: []string{"~>cloud/own"}}) {
		t.Error("the relative's budget counts the call")
	}
}
