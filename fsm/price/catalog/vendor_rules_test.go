package catalog

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
)

type call = price.Call[string]

// nextModels have only token prices, and only at their makers.
const nextModels = "@anthropic in=6 out=30\n\tclaude-opus-9\n\tclaude-saga-10-1\n@openai in=6 out=30\n\tgpt-9\n"

// ruledBook returns the catalog and the next models as list prices, below the operator's overrides.
func ruledBook(t *testing.T, overrides string) ([]price.Entry, *price.Book) {
	t.Helper()
	entries, builtin := compiled(t)
	next, _ := price.ParseCompact(nextModels)
	for i := range next {
		next[i].Origin = price.FromRefresh
	}
	own, err1 := price.ParseCompact(overrides)
	top, err2 := price.NewLayer(price.Override, own)
	refreshed, err3 := price.NewImports(next)
	if err1 != nil || err2 != nil || err3 != nil {
		t.Fatal(err1, err2, err3)
	}
	return append(entries, next...), price.Stack(top, refreshed, builtin).WithVendorRules()
}

func costOf(b *price.Book, c call, u price.Usage, amount int64) (price.Cost, []string) {
	var q price.Quantities
	var d price.Detail
	q.Set(u, amount, 0)
	cost, _ := price.Of(b, &c, q, &d)
	return cost, d.Uncertain
}

func atBedrock(region, id string, served ...string) call {
	return call{Model: id, PriceAs: append([]string{"bedrock/" + region + "/" + id, "bedrock/" + id, id, price.Approximate}, served...)}
}

func atVertex(region, id string) call {
	return call{Model: id, PriceAs: []string{"vertex_ai/" + id, id}, Region: region}
}

func atAzure(model string) call {
	return call{Model: model, PriceAs: []string{"azure/" + model, "azure_ai/" + model, price.Approximate, model}}
}

var gptVersion = regexp.MustCompile(`^gpt-(\d(?:\.\d)?)`)

var claudeVersion = regexp.MustCompile(`claude-(?:[a-z]+-)?(\d+)(?:-(\d)\b)?`)

// generation returns 45 for Claude 4.5. A preview without a number is a new model.
func generation(name string) int {
	v := claudeVersion.FindStringSubmatch(name)
	if v == nil {
		return 99
	}
	major, _ := strconv.Atoi(v[1])
	minor, _ := strconv.Atoi(v[2])
	return 10*major + minor
}

