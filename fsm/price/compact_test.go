package price

import (
	"slices"
	"strings"
	"testing"
)

func sameEntries(a, b []Entry) bool {
	return slices.EqualFunc(a, b, func(a, b Entry) bool { return a.Equal(&b) })
}

func TestEntriesSurviveBothForms(t *testing.T) {
	_, real, _ := realMap(t)
	made, err := ParseMap([]byte(conditionPrices))
	if err != nil {
		t.Fatal(err)
	}
	entries := Merge(Merge(real.Entries, made.Entries), []Entry{{Name: "z z", Aliases: []string{"y"}, AliasOf: "chat"}})
	text, err := AppendCompact(nil, entries)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := ParseCompact(string(text)); err != nil || !sameEntries(entries, again) {
		t.Errorf("the compact form reads differently: %v", err)
	}
	if again, err := ParseMap(AppendJSON(nil, entries)); err != nil || !sameEntries(entries, again.Entries) {
		t.Errorf("the map reads differently: %v", err)
	}
}

// Stored catalogs have these words: a change here is a change of the format.
func TestCompactFormKeepsItsMeaning(t *testing.T) {
	entries, err := ParseCompact("# note\n@p in=2.5 in>272:flex=5 search=0.01 *fast=2 per_prompt ?key\n\tm\n")
	const want = `{"m":{"litellm_provider":"p","input_cost_per_token":0.0000025,"input_cost_per_token_above_272k_tokens_flex":0.000005,` +
		`"search_context_cost_per_query":{"search_context_size_medium":0.01},"provider_specific_entry":{"fast":2},"web_search_billing_unit":"per_prompt","unimplemented_keys":["key"]}}`
	if got := string(AppendJSON(nil, entries)); got != want || err != nil {
		t.Errorf("%s, %v", got, err)
	}
	for _, bad := range []string{"\n\tm", "\nm", "\n@p up=1", "\n@p in:slow=1", "\n@p in>x=1", "\n@p in=", "\n@p *fast:flex=1"} {
		if _, err := ParseCompact(bad); err == nil || !strings.HasPrefix(err.Error(), "line 2 ") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func FuzzParseCompact(f *testing.F) {
	f.Add("@p in=2.5 search=0.01 *fast=2 in>272:flex=5 ->x ~y per_prompt ?key\n\tm\n\t1-x-1/n\n")
	f.Fuzz(func(t *testing.T, text string) {
		entries, err := ParseCompact(text)
		if err == nil {
			_, err = NewBook(entries)
		}
		if err != nil {
			return
		}
		written, err := AppendCompact(nil, entries)
		if again, err2 := ParseCompact(string(written)); err != nil || err2 != nil || !sameEntries(entries, again) {
			t.Fatalf("written as %q: %v, %v", written, err, err2)
		}
	})
}
