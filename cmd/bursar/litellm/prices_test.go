package litellm

import (
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
)

func TestOwnPricesFallbacksAndTheUsersHeaderAreCarriedOver(t *testing.T) {
	plan := planOf(map[string]string{"config.yaml": `
model_list:
  - {model_name: smart, litellm_params: {model: anthropic/claude-sonnet-5, api_key: k, input_cost_per_token: 0.0000018}}
  - {model_name: spare, litellm_params: {model: openai/gpt-4o, api_key: k}}
  - {model_name: own, litellm_params: {model: hosted_vllm/gpt-4o, api_base: "https://llm.example.com/v1"}}
  - {model_name: odd, litellm_params: {model: openai/house-model, api_key: k}}
router_settings: {fallbacks: [{smart: [spare, gone]}]}
general_settings: {user_header_name: X-OpenWebUI-User-Email, global_max_parallel_requests: 9}
`})
	if len(plan.Problems) > 0 || len(plan.Prices) != 1 || plan.EndUserHeader != "X-OpenWebUI-User-Email" {
		t.Fatalf("problems %v, prices %v, header %q", plan.Problems, plan.Prices, plan.EndUserHeader)
	}
	book, _ := builtinBook()
	own := &plan.Prices[0]
	if lost := price.Lost(book.Exactly("claude-sonnet-5"), own); len(lost) > 0 || own.Prices[0].Value.String() != "0.0000018" || plan.Providers[0].PriceAs["claude-sonnet-5"] != own.Name {
		t.Errorf("%s loses %v and has %s; its provider has %v", own.Name, lost, own.AppendJSON(nil), plan.Providers[0].PriceAs)
	}
	if last := plan.Providers[len(plan.Providers)-1]; last.Aliases["smart"] != "gpt-4o" || last.Priority != fallbackPriority {
		t.Errorf("the fallback is %+v", last)
	}
	for what, want := range map[string]Consequence{
		"global_max_parallel_requests": Unlimited, "has no built-in price": Refused, `The fallback "gone"`: Changed, "is self-hosted": Refused,
	} {
		if !slices.ContainsFunc(plan.Notes, func(n Remark) bool { return n.Consequence == want && strings.Contains(n.What, what) }) {
			t.Errorf("no note says %q under %s: %v", what, want, plan.Notes)
		}
	}
}
