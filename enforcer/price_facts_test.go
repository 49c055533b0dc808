package enforcer

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestGatewaysGetBuiltInAndImportedFacts(t *testing.T) {
	t.Parallel()
	n := newSoloNodeAt(t, schema.OldestServingVersion)
	put := prices(t, `{"claude-sonnet-4-5":{"input_cost_per_token":1e-6,"max_output_tokens":777}}`, 0)
	n.commit(put)
	a := n.post("/v1/gateway/facts", `{"account":"acme","ids":["mine/claude-sonnet-4-5","claude-sonnet-4-5"]}`)
	if features, _ := a.json["features"].(map[string]any); a.json["max_output_tokens"] != 777.0 || features["supports_reasoning"] != true {
		t.Errorf("%d %s", a.status, a.text)
	}
	if a := n.post("/v1/gateway/facts", `{"account":"acme","ids":["unlisted"]}`); a.status != 200 || len(a.json) != 0 {
		t.Errorf("an unlisted model: %d %s", a.status, a.text)
	}
}
