package price

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFactsSurviveJSONAndTheCompactForm(t *testing.T) {
	e, err := ParseEntry("m", []byte(`{"input_cost_per_token":1e-6,"max_output_tokens":8192.0,"supports_reasoning":true,
		"supports_sampling_params":false,"supports_prompt_caching":"perhaps","supports_telepathy":true}`))
	want := map[string]bool{"supports_reasoning": true, "supports_sampling_params": false}
	if diff := cmp.Diff(want, maps.Collect(e.Facts.Features())); err != nil || diff != "" || e.Facts.MaxOutput() != 8192 {
		t.Fatalf("%v, a limit of %d, features:\n%s", err, e.Facts.MaxOutput(), diff)
	}
	if again, err := ParseEntry("m", e.AppendJSON(nil)); err != nil || !again.Equal(&e) {
		t.Errorf("%s is read as %+v (%v)", e.AppendJSON(nil), again, err)
	}
	text, _ := AppendCompact(nil, []Entry{e})
	if again, err := ParseCompact(string(text)); err != nil || len(again) != 1 || !again[0].Equal(&e) {
		t.Errorf("%s is read as %+v (%v)", text, again, err)
	}
}

func TestEachFactIsFromTheHighestLayerThatHasIt(t *testing.T) {
	layer := func(l Layer, priceMap string) *Book {
		m, err := ParseMap([]byte(priceMap))
		if err != nil {
			t.Fatal(err)
		}
		b, err := NewLayer(l, m.Entries)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	book := Stack(
		layer(Override, `{"m":{"input_cost_per_token":1,"supports_reasoning":false},"prod":{"alias_of":"m"}}`),
		layer(Builtin, `{"m":{"max_output_tokens":100,"supports_reasoning":true,"supports_prompt_caching":true}}`))
	want := map[string]bool{"supports_reasoning": false, "supports_prompt_caching": true}
	for _, names := range [][]string{{"m"}, {"unknown", "prod"}} {
		f := FactsOf(book, names)
		if diff := cmp.Diff(want, maps.Collect(f.Features())); diff != "" || f.MaxOutput() != 100 {
			t.Errorf("%q: a limit of %d, features:\n%s", names, f.MaxOutput(), diff)
		}
	}
	if f := FactsOf(book, []string{"unknown"}); f != 0 {
		t.Errorf("an unknown model has the facts %x", f)
	}
}
