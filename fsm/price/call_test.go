package price

import (
	"errors"
	"math/big"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

type amounts = map[Usage]int64

// Prices are whole dollars here, so that a cost is easy to follow.
const conditionPrices = `{
	"chat": {"litellm_provider": "acme", "input_cost_per_token": 10, "output_cost_per_token": 50, "cache_read_input_token_cost": 1,
		"cache_creation_input_token_cost": 12, "cache_creation_input_token_cost_above_12hr": 25, "output_cost_per_reasoning_token": 50,
		"input_cost_per_token_ultrafast": 60, "output_cost_per_token_ultrafast": 300,
		"regional_processing_uplift_multiplier_eu": 1.1, "regional_processing_uplift_multiplier_us": 1.2, "fedramp_uplift_multiplier": 1.5},
	"quick": {"input_cost_per_token": 10, "provider_specific_entry": {"fast": 2, "us": 1.1, "realtime_ga_only": 1},
		"search_context_cost_per_query": {"search_context_size_medium": 7}},
	"cloud": {"input_cost_per_token": 10, "regional_endpoint_uplift_multiplier": 1.1},
	"hear":  {"input_cost_per_token": 10, "input_cost_per_audio_token": 30, "cache_read_input_token_cost": 1},
	"talk":  {"input_cost_per_token": 10, "input_cost_per_audio_token": 30, "cache_creation_input_audio_token_cost": 2},
	"long":  {"input_cost_per_token": 1, "input_cost_per_image_token": 1, "input_cost_per_audio_token": 5, "input_cost_per_token_above_1k_tokens": 2},
	"swift": {"litellm_provider": "groq", "input_cost_per_token": 10},
	"plain": {"input_cost_per_token": 10},
	"free":  {"input_cost_per_token": 0},
	"see":   {"input_cost_per_token": 5, "input_cost_per_image_token": 8, "cache_read_input_token_cost": 1, "cache_read_input_image_token_cost": 2},
	"acme/container": {"code_interpreter_cost_per_session": 3}, "acme/file_search": {"file_search_cost_per_1k_calls": 2500},
	"draw": {"output_cost_per_image": 4}, "hd/1792-x-1024/draw": {"output_cost_per_image": 12}, "512-x-512/draw": {"output_cost_per_image": 2},
	"paint": {"output_cost_per_image_token": 1},
	"low/10-x-10/paint": {"input_cost_per_image": 5, "input_cost_per_pixel": 9, "output_cost_per_pixel": 0}, "high/10-x-10/paint": {"input_cost_per_image": 20},
	"sky/hd/10-x-20/dots": {"input_cost_per_pixel": 2, "output_cost_per_pixel": 0},
	"steps": {"tiered_pricing": [{"range": [0, 1000.0], "input_cost_per_token": 1}, {"range": [1000.0, 9000], "input_cost_per_token": 2}]},
	"gemini-a": {"litellm_provider": "gemini", "search_context_cost_per_query": {"search_context_size_medium": 35}},
	"gemini-b": {"litellm_provider": "gemini", "search_context_cost_per_query": {"search_context_size_medium": 14}, "web_search_billing_unit": "per_query"},
	"odd": {"input_cost_per_token": 1, "cache_read_input_token_cost": 1, "explicit_cache_read_input_token_cost": 1, "input_dbu_cost_per_token": 1},
	"new": {"input_cost_per_token": 1, "moonlight_surcharge": 2}
}`

func TestCallsCostWhatTheirConditionsSay(t *testing.T) {
	b := text(t, conditionPrices)
	type call = Call[string]
	in := amounts{InputTokens: 10}
	for _, tc := range []struct {
		name  string
		call  call
		used  amounts
		usd   int64
		marks string
	}{
		{"ultrafast", call{Model: "chat", Tier: Ultrafast}, amounts{InputTokens: 10, OutputTokens: 1}, 900, ""},
		{"reasoning follows the tier of output", call{Model: "chat", Tier: Ultrafast}, amounts{OutputTokens: 2, ReasoningTokens: 1}, 600, ""},
		{"a tier that one price lacks", call{Model: "chat", Tier: Ultrafast}, amounts{CachedTokens: 3}, 3, "service_tier.ultrafast"},
		{"a tier without a price", call{Model: "chat", Tier: Flex}, in, 100, "service_tier.flex"},
		{"cache writes for 12 hours", call{Model: "chat"}, amounts{InputTokens: 10, CacheCreationTokens: 6, CacheCreation12hTokens: 4}, 164, ""},
		{"a lifetime without a price", call{Model: "chat"}, amounts{CacheCreation1hTokens: 1}, 12, "cache_creation_1h_tokens"},
		{"cached audio that costs what text does", call{Model: "chat"}, amounts{CachedAudioTokens: 3}, 3, ""},
		{"the same by the former rule", call{Model: "chat", Former: true}, amounts{CachedAudioTokens: 3}, 30, ""},
		{"audio that is written to the cache", call{Model: "chat"}, amounts{CacheCreationAudioTokens: 1}, 12, ""},
		{"cached audio that is dearer than text", call{Model: "hear"}, amounts{CachedAudioTokens: 1}, 30, "cached_audio_tokens"},
		{"cached audio that is listed as a write", call{Model: "talk"}, amounts{CachedAudioTokens: 1}, 2, ""},
		{"images in a long prompt", call{Model: "long"}, amounts{InputImageTokens: 1001}, 2002, ""},
		{"dearer audio in a long prompt", call{Model: "long"}, amounts{InputAudioTokens: 1001}, 5005, ""},
		{"Groq's flex", call{Model: "swift", Tier: Flex}, in, 100, ""},
		{"another tier at Groq", call{Model: "swift", Tier: Priority}, in, 100, "service_tier.priority"},
		{"eu host", call{Model: "chat", Region: "eu"}, in, 110, ""},
		{"us host", call{Model: "chat", Region: "us"}, in, 120, ""},
		{"FedRAMP", call{Model: "chat", Region: "fedramp"}, in, 150, ""},
		{"a cloud's region", call{Model: "cloud", Region: "us-east5"}, in, 110, ""},
		{"global", call{Model: "cloud", Region: "global"}, in, 100, ""},
		{"one price everywhere", call{Model: "plain", Region: "us"}, in, 100, ""},
		{"a region without a price", call{Model: "quick", Region: "eu"}, in, 100, "region.eu"},
		{"speed and region leave fees alone", call{Model: "quick", Speed: "fast", Region: "us"}, amounts{InputTokens: 10, SearchQueries: 1}, 227, ""},
		{"the factor does not", call{Model: "quick", Speed: "fast", Factor: Decimal{5, 1}}, amounts{InputTokens: 10, SearchQueries: 2}, 107, ""},
		{"a speed without a price", call{Model: "quick", Speed: "warp 9"}, in, 100, "speed.warp_9"},
		{"free under all conditions", call{Model: "free", Speed: "fast", Tier: Flex}, in, 0, ""},
		{"cached images", call{Model: "see"}, amounts{InputTokens: 10, InputImageTokens: 6, CachedTokens: 5, CachedImageTokens: 4}, 15 + 16 + 1 + 8, ""},
		{"cached images that only overlap", call{Model: "see"}, amounts{InputTokens: 10, InputImageTokens: 8, CachedTokens: 9}, 8 + 2 + 14, ""},
		{"the provider's tools", call{Model: "chat"}, amounts{FileSearches: 2, Containers: 1}, 8, ""},
		{"the prefix names the provider", call{Model: "plain", PriceAs: []string{"acme/plain"}}, amounts{Containers: 1}, 3, ""},
		{"a tool without a price", call{Model: "plain"}, amounts{InputTokens: 1, Containers: 1}, 10, "containers"},
		{"size and quality", call{Model: "draw", Size: "1792x1024", Quality: "hd"}, amounts{OutputImages: 2}, 24, ""},
		{"size alone", call{Model: "draw", Size: "512x512"}, amounts{OutputImages: 1}, 2, ""},
		{"no size", call{Model: "draw"}, amounts{OutputImages: 1}, 4, ""},
		{"a size without a price", call{Model: "draw", Size: "9x9"}, amounts{OutputImages: 1}, 4, "image_size"},
		{"by the image, not by its pixels", call{Model: "paint", Size: "10x10", Quality: "low"}, amounts{OutputImages: 1}, 5, ""},
		{"unknown quality costs the most", call{Model: "paint", Size: "10x10"}, amounts{OutputImages: 1}, 20, "image_size"},
		{"tokens, not the image again", call{Model: "paint", Size: "10x10", Quality: "low"}, amounts{OutputImages: 1, OutputImageTokens: 3}, 3, ""},
		{"pixels", call{Model: "sky/dots", Size: "10x20", Quality: "hd"}, amounts{OutputImages: 2}, 800, ""},
		{"first range", call{Model: "steps"}, amounts{InputTokens: 1000}, 1000, ""},
		{"second range", call{Model: "steps"}, amounts{InputTokens: 1001}, 2002, ""},
		{"searches by the prompt", call{Model: "gemini-a"}, amounts{SearchQueries: 3}, 35, ""},
		{"searches by the query", call{Model: "gemini-b"}, amounts{SearchQueries: 3}, 42, ""},
		{"a gap that does not apply", call{Model: "odd"}, in, 10, ""},
		{"a gap that applies", call{Model: "odd"}, amounts{CachedTokens: 1}, 1, "explicit_cache_read_input_token_cost"},
		{"a key that nobody has seen", call{Model: "new"}, in, 10, "moonlight_surcharge"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var d Detail
			got, err := Of(b, &tc.call, quantities(tc.used), &d)
			marks := strings.ReplaceAll(strings.Join(d.Uncertain, " "), "price.", "")
			if err != nil || got.Nano != tc.usd*1e9 || marks != tc.marks {
				t.Fatalf("%+v, %v, marks %q; want $%d, %q; terms %+v", got, err, marks, tc.usd, tc.marks, d.Terms)
			}
			if sum, err := Sum(d.Terms); sum != got.Nano || err != nil {
				t.Errorf("the terms add up to %d (%v), the cost is %d", sum, err, got.Nano)
			}
			if plain, _ := Of(b, &tc.call, quantities(tc.used), nil); plain != got {
				t.Errorf("without detail %+v, with it %+v", plain, got)
			}
		})
	}
}

