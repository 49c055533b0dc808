package listing

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
)

var since = flag.String("since", "", "an older price map: report only on the models that it lacks")

// costOf returns the cost of 10,000 tokens of input and 1,000 of output, or -1 if the book lacks the entry.
func costOf(book *price.Book, entry string) float64 {
	var q price.Quantities
	q.Set(price.InputTokens, 10_000, 0)
	q.Set(price.OutputTokens, 1_000, 0)
	cost := must(price.Of(book, &price.Call[string]{Model: entry}, q, nil))
	if cost.Model == "" {
		return -1
	}
	return float64(cost.Nano)
}

func TestTheNearestRelativeStandsIn(t *testing.T) {
	var listed []seller.Model
	for rank, text := range strings.Fields(`groq=meta/llama-guard-2-86m cerebras=llama-3.3-70b cerebras=gpt-oss-120b
		openai=gpt-6-luna openai=gpt-4o groq=qwen/qwen3-32b anthropic=claude-sonnet-5 openai=ft:gpt-4o
		anthropic=claude-opus-5-5 bedrock=anthropic.claude-opus-5 anthropic=claude-opus-5 bedrock=eu.anthropic.claude-opus-5
		openrouter=acme/large openai=gpt-6-astra anthropic=claude-opus-4-1 openai=gpt-5.5-pro vertex=claude-sonnet-3`) {
		id, name, _ := strings.Cut(text, "=")
		listed = append(listed, seller.Model{Seller: id, Name: name, Entry: name, Rank: rank + 1, Chat: true})
	}
	d := seller.NewDirectory(seller.Listing{Models: listed})
	for call, want := range map[string]string{
		"anthropic=claude-opus-5-5":               "",
		"anthropic=claude-opus-5-6":               "claude-opus-5-5",
		"anthropic=claude-opus-5-5-20270105":      "claude-opus-5-5",
		"anthropic=claude-sonnet-6":               "claude-sonnet-5",
		"anthropic=claude-nova-6":                 "claude-opus-5",
		"bedrock=eu.anthropic.claude-opus-6-v1:0": "eu.anthropic.claude-opus-5",
		"vertex=claude-opus-6@20270105":           "claude-opus-5-5",
		"openai=gpt-6.1-luna":                     "gpt-6-luna",
		"openai=gpt-6-luna-pro":                   "gpt-5.5-pro",
		"openai=gpt-7":                            "gpt-6-astra",
		"openai=ft:gpt-6-luna:acme::x1":           "ft:gpt-4o",
		"openai=ft:gpt-4o:acme::x1":               "",
		"groq=qwen/qwen4-32b":                     "qwen/qwen3-32b",
		"openrouter=anthropic/claude-sonnet-5.1":  "claude-sonnet-5",
		"openrouter=nobody/knows":                 "acme/large",
		"groq=llama-3.3-70b-versatile":            "llama-3.3-70b",
		"groq=meta/llama-4-17b":                   "llama-3.3-70b",
		"anthropic=claude-sonnet-3":               "claude-sonnet-3",
		"cerebras=gpt-oss-300b":                   "gpt-oss-120b",
		"azure=prod-chat":                         "",
		"vllm=gpt-7":                              "",
	} {
		id, name, _ := strings.Cut(call, "=")
		if got, _ := d.StandIn(new(preset.Find(id)), name); got.Entry != want {
			t.Errorf("%s is charged as %q, want %q", call, got.Entry, want)
		}
	}
}

var versionInName = regexp.MustCompile(`^(\D*?)-?v?(\d)o?\b(?:[.-](\d\d?)\b)?`)

// launchOf orders a family's models by their names, without the code under test. version is 0 if a name has none.
func launchOf(name string) (family string, version float64) {
	parts := versionInName.FindStringSubmatch(name)
	if parts == nil {
		family, _, _ = strings.Cut(name, "-")
		return family, 0
	}
	family, _, _ = strings.Cut(parts[1], "-")
	return family, must(strconv.ParseFloat(parts[2]+"."+parts[3]+"0", 64))
}

// Each of the makers' chat models is hidden with all of its family's that are as new or newer, and with the -latest aliases.
func TestAHiddenModelsStandInIsRatherTooDearThanTooCheap(t *testing.T) {
	t.Parallel()
	book, whole := builtin()
	var older *price.Book
	if *since != "" {
		older = must(price.NewBook(must(price.ParseMap(must(os.ReadFile(*since)))).Entries))
	}
	var ratios []float64
	refused, seen := 0, map[string]bool{}
	for _, m := range whole.Models {
		p := preset.Find(m.Seller)
		family, version := launchOf(m.Name)
		isMaker := p.AtRouters != "" || p.Sells == preset.OpenModels
		isAlias := modelname.Plainer(m.Name) != "" || strings.Contains(m.Name, "beta") || seen[m.Name]
		if !isMaker || !m.Chat || isAlias || version == 0 || older.Has(m.Seller+"/"+m.Name) {
			continue
		}
		seen[m.Name] = true
		var before []seller.Model
		for _, other := range whole.Models {
			if other.Seller != m.Seller {
				continue
			}
			if f, v := launchOf(other.Name); f == family && v < version && !strings.HasSuffix(other.Name, "-latest") {
				before = append(before, other)
			}
		}
		relative, ok := seller.NewDirectory(seller.Listing{Models: before}).StandIn(&p, m.Name)
		if !ok {
			refused++
			t.Logf("%-44s has no relative", m.Name)
			continue
		}
		ratio := costOf(book, relative.Entry) / costOf(book, m.Entry)
		ratios = append(ratios, ratio)
		t.Logf("%-44s %6.2f as %s", m.Name, ratio, relative.Name)
	}
	slices.Sort(ratios)
	n := len(ratios)
	cheap, _ := slices.BinarySearch(ratios, 1)
	upToExact, _ := slices.BinarySearch(ratios, 1.000001)
	t.Logf("%d without a relative, %d too cheap, %d exact, %d too dear; least %.2f, median %.2f, 90th percentile %.2f, most %.2f",
		refused, cheap, upToExact-cheap, n-upToExact, ratios[0], ratios[n/2], ratios[n*9/10], ratios[n-1])
	if older != nil { // a report for the manual
		return
	}
	if cheap >= n-upToExact || ratios[n/2] > 1.5 {
		t.Error("stand-ins are more often too cheap than too dear, or the median is over 1.5")
	}
}
