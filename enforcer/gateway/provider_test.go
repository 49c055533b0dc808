package gateway

import (
	"slices"
	"strings"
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
	demo := Provider{ID: "demo", Kind: KindDemo, Models: []string{"*"}, Priority: -1}
	forgotten := Provider{ID: "forgotten", Kind: KindDemo}
	gpt := Provider{ID: "gpt", Kind: KindOpenAI, Models: []string{"gpt-*"}}
	every := Provider{ID: "every", Kind: KindOpenAI}
	blocked := gpt
	blocked.Sellers.Blocked = true
	listing := Provider{ID: "demo", Kind: KindDemo, Models: []string{"gpt-4o"}}
	for _, c := range []struct {
		all               []Provider
		path, model, want string
	}{
		{[]Provider{demo, gpt}, "/v1/chat/completions", "gpt-4o", "gpt"},
		{[]Provider{demo, gpt}, "/v1/chat/completions", "other", "demo"},
		{[]Provider{demo, gpt}, "/v1/messages", "gpt-4o", ""},
		{[]Provider{demo, blocked}, "/v1/chat/completions", "gpt-4o", ""},
		{[]Provider{demo, every}, "/v1/chat/completions", "other", "every"},
		{[]Provider{demo, every}, "/v1/chat/completions", "demo", "demo"},
		{[]Provider{demo, every}, "/v1/messages", "claude-opus-5", "demo"},
		{[]Provider{forgotten}, "/v1/messages", "claude-opus-5", "forgotten"},
		{[]Provider{forgotten, listing}, "/v1/messages", "claude-opus-5", "forgotten"},
		{[]Provider{forgotten, gpt}, "/v1/chat/completions", "other", ""},
		{[]Provider{forgotten, blocked}, "/v1/chat/completions", "other", ""},
		{[]Provider{forgotten, every}, "/v1/messages", "claude-opus-5", ""},
		{[]Provider{listing, every}, "/v1/chat/completions", "gpt-4o", "every"},
	} {
		if got := idsOf(routes(c.all, provider.Find(c.path), c.model)); strings.Join(got, " ") != c.want {
			t.Errorf("%s at %s goes to %q, want %q", c.model, c.path, got, c.want)
		}
	}
}

func TestOnlyAUsableSharedProviderOfItsVendorReplacesAKeyInTheEnvironment(t *testing.T) {
	t.Parallel()
	key := Provider{ID: "openai", Kind: KindOpenAI, Preset: "openai", FromEnvironment: true}
	for _, c := range []struct {
		stored Provider
		want   bool
	}{
		{Provider{ID: "main", Kind: KindOpenAI, Preset: "openai"}, true},
		{Provider{ID: "main", Kind: KindOpenAI, BaseURL: "https://api.openai.com/v1"}, true},
		{Provider{ID: "openai", Kind: KindOpenAI, BaseURL: "https://proxy.example.com/v1"}, true},
		{Provider{ID: "local", Kind: KindOpenAI, BaseURL: "https://llm.example.com/v1"}, false},
		{Provider{ID: "groq", Kind: KindOpenAI, Preset: "groq"}, false},
		{Provider{ID: "openai", Kind: KindOpenAI, Preset: "openai", Own: true}, false},
		{Provider{ID: "openai", Kind: KindOpenAI, Preset: "openai", Discarded: true}, false},
	} {
		if got := key.IsReplacedAmong([]Provider{c.stored}); got != c.want {
			t.Errorf("%+v replaces it: %v", c.stored, got)
		}
	}
}