func TestCostSaysWhatHasNoPrice(t *testing.T) {
	b := text(t, conditionPrices)
	got, _ := Of(b, &Call[string]{Model: "quick", PriceAs: []string{"x"}, Tier: Priority, Speed: "warp", Region: "eu"}, quantities(amounts{InputTokens: 1, Pages: 1}), nil)
	want := Cost{Nano: 10e9, Model: "quick", Layer: Imported, Name: 1, NoUsage: Pages, NoTier: true, NoSpeed: true, NoRegion: true}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if got, err := Of(nil, &Call[string]{Model: "quick"}, quantities(amounts{InputTokens: 1}), nil); got != (Cost{}) || err != nil {
		t.Errorf("without a book: %+v, %v", got, err)
	}
	huge := text(t, `{"m": {"input_cost_per_token": 999999, "input_cost_per_pixel": 1}}`)
	for _, used := range []amounts{{InputTokens: 1}, {OutputImages: MaxCost}} {
		if _, err := Of(huge, &Call[string]{Model: "m", Size: "9x9", Factor: Decimal{Coef: 2}}, quantities(used), nil); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%v: %v", used, err)
		}
	}
}

func TestOldRuleIgnoresExtendedUsages(t *testing.T) {
	m := text(t, conditionPrices).Find([]byte("chat"))
	q := quantities(amounts{InputTokens: 10, CacheCreationTokens: 6, CacheCreation12hTokens: 4, Containers: 1})
	q.Set(Pages, 15, 1)
	var terms []Term
	if nano, complete, _ := m.Cost(q, Standard, &terms); nano != 112e9 || !complete {
		t.Errorf("%d, complete %v, terms %+v", nano, complete, terms)
	}
}

