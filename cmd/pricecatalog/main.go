package main

import (
	"archive/zip"
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
)

const mapInWheel = "litellm/model_prices_and_context_window_backup.json"

// toolFees are fees that the map has no entry for. OpenAI's is a constant in litellm/constants.py.
// Anthropic bills a web fetch by its tokens alone.
const toolFees = `{
	"openai/file_search":  {"litellm_provider": "openai", "file_search_cost_per_1k_calls": 2.5},
	"anthropic/web_fetch": {"litellm_provider": "anthropic", "web_fetch_cost_per_call": 0}
}`

// unlisted has models that the map lacks, with the prices of genai-prices 0.4.2. The map's own entry wins.
const unlisted = `@openai in=40 read=2 write=50 out=200 in>272=80 read>272=4 write>272=100 out>272=300
	gpt-6.2-cyber
@openai in=8 read=0.4 write=10 out=40 in>272=16 read>272=0.8 write>272=20 out>272=60
	gpt-6.3-astra-law
`

//go:embed announced.txt
var announced string

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: pricecatalog WHEEL CATALOG")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "pricecatalog:", err)
		os.Exit(1)
	}
}

func run(wheel, out string) error {
	name := strings.Split(filepath.Base(wheel), "-")
	if len(name) < 3 || name[0] != "litellm" {
		return fmt.Errorf("%s is not named like a wheel of LiteLLM: litellm-VERSION-….whl", wheel)
	}
	archive, err := zip.OpenReader(wheel)
	if err != nil {
		return err
	}
	defer archive.Close()
	priceMap, err := fs.ReadFile(archive, mapInWheel)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text, err := generate(priceMap, "LiteLLM "+name[1], catalog.Read(string(old)))
	if err != nil {
		return err
	}
	facts, err := generateFacts(priceMap, "LiteLLM "+name[1])
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(out, []byte(text), 0o644), os.WriteFile(filepath.Join(filepath.Dir(out), "facts.txt"), facts, 0o644))
}

// generateFacts returns the built-in facts about models.
func generateFacts(priceMap []byte, source string) ([]byte, error) {
	m, err := price.ParseMap(priceMap)
	if err != nil {
		return nil, err
	}
	var entries []price.Entry
	for _, e := range m.Entries {
		if e.Facts != 0 {
			entries = append(entries, price.Entry{Name: e.Name, Provider: e.Provider, Aliases: e.Aliases, AliasOf: e.AliasOf, Facts: e.Facts})
		}
	}
	return price.AppendCompact([]byte("# Made by cmd/pricecatalog; do not edit.\n# source: "+source+"\n"), entries)
}

// generate returns the text of the catalog that follows old.
func generate(priceMap []byte, source string, old catalog.Catalog) (string, error) {
	m, err := price.ParseMap(priceMap)
	if err != nil {
		return "", err
	}
	fees, err := price.ParseMap([]byte(toolFees))
	if err != nil {
		return "", err
	}
	entries := slices.DeleteFunc(price.Merge(fees.Entries, m.Entries), func(e price.Entry) bool { return !e.Priced() && len(e.Gaps) == 0 })
	addBatchWrites(entries)
	former, err := price.ParseCompact(old.Text)
	if err != nil {
		return "", err
	}
	added, err := price.ParseCompact(unlisted)
	if err != nil {
		return "", err
	}
	former = price.Merge(added, former)
	entries = price.Merge(former, entries) // the map drops models that are still called, which an upgrade must not refuse
	price.DropFacts(entries)               // the catalog goes into the log, where older nodes read it
	changes, err := price.ParseCompact(announced)
	if err != nil {
		return "", err
	}
	price.KeepChanges(changes, entries, math.MaxInt64)
	body, err := price.AppendCompact(nil, entries)
	if err != nil {
		return "", err
	}
	if same := catalog.Header(old.Serial, source) + string(body); same == old.Text {
		return same, nil
	}
	return catalog.Header(old.Serial+1, source) + string(body), nil
}

// addBatchWrites adds the batch price of Anthropic's one-hour cache writes, which the map lacks, wherever the
// five-minute write has one. A batch costs half, and that includes the cache.
func addBatchWrites(entries []price.Entry) {
	const write, hour, batch = "cache_creation_input_token_cost", "_above_1hr", "_batches"
	for i := range entries {
		e := &entries[i]
		has := func(name string) bool {
			return slices.ContainsFunc(e.Prices, func(p price.Price) bool { return p.Field.String() == name })
		}
		for _, p := range e.Prices {
			threshold, hourly := strings.CutPrefix(p.Field.String(), write+hour)
			field, ok := price.ParseField(write + hour + threshold + batch)
			if e.Provider != "anthropic" || !hourly || !ok || !has(write+threshold+batch) || has(field.String()) {
				continue
			}
			if half, err := price.ParseDecimal(fmt.Sprintf("%de-%d", 5*p.Value.Coef, p.Value.Scale+1)); err == nil {
				e.Prices = append(e.Prices, price.Price{Field: field, Value: half})
			}
		}
		slices.SortFunc(e.Prices, func(a, b price.Price) int { return cmp.Compare(a.Field, b.Field) })
	}
}