func TestEveryModelFollowsEachRuleOfItsVendor(t *testing.T) {
	entries, book := ruledBook(t, "")
	crossed := map[string]int{}
	for _, e := range entries {
		plain, _ := costOf(book, call{Model: e.Name}, price.InputTokens, 10_000)
		if plain.Nano == 0 || e.Glob() || e.AliasOf != "" {
			continue
		}
		searches := func(rule string, c call, milli int64) {
			crossed[rule]++
			for _, u := range []price.Usage{price.SearchQueries, price.SearchQueriesLow, price.SearchQueriesHigh} {
				if got, _ := costOf(book, c, u, 1000); got.Nano != milli*1e9 || !got.Complete {
					t.Errorf("%s: 1,000 %v of %+v cost %d, want $%d", rule, u, c, got.Nano, milli)
				}
			}
		}
		tokens := func(rule string, c call, percent int64) price.Cost {
			crossed[rule]++
			got, marks := costOf(book, c, price.InputTokens, 10_000)
			if 100*got.Nano != percent*plain.Nano || got.MakersPrice != slices.Contains(marks, price.MarkApproximate) {
				t.Errorf("%s: %+v costs %+v with %q, want %d%% of %d", rule, c, got, marks, percent, plain.Nano)
			}
			return got
		}
		premiumFrom := func(first int) int64 {
			if generation(e.Name) >= first {
				return 110
			}
			return 100
		}
		isClaude := strings.Contains(e.Name, "claude-")
		switch {
		case e.Provider == "openai":
			fee, preview := int64(10), int64(10)
			if strings.Contains(e.Name, "-search-preview") {
				fee = 25
			}
			if strings.Contains(e.Name, "gpt-4") || strings.Contains(e.Name, "gpt-3") {
				preview = 25
			}
			searches("search", call{Model: e.Name}, fee)
			searches("search in a window", call{Model: e.Name, Speed: "completion_window_8h"}, fee)
			searches("preview", call{Model: e.Name, Quality: "web_search_preview"}, preview)
			if !strings.Contains(e.Name, "/") {
				searches("search at Azure", atAzure(e.Name), 14)
			}
			tokens("2h", call{Model: e.Name, Speed: "completion_window_2h"}, 70)
			tokens("8h", call{Model: e.Name, Speed: "completion_window_8h"}, 60)
			percent, isDated := int64(100), gptVersion.MatchString(e.Name)
			if isDated && gptVersion.FindStringSubmatch(e.Name)[1] >= "5.4" {
				percent = 110
			}
			for _, region := range []string{"us", "eu", "ae", "au", "in", "jp"} {
				if isDated {
					tokens("data residency", call{Model: e.Name, Region: region}, percent)
				}
			}
		case strings.HasPrefix(e.Provider, "bedrock") && strings.Contains(e.Name, "openai.gpt-"):
			want := int64(120)
			if strings.Contains(e.Name, "us-gov") {
				want = 144
			}
			crossed["search at Bedrock"]++
			if got, marks := costOf(book, call{Model: e.Name}, price.SearchQueries, 10_000); got.Nano != want*1e9 || len(marks) > 0 {
				t.Errorf("10,000 searches of %s cost %d with %q, want $%d", e.Name, got.Nano, marks, want)
			}
		case e.Provider == "azure":
			searches("Azure's search", call{Model: e.Name}, 14)
			tokens("no window at Azure", call{Model: e.Name, Speed: "completion_window_8h"}, 100)
		case isClaude && e.Provider == "azure_ai":
			searches("Claude's search at Azure", call{Model: e.Name}, 10)
		case isClaude && strings.HasPrefix(e.Provider, "vertex_ai"):
			searches("search at Vertex", call{Model: e.Name, Region: "us-east5"}, 10)
			tokens("Vertex's own entry", call{Model: e.Name, Region: "us-east5"}, premiumFrom(45))
		case isClaude && e.Provider == "anthropic":
			searches("Claude's search", call{Model: e.Name}, 10)
			tokens("inference in the US", call{Model: e.Name, Region: "us"}, premiumFrom(46))
			// No price list has these revisions of the clouds' ids.
			id := "anthropic." + e.Name + "-v9:0"
			for percent, calls := range map[int64][]call{
				100: {atBedrock("us-east-1", "global."+id), atVertex("", e.Name+"@next")},
				110: {
					atBedrock("us-east-1", "us."+id), atBedrock("eu-west-1", "eu."+id, e.Name), atBedrock("eu-west-1", id),
					atVertex("us", e.Name+"@next"), atVertex("eu", e.Name+"@next"), atVertex("europe-west1", e.Name+"@next"),
				},
			} {
				for _, c := range calls {
					if got := tokens("the maker's price", c, min(percent, premiumFrom(45))); !got.MakersPrice || got.Guessed {
						t.Errorf("%+v: %+v, want the maker's price by a published rule", c, got)
					}
				}
			}
			if got := tokens("GovCloud", atBedrock("us-gov-west-1", "us-gov."+id, e.Name), 100); !got.Guessed {
				t.Errorf("%s in GovCloud is no guess", e.Name)
			}
		}
	}
	if len(crossed) != 17 {
		t.Errorf("only these rules have met a model: %v", crossed)
	}
}

func TestTheOperatorsPriceWinsOverARuleAndCanChangeIt(t *testing.T) {
	regional, window := atBedrock("us-east-1", "us.anthropic.claude-opus-9"), "completion_window_2h"
	byHand := call{Model: "new", PriceAs: []string{"new", "openai/new"}, Speed: window}
	elsewhere := call{Model: "new", PriceAs: []string{"mine/new", "new", "openai/new"}, Speed: window}
	for _, c := range []struct {
		overrides string
		call      call
		usage     price.Usage
		micro     int64 // for 1,000 units
		marks     string
	}{
		{"@ search=0.008\n\topenai/web_search\n", call{Model: "gpt-4.1"}, price.SearchQueriesLow, 8e6, ""},
		{"@ search=0.008\n\topenai/web_search\n@ in=1 search=0.002\n\tgpt-9\n", call{Model: "gpt-9"}, price.SearchQueries, 2e6, ""},
		{"@ in=1\n\tgpt-4.1\n", call{Model: "gpt-4.1"}, price.SearchQueries, 10e6, ""},
		{"@ in=1\n\tgpt-4o-search-preview\n", call{Model: "gpt-4o-search-preview"}, price.SearchQueries, 0, "price.search_queries"},
		{"@ in=1\n\tnew\n", byHand, price.SearchQueries, 10e6, ""},
		{"@ in=1\n\tnew\n", byHand, price.InputTokens, 700, ""},
		{"@ in=1\n\tnew\n", elsewhere, price.InputTokens, 1000, price.MarkWindow},
		{"@ *fast=0.5\n\topenai/completion_window_2h\n", call{Model: "gpt-9", Speed: window}, price.InputTokens, 3000, ""},
		{"", call{Model: "gpt-9", Speed: "completion_window_1d"}, price.InputTokens, 6000, price.MarkWindow},
		{"@ *regional=1.25\n\tbedrock/regional_endpoint\n", regional, price.InputTokens, 7500, price.MarkApproximate},
		{"@ *regional=1.25\n\tvertex_ai/regional_endpoint\n", atVertex("eu", "claude-opus-9"), price.InputTokens, 7500, price.MarkApproximate},
		{"@ in=5\n\tus.anthropic.claude-opus-9\n", regional, price.InputTokens, 5000, ""},
		{"@ in=5\n\tclaude-opus-9\n", regional, price.InputTokens, 5000, ""},
		{"@anthropic in=5\n\tclaude-opus-9\n", regional, price.InputTokens, 5500, ""},
		{"@anthropic in=5 *regional=1\n\tclaude-opus-9\n", regional, price.InputTokens, 5000, ""},
		{"@openai in=5\n\tgpt-9\n", call{Model: "gpt-9", Region: "eu"}, price.InputTokens, 5500, ""},
		{"@openai in=5 *regional=1\n\tgpt-9\n", call{Model: "gpt-9", Region: "eu"}, price.InputTokens, 5000, ""},
	} {
		_, book := ruledBook(t, c.overrides)
		if got, marks := costOf(book, c.call, c.usage, 1000); got.Nano != 1000*c.micro || strings.Join(marks, " ") != c.marks {
			t.Errorf("%q, %+v: %d with %q, want %d micro-dollars with %q", c.overrides, c.call, got.Nano, marks, c.micro, c.marks)
		}
	}
}