func TestBothRulesAgreeOnPlainCalls(t *testing.T) {
	_, m, b := realMap(t)
	for _, e := range m.Entries {
		for _, input := range []int64{1_000, 300_000} {
			q := quantities(amounts{InputTokens: input, CachedTokens: 300, CacheCreationTokens: 200, OutputTokens: 50, ReasoningTokens: 7})
			old, complete, _ := b.Find([]byte(e.Name)).Cost(q, Standard, nil)
			if got, _ := Of(b, &Call[string]{Model: e.Name}, q, nil); got.Nano != old || got.Complete != complete {
				t.Errorf("%s: %+v, by the old rule %d, %v", e.Name, got, old, complete)
			}
		}
	}
}

func TestNamesAreTriedInOrderAndLayersFromTheTop(t *testing.T) {
	layer := func(kind Layer, names string) *Book {
		m, err := ParseMap([]byte(strings.ReplaceAll(names, "$", `"input_cost_per_token": 1`)))
		if err != nil {
			t.Fatal(err)
		}
		b, _ := NewLayer(kind, m.Entries)
		return b
	}
	b := Stack(
		layer(Override, `{"mine": {$}, "sol-2": {$}}`),
		layer(Imported, `{"a": {$}, "p/a": {$}, "q/*": {$}, "b": {$}, "ft:c": {$}, "ft:c:acme:*": {$}, "x": {"alias_of": "y"}, "y": {"alias_of": "x"}}`),
		layer(Builtin, `{"p/b": {$}, "p/mine": {$}, "sol-2": {$, "litellm_provider": "p"}, "latest": {"alias_of": "sol-2"}, "z": {$}, "lost": {"alias_of": "gone"}}`),
	)
	for names, want := range map[string]string{
		"p/a a": "imported p/a", "r/a a": "imported a", "p/b b": "imported b", "p/mine mine": "override mine", "z": "builtin z",
		"q/a a": "imported a", "q/new new a": "imported q/*",
		"ft:c:org::id": "imported ft:c", "ft:c:acme::id": "imported ft:c:acme:*", "p/ft:c:org::id ft:c:org::id a": "imported ft:c",
		"latest": "override sol-2", "p/sol-2": "override sol-2", "lost z": "builtin z", "x": "", "nothing": "", "draft:c:x": "",
	} {
		list := strings.Fields(names)
		got := ""
		if m, _ := Lookup(b, &Call[string]{PriceAs: list[:len(list)-1], Model: list[len(list)-1]}); m != nil {
			got = m.Layer().String() + " " + m.Name
		}
		if got != want {
			t.Errorf("%s: %q, want %q", names, got, want)
		}
	}
	if names, _ := b.Known("sol-2"); len(names) != 2 {
		t.Errorf("an override hides the provider from policies: %q", names)
	}
}

