package enforcer

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
)

func TestGatewaysGetBuiltInAndImportedFacts(t *testing.T) {
	t.Parallel()
	n := newSoloNodeAt(t, OldestServingVersion)
	put := prices(t, `{"claude-sonnet-4-5":{"input_cost_per_token":1e-6,"max_output_tokens":777}}`, 0)
	if put.Needs() != fsm.Version5 {
		t.Errorf("prices with facts need cluster version %d", put.Needs())
	}
	n.commit(put)
	a := n.post("/v1/gateway/facts", `{"account":"acme","ids":["mine/claude-sonnet-4-5","claude-sonnet-4-5"]}`)
	if features, _ := a.json["features"].(map[string]any); a.json["max_output_tokens"] != 777.0 || features["supports_reasoning"] != true {
		t.Errorf("%d %s", a.status, a.text)
	}
	if a := n.post("/v1/gateway/facts", `{"account":"acme","ids":["unlisted"]}`); a.status != 200 || len(a.json) != 0 {
		t.Errorf("an unlisted model: %d %s", a.status, a.text)
	}
}

func TestTheFactAboutStructuredOutputNeedsVersion6(t *testing.T) {
	m, err := fsm.ParsePrices([]byte(`{"m":{"input_cost_per_token":1e-6,"supports_bedrock_converse_cache_point":false,"supports_native_structured_output":false}}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := (fsm.PutPrices{Entries: m.Entries}).Needs(); got != fsm.Version6 || (fsm.PutPriceOverride{Entry: m.Entries[0]}).Needs() != got {
		t.Errorf("it needs version %d", got)
	}
	price.DropLaterFacts(m.Entries)
	if got := (fsm.PutPrices{Entries: m.Entries}).Needs(); got != fsm.Version5 {
		t.Errorf("without it, the other fact needs version %d", got)
	}
}
