package price

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestMalformedMapNamesModelAndField(t *testing.T) {
	many := make([]string, maxFaults+5)
	for i := range many {
		many[i] = fmt.Sprintf(`"m%d": {"input_cost_per_token": "x"}`, i)
	}
	for _, tc := range []struct{ name, data, model, field, message string }{
		{"empty", ``, "", "", "is not valid JSON"},
		{"cut off", `{"m": {"input_cost_per_token": 1e-06}`, "", "", "is not valid JSON"},
		{"list", `[]`, "", "", "must be an object"},
		{"null", `null`, "", "", "must be an object"},
		{"no models", `{}`, "", "", "has no models"},
		{"only the sample", `{"sample_spec": {"mode": "chat"}}`, "", "", "has no models"},
		{"more follows", `{"m": {}} {}`, "", "", "More text follows"},
		{"model is a number", `{"m": 5}`, "m", "", "must be a JSON object"},
		{"text for a price", `{"m": {"input_cost_per_token": "1e-06"}}`, "m", "input_cost_per_token", "must be a number"},
		{"list for a price", `{"m": {"output_cost_per_token": [1]}}`, "m", "output_cost_per_token", "must be a number"},
		{"true for a price", `{"m": {"output_cost_per_token": true}}`, "m", "output_cost_per_token", "must be a number"},
		{"negative", `{"m": {"input_cost_per_token_flex": -1e-06}}`, "m", "input_cost_per_token_flex", "cannot be negative"},
		{"too many digits", `{"m": {"input_cost_per_token": 0.1234567890123456789}}`, "m", "input_cost_per_token", "significant digits"},
		{"too large", `{"m": {"input_cost_per_token_above_200k_tokens": 1e7}}`, "m", "input_cost_per_token_above_200k_tokens", "at most 1000000 dollars"},
		{"model twice", `{"m": {}, "m": {}}`, "m", "", "is in the price file twice"},
		{"field twice", `{"m": {"input_cost_per_token": 1, "input_cost_per_token": 2}}`, "m", "input_cost_per_token", "is given twice"},
		{"search price", `{"m": {"search_context_cost_per_query": {"search_context_size_low": "x"}}}`, "m", "search_context_cost_per_query.search_context_size_low", "must be a number"},
		{"search size twice", `{"m": {"search_context_cost_per_query": {"search_context_size_low": 1, "search_context_size_low": 1}}}`, "m", "search_context_cost_per_query.search_context_size_low", "is given twice"},
		{"search prices", `{"m": {"search_context_cost_per_query": 0.01}}`, "m", "search_context_cost_per_query", "must be a JSON object"},
		{"provider", `{"m": {"litellm_provider": 5}}`, "m", "litellm_provider", "must be a string"},
		{"aliases", `{"m": {"aliases": "n"}}`, "m", "aliases", "must be a list of names"},
		{"alias of two", `{"m": {"aliases": ["x"]}, "n": {"aliases": ["x"]}}`, "n", "aliases", `"x" is already a name of the model "m"`},
		{"alias with a star", `{"m": {"aliases": ["x*"]}}`, "m", "aliases", "has a wildcard"},
		{"empty name", `{"": {}}`, "", "", "name is empty"},
		{"long name", `{"` + strings.Repeat("m", 257) + `": {}}`, strings.Repeat("m", 257), "", "has 257 bytes"},
		{"control character", `{"a\u0000b": {}}`, "a\x00b", "", "control character"},
		{"wrong everywhere", `{` + strings.Join(many, ",") + `}`, "m0", "input_cost_per_token", "must be a number"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, err := ParseMap([]byte(tc.data))
			faults, ok := errors.AsType[Faults](err)
			if !ok || m != nil || len(faults) == 0 || len(faults) > maxFaults {
				t.Fatalf("ParseMap = %v, %v", m, err)
			}
			if f := faults[0]; f.Model != tc.model || f.Field != tc.field || !strings.Contains(f.Message.Error(), tc.message) {
				t.Fatalf("fault %+v; want %q of %q of model %q", f, tc.message, tc.field, tc.model)
			}
			if !strings.Contains(err.Error(), tc.message) || !strings.Contains(err.Error(), tc.field) {
				t.Fatalf("the error is %q", err)
			}
		})
	}
}

