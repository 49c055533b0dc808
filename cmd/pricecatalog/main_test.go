package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
)

func TestSerialRisesOnlyWhenTheCatalogChanges(t *testing.T) {
	var c catalog.Catalog
	for _, step := range []struct {
		usd    string
		serial uint64
	}{{"1e-6", 1}, {"0.000001", 1}, {"2e-6", 2}} {
		text, err := generate([]byte(`{"m": {"input_cost_per_token": `+step.usd+`, "source": "a page", "night_discount": 1}, "bare": {"mode": "chat"}}`), "Test 1", c)
		if c = catalog.Read(text); err != nil || c.Serial != step.serial || c.Source != "Test 1" {
			t.Fatalf("at %s: serial %d, want %d (%v)", step.usd, c.Serial, step.serial, err)
		}
	}
	if !strings.Contains(c.Text, "@ in=2 ?night_discount\n\tm\n") || strings.Contains(c.Text, "bare") || strings.Contains(c.Text, "a page") {
		t.Error(c.Text)
	}
}

func TestAnthropicsOneHourCacheWriteCostsHalfInABatch(t *testing.T) {
	const prices = `"cache_creation_input_token_cost_batches": 1e-6, "cache_creation_input_token_cost_above_1hr": 3e-6`
	text, err := generate([]byte(`{"a": {"litellm_provider": "anthropic", `+prices+`}, "b": {"litellm_provider": "other", `+prices+`}}`), "Test 1", catalog.Catalog{})
	if err != nil || !strings.Contains(text, " write1h:batch=1.5\n\ta\n") || strings.Count(text, "write1h:batch") != 1 {
		t.Error(text, err)
	}
}

// mapOfTheCatalog returns a price map with every built-in model, less the prices and changes that LiteLLM does not list.
func mapOfTheCatalog(t *testing.T) []byte {
	t.Helper()
	changes := parsed(t, announced)
	models := map[string]json.RawMessage{}
	for _, e := range parsed(t, catalog.Builtin().Text) {
		if e.Provider == "anthropic" {
			e.Prices = slices.DeleteFunc(slices.Clone(e.Prices), func(p price.Price) bool {
				return strings.Contains(p.Field.String(), "_above_1hr") && strings.HasSuffix(p.Field.String(), "_batches")
			})
		}
		if slices.ContainsFunc(changes, func(c price.Entry) bool { return c.Name == e.Name }) {
			e.Schedule = nil
		}
		if e.Provider == "openai" {
			e.Gaps = append(slices.Clone(e.Gaps), "background_completion_window_discount_multiplier_2h")
		}
		models[e.Name] = e.AppendJSON(nil)
	}
	priceMap, err := json.Marshal(models)
	if err != nil {
		t.Fatal(err)
	}
	return priceMap
}

func parsed(t *testing.T, text string) []price.Entry {
	t.Helper()
	entries, err := price.ParseCompact(text)
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

func TestEveryRefreshedPriceEqualsTheBuiltInPrice(t *testing.T) {
	priceMap := mapOfTheCatalog(t)
	text, err := generate(priceMap, "Test 1", catalog.Catalog{})
	if err != nil {
		t.Fatal(err)
	}
	entries := parsed(t, text)
	builtin, err := price.NewLayer(price.Builtin, entries)
	if err != nil {
		t.Fatal(err)
	}
	listed, err := price.ParseMap(priceMap)
	if err != nil {
		t.Fatal(err)
	}
	for i := range listed.Entries {
		listed.Entries[i].Origin = price.FromRefresh
	}
	imports, err := price.NewImports(listed.Entries)
	if err != nil {
		t.Fatal(err)
	}
	uncompleted := price.Stack(imports, builtin).Announced(builtin).WithVendorRules()
	refreshed := uncompleted.WithCompletedEntries()

	completed := 0
	for _, e := range entries {
		times := []int64{1}
		for _, change := range e.Schedule {
			times = append(times, change.At)
		}
		for _, at := range times {
			call := &price.Call[string]{Model: e.Name, At: at}
			want, _ := price.Lookup(builtin, call)
			if want == nil {
				continue
			}
			got, _ := price.Lookup(refreshed, call)
			if got == nil || got.Layer() != price.Imported {
				t.Fatalf("%s has no refreshed price", e.Name)
			}
			if !got.Entry().Equal(want.Entry()) {
				t.Errorf("%s at %d is refreshed as\n%s, and built in as\n%s", e.Name, at, got.Entry().AppendJSON(nil), want.Entry().AppendJSON(nil))
			}
			if was, _ := price.Lookup(uncompleted, call); len(was.Entry().Prices) < len(got.Entry().Prices) {
				completed++
			}
		}
	}
	if completed == 0 {
		t.Error("no rule has added a price")
	}
}

func TestADerivedPriceFollowsAnnouncedChanges(t *testing.T) {
	e := parsed(t, "@anthropic write1h=4 write:batch=1 from:2030-01-01T00:00:00Z;write1h=6 from:2031-01-01T00:00:00Z;-write1h\n\tm\n")[0]
	completed := e.Completed()
	for at, prices := range map[int64]string{
		1:                "write1h=4 write:batch=1 write1h:batch=2",
		e.Schedule[0].At: "write1h=6 write:batch=1 write1h:batch=3",
		e.Schedule[1].At: "write:batch=1",
	} {
		want := parsed(t, "@anthropic "+prices+"\n\tm\n")[0].Prices
		if got := completed.At(at); !slices.Equal(got.Prices, want) {
			t.Errorf("at %d the model has %s, want %s", at, got.AppendJSON(nil), prices)
		}
	}
	if completed.Completed() != completed {
		t.Error("a completed entry has changed again")
	}
}
