package listing

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
)

func TestANewModelHasItsLatestPredecessorsFacts(t *testing.T) {
	catalog, _ := builtin()
	own := must(price.ParseMap([]byte(`{"claude-opus-5-8":{"input_cost_per_token":1},
		"claude-opus-8":{"input_cost_per_token":1,"supports_sampling_params":true}}`)))
	book := price.Stack(must(price.NewLayer(price.Override, own.Entries)), catalog)
	for names, like := range map[string]string{
		"anthropic/claude-opus-5-9 claude-opus-5-9": "claude-opus-5-5",
		"claude-opus-5-8":                    "claude-opus-5-5", // it has only a price
		"claude-opus-5-5-20290101":           "claude-opus-5-5",
		"claude-opus-9":                      "claude-opus-8",
		"us.anthropic.claude-opus-5-9-v1:0":  "us.anthropic.claude-opus-5-5",
		"vertex_ai/claude-opus-5-9@20290101": "vertex_ai/claude-opus-5-5",
		"gemini/gemini-4.9-argon":            "gemini/gemini-4-argon",
		"azure/gpt-41 gpt-41":                "",
		"gpt-4o-prod":                        "",
		"claude-opus-1":                      "",
		"~>claude-opus-5-5 claude-nova-6":    "",
	} {
		got, want := must(Facts(book, strings.Fields(names))), must(Facts(book, strings.Fields(like)))
		if got != want || (want == 0) != (like == "") {
			t.Errorf("%s has the facts %x, and %q has %x", names, got, like, want)
		}
	}
	if must(Facts(nil, []string{"claude-opus-5-9"})) == 0 {
		t.Error("without prices, a new model has no facts")
	}
}