func TestTooManyModelsAreRefused(t *testing.T) {
	var b strings.Builder
	b.WriteByte('{')
	for i := range MaxModels + 1 {
		fmt.Fprintf(&b, `"m%d":{},`, i)
	}
	data := strings.TrimSuffix(b.String(), ",") + "}"
	if _, err := ParseMap([]byte(data)); err == nil || !strings.Contains(err.Error(), "50001 models, and the limit is 50000") {
		t.Fatal(err)
	}
}

func TestTooManyGlobsAreRefused(t *testing.T) {
	var entries []Entry
	for i := range MaxGlobs + 1 {
		entries = append(entries, Entry{Name: fmt.Sprintf("m%d/*", i)})
	}
	if _, err := NewBook(entries); err == nil || !strings.Contains(err.Error(), "names with a wildcard") {
		t.Fatal(err)
	}
	if _, err := NewBook(entries[1:]); err != nil {
		t.Fatal(err)
	}
}

func TestWhatIsNoPriceIsPassedOver(t *testing.T) {
	m, err := ParseMap([]byte(`{"sample_spec": {"input_cost_per_token": "the price of a token"}, "m": {
		"max_tokens": 4096, "mode": "chat", "supports_vision": true, "supported_endpoints": ["/v1"], "source": "x", "rpm": 5,
		"input_cost_per_token": 1e-06, "cache_read_input_token_cost": null, "search_context_cost_per_query": null,
		"ocr_cost_per_credit": 0.5, "input_dbu_cost_per_token": 1e-08, "tiered_pricing": [{"max_results_range": [0, 1]}],
		"provider_specific_entry": {"slow": 0.5, "realtime_ga_only": 1}}}`))
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]Entry{{
		Name: "m", Prices: []Price{{Field: newField(baseInput, 0, Standard), Value: Decimal{Coef: 1, Scale: 6}}},
		Gaps: []string{"ocr_cost_per_credit", "provider_specific_entry.slow", "tiered_pricing"},
	}}, m.Entries); d != "" {
		t.Error(d)
	}
	want := []Ignored{{"input_dbu_cost_per_token", 1}, {"ocr_cost_per_credit", 1}, {"provider_specific_entry.slow", 1}, {"tiered_pricing", 1}}
	if d := cmp.Diff(want, m.Ignored); d != "" {
		t.Error(d)
	}
}

func TestNoPriceOfTheRealMapIsPassedOverUnlessTheClusterIsOld(t *testing.T) {
	_, m, _ := realMap(t)
	if len(m.Ignored) > 0 {
		t.Errorf("ignored: %v", m.Ignored)
	}
}

func TestFaultsNameTheirLine(t *testing.T) {
	for _, third := range []string{
		`"b": {"input_cost_per_token": 1,}}`, `"b": {"input_cost_per_token": "1"}}`, `"a": {}}`, `"b": {}`, "\"\xff\": {}}", `"b": {}} x`,
		`"b": {"provider_specific_entry": {"fast": 0}}}`,
	} {
		if _, err := ParseMap([]byte("{\r\n\"a\": {},\r\n" + third)); err == nil || !strings.Contains(err.Error(), " on line 3. ") {
			t.Errorf("%s: %v", third, err)
		}
	}
}

func TestMergeTakesNamesFromOldAliases(t *testing.T) {
	old := []Entry{{Name: "a", Aliases: []string{"b", "x", "y"}}, {Name: "c", Provider: "old"}}
	got := Merge(old, []Entry{{Name: "b"}, {Name: "c", Aliases: []string{"x"}}})
	if d := cmp.Diff([]Entry{{Name: "a", Aliases: []string{"y"}}, {Name: "b"}, {Name: "c", Aliases: []string{"x"}}}, got); d != "" || len(old[0].Aliases) != 3 {
		t.Error(d, old)
	}
}

