package policy

import (
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func builtinBook(t *testing.T) *price.Book {
	entries, err := price.ParseCompact(catalog.Builtin().Text)
	if err != nil {
		t.Fatal(err)
	}
	book, err := price.NewLayer(price.Builtin, entries)
	if err != nil {
		t.Fatal(err)
	}
	return book
}

func factsOf(book *price.Book, model string, priceAs ...string) *Facts {
	f := new(Facts)
	NameModel(new(Namer), f, book, model, priceAs)
	return f
}

// rulesOn says whether a block, a budget and an allowlist of one item match a call.
func rulesOn(item string, f *Facts) (blocked, counted, allowed bool) {
	blocked = Compile(&access.Policy{Models: access.Lists{Block: []string{item}}}).Judge(f) == ModelBlocked
	allowed = Compile(&access.Policy{Models: access.Lists{Allow: []string{item}}}).Judge(f) == Passes
	return blocked, f.AnyName(schema.NewModels([]string{item}).Has), allowed
}

func TestRulesAndPricesAgreeOnEveryBuiltinModel(t *testing.T) {
	book := builtinBook(t)
	// What may follow a model's name without making it another model.
	sameModel := regexp.MustCompile(`^([-@:](\d{4}-\d\d-\d\d|\d{8}|\d{4}|0\d\d|(v\d+|1):\d+|v\d+|\d|0|latest|default|free))+$`)
	plain := map[string]bool{}
	for m := range book.Models {
		plain[Fold(m.Name[strings.LastIndexByte(m.Name, '/')+1:])] = true
	}
	for m := range book.Models {
		if m.Entry().Glob() || m.Entry().AliasOf != "" {
			continue
		}
		own := Fold(m.Name[strings.LastIndexByte(m.Name, '/')+1:])
		for _, f := range []*Facts{factsOf(book, m.Name), factsOf(book, "a-deployment", m.Name, "azure/a-deployment")} {
			if blocked, counted, allowed := rulesOn(own, f); !blocked || !counted || !allowed {
				t.Errorf("%s, priced as %s: a rule for %s blocks %v, counts %v, allows %v", f.Model, m.Name, own, blocked, counted, allowed)
			}
		}
		f := factsOf(book, m.Name)
		for i := 1; i < len(own); i++ {
			if !plain[own[:i]] {
				continue
			}
			if blocked, counted, allowed := rulesOn(own[:i], f); blocked != counted || blocked != allowed || blocked && !sameModel.MatchString(own[i:]) {
				t.Errorf("%s: a rule for %s blocks %v, counts %v, allows %v", m.Name, own[:i], blocked, counted, allowed)
			}
		}
		if m.Entry().Provider != "anthropic" || !strings.HasPrefix(m.Name, "claude") {
			continue
		}
		for _, spelled := range []string{"us.anthropic." + own + "-v1:0", "arn:aws:bedrock:eu-west-1:1:inference-profile/eu.anthropic." + own + "-v1:0", own + "@default", "anthropic/" + own + ":nitro@preset/p"} {
			if blocked, counted, _ := rulesOn(own, factsOf(book, spelled)); !blocked || !counted {
				t.Errorf("%s: a rule for %s blocks %v, counts %v", spelled, own, blocked, counted)
			}
		}
	}
}

func TestOnlyVouchedNamesAreAllowed(t *testing.T) {
	book := builtinBook(t)
	for _, c := range []struct {
		item, model      string
		priceAs          []string
		blocked, allowed bool
	}{
		{"gpt-4o", "mine/gpt-4o", nil, true, false},
		{"gpt-4o", "gpt-4o-2031-01-01", nil, true, false},
		{"openai/*", "gpt-4o-2031-01-01", nil, true, false},
		{"openai/*", "house-model", []string{"house/house-model", "house-model", "openai/house-model"}, false, false},
		{"gpt-4o-mini", "gpt-4o", []string{"gpt-4o", "gpt-4o-mini"}, true, false}, // the caller's alias
		{"gpt-5.5", "model-router", []string{price.Approximate, "azure/gpt-5.5"}, true, false},
		{"gpt-4o", "@preset/any", nil, true, false},
		{"gpt-4o", "@preset/any", []string{"gpt-4o-mini"}, false, false},
		{"gpt-5.4-mini", "azure/gpt-mini-latest", nil, true, true},
	} {
		if blocked, _, allowed := rulesOn(c.item, factsOf(book, c.model, c.priceAs...)); blocked != c.blocked || allowed != c.allowed {
			t.Errorf("%s %v: a rule for %s blocks %v and allows %v", c.model, c.priceAs, c.item, blocked, allowed)
		}
	}
}

func TestListsOfProviders(t *testing.T) {
	p := Compile(&access.Policy{Providers: &access.Lists{Allow: []string{"*-eu"}, Block: []string{"old-eu"}}})
	for _, c := range []struct {
		facts Facts
		want  Verdict
	}{
		{Facts{Model: "m", Provider: "Azure-EU"}, Passes}, {Facts{Model: "m", Provider: "old-eu"}, ProviderBlocked}, {Facts{Provider: "openai"}, ProviderNotAllowed},
		{Facts{Model: "m"}, ProviderMissing}, {Facts{}, Passes}, {Facts{Model: "mcp/a/b", Tool: "a/b"}, Passes},
	} {
		if got := p.Judge(&c.facts); got != c.want || got != Passes && got.Part() != Providers {
			t.Errorf("%+v: verdict %d, want %d", c.facts, got, c.want)
		}
	}
}

func TestAForbiddenProviderIsNamedBeforeItsModel(t *testing.T) {
	p := Compile(&access.Policy{Providers: &access.Lists{Allow: []string{"eu"}}, Models: access.Lists{Allow: []string{"gpt-4o"}}})
	if got := p.Judge(&Facts{Model: "gpt-4.1", Provider: "us"}); got != ProviderNotAllowed {
		t.Errorf("verdict %d, want %d, on which a gateway tries the next provider", got, ProviderNotAllowed)
	}
}

func TestNamingAndMatchingAModelAllocatesNothing(t *testing.T) {
	book, namer, budget := builtinBook(t), new(Namer), schema.NewModels([]string{"claude-opus-4.6"})
	p := Compile(&access.Policy{Models: access.Lists{Block: budget, Allow: []string{"claude-sonnet-*"}}})
	model, priceAs := []byte("Prod"), [][]byte{[]byte("us.anthropic.claude-sonnet-4-5-20250929-v1:0")}
	if n := testing.AllocsPerRun(10, func() {
		var f Facts
		if NameModel(namer, &f, book, model, priceAs); p.Judge(&f) != Passes || f.AnyName(budget.Has) {
			t.Error("Sonnet is refused, or is counted as Opus")
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