func TestPricingACallAllocatesNothing(t *testing.T) {
	b := text(t, conditionPrices)
	long := []byte("acme/ft:" + strings.Repeat("long", 20) + ":org::id")
	names := [][]byte{long, []byte("acme/nothing")}
	speed, region, size, factor := []byte("warp"), []byte("eu"), []byte("1792x1024"), []byte("0.85")
	for _, model := range [][]byte{[]byte("chat"), []byte("draw"), long} {
		if n := testing.AllocsPerRun(10, func() {
			f, _ := ParseFactor(factor)
			var q Quantities
			for _, u := range [...]Usage{InputTokens, OutputImages, Containers} {
				q.Set(u, 5, 0)
			}
			Of(b, &Call[[]byte]{Model: model, PriceAs: names, Tier: Flex, Speed: speed, Region: region, Size: size, Quality: long, Factor: f}, q, nil)
		}); n != 0 {
			t.Errorf("%s: %v allocations", model, n)
		}
	}
}

func TestProductOfPricesIsOffByHalfItsLastDigitAtMost(t *testing.T) {
	decimal := rapid.Custom(func(t *rapid.T) Decimal {
		scale := rapid.IntRange(0, maxScale).Draw(t, "scale")
		return Decimal{Coef: rapid.Uint64Range(0, pow10(min(maxDigits, scale+6))-1).Draw(t, "coef"), Scale: uint8(scale)}
	})
	rapid.Check(t, func(t *rapid.T) {
		a, b := decimal.Draw(t, "a"), decimal.Draw(t, "b")
		exact := new(big.Rat).Mul(rational(a), rational(b))
		got, ok := a.times(b)
		if fits := exact.Cmp(big.NewRat(maxPrice, 1)) <= 0; ok != fits {
			t.Fatalf("%s × %s fits: %v", a, b, ok)
		}
		off := new(big.Rat).Sub(exact, rational(got))
		bound := new(big.Rat).Mul(exact, big.NewRat(5, 1e18))
		if bound.Add(bound, new(big.Rat).SetFrac(big.NewInt(5), power(maxScale+1))); ok && off.Abs(off).Cmp(bound) > 0 {
			t.Fatalf("%s × %s = %s", a, b, got)
		}
	})
}

func FuzzParseFactor(f *testing.F) {
	for text, ok := range map[string]bool{"0.85": true, "1": true, "1000": true, "1.10": true, "0.000000001": true,
		"": false, "0": false, "1000.1": false, ".5": false, "5.": false, "1.2.3": false, "-1": false, "1e3": false, "0.0000000001": false, "18446744073709551617": false} {
		if _, err := ParseFactor(text); (err == nil) != ok {
			f.Errorf("%q: %v", text, err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := ParseFactor(text); err == nil {
			if want, err := ParseDecimal(text); got != want || err != nil {
				t.Fatalf("%q is %v, as a decimal %v (%v)", text, got, want, err)
			}
		}
	})
}

func TestAPriceFoundByALessExactNameIsMarked(t *testing.T) {
	b := text(t, `{"sky/eu/a": {"input_cost_per_token": 2}, "sky/a": {"input_cost_per_token": 1}, "sky/b": {"input_cost_per_token": 1},
		"c": {"litellm_provider": "maker", "input_cost_per_token": 1}, "own": {"input_cost_per_token": 1}}`)
	for model, want := range map[string]string{"a": "", "b": "price.approximate", "c": "price.approximate", "own": ""} {
		var q Quantities
		q.Set(InputTokens, 1, 0)
		var d Detail
		cost, err := Of(b, &Call[string]{Model: model, PriceAs: []string{"sky/eu/" + model, Approximate, "sky/" + model}}, q, &d)
		if got := strings.Join(d.Uncertain, " "); got != want || cost.Nano == 0 || err != nil {
			t.Errorf("%s costs %+v with the marks %q, want %q: %v", model, cost, got, want, err)
		}
	}
}
