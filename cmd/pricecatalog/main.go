package main

import (
	"archive/zip"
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
	retirements, err := generateRetirements(priceMap, "LiteLLM "+name[1])
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(out, []byte(text), 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(out), "facts.txt"), facts, 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(out), "retirements.txt"), retirements, 0o644),
	)
}

// generateRetirements returns the built-in days on which models are retired.
func generateRetirements(priceMap []byte, source string) ([]byte, error) {
	m, err := price.ParseMap(priceMap)
	if err != nil {
		return nil, err
	}
	var entries []price.Entry
	for _, e := range m.Entries {
		if e.RetiresOn != "" {
			entries = append(entries, price.Entry{Name: e.Name, Provider: e.Provider, Aliases: e.Aliases, RetiresOn: e.RetiresOn})
		}
	}
	return price.AppendCompact([]byte("# Made by cmd/pricecatalog; do not edit.\n# source: "+source+"\n"), entries)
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
	saysNothing := func(e price.Entry) bool { return !e.Priced() && len(e.Completed().Gaps) == 0 }
	entries := slices.DeleteFunc(price.Merge(fees.Entries, m.Entries), saysNothing)
	former, err := price.ParseCompact(old.Text)
	if err != nil {
		return "", err
	}
	entries = price.Merge(former, entries) // the map drops models that are still called, which an upgrade must not refuse
	price.DropFacts(entries)               // the catalog goes into the log, where older nodes read it
	price.DropRetirements(entries)
	changes, err := price.ParseCompact(announced)
	if err != nil {
		return "", err
	}
	price.KeepChanges(changes, entries, math.MaxInt64)
	// A cluster that is still being upgraded reads this catalog without the newest rules.
	for i := range entries {
		entries[i] = *entries[i].Completed()
	}
	body, err := price.AppendCompact(nil, entries)
	if err != nil {
		return "", err
	}
	if same := catalog.Header(old.Serial, source) + string(body); same == old.Text {
		return same, nil
	}
	return catalog.Header(old.Serial+1, source) + string(body), nil
}