func TestTheMakersPriceHasTheCloudsDiscountAndAllocatesNothing(t *testing.T) {
	_, book := ruledBook(t, "")
	book = book.Discounted([]price.Discount{{Name: "anthropic", Percent: price.Decimal{Coef: 50}}, {Name: "bedrock", Percent: price.Decimal{Coef: 10}}})
	c := price.Call[[]byte]{Model: []byte("us.anthropic.claude-opus-9-20280101-v1:0"), Quality: []byte("web_search_preview")}
	var q price.Quantities
	q.Set(price.InputTokens, 1000, 0)
	q.Set(price.SearchQueries, 1, 0)
	var got price.Cost
	if n := testing.AllocsPerRun(10, func() { got, _ = price.Of(book, &c, q, nil) }); n > 0 || got.Nano != 5_940_000 {
		t.Errorf("%v allocations, and %+v", n, got)
	}
	if got, _ := costOf(book, atAzure("gpt-9"), price.InputTokens, 1000); !got.MakersPrice || !got.Guessed {
		t.Errorf("Azure publishes no rule, but %+v", got)
	}
}

func TestASelfHostedModelHasOnlyTheOperatorsPrice(t *testing.T) {
	for overrides, micro := range map[string]int64{"": -1, "@ in=0\n\tvllm/*\n": 0, "@ in=2\n\tvllm/*\n": 2000, "@ in=3\n\t%s\n": 3000} {
		for _, model := range []string{"gpt-4o", "gpt-9", "dall-e-3", "azure/gpt-4o", "us.anthropic.claude-opus-9-v1:0"} {
			_, book := ruledBook(t, strings.ReplaceAll(overrides, "%s", model))
			got, _ := costOf(book, call{Model: model, PriceAs: []string{"vllm/" + model, price.OwnOnly, "openai/" + model}}, price.InputTokens, 1000)
			if hasPrice := got.Model != ""; hasPrice != (micro >= 0) || got.Nano != 1000*max(micro, 0) {
				t.Errorf("%s with %q costs %+v, want %d micro-dollars", model, overrides, got, micro)
			}
		}
	}
}

// bursar prices set and the console copy a model's entry into its override.
func TestAnOverrideThatCopiesAListPriceCostsTheSame(t *testing.T) {
	entries, book := ruledBook(t, "")
	_, builtin := compiled(t)
	for _, e := range entries {
		if e.Glob() || e.AliasOf != "" {
			continue
		}
		e.Aliases = nil
		top, err := price.NewLayer(price.Override, []price.Entry{e})
		if err != nil {
			t.Fatal(err)
		}
		overridden := price.Stack(top, builtin).WithVendorRules()
		var calls []call
		for _, region := range []string{"", "us", "eu", "jp", "us-east5"} {
			calls = append(calls, call{Model: e.Name, Region: region})
		}
		if e.Provider == "anthropic" {
			id := "anthropic." + e.Name + "-v9:0"
			calls = append(calls, atBedrock("us-east-1", "us."+id), atBedrock("us-east-1", "global."+id), atVertex("eu", e.Name+"@next"))
		}
		calls = append(calls, call{Model: e.Name, Quality: "web_search_preview"})
		for _, c := range calls {
			for _, u := range []price.Usage{price.InputTokens, price.SearchQueries, price.SearchQueriesHigh} {
				want, _ := costOf(book, c, u, 10_000)
				if got, _ := costOf(overridden, c, u, 10_000); got.Nano != want.Nano {
					t.Errorf("10,000 %v of %+v cost %d with the copy, and %d without", u, c, got.Nano, want.Nano)
				}
			}
		}
	}
}