func TestMapWrittenReadsTheSame(t *testing.T) {
	_, m, _ := realMap(t)
	m.Entries[0].Aliases = []string{"a", "b"}
	m.Entries = append(m.Entries, Entry{Name: "zzz/*"})
	again, err := ParseMap(AppendJSON(nil, m.Entries))
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(m.Entries, again.Entries, cmpopts.EquateEmpty()); d != "" {
		t.Error(d)
	}
}

func TestModelIsFoundByNameAliasProviderAndGlob(t *testing.T) {
	b := text(t, `{
		"gpt-4o": {"litellm_provider": "openai", "aliases": ["four-o", "openai/other"]},
		"other": {"litellm_provider": "openai"},
		"openai/*": {}, "openai/gpt-*": {}, "*/gpt-*": {}, "*mini": {"litellm_provider": "x"}, "a*b*c": {}
	}`)
	for name, want := range map[string]string{
		"gpt-4o":        "gpt-4o",
		"openai/gpt-4o": "gpt-4o",
		"four-o":        "gpt-4o",
		"openai/other":  "gpt-4o", // an alias goes before provider/name
		"other":         "other",
		"openai/gpt-9":  "openai/gpt-*",
		"openai/x":      "openai/*",
		"azure/gpt-9":   "*/gpt-*",
		"4o-mini":       "*mini",
		"a-b-b-c":       "a*b*c",
		"a-b-c-d":       "",
		"GPT-4o":        "",
		"":              "",
		"gpt-4o ":       "",
	} {
		got := ""
		if m := b.Find([]byte(name)); m != nil {
			got = m.Name
		}
		if got != want {
			t.Errorf("Find(%q) is %q, want %q", name, got, want)
		}
	}
	if (*Book)(nil).Find([]byte("gpt-4o")) != nil {
		t.Error("no book has a model")
	}
}

func FuzzParseMap(f *testing.F) {
	f.Add([]byte(`{"m": {"input_cost_per_token": 1e-06, "aliases": ["x"], "litellm_provider": "p"}}`))
	f.Add([]byte(`{"m*": {"search_context_cost_per_query": {"search_context_size_low": 0.01}}}`))
	f.Add([]byte(`{"m": {" dbu_cost_per_token": 1}}`))
	f.Add([]byte(conditionPrices))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := ParseMap(data)
		if err != nil {
			if faults, ok := errors.AsType[Faults](err); !ok || len(faults) == 0 {
				t.Fatalf("an error without faults: %v", err)
			}
			return
		}
		if _, err := NewBook(m.Entries); err != nil {
			t.Fatalf("a map that was read is refused: %v", err)
		}
		again, err := ParseMap(AppendJSON(nil, m.Entries))
		for i := 0; err == nil && i < len(m.Entries); i++ {
			if !m.Entries[i].Equal(&again.Entries[i]) {
				err = fmt.Errorf("%+v is %+v", m.Entries[i], again.Entries[i])
			}
		}
		if err != nil {
			t.Fatalf("written and read again: %v", err)
		}
	})
}

func TestAPriceThatIsNullIsNoPrice(t *testing.T) {
	for entry, priced := range map[string]bool{
		`{"input_cost_per_token": null, "output_cost_per_token": 1}`:                      false,
		`{"input_cost_per_token": 1, "output_cost_per_token": null, "mode": "chat"}`:      false,
		`{"input_cost_per_token": null, "cache_read_input_token_cost": 1}`:                false,
		`{"input_cost_per_token": 0, "output_cost_per_token": 1}`:                         true,
		`{"input_cost_per_token": 1, "output_cost_per_token": null, "mode": "embedding"}`: true,
		`{"input_cost_per_token": null, "output_cost_per_image": 1}`:                      true,
	} {
		m, err := ParseMap([]byte(`{"m":` + entry + `}`))
		if err != nil || m.Entries[0].Priced() != priced {
			t.Errorf("%s is imported as %+v, %v", entry, m, err)
		}
		if _, err := ParseEntry("m", []byte(entry)); (err == nil) != priced {
			t.Errorf("%s as an override: %v", entry, err)
		}
	}
}
