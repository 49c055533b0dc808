package gateway

import (
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestOwnProvidersAreAskedFirstThenByPriority(t *testing.T) {
	t.Parallel()
	all := []Provider{
		{ID: "own-later", Kind: KindOpenAI, Own: true, Priority: 9},
		{ID: "own", Kind: KindOpenAI, Own: true, Priority: 5},
		{ID: "spare", Kind: KindOpenAI, Priority: 1},
		{ID: "claude", Kind: KindAnthropic},
		{ID: "all", Kind: KindOpenAI},
	}
	var order []string
	for _, to := range routes(all, provider.Find("/v1/chat/completions"), "m") {
		order = append(order, to.ID)
	}
	if want := []string{"own", "own-later", "all", "spare"}; !slices.Equal(order, want) {
		t.Errorf("asked in the order %v, want %v", order, want)
	}
}

func TestDemoDoesNotStandInForARealProvider(t *testing.T) {
	t.Parallel()
	all := []Provider{{ID: "demo", Kind: KindDemo}, {ID: "real", Kind: KindOpenAI, Models: []string{"gpt-*"}, Priority: -1}}
	for model, want := range map[string]string{"gpt-4o": "real", "other": "demo"} {
		if to := routes(all, provider.Find("/v1/chat/completions"), model); len(to) != 1 || to[0].ID != want {
			t.Errorf("%s goes to %+v, want %s alone", model, to, want)
		}
	}
}
