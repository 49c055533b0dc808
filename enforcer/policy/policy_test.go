package policy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
)

// testBook is a price book with one model of three names, and a star for the rest of its provider.
func testBook(t testing.TB) *price.Book {
	b, err := price.NewBook([]price.Entry{{Name: "gpt-4o", Provider: "openai", Aliases: []string{"Omni"}}, {Name: "gpt-*", Provider: "OpenAI"}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// facts are those of a call to a model.
func facts(b *price.Book, model string) *Facts {
	f := &Facts{Model: Fold(model)}
	var provider string
	if f.Known, provider = b.Known(f.Model); provider != "" {
		f.Of = provider + "/" + f.Model
	}
	return f
}

func TestAModelIsJudgedByAllItsNames(t *testing.T) {
	book := testBook(t)
	for _, tc := range []struct {
		allow, block string // separated by spaces
		passes       string
		refused      string
	}{
		{"", "gpt-4o", "gpt-4o-mini claude", "gpt-4o GPT-4O openai/gpt-4o OPENAI/gpt-4O omni OMNI anybody/gpt-4o"},
		{"", "openai/gpt-4o", "gpt-4o-mini", "gpt-4o omni openai/gpt-4o"},
		{"", "omni", "gpt-4o-mini", "gpt-4o openai/gpt-4o"},
		{"openai/*", "", "gpt-4o omni openai/gpt-9 gpt-4o-2026 GPT-5", "claude anthropic/gpt-4o"},
		{"gpt-4o", "", "gpt-4o omni openai/gpt-4o", "mine/gpt-4o gpt-4o-mini"},
		{"openai/* *-mini", "gpt-4o", "gpt-4o-mini claude-mini", "gpt-4o omni"},
		{"", "claude-opus-* 1", "us.anthropic.claude-haiku-5 gpt-4.1", "us.anthropic.claude-opus-5 bedrock/anthropic.claude-opus-5"},
		{"*", "", "anything", ""},
		{"", "*", "", "anything gpt-4o"},
		{"g*o", "", "gpt-4o go", "gpt-4"},
	} {
		p := Compile(&access.Policy{Models: access.Lists{Allow: strings.Fields(tc.allow), Block: strings.Fields(tc.block)}})
		for m := range strings.FieldsSeq(tc.passes) {
			if v := p.Judge(facts(book, m)); v != Passes {
				t.Errorf("allow %q, block %q: %s is refused: %s", tc.allow, tc.block, m, v.Detail(facts(book, m)))
			}
		}
		for m := range strings.FieldsSeq(tc.refused) {
			if p.Judge(facts(book, m)) == Passes {
				t.Errorf("allow %q, block %q: %s passes", tc.allow, tc.block, m)
			}
		}
	}
}

func TestWhatAnAllowlistNeedsMustBeThere(t *testing.T) {
	ip := netip.MustParseAddr
	for _, tc := range []struct {
		policy access.Policy
		facts  Facts
		want   Verdict
	}{
		{access.Policy{Models: access.Lists{Allow: []string{"a"}}}, Facts{}, ModelMissing},
		{access.Policy{Models: access.Lists{Block: []string{"a"}}}, Facts{}, Passes},
		{access.Policy{IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}}, Facts{}, IPMissing},
		{access.Policy{IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}}, Facts{IP: ip("10.1.2.3")}, Passes},
		{access.Policy{IPs: access.Lists{Allow: []string{"::ffff:10.0.0.0/104"}}}, Facts{IP: ip("10.1.2.3")}, Passes},
		{access.Policy{IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}}, Facts{IP: ip("11.1.2.3")}, IPNotAllowed},
		{access.Policy{IPs: access.Lists{Allow: []string{"2001:db8::/32", "192.0.2.7"}}}, Facts{IP: ip("2001:db8::1")}, Passes},
		{access.Policy{IPs: access.Lists{Allow: []string{"10.0.0.0/8"}, Block: []string{"10.1.0.0/16"}}}, Facts{IP: ip("10.1.2.3")}, IPBlocked},
		{access.Policy{IPs: access.Lists{Block: []string{"10.1.0.0/16"}}}, Facts{}, Passes},
		{access.Policy{Members: access.Lists{Allow: []string{"*@acme.test"}}}, Facts{Member: "ada@acme.test"}, Passes},
		{access.Policy{Members: access.Lists{Allow: []string{"*@acme.test"}}}, Facts{}, MemberMissing},
		{access.Policy{Members: access.Lists{Block: []string{"Ada@acme.test"}}}, Facts{Member: "ada@acme.test"}, MemberBlocked},
	} {
		if got := Compile(&tc.policy).Judge(&tc.facts); got != tc.want {
			t.Errorf("%+v of %+v: %d, want %d", tc.policy, tc.facts, got, tc.want)
		}
	}
}

// Names answers as trying each pattern by itself would.
func TestNamesAnswerAsEachPatternWould(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	word := func(letters string, most int) string {
		b := make([]byte, 1+rng.IntN(most))
		for i := range b {
			b[i] = letters[rng.IntN(len(letters))]
		}
		return string(b)
	}
	hits := 0
	for range 20_000 {
		list := make([]string, rng.IntN(6))
		for i := range list {
			list[i] = word("abB*", 5)
		}
		name := word("ab", 6)
		want := false
		for _, p := range list {
			ok, err := path.Match(Fold(p), name) // which no slash troubles here
			want = want || ok && err == nil
		}
		n := NewNames(list)
		if got := n.Has(name); got != want {
			t.Fatalf("%q in %q: %v, want %v", name, list, got, want)
		}
		if want {
			hits++
		}
	}
	if hits < 2000 {
		t.Errorf("only %d names matched", hits)
	}
}

func TestToolsAreJudgedByTheirOwnLists(t *testing.T) {
	p := Compile(&access.Policy{Models: access.Lists{Allow: []string{"gpt-*"}}, Tools: &access.Lists{Allow: []string{"exa/search", "git/*"}, Block: []string{"*/delete_*"}}})
	for tool, want := range map[string]Verdict{
		"exa/search": Passes, "git/Log": Passes, "other/": Passes, "": ModelNotAllowed, "git/Delete_repo": ToolBlocked,
		"exa/Search": ToolNotAllowed, "exa/search/": ToolNotAllowed, "exa/method:resources/read": ToolNotAllowed, access.HostedMCP: ToolNotAllowed,
	} {
		f := &Facts{Model: "mcp/" + Fold(tool), Tool: tool}
		var got Verdict
		if n := testing.AllocsPerRun(1, func() { got = p.Judge(f) }); got != want || n != 0 || tool != "" && got != Passes && got.Part() != Tools {
			t.Errorf("%q: verdict %d with %v allocations, want %d", tool, got, n, want)
		}
	}
	if got := p.Judge(&Facts{Model: "gpt-5"}); got != Passes {
		t.Errorf("a model call under lists of tools: %d", got)
	}
}

func TestJudgingAllocatesNothingAndCostsNoMoreForLongLists(t *testing.T) {
	var models, ranges []string
	for i := range access.MaxListed {
		models = append(models, fmt.Sprintf("model-%d", i))
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", i/250, i%250))
	}
	p := Compile(&access.Policy{Models: access.Lists{Allow: models, Block: []string{"x*", "*-bad"}}, IPs: access.Lists{Allow: ranges}})
	f := &Facts{Model: "model-999", IP: netip.MustParseAddr("10.3.249.7")}
	if n := testing.AllocsPerRun(100, func() {
		if v := p.Judge(f); v != Passes {
			t.Fatal(v.Detail(f))
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
