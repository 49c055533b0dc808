package main

import (
	"strings"
	"testing"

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
